// waggle drain: starts the hand-over of the node's publications and replicas, and follows it to its
// end.
#include "base/user_text.hpp"
#include "cli/objects/object_verbs.hpp"
#include "cli/terminal/progress_driver.hpp"
#include "cli/terminal/terminal_driver.hpp"

#include <fmt/format.h>

#include <chrono>
#include <thread>
#include <utility>

namespace waggle::cli {
namespace {

constexpr auto drain_poll_interval = std::chrono::milliseconds(100);

std::uint64_t drain_figure(const nlohmann::ordered_json& reply, const char* name) {
  return reply.value(name, std::uint64_t{0});
}

std::string drained_versions(const nlohmann::ordered_json& reply) {
  const std::uint64_t count = drain_figure(reply, "publications");
  return count == 0 ? "" : fmt::format("{} pinned version{}", count, count == 1 ? "" : "s");
}

std::string drained_objects(const nlohmann::ordered_json& reply) {
  const std::uint64_t count = drain_figure(reply, "objects");
  if (count == 0) return "";
  return fmt::format("{} object{}, {}", count, count == 1 ? "" : "s",
                     format_bytes(drain_figure(reply, "bytes")));
}

std::string drained_amount(const nlohmann::ordered_json& reply) {
  const std::string versions = drained_versions(reply);
  const std::string objects = drained_objects(reply);
  return versions + (versions.empty() || objects.empty() ? "" : " and ") + objects;
}

/// The last reply, or nullopt if waggled stops answering.
std::optional<nlohmann::ordered_json> follow_handover(const Options& options,
                                                      std::optional<nlohmann::ordered_json> reply) {
  Progress progress(options, "handing over");
  // The versions go first, and the objects are counted only afterwards.
  bool has_told_versions = options.json;
  bool has_told_objects = options.json;
  const char* ending = "; this goes on until it ends or waggled stops";
  while (reply && reply->value("state", "") == "running") {
    if (drain_figure(*reply, "publications_left") > 0 && !std::exchange(has_told_versions, true))
      progress.say("handing over " + drained_versions(*reply) + std::exchange(ending, ""));
    if (drain_figure(*reply, "objects_left") > 0 && !std::exchange(has_told_objects, true))
      progress.say("handing over " + drained_objects(*reply) + std::exchange(ending, ""));
    const std::uint64_t objects = drain_figure(*reply, "objects");
    const std::uint64_t bytes = drain_figure(*reply, "bytes");
    progress.set_totals(bytes, objects, "objects");
    progress.set_done(bytes - drain_figure(*reply, "bytes_left"),
                      objects - drain_figure(*reply, "objects_left"));
    std::this_thread::sleep_for(drain_poll_interval);
    reply = api_object(call_api(options.api, "GET", "/api/v1/drain"));
  }
  return reply;
}

/// True, after telling the user, if the daemon would stop without handing its replicas over.
bool is_too_old_to_drain(const Options& options, bool stays) {
  const auto probe = call_api(options.api, "GET", "/api/v1/drain");
  if (!probe || probe->status != 404) return false;
  const auto objects = api_object(call_api(options.api, "GET", "/api/v1/objects"));
  if (!stays && (!objects || drain_figure(objects->at("table"), "entries") == 0)) return false;
  print_error(
      "the running waggled is too old to hand its replicas over; restart it with the new version, "
      "then run `waggle drain` again");
  return true;
}

}  // namespace

int run_drain(const Options& options, bool stays) {
  if (is_too_old_to_drain(options, stays)) return exit_failed;
  auto reply =
      post(options, stays ? "/api/v1/drain?wait=false&stay=true" : "/api/v1/drain?wait=false");
  if (!reply) return exit_failed;
  reply = follow_handover(options, std::move(reply));
  if (reply && options.json) print_json(*reply);
  const std::string state = reply ? reply->value("state", "done") : "none";
  if (state == "failed" || (state == "none" && reply && !reply->value("problem", "").empty())) {
    print_error("this node cannot be removed: " + reply->value("problem", ""));
    return exit_failed;
  }
  if (state != "done") {
    print_error(
        "waggled stopped during the hand-over, so this node cannot be removed yet; start it, and "
        "run `waggle drain` again");
    return exit_failed;
  }
  if (!options.json) {
    fmt::print(stderr, "{}; this node may be removed\n",
               drained_amount(*reply).empty() ? "no replicas to hand over"
                                              : "handed over " + drained_amount(*reply));
  }
  return exit_ok;
}

int run_cancel_drain(const Options& options) {
  const auto reply = call_api(options.api, "DELETE", "/api/v1/drain");
  const auto state = api_object(reply);
  if (reply && reply->status == 405) {
    print_error("the running waggled is too old to cancel a drain; restart it, which ends one too");
  } else if (!state) {
    print_api_failure(options, reply);
  } else if (options.json) {
    print_json(*state);
  } else {
    fmt::print(stderr, "this node is not drained; it takes replicas and pins\n");
  }
  return state ? exit_ok : exit_failed;
}

}  // namespace waggle::cli
