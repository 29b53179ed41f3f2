// A ReportAsker with nodes that answer in small pages over a lossy link, or not at all.
#include "control/reports/report_asker.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <vector>

using namespace waggle;
using namespace waggle::node;

namespace {

std::vector<NodeId> numbered_nodes(std::size_t count) {
  std::vector<NodeId> nodes(count);
  for (std::size_t i = 0; i < count; ++i) nodes[i].bytes[0] = static_cast<std::byte>(i + 1);
  return nodes;
}

ReportMessage page_at(const Bytes& report, std::uint64_t offset) {
  const ByteView rest = ByteView(report).subspan(offset);
  const ByteView data = rest.first(std::min<std::size_t>(rest.size(), 16));
  return {.kind = ReportMessage::Kind::page,
          .offset = offset,
          .size = report.size(),
          .data = Bytes(data.begin(), data.end())};
}

}  // namespace

TEST_SUITE("control/reports/report_asker") {
  TEST_CASE("lost and repeated pages leave each report whole, and a silent node is given up") {
    NodeReport report;
    report.rows = {{"hf:org/model", "1234", "--include *.json", 7, 5, true}, {"s3://data/", ""}};
    const Bytes encoded = report.encode();
    const std::vector<NodeId> nodes = numbered_nodes(100);
    ReportAsker asker({}, nodes);
    unsigned to_silent_count = 0;
    std::map<NodeId, unsigned> query_counts;
    for (TimePoint now{};;) {
      while (const auto query = asker.poll_send(now)) {
        if (query->first == nodes.front()) {
          ++to_silent_count;
        } else if (++query_counts[query->first] % 3 != 0) {
          const auto page = ReportMessage::decode(page_at(encoded, query->second.offset).encode());
          asker.handle(query->first, page.value());
          asker.handle(query->first, page.value());
        }
      }
      const auto timeout = asker.poll_timeout();
      if (!timeout) break;
      now = *timeout;
      asker.handle_timeout(now);
    }
    CHECK(to_silent_count == 6);
    CHECK(!asker.report_of(nodes.front()));
    for (const NodeId& node : std::span(nodes).subspan(1))
      CHECK(asker.report_of(node).value().rows == report.rows);
  }

  TEST_CASE("48 queries are open at most, and a page of a node that was not asked is ignored") {
    const std::vector<NodeId> nodes = numbered_nodes(100);
    ReportAsker asker({}, std::span(nodes).first(99));
    std::size_t open_count = 0;
    while (asker.poll_send(TimePoint{})) ++open_count;
    CHECK(open_count == 48);
    const Bytes encoded = NodeReport().encode();
    for (std::size_t at = 0; at < encoded.size(); at += 16)
      asker.handle(nodes.back(), page_at(encoded, at));
    CHECK(!asker.report_of(nodes.back()));
  }
}
