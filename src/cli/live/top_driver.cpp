// waggle top: polls the ops API, and shows each sample on the whole screen or prints it.
#include "cli/http_client_driver.hpp"
#include "cli/live/event_feed.hpp"
#include "cli/live/live_verbs.hpp"
#include "cli/live/top_view.hpp"
#include "cli/terminal/full_screen_driver.hpp"
#include "cli/terminal/terminal_driver.hpp"
#include "cli/terminal/terminal_text.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <functional>
#include <optional>
#include <string>
#include <utility>

namespace waggle::cli {
namespace {

using TopClock = std::chrono::steady_clock;

/// Of the events that happened before `top` started, a pipe gets the newest few.
constexpr std::size_t first_piped_events_max = 10;

class TopSampler {
 public:
  /// @param is_cancelled  asked while waiting for waggled
  TopSampler(const Options& options, std::function<bool()> is_cancelled)
      : options_(options), is_cancelled_(std::move(is_cancelled)) {}

  TopSample next() {
    TopSample sample;
    sample.time =
        std::chrono::duration<double>(std::chrono::system_clock::now().time_since_epoch()).count();
    problem_.clear();
    sample.status = get("/api/v1/status");
    sample.transfers = active_transfers(get("/api/v1/swarms"));
    if (!options_.json) sample.members = get("/api/v1/members").value("members", sample.members);
    if (sample.status.contains("bytes")) {
      sample.history = get("/api/v1/history");
      sample.events = get("/api/v1/recent").value("events", sample.events);
    }
    if (!problem_.empty()) {
      earlier_status_ = TopSample::Json::object();
      return {sample.time, problem_};
    }
    sample.rates = traffic_rates(sample, std::exchange(earlier_status_, sample.status));
    return sample;
  }

 private:
  /// An empty object after the first failure of a sample.
  TopSample::Json get(const char* path) {
    if (!problem_.empty()) return TopSample::Json::object();
    const auto reply = call_api(options_.api, "GET", path, {}, is_cancelled_);
    if (auto object = api_object(reply)) return *std::move(object);
    problem_ = reply ? fmt::format("waggled at {} answered {} with HTTP {}", options_.api, path,
                                   reply->status)
                     : fmt::format("cannot reach waggled at {}: {}", options_.api,
                                   reply.error().message());
    return TopSample::Json::object();
  }

  const Options& options_;
  std::function<bool()> is_cancelled_;
  TopSample::Json earlier_status_ = TopSample::Json::object();
  std::string problem_;
};

TopClock::time_point next_sample_time(const TopOptions& top) {
  return TopClock::now() + std::chrono::duration_cast<TopClock::duration>(
                               std::chrono::duration<double>(top.interval_seconds));
}

std::chrono::milliseconds time_until(TopClock::time_point end) {
  return std::max(std::chrono::milliseconds(0),
                  std::chrono::ceil<std::chrono::milliseconds>(end - TopClock::now()));
}

int show_top(const Options& options, const TopOptions& top) {
  FullScreen screen;
  std::optional<TopSample> sample;
  bool has_quit = false;
  const auto draw = [&] {
    const TerminalTraits terminal = terminal_traits(STDOUT_FILENO);
    const TopScreen size{terminal.columns, terminal.rows, terminal.has_color, terminal.has_unicode};
    if (sample && !has_quit) FullScreen::draw(format_top(*sample, size));
  };
  const auto serve_user = [&](std::chrono::milliseconds timeout) {
    const auto input = screen.wait(timeout);
    if (input == FullScreen::Input::redraw) draw();
    has_quit = has_quit || input == FullScreen::Input::quit;
    return has_quit;
  };
  TopSampler sampler(options, [&] { return serve_user({}); });
  while (!has_quit) {
    const auto next = next_sample_time(top);
    sample = sampler.next();
    draw();
    while (!has_quit && TopClock::now() < next) serve_user(time_until(next));
  }
  return exit_ok;
}

int print_top(const Options& options, const TopOptions& top) {
  (void)std::signal(SIGPIPE, SIG_IGN);
  TopSampler sampler(options, [] { return is_output_closed(); });
  EventCursor cursor;
  for (std::size_t printed = 0;;) {
    const auto next = next_sample_time(top);
    TopSample sample = sampler.next();
    if (sample.problem.empty()) sample.events = cursor.take_new(sample.events);
    while (printed == 0 && sample.events.size() > first_piped_events_max) sample.events.erase(0);
    std::string text = printed > 0 && !options.json ? "\n" : "";
    if (options.json) {
      text = json_text(to_json(sample), -1) + "\n";
    } else {
      for (const std::string& line : format_top(sample, std::nullopt)) text += line + "\n";
    }
    if (!write_output(text)) return exit_ok;
    if (++printed == top.count) return sample.problem.empty() ? exit_ok : exit_failed;
    if (is_output_closed(static_cast<int>(time_until(next).count()))) return exit_ok;
  }
}

}  // namespace

int run_top(const Options& options, const TopOptions& top) {
  if (!fetch(options, "/api/v1/status")) return exit_failed;
  const bool is_live = !options.json && top.count == 0 && terminal_traits(STDOUT_FILENO).can_redraw;
  return is_live ? show_top(options, top) : print_top(options, top);
}

}  // namespace waggle::cli
