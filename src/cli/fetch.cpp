// Calls of the API with errors a person can act on.
#include "cli/api_client_driver.hpp"
#include "cli/arguments.hpp"
#include "cli/verb.hpp"
#include "http/text.hpp"
#include "mirror/oci/image.hpp"

#include <fmt/format.h>

#include <cstdio>

namespace waggle::cli {
namespace {

std::optional<ApiReply> call(const Options& options, const std::string& method,
                             const std::string& path, const std::string& authorization) {
  auto reply = call_api(options.api, method, path, authorization);
  if (reply) return *std::move(reply);
  if (reply.error() == BaseError::malformed || reply.error() == BaseError::limit_exceeded) {
    fmt::print(stderr, "waggle: --api '{}' is neither a socket path nor an http:// URL\n",
               options.api);
  } else {
    fmt::print(stderr, "waggle: cannot reach waggled at {}: {}\n", options.api,
               reply.error().message());
    fmt::print(stderr,
               "  Is it running? Give its socket or ops address with --api, such as --api "
               "http://127.0.0.1:30004\n");
  }
  return std::nullopt;
}

void print_error(const ApiReply& reply) {
  const auto body = nlohmann::ordered_json::parse(reply.body, nullptr, false);
  if (!body.is_object() || !body.contains("error") || !body["error"].is_object()) {
    fmt::print(stderr, "waggle: waggled answered {}\n", reply.status);
    return;
  }
  fmt::print(stderr, "waggle: {}\n", body["error"].value("message", ""));
  const std::string hint = body["error"].value("hint", "");
  if (!hint.empty()) fmt::print(stderr, "  {}\n", hint);
}

std::optional<nlohmann::ordered_json> ask(const Options& options, const std::string& method,
                                          const std::string& path,
                                          const std::string& authorization = {}) {
  const auto reply = call(options, method, path, authorization);
  if (!reply) return std::nullopt;
  if (reply->status != 200) {
    print_error(*reply);
    return std::nullopt;
  }
  auto body = nlohmann::ordered_json::parse(reply->body, nullptr, false);
  if (!body.is_object()) {
    fmt::print(stderr, "waggle: {} did not answer with JSON; is that waggled's ops address?\n",
               options.api);
    return std::nullopt;
  }
  return body;
}

}  // namespace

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

std::optional<std::string> resolve_digest(const Options& options, const std::string& typed) {
  const auto digest = parse_digest_argument(typed);
  if (!digest) {
    fmt::print(stderr, "waggle: {} is not a digest\n  use sha256:<64 hex digits>\n",
               quote_argument(typed));
    return std::nullopt;
  }
  note_resolved(options, typed, digest->to_string());
  return digest->to_string();
}

std::optional<std::string> resolve_image(const Options& options, const std::string& typed) {
  std::string problem;
  const auto name = mirror::ImageName::parse(typed, &problem);
  if (!name) {
    fmt::print(stderr, "waggle: {} is no image name: {}\n", quote_argument(typed), problem);
    return std::nullopt;
  }
  note_resolved(options, std::string(mirror::trim_pasted(typed)), name->to_string());
  return name->to_string();
}

void note_resolved(const Options& options, const std::string& typed, const std::string& resolved) {
  if (!options.json && typed != resolved)
    fmt::print(stderr, "waggle: {} means {}\n", quote_argument(typed), resolved);
}

}  // namespace waggle::cli
