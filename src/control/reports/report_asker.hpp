// Collects the reports of many nodes, page by page. A core; protocol:
// docs/internals/wire-commands.md.
#pragma once

#include "base/time.hpp"
#include "control/reports/node_report.hpp"

#include <chrono>
#include <deque>
#include <map>
#include <optional>
#include <span>
#include <utility>

namespace waggle::node {

/// Contract: after any input, drain poll_send, then re-read poll_timeout.
class ReportAsker {
 public:
  /// So that the answers do not overflow the socket.
  static constexpr std::size_t open_queries_max = 48;
  static constexpr Duration retry_after = std::chrono::milliseconds(100);
  /// A node is given up when it has left so many queries in a row unanswered.
  static constexpr unsigned attempts_max = 6;

  /// @param query  its offset is ignored
  ReportAsker(ReportMessage query, std::span<const NodeId> nodes);

  /// @pre the message is a page with this query's id
  void handle(const NodeId& from, const ReportMessage& page);
  void handle_timeout(TimePoint now);

  [[nodiscard]] std::optional<std::pair<NodeId, ReportMessage>> poll_send(TimePoint now);
  /// nullopt once every node has answered or was given up.
  [[nodiscard]] std::optional<TimePoint> poll_timeout() const;
  /// nullopt unless the node has sent a whole report.
  [[nodiscard]] std::optional<NodeReport> report_of(const NodeId& node) const;

 private:
  struct Asked {
    Bytes report;
    std::uint64_t size = 0;
    unsigned attempts = 0;
    bool is_whole = false;
  };

  ReportMessage query_;
  std::map<NodeId, Asked> nodes_;
  std::deque<NodeId> waiting_;        ///< for their next query
  std::map<NodeId, TimePoint> open_;  ///< with the time of the retry
};

}  // namespace waggle::node
