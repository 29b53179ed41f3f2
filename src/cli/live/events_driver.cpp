// waggle events. Each connection begins with the list of recent events, which shows whether the
// daemon has restarted, and continues with the stream after the last of them.
#include "base/files/json_text.hpp"
#include "cli/http_client_driver.hpp"
#include "cli/live/event_feed.hpp"
#include "cli/live/live_verbs.hpp"
#include "cli/terminal/terminal_driver.hpp"
#include "cli/terminal/terminal_text.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <string>
#include <utility>

namespace waggle::cli {
namespace {

constexpr int events_retry_milliseconds = 500;
constexpr const char* recent_events_path = "/api/v1/recent";

class EventFollower {
 public:
  explicit EventFollower(const Options& options) : options_(options) {}

  /// Prints the last `count_max` of the events that were not printed before.
  void print_recent(const nlohmann::ordered_json& recent, std::size_t count_max) {
    const auto events = cursor_.take_new(recent.at("events"));
    for (std::size_t i = events.size() - std::min(events.size(), count_max); i < events.size(); ++i)
      print(events[i]);
  }

  /// Runs until the reader of standard output has gone.
  int follow() {
    for (bool is_first = true;; is_first = false) {
      const auto end = read_stream();
      if (has_no_reader()) return exit_ok;
      if (end && end->status != 200 && (is_first || end->status < 500)) {
        print_api_failure(options_, end);
        return exit_failed;
      }
      if (!std::exchange(is_lost_, true))
        print_error(fmt::format("lost the events of waggled at {}; reconnecting", options_.api));
      if (!catch_up()) return exit_ok;
    }
  }

 private:
  [[nodiscard]] bool has_no_reader() const { return has_write_failed_ || is_output_closed(); }

  void print(const nlohmann::ordered_json& event) {
    const std::string line = options_.json ? json_text(event, -1) : format_event(event);
    has_write_failed_ = has_write_failed_ || !write_output(line + "\n");
  }

  Result<ApiReply> read_stream() {
    EventStreamParser parser;
    const auto take = [&](std::string_view bytes) {
      if (std::exchange(is_lost_, false)) print_error("reconnected");
      const auto events = parser.add(bytes);
      if (!events) return false;
      for (const std::string& data : *events) {
        const auto event = parse_ordered_json(data);
        if (!event.is_object()) continue;
        cursor_.move_to(event);
        print(event);
      }
      return true;
    };
    return stream_api(options_.api, "/api/v1/events", std::to_string(cursor_.id()), take,
                      [this] { return has_no_reader(); });
  }

  /// Waits for waggled and prints what was missed. False if the reader has gone.
  bool catch_up() {
    while (!is_output_closed(events_retry_milliseconds)) {
      const auto recent = api_object(
          call_api(options_.api, "GET", recent_events_path, {}, [] { return is_output_closed(); }));
      if (!recent) continue;
      print_recent(*recent, std::string::npos);
      return true;
    }
    return false;
  }

  const Options& options_;
  EventCursor cursor_;
  bool is_lost_ = false;
  bool has_write_failed_ = false;
};

}  // namespace

int run_events(const Options& options, const EventsOptions& events) {
  (void)std::signal(SIGPIPE, SIG_IGN);
  const auto reply = call_api(options.api, "GET", recent_events_path);
  if (reply && reply->status == 404) {
    print_error(fmt::format(
        "waggled at {} keeps no events\n  Upgrade and restart it, or read its log.", options.api));
    return exit_failed;
  }
  const auto recent = api_object(reply);
  if (!recent) {
    print_api_failure(options, reply);
    return exit_failed;
  }
  EventFollower follower(options);
  follower.print_recent(*recent, events.tail.value_or(events.recent ? std::string::npos : 0));
  if (events.recent) return exit_ok;
  if (::isatty(STDOUT_FILENO) == 1 && !options.json)
    print_error("waiting for new events; press Ctrl-C to stop");
  return follower.follow();
}

}  // namespace waggle::cli
