// Each node has at most one query open, for the page after those that it has sent.
#include "control/reports/report_asker.hpp"

#include <algorithm>

namespace waggle::node {

ReportAsker::ReportAsker(ReportMessage query, std::span<const NodeId> nodes)
    : query_(std::move(query)), waiting_(nodes.begin(), nodes.end()) {
  for (const NodeId& node : nodes) nodes_.try_emplace(node);
}

void ReportAsker::handle(const NodeId& from, const ReportMessage& page) {
  const auto found = nodes_.find(from);
  if (found == nodes_.end()) return;
  Asked& asked = found->second;
  const bool is_next =
      page.offset == asked.report.size() && (page.offset == 0 || page.size == asked.size);
  if (asked.is_whole || !is_next || page.data.empty() || page.offset + page.data.size() > page.size)
    return;
  append(asked.report, page.data);
  asked.size = page.size;
  asked.attempts = 0;
  asked.is_whole = asked.report.size() == page.size;
  if (open_.erase(from) == 0) std::erase(waiting_, from);
  if (!asked.is_whole) waiting_.push_back(from);
}

void ReportAsker::handle_timeout(TimePoint now) {
  std::erase_if(open_, [&](const auto& entry) {
    if (entry.second > now) return false;
    if (nodes_.at(entry.first).attempts < attempts_max) waiting_.push_back(entry.first);
    return true;
  });
}

std::optional<std::pair<NodeId, ReportMessage>> ReportAsker::poll_send(TimePoint now) {
  if (waiting_.empty() || open_.size() >= open_queries_max) return std::nullopt;
  const NodeId node = waiting_.front();
  waiting_.pop_front();
  Asked& asked = nodes_.at(node);
  ++asked.attempts;
  open_[node] = now + retry_after;
  query_.offset = asked.report.size();
  return std::pair(node, query_);
}

std::optional<TimePoint> ReportAsker::poll_timeout() const {
  std::optional<TimePoint> next;
  for (const auto& [node, time] : open_) next = std::min(next.value_or(time), time);
  return next;
}

std::optional<NodeReport> ReportAsker::report_of(const NodeId& node) const {
  const auto found = nodes_.find(node);
  if (found == nodes_.end() || !found->second.is_whole) return std::nullopt;
  return NodeReport::decode(found->second.report);
}

}  // namespace waggle::node
