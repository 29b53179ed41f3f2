// Measures this node's link with frames of zeros, which its partners send back.
// Format: docs/internals/wire-session.md.
#pragma once

#include "transfer/output_queue.hpp"

#include <map>
#include <optional>
#include <span>
#include <utility>
#include <vector>

namespace waggle::transfer {

/// All other traffic counts too, so a test also works during a download.
class LinkTest {
 public:
  /// @param out  must outlive the object
  explicit LinkTest(OutputQueue& out) : out_(out) {}

  /// @param bytes_max  about so many bytes are sent at most
  /// @param is_gentle  one small frame for each partner, which overflows no queue
  void start(TimePoint now, std::span<const SessionId> partners, std::uint64_t bytes_max,
             bool is_gentle);
  void packets_counted(SessionId session, const PacketCounts& counts);
  /// A frame with link_test_tag: another node's, which is echoed, or an echo.
  void handle(TimePoint now, SessionId session, const BlockFrame& frame);
  /// Any payload, that of tests included.
  void count_received(std::uint64_t bytes) {
    slice_.received += bytes;
    balance_ += static_cast<std::int64_t>(bytes);
  }
  void count_sent(std::uint64_t bytes) { slice_.sent += bytes; }
  void cancel() { deadline_.reset(); }

  /// Empty unless a test is running.
  [[nodiscard]] std::optional<TimePoint> deadline() const { return deadline_; }
  /// Returns the rate [bytes/s] once, when the test is over; 0 if the partners were silent.
  [[nodiscard]] std::optional<std::uint64_t> take_result(TimePoint now);

  /// True if the last test had the link to itself, and yet lost many packets to most partners.
  [[nodiscard]] bool has_lost_packets() const;

 private:
  struct Slice {
    TimePoint began{};
    std::uint64_t received = 0, sent = 0, echoed = 0;
  };

  void send(SessionId session, std::uint32_t kind, std::uint32_t length);
  void end_slice(TimePoint now);

  OutputQueue& out_;
  std::optional<TimePoint> deadline_;
  TimePoint began_{};
  std::uint64_t bytes_max_ = 0, echoed_ = 0;
  bool is_gentle_ = false;
  std::int64_t balance_ = 0;  ///< bytes received that belong to no test
  std::map<SessionId, std::pair<PacketCounts, PacketCounts>> packets_;  ///< first and latest
  Slice slice_;
  std::vector<std::uint64_t> rates_;  ///< of the finished slices
};

}  // namespace waggle::transfer
