// A member's report, the queries and pages that carry it, and the cluster's views of it.
#include "base/files/json_text.hpp"
#include "base/limits.hpp"
#include "control/commands/node_selector.hpp"
#include "control/reports/cluster_views.hpp"
#include "control/reports/report_asker.hpp"
#include "target.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <set>

namespace waggle::fuzz {
namespace {

using node::NameRow;
using node::NodeReport;
using node::ReportMessage;
using Kind = ReportMessage::Kind;

NodeReport sample_report() {
  NodeReport report{true, "0.3.0", false, 1000, 1U << 30U, 70000, {{1, 2, 3}, 4, 3}};
  report.rows = {{"hf:a/b", "c0", "--include *.json", 9, 9, true, true, true},
                 {"hf:a/b", "", "", 3, 3, false, false, false, true},
                 {"s3://b/", "e1", "", 9, 1, false, false, false, false, true}};
  report.pins = {"n1", {{1, {true}}, {2, {false, {{FailureCause::denied, "refused"}}}}}};
  return report;
}

ReportMessage page_of(ByteView report, std::size_t offset, std::size_t bytes_max) {
  const ByteView data = report.subspan(offset, std::min(bytes_max, report.size() - offset));
  return {Kind::page, 1, offset, false, "", report.size(), to_bytes(data)};
}

void check_views(const NodeReport& report) {
  const node::ClusterAnswers answers{{{{}, "a", "", report}, {{}, "b", "", sample_report()}}, {}};
  expect(parse_json(dump_json(node::cluster_view(answers))).is_object(), "the status is JSON");
  const auto view = node::names_view(answers, [](const NameRow& row) { return !row.is_secret; });
  expect(parse_json(dump_json(view)).is_object(), "the list of names is JSON");
  std::set<std::string> wanted{"hf:a/b"};
  for (const NameRow& row : report.rows) {
    if (!row.is_secret) wanted.insert(row.name);
  }
  std::set<std::string> shown;
  for (const auto& row : view.at("content")) {
    shown.insert(text_in(row, "name"));
    const std::size_t holder_count = row.at("holders").size() + row.at("partial_holders").size();
    expect(holder_count == 1 || holder_count == 2, "a row has a holder, and none twice");
  }
  expect(shown == wanted, "exactly the names that are not secret are listed");
}

void run_report(ByteView bytes) {
  const auto report = NodeReport::decode(bytes);
  if (!report) return;
  expect(report->rows.size() <= NodeReport::rows_max, "rows are bounded");
  const ops::Traffic& traffic = report->traffic;
  expect(traffic.saved() <= traffic.received.local + traffic.received.peer,
         "no more is saved than was received");
  const Bytes encoded = report->encode();
  expect(encoded.size() <= bytes.size(), "a report does not grow");

  const NodeId member;
  node::ReportAsker asker({}, {&member, 1});
  while (const auto query = asker.poll_send(TimePoint())) {
    const ReportMessage page = page_of(encoded, query->second.offset, 1 + (encoded.size() / 3));
    asker.handle(member, page);
    asker.handle(member, page);
  }
  const auto again = asker.report_of(member);
  expect(again && again->rows == report->rows && again->encode() == encoded,
         "a report survives a round trip in duplicated pages");
  check_views(*report);
}

void check_message(const ReportMessage& message) {
  expect(std::max(message.offset, message.size) <= ReportMessage::report_bytes_max &&
             std::max(message.data.size(), message.labels.size()) <= limits::datagram_bytes_max,
         "a message is bounded");
  const Bytes encoded = message.encode();
  const auto again = ReportMessage::decode(encoded);
  expect(again && again->encode() == encoded, "a message survives a round trip");
  if (message.kind == Kind::page)
    expect(encoded.size() <= message.data.size() + ReportMessage::page_overhead_bytes,
           "the overhead of a page is bounded");
  std::string problem;
  if (const auto selector = node::NodeSelector::parse(message.labels, problem))
    expect(selector->matches_labels({}) == selector->label_terms().empty(),
           "a node without labels matches no label term");
}

/// Each string of the input is a datagram from one member.
void run_messages(Input input) {
  const NodeId member;
  node::ReportAsker asker({}, {&member, 1});
  std::size_t received_bytes = 0;
  while (!input.empty()) {
    const auto message = ReportMessage::decode(input.string());
    if (!message) continue;
    check_message(*message);
    if (message->kind == Kind::page) asker.handle(member, *message);
    received_bytes += message->data.size();
  }
  TimePoint now;
  for (unsigned attempts = 0; const auto query = asker.poll_send(now); ++attempts) {
    expect(query->second.offset <= received_bytes, "the asker skips no bytes");
    expect(attempts < node::ReportAsker::attempts_max, "a silent member is given up");
    now += node::ReportAsker::retry_after;
    asker.handle_timeout(now);
  }
  if (const auto report = asker.report_of(member)) check_views(*report);
}

void run(ByteView bytes) {
  run_report(bytes);
  run_messages(Input(bytes));
}

std::vector<Bytes> seeds() {
  const Bytes report = sample_report().encode();
  Bytes messages;
  append_string(messages, ReportMessage{Kind::query, 1, 0, true, "label=gpu=h100,zone=a"}.encode());
  append_string(messages, page_of(report, 0, 40).encode());
  append_string(messages, page_of(report, 40, report.size()).encode());
  return {report, NodeReport{false}.encode(), messages};
}

const Target target("reports", &run, &seeds);

}  // namespace
}  // namespace waggle::fuzz
