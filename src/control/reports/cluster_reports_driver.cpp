// This node's own report takes no messages.
#include "control/reports/cluster_reports_driver.hpp"

#include "base/io/async_driver.hpp"
#include "base/text.hpp"
#include "control/commands/node_selector.hpp"
#include "control/reports/report_asker.hpp"
#include "node/core/core_loop_driver.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

namespace waggle::node {
namespace {

constexpr Duration served_report_kept_for = std::chrono::seconds(30);

}  // namespace

struct ClusterReports::Query {
  ReportAsker asker;
  boost::asio::steady_timer timer;  ///< canceled by each page
};

ClusterReports::ClusterReports(boost::asio::any_io_executor executor, CoreLoop& core,
                               RandomSource& random, std::map<std::string, std::string> labels,
                               std::function<NodeReport(Detail)> own_report)
    : executor_(std::move(executor)),
      core_(core),
      random_(random),
      labels_(std::move(labels)),
      own_report_(std::move(own_report)) {
  core_.on_app(AppKind::reports, [this](const NodeId& from, ByteView payload) {
    const auto message = ReportMessage::decode(payload);
    if (!message) return;
    if (message->kind == ReportMessage::Kind::query) return answer(from, *message);
    const auto query = queries_.find(message->id);
    if (query == queries_.end()) return;
    query->second->asker.handle(from, *message);
    query->second->timer.cancel();
  });
}

ClusterAnswers ClusterReports::select(const NodeSelector* selector, bool wants_rows) const {
  ClusterAnswers answers;
  std::vector<std::string> missing =
      selector != nullptr ? selector->exact_names() : std::vector<std::string>();
  for (const gossip::Member& member : core_.distributor().gossip().members()) {
    if (member.state == gossip::MemberState::left) continue;
    std::erase_if(missing, [&](const auto& name) { return mirror::iequals(name, member.name); });
    if (selector != nullptr && !selector->matches_member(member.name, member.zone)) continue;
    // Only the node itself knows its labels.
    if (selector == nullptr || selector->label_terms().empty())
      answers.names[member.id] = member.name;
    ClusterAnswers::Node node{member.id, member.name, member.zone, std::nullopt};
    if (member.is_self) {
      if (selector != nullptr && !selector->matches_labels(labels_)) continue;
      node.report = own_report(wants_rows ? Detail::rows_with_holders : Detail::totals);
    } else if (selector == nullptr) {
      continue;
    } else if (!gossip::is_live(member.state)) {
      node.problem = "the node stopped answering";
    } else if (member.version_max < reports_version) {
      node.problem = "this node's waggled is too old to answer; upgrade it";
    }
    answers.nodes.push_back(std::move(node));
  }
  for (const std::string& name : missing)
    answers.nodes.push_back({{}, name, "", std::nullopt, "no member has this name"});
  std::ranges::sort(answers.nodes, {},
                    [](const auto& node) { return std::tie(node.name, node.id); });
  return answers;
}

boost::asio::awaitable<ClusterAnswers> ClusterReports::ask(const NodeSelector* selector,
                                                           bool wants_rows) {
  ClusterAnswers answers = select(selector, wants_rows);
  const auto is_asked = [](const ClusterAnswers::Node& node) {
    return !node.report && node.problem.empty();
  };
  std::vector<NodeId> nodes;
  for (const ClusterAnswers::Node& node : answers.nodes) {
    if (is_asked(node)) nodes.push_back(node.id);
  }
  ReportMessage message{ReportMessage::Kind::query, random_.next_number(), 0, wants_rows};
  if (selector != nullptr) message.labels = selector->label_terms();
  const bool fits = message.encode().size() + ReportMessage::page_overhead_bytes <=
                    core_.distributor().gossip().app_payload_bytes_max();
  if (!fits) nodes.clear();
  Query query{ReportAsker(message, nodes), boost::asio::steady_timer(executor_)};
  queries_[message.id] = &query;
  for (;;) {
    query.asker.handle_timeout(steady_now());
    while (const auto send = query.asker.poll_send(steady_now()))
      core_.send_app(send->first, AppKind::reports, send->second.encode());
    const auto next = query.asker.poll_timeout();
    if (!next) break;
    query.timer.expires_after(*next - steady_now());
    co_await query.timer.async_wait(no_throw);
  }
  queries_.erase(message.id);
  for (ClusterAnswers::Node& node : answers.nodes) {
    if (!is_asked(node)) continue;
    node.report = query.asker.report_of(node.id);
    if (!node.report)
      node.problem = fits ? "no answer" : "the selector's labels do not fit into a datagram";
  }
  std::erase_if(answers.nodes,
                [](const auto& node) { return node.report && !node.report->is_selected; });
  co_return answers;
}

NodeReport ClusterReports::own_report(Detail detail) const {
  NodeReport report = own_report_(detail);
  report.is_draining = core_.distributor().gossip().find(core_.distributor().self())->draining;
  if (own_pins_ && detail == Detail::totals) report.pins = own_pins_();
  return report;
}

Bytes ClusterReports::encode_own_report(const ReportMessage& query) const {
  std::string problem;
  const auto selector =
      query.labels.empty() ? std::nullopt : NodeSelector::parse(query.labels, problem);
  if (selector && !selector->matches_labels(labels_)) return NodeReport{false}.encode();
  NodeReport report = own_report(query.wants_rows ? Detail::rows : Detail::totals);
  std::ranges::sort(report.rows, std::greater(), &NameRow::bytes);
  for (std::size_t count = std::min(report.rows.size(), NodeReport::rows_max);; count /= 2) {
    report.rows.resize(count);
    Bytes bytes = report.encode();
    if (bytes.size() <= ReportMessage::report_bytes_max) return bytes;
  }
}

void ClusterReports::answer(const NodeId& asker, const ReportMessage& query) {
  const TimePoint now = steady_now();
  std::erase_if(served_,
                [now](const Served& served) { return now - served.made > served_report_kept_for; });
  auto served = std::ranges::find_if(
      served_, [&](const Served& other) { return other.asker == asker && other.id == query.id; });
  if (served == served_.end()) {
    if (query.offset > 0) return;
    if (served_.size() == queries_max) served_.pop_front();
    served = served_.insert(served_.end(), {asker, query.id, now, encode_own_report(query)});
  }
  if (query.offset >= served->report.size()) return;
  const std::size_t bytes_max =
      core_.distributor().gossip().app_payload_bytes_max() - ReportMessage::page_overhead_bytes;
  const ByteView rest = ByteView(served->report).subspan(query.offset);
  const ByteView data = rest.first(std::min(rest.size(), bytes_max));
  const ReportMessage page{
      ReportMessage::Kind::page,      query.id, query.offset, false, "", served->report.size(),
      Bytes(data.begin(), data.end())};
  core_.send_app(asker, AppKind::reports, page.encode());
}

}  // namespace waggle::node
