// Asks other nodes for their reports, and answers them: joins ReportAsker to gossip and a timer.
#pragma once

#include "base/crypto/random_source.hpp"
#include "base/time.hpp"
#include "control/reports/cluster_views.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>

#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>

namespace waggle::node {

class CoreLoop;
class NodeSelector;

/// All calls on the executor's thread.
class ClusterReports {
 public:
  static constexpr std::size_t queries_max = 16;
  enum class Detail : std::uint8_t { totals, rows, rows_with_holders };

  /// @param labels  node.labels  @param core, random  must outlive the object
  ClusterReports(boost::asio::any_io_executor executor, CoreLoop& core, RandomSource& random,
                 std::map<std::string, std::string> labels,
                 std::function<NodeReport(Detail)> own_report);

  /// Sets the source of NodeReport::pins.
  void report_pins_with(std::function<std::optional<PinReport>()> own_pins) {
    own_pins_ = std::move(own_pins);
  }
  [[nodiscard]] bool is_busy() const { return queries_.size() >= queries_max; }
  /// @param selector  null: only this node, whose rows may name any holder; must outlive the call
  [[nodiscard]] boost::asio::awaitable<ClusterAnswers> ask(const NodeSelector* selector,
                                                           bool wants_rows);

 private:
  struct Query;
  /// A report stays the same while its pages are fetched.
  struct Served {
    NodeId asker;
    std::uint64_t id = 0;
    TimePoint made;
    Bytes report;
  };

  [[nodiscard]] ClusterAnswers select(const NodeSelector* selector, bool wants_rows) const;
  [[nodiscard]] NodeReport own_report(Detail detail) const;
  [[nodiscard]] Bytes encode_own_report(const ReportMessage& query) const;
  void answer(const NodeId& asker, const ReportMessage& query);

  boost::asio::any_io_executor executor_;
  CoreLoop& core_;
  RandomSource& random_;
  std::map<std::string, std::string> labels_;
  std::function<NodeReport(Detail)> own_report_;
  std::function<std::optional<PinReport>()> own_pins_;
  std::map<std::uint64_t, Query*> queries_;
  std::deque<Served> served_;  ///< oldest first
};

}  // namespace waggle::node
