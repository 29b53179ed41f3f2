// The bytes of the file that keeps the log of writes, the members and the node's clock across
// restarts. Sans-IO. Format: docs/internals/cache-format.md.
#pragma once

#include "base/bytes.hpp"
#include "base/endpoint.hpp"
#include "base/ids.hpp"
#include "node/objects/writes/write_log.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string_view>

namespace waggle::node {

/// Times on disk are on the *node clock*. It begins as the wall clock and runs with the monotonic
/// one. It never goes back, so records and writes keep their order whatever the wall clock does.
class WriteJournal {
 public:
  static constexpr std::string_view header = "waggle-writes-1\n";
  /// The file reserves the clock so far ahead, and a restart may skip that much.
  static constexpr Duration reserved_time = std::chrono::milliseconds(250);

  using Members = std::map<NodeId, Endpoint>;

  /// Sets the clock. @param file  empty if there is none
  WriteJournal(TimePoint now, std::uint64_t unix_ms, ByteView file);
  /// Returns false if the file is damaged, after applying what comes before the damage.
  bool replay(ByteView file, WriteLog& log, content::Freshness& freshness, Members& members) const;

  /// Rounds down. TimePoint::min() and 0 stand for each other.
  [[nodiscard]] std::uint64_t to_disk(TimePoint time) const;
  [[nodiscard]] TimePoint from_disk(std::uint64_t node_ms) const;

  void add_page(const WritePage& page, TimePoint learned);
  /// @param address  nullopt: the member is forgotten
  void add_member(const NodeId& member, const std::optional<Endpoint>& address);
  /// That time is going to disk, so the next run's clock must begin after it.
  void reserve(TimePoint time, std::uint64_t unix_ms);
  /// The run is over, and the file has all its entries.
  void add_end();
  /// True if the file that was read ends so.
  [[nodiscard]] bool was_closed() const { return is_closed_; }
  /// What is to be appended to the file.
  [[nodiscard]] Bytes take_frames() { return std::exchange(frames_, {}); }
  /// A whole file, in place of the frames so far.
  [[nodiscard]] Bytes snapshot(const WriteLog& log, const content::Freshness& freshness,
                               const Members& members);

 private:
  void add_clock();

  std::chrono::milliseconds offset_{};  ///< of the node clock from the monotonic one
  std::uint64_t reserved_ms_ = 0;
  std::uint64_t reserved_unix_ms_ = 0;  ///< the wall clock at that time
  Bytes frames_;
  bool is_closed_ = false;
};

}  // namespace waggle::node
