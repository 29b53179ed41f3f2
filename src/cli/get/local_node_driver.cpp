// The daemon's socket is closed to most users, so the default socket's silence is no error.
#include "cli/get/local_node_driver.hpp"

#include "base/endpoint.hpp"
#include "base/files/json_text.hpp"
#include "base/io/environment_driver.hpp"
#include "base/text.hpp"
#include "cli/arguments.hpp"
#include "cli/http_client_driver.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <optional>
#include <thread>

namespace waggle::cli {
namespace {

using mirror::FileError;
using mirror::FileResult;

struct MirrorFacts {
  const char* section;  ///< of the configuration, and the name in the status
  const char* default_url;
  const char* probe;  ///< a target that the mirror answers without asking upstream
};

MirrorFacts facts_of(MirrorKind kind) {
  if (kind == MirrorKind::registry) return {"mirror", "http://127.0.0.1:30000", "/v2/"};
  if (kind == MirrorKind::objects) return {"objects", "http://127.0.0.1:30006", "/"};
  return {"huggingface", "http://127.0.0.1:30002", "/api/agent-harnesses"};
}

bool is_on_this_machine(const std::string& api) {
  const auto url = mirror::Url::parse(api);
  if (!url) return true;
  const auto address = Endpoint::parse_address(url->origin.host, 0);
  return address ? address->is_loopback() : url->origin.host == "localhost";
}

FileResult<mirror::Url> endpoint_url(const std::string& text) {
  const auto url = mirror::Url::parse(parse_listener_url(text).value_or(""));
  if (!url) return FileError{quote_argument(text) + " is not an http:// or https:// URL"};
  return *url;
}

/// Prefers loopback, where the node's own token applies.
FileResult<mirror::Url> listener_url_of(const nlohmann::ordered_json& listeners, MirrorKind kind) {
  const MirrorFacts facts = facts_of(kind);
  std::optional<Endpoint> chosen;
  for (const nlohmann::ordered_json& listener : listeners) {
    auto endpoint = Endpoint::parse(listener.get<std::string>());
    if (!endpoint) continue;
    if (endpoint->is_unspecified())
      endpoint = Endpoint::parse_address(endpoint->is_v4() ? "127.0.0.1" : "::1", endpoint->port);
    if (!chosen || (endpoint->is_loopback() && !chosen->is_loopback())) chosen = *endpoint;
  }
  if (!chosen)
    return FileError{fmt::format("waggled runs without this mirror; set {}.bind", facts.section)};
  auto url = endpoint_url(chosen->to_string());
  if (!url || chosen->is_loopback()) return url;
  // Off loopback, a listener with a certificate answers plain HTTP with 400.
  const MirrorAccess access{*url, "", std::chrono::seconds(10)};
  const auto head = MirrorConnection(access).request({"GET", facts.probe});
  url->origin.tls = head && head->status == 400;
  return url;
}

/// After a restart, waggled lists its inherited listeners a moment after it is ready.
/// @param section  of the listener to wait for; may be null
auto status_once_listening(const Options& options, const char* section) {
  constexpr std::chrono::milliseconds interval{100};
  constexpr int attempts_max = 100;
  bool was_ready = false;
  for (int attempt = 1;; ++attempt) {
    auto reply = call_api(options.api, "GET", "/api/v1/status");
    if (!reply || section == nullptr || was_ready || attempt == attempts_max) return reply;
    auto status = parse_ordered_json(reply->body);
    if (!status.contains("listeners") || !status["listeners"].contains(section) ||
        !status["listeners"][section].empty())
      return reply;
    was_ready = status["ready"] == true;
    std::this_thread::sleep_for(interval);
  }
}

FileResult<mirror::Url> probed_url(MirrorKind kind) {
  const MirrorFacts facts = facts_of(kind);
  const char* named = kind == MirrorKind::huggingface ? std::getenv("HF_ENDPOINT") : nullptr;
  std::string tried;
  std::array candidates = {named, facts.default_url};
  // An https:// endpoint is more often the Hub itself, which may be out of reach.
  if (named != nullptr && mirror::glob_matches("https://*", named))
    std::ranges::reverse(candidates);
  for (const char* text : candidates) {
    const auto url = endpoint_url(text != nullptr ? text : "");
    if (!url) continue;
    const MirrorAccess access{*url, "", std::chrono::seconds(10)};
    const auto head = MirrorConnection(access).request({"GET", facts.probe});
    if (head && !head->header("x-waggle-source").empty()) return *url;
    tried += fmt::format("\n  {}: {}", access.shown(),
                         head ? "something else answers" : head.error().message());
  }
  return FileError{fmt::format(
      "cannot find waggled's mirror{}\n  Is it running? Give its {}.bind with --endpoint", tried,
      facts.section)};
}

std::string aws_variable(const char* name) {
  return std::string(mirror::trim_pasted(first_variable({name})));
}

FileResult<void> add_aws_credentials(MirrorAccess& access) {
  const mirror::s3::Credentials keys{aws_variable("AWS_ACCESS_KEY_ID"),
                                     aws_variable("AWS_SECRET_ACCESS_KEY"),
                                     aws_variable("AWS_SESSION_TOKEN")};
  if (keys.access_key.empty() != keys.secret_key.empty())
    return FileError{"set both AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or neither"};
  if (keys.access_key.empty()) return {};
  access.credentials = keys;
  access.region = aws_variable("AWS_REGION");
  if (access.region.empty()) access.region = aws_variable("AWS_DEFAULT_REGION");
  if (access.region.empty()) access.region = "us-east-1";
  const std::string sent = keys.access_key + keys.session_token + access.region;
  if (std::ranges::any_of(sent, [](unsigned char letter) { return letter < ' '; }))
    return FileError{"an AWS_* variable has a line break or another control character"};
  return {};
}

}  // namespace

FileResult<DownloadSettings> find_local_node(const Options& options, const GetOptions& get,
                                             MirrorKind kind) {
  const char* section = facts_of(kind).section;
  DownloadSettings settings{{}, "", get.jobs};
  if (kind == MirrorKind::objects) {
    // A proxy at another endpoint might compress what is stored plain.
    settings.access.accepts_gzip = get.endpoint.empty();
    if (const auto added = add_aws_credentials(settings.access); !added) return added.error();
    if (const auto url = mirror::Url::parse(get.endpoint)) {
      settings.access.url = *url;
      return settings;
    }
  }
  nlohmann::ordered_json status = nlohmann::ordered_json::object();
  if (is_on_this_machine(options.api)) {
    const auto reply = status_once_listening(options, get.endpoint.empty() ? section : nullptr);
    if (reply && reply->status == 200) status = parse_ordered_json(reply->body);
    if (!status.is_object())
      return FileError{options.api +
                       " answered, but not with waggled's JSON\n  Check that --api names "
                       "waggled's socket or ops address."};
    if (!reply && get.endpoint.empty() && options.api != Options().api) {
      return FileError{fmt::format("cannot reach waggled at {}: {}\n  Is it running?", options.api,
                                   reply.error().message())};
    }
  } else if (get.endpoint.empty()) {
    return FileError{fmt::format(
        "--api names another machine; give that node's {}.bind with --endpoint", section)};
  }
  const nlohmann::ordered_json listeners =
      status.value("listeners", nlohmann::ordered_json::object());
  const auto url = !get.endpoint.empty()         ? endpoint_url(get.endpoint)
                   : listeners.contains(section) ? listener_url_of(listeners[section], kind)
                                                 : probed_url(kind);
  if (!url) return url.error();
  const std::string data_dir = status.value("data_dir", "/var/lib/waggle");
  settings.access.url = *url;
  if (status.contains("cache"))
    settings.open_bytes_max = status["cache"].value("max_bytes", UINT64_MAX) / 2;
  settings.data_dir = get.data_dir.empty() ? data_dir : get.data_dir;
  for (const auto& disk :
       status.value("/cache/disks"_json_pointer, nlohmann::ordered_json::array())) {
    const std::string state = disk.value("state", "");
    if (disk.value("path", "") != data_dir &&
        (state == "healthy" || state == "full" || state == "read-only"))
      settings.disks.push_back(disk.value("path", ""));
  }
  return settings;
}

}  // namespace waggle::cli
