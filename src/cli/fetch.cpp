// Calls of the API with errors a person can act on.
#include "base/files/json_text.hpp"
#include "base/text.hpp"
#include "cli/arguments.hpp"
#include "cli/http_client_driver.hpp"
#include "cli/terminal/progress_driver.hpp"
#include "cli/terminal/terminal_driver.hpp"
#include "cli/terminal/terminal_text.hpp"
#include "cli/verb.hpp"
#include "mirror/oci/image.hpp"

#include <fmt/format.h>

namespace waggle::cli {
namespace {

std::string unreachable_text(const Options& options, const boost::system::error_code& error) {
  if (error == BaseError::malformed || error == BaseError::limit_exceeded) {
    return fmt::format(
        "--api {} is neither a socket path nor an http:// URL\n"
        "  Use a path such as /run/waggle/waggle.sock, or a URL such as http://127.0.0.1:30004",
        quote_argument(options.api));
  }
  const char* advice =
      error == boost::system::errc::permission_denied
          ? "Run this as root or as a member of the socket's group. Read-only verbs also work with "
            "--api http://127.0.0.1:30004"
          : "Is it running? Give its socket or ops address with --api, such as --api "
            "http://127.0.0.1:30004";
  return fmt::format("cannot reach waggled at {}: {}\n  {}", options.api, error.message(), advice);
}

std::string refusal_text(const Options& options, const ApiReply& reply) {
  const auto body = parse_ordered_json(reply.body);
  if (!body.is_object() || !body.contains("error") || !body["error"].is_object()) {
    return fmt::format(
        "{} answered with HTTP {}, but not with waggled's JSON\n"
        "  Check that --api names waggled's socket or ops address.",
        options.api, reply.status);
  }
  const std::string hint = body["error"].value("hint", "");
  return body["error"].value("message", "") + (hint.empty() ? "" : "\n  " + hint);
}

std::optional<nlohmann::ordered_json> ask(const Options& options, const std::string& method,
                                          const std::string& path,
                                          const std::string& authorization = {}) {
  const Progress progress(options, "waiting for waggled at " + options.api);
  const auto reply = call_api(options.api, method, path, authorization);
  auto body = api_object(reply);
  if (!body) print_api_failure(options, reply);
  if (body && !options.json) make_printable(*body);
  return body;
}

}  // namespace

std::optional<nlohmann::ordered_json> api_object(const Result<ApiReply>& reply) {
  if (!reply || reply->status != 200) return std::nullopt;
  auto body = parse_ordered_json(reply->body);
  if (!body.is_object()) return std::nullopt;
  return body;
}

void print_api_failure(const Options& options, const Result<ApiReply>& reply) {
  print_error(reply ? refusal_text(options, *reply) : unreachable_text(options, reply.error()));
}

std::optional<nlohmann::ordered_json> fetch(const Options& options, const std::string& path) {
  return ask(options, "GET", path);
}

std::optional<nlohmann::ordered_json> post(const Options& options, const std::string& path,
                                           const std::string& authorization) {
  return ask(options, "POST", path, authorization);
}

std::optional<nlohmann::ordered_json> remove(const Options& options, const std::string& path) {
  return ask(options, "DELETE", path);
}

int show_reply(const Options& options, const std::optional<nlohmann::ordered_json>& reply,
               const std::function<void(const nlohmann::ordered_json&)>& print_text) {
  if (!reply) return exit_failed;
  if (options.json) {
    print_json(*reply);
  } else {
    print_text(*reply);
  }
  return exit_ok;
}

std::optional<std::string> resolve_digest(const Options& options, const std::string& typed) {
  const auto digest = parse_digest_argument(typed);
  if (!digest) {
    print_error(
        fmt::format("{} is not a digest\n  use sha256:<64 hex digits>", quote_argument(typed)));
    return std::nullopt;
  }
  note_resolved(options, typed, digest->to_string());
  return digest->to_string();
}

std::optional<std::string> resolve_image(const Options& options, const std::string& typed) {
  std::string problem;
  const auto name = mirror::ImageName::parse(typed, &problem);
  if (!name) {
    print_error(fmt::format("{} is not a valid image name: {}", quote_argument(typed), problem));
    return std::nullopt;
  }
  note_resolved(options, std::string(mirror::trim_pasted(typed)), name->to_string());
  return name->to_string();
}

void note_resolved(const Options& options, const std::string& typed, const std::string& resolved) {
  if (!options.json && typed != resolved)
    print_error(fmt::format("{} means {}", quote_argument(typed), resolved));
}

}  // namespace waggle::cli
