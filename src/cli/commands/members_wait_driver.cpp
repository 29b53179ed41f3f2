// A script may run it right after it has started the daemons.
#include "cli/commands/members_wait_driver.hpp"

#include "cli/http_client_driver.hpp"
#include "cli/terminal/progress_driver.hpp"
#include "cli/terminal/terminal_driver.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <thread>

namespace waggle::cli {

bool wait_for_members(const Options& options, const MembersWait& wait) {
  Progress progress(options, fmt::format("waiting for {} members", wait.count));
  const auto is_late = [&] {
    return wait.seconds >= 0 && progress.seconds() > std::max(wait.seconds, 1.0) + 1;
  };
  for (;; std::this_thread::sleep_for(std::chrono::milliseconds(100))) {
    const auto reply = call_api(options.api, "GET", "/api/v1/members", {}, is_late);
    const auto listing = api_object(reply);
    unsigned alive = 0;
    for (const auto& member : listing ? listing->at("members") : nlohmann::ordered_json::array())
      alive += member.value("state", "") == "alive" ? 1U : 0U;
    if (alive >= wait.count) {
      const auto ready = call_api(options.api, "GET", "/readyz", {}, is_late);
      if (ready && ready->status == 200) return true;
    }
    const bool is_refused =
        reply ? reply->status == 403 : reply.error() == boost::system::errc::permission_denied;
    if (!is_refused && (wait.seconds < 0 || progress.seconds() < wait.seconds)) continue;
    if (!listing) print_api_failure(options, reply);
    if (listing)
      print_error(fmt::format("{} of {} members are alive{}; see `waggle doctor`", alive,
                              wait.count,
                              alive >= wait.count ? ", but this node is not ready" : ""));
    return false;
  }
}

}  // namespace waggle::cli
