// What a node has sent apart from content and its control messages, by protocol.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace waggle::node {

class BackgroundTraffic {
 public:
  enum class Protocol : std::uint8_t {
    membership,
    announcements,
    name_records,
    leases,  ///< with the log of writes
    directory,
    object_table,
    link_tests,
    other,  ///< the remaining datagrams: claims, statuses, lookups and commands
  };
  static constexpr std::array<std::string_view, 8> names{
      "membership", "announcements", "name_records", "leases",
      "directory",  "object_table",  "link_tests",   "other"};

  struct Count {
    std::uint64_t bytes = 0;    ///< of a datagram, with its IP and UDP headers
    std::uint64_t packets = 0;  ///< a message on a session counts as one
  };

  void add(Protocol protocol, std::uint64_t bytes) {
    Count& count = counts_.at(static_cast<std::size_t>(protocol));
    count.bytes += bytes;
    ++count.packets;
  }
  /// In the order of `names`.
  [[nodiscard]] const std::array<Count, names.size()>& counts() const { return counts_; }

 private:
  std::array<Count, names.size()> counts_{};
};

}  // namespace waggle::node
