// Text for terminals: escaping, widths, progress lines, events, and the layout of `waggle top`.
#include "cli/live/event_feed.hpp"
#include "cli/live/top_view.hpp"
#include "cli/table.hpp"
#include "cli/terminal/progress_line.hpp"
#include "cli/terminal/terminal_text.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <vector>

using namespace waggle::cli;

namespace {

using LiveJson = nlohmann::ordered_json;

/// A node whose names hold an escape sequence, a C1 control and wide characters.
TopSample hostile_top_sample() {
  TopSample sample;
  sample.status = LiveJson::parse(R"({"name": "n\u001b[2J1", "ready": true, "uptime_seconds": 12,
      "cache": {"bytes": 1, "max_bytes": 2}, "paused": true, "pause_seconds_left": 90,
      "members": {"alive": 1, "suspect": 1, "faulty": 0, "left": 0, "incompatible": 0},
      "bytes": {"local": 1024, "peer": 2048, "upstream": 1024, "uploaded": 0, "saved": 3072}})");
  sample.history =
      LiveJson::parse(R"({"interval_seconds": 2, "samples": [{"peer": 1}, {"peer": 4096}]})");
  sample.members = LiveJson::parse(
      R"([{"name": "a", "state": "alive"}, {"name": "b\u009b", "state": "suspect", "zone": "\r"}])");
  sample.transfers = active_transfers(LiveJson::parse(R"({
      "swarms": [{"name": "done", "proven": true},
                 {"name": "模型\n", "size": 4096, "have_bytes": 2048, "chunks": "up..", "peers": 2}],
      "reads": [{"name": "s3://b/k", "size": null, "bytes": 5}]})"));
  sample.events = LiveJson::parse(R"([{"id": 1, "level": "error", "message": "x\u0007"}])");
  sample.rates = traffic_rates(sample, LiveJson::object());
  return sample;
}

std::string top_as_text(const std::vector<std::string>& lines) {
  std::string text;
  for (const std::string& line : lines) text += line + "\n";
  return text;
}

}  // namespace

TEST_SUITE("cli/terminal") {
  TEST_CASE("JSON output escapes DEL, C1 and bidirectional controls, and keeps its value") {
    const LiveJson value = LiveJson::parse(R"({"a": "\u001b\u007f\u009b\u202eé"})");
    CHECK(json_text(value, -1) == R"({"a":"\u001b\u007f\u009b\u202eé"})");
  }

  TEST_CASE("tables escape control characters and align wide ones") {
    CHECK(format_table({{"模型", "x"}, {"\n", "y"}, {"é", "z"}}) == "模型  x\n\\x0a  y\né     z\n");
  }

  TEST_CASE("text is cut between characters") {
    CHECK(cut_to_width("模型x", 3) == "模");
    CHECK(shorten_to_width("registry.test/team/app:v1", 12) == "reg...app:v1");
  }

  TEST_CASE("a progress bar fits every width, and a log line has no bar") {
    const ProgressStep step{"downloading hf:org/模型", 4096, 2};
    const ProgressFigures done{1024, 1, 1, 1024};
    CHECK(format_progress_line(step, done) ==
          "downloading hf:org/模型: 25%, 1 of 2 files, 1.0 KiB of 4.0 KiB, 1.0 KiB/s, 3s left");
    for (std::size_t columns = 0; columns < 130; ++columns)
      CHECK(display_width(format_progress_bar(step, done, columns)) <= columns);
    CHECK(format_progress_bar(step, done, 79).find("[##........] 25%") != std::string::npos);
  }
}

TEST_SUITE("cli/live") {
  TEST_CASE("server-sent events may be split anywhere") {
    const std::string stream =
        ": keep-alive\n\nid: 1\r\ndata: a\r\n\r\ndata:b\ndata: c\n\ndata: d\n";
    for (std::size_t at = 0; at <= stream.size(); ++at) {
      EventStreamParser parser;
      auto events = parser.add(stream.substr(0, at)).value();
      const auto later = parser.add(stream.substr(at)).value();
      events.insert(events.end(), later.begin(), later.end());
      CHECK(events == std::vector<std::string>{"a", "b\nc"});
    }
    CHECK_FALSE(EventStreamParser().add(std::string(event_bytes_max + 1, 'x')));
  }

  TEST_CASE("an event is new once, also when a restart reuses its ID") {
    EventCursor cursor;
    const auto before = LiveJson::parse(R"([{"id": 1, "time": 10}, {"id": 2, "time": 11}])");
    CHECK(cursor.take_new(before).size() == 2);
    CHECK(cursor.take_new(before).empty());
    CHECK(cursor.take_new(LiveJson::parse(R"([{"id": 1, "time": 20}])")).size() == 1);
    CHECK(cursor.id() == 1);
  }

  TEST_CASE("rates come from two samples, and after a restart from the history") {
    const TopSample sample = hostile_top_sample();
    const auto peer_rate = [&](const char* earlier) {
      return count_in(traffic_rates(sample, LiveJson::parse(earlier)), "peer");
    };
    CHECK(peer_rate(R"({"uptime_seconds": 8, "bytes": {"peer": 48}})") == 500);
    CHECK(peer_rate(R"({"uptime_seconds": 99, "bytes": {"peer": 48}})") == 2048);
    CHECK(peer_rate(R"({"uptime_seconds": 8, "bytes": {"peer": 9999}})") == 2048);
  }

  TEST_CASE("top shows savings, the pause and unfinished transfers, with names as text") {
    const std::string text = top_as_text(format_top(hostile_top_sample(), std::nullopt));
    CAPTURE(text);
    for (const char* part :
         {"n\\x1b[2J1", "3.0 KiB of upstream traffic (75% of 4.0 KiB)", "1m30s", "TRANSFERS (2)",
          "模型\\x0a", "50%", "uuuuuppppp..........", "s3://b/k", "error: x\\x07"})
      CHECK(text.find(part) != std::string::npos);
    CHECK(text.find("b\\xc2\\x9b") < text.find("\na "));
  }

  TEST_CASE("top fits windows of any size") {
    const TopSample sample = hostile_top_sample();
    for (const std::size_t columns : {1U, 36U, 37U, 39U, 52U, 80U, 300U}) {
      for (const std::size_t rows : {1U, 2U, 12U, 24U}) {
        const auto lines = format_top(sample, TopScreen{columns, rows, false, true});
        CHECK(lines.size() == rows);
        CHECK(std::ranges::all_of(lines, [&](const std::string& line) {
          return display_width(line) <= columns && printable_lines(line) == line;
        }));
      }
    }
  }
}
