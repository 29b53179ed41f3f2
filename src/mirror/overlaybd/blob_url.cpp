// Segments from the end of the path, as in router.cpp.
#include "mirror/overlaybd/blob_url.hpp"

#include "base/text.hpp"
#include "http/url.hpp"
#include "mirror/overlaybd/url_identity.hpp"

#include <algorithm>
#include <array>

namespace waggle::mirror {
namespace {

constexpr std::string_view prefix = "/blobs/";
constexpr std::string_view algorithm = "sha256:";
constexpr std::size_t sha256_hex_size = 64;

/// With "%3A" as ":".
std::string with_colon(std::string_view encoded) {
  std::string text(encoded);
  for (const std::string_view colon : {"%3A", "%3a"}) {
    if (const auto at = text.find(colon); at != std::string::npos) text.replace(at, 3, ":");
  }
  return text;
}

/// Takes the last segment off `path`.
std::string take_last_part(std::string_view& path) {
  const auto slash = path.rfind('/');
  const auto last = slash == std::string_view::npos ? path : path.substr(slash + 1);
  path = slash == std::string_view::npos ? std::string_view() : path.substr(0, slash);
  return with_colon(last);
}

std::optional<Digest> sha256_digest(const std::string& hex) {
  if (hex.size() != sha256_hex_size) return std::nullopt;
  const auto digest = Digest::parse("sha256:" + hex);
  return digest ? std::optional<Digest>(*digest) : std::nullopt;
}

/// "https:/host/x" and "https://host/x" give "https://host/x".
std::string with_both_slashes(std::string_view text) {
  for (const std::string_view scheme : {"http:/", "https:/"}) {
    if (!text.starts_with(scheme) || text.substr(scheme.size()).starts_with('/')) continue;
    return std::string(scheme) + "/" + std::string(text.substr(scheme.size()));
  }
  return std::string(text);
}

std::string without_secrets(const Url& url) {
  return (url.origin.tls ? "https://" : "http://") + url.origin.host_header() +
         url.target.substr(0, url.target.find_first_of("?#"));
}

}  // namespace

std::string shown_url(std::string_view text) {
  const auto url = Url::parse(text);
  return url ? without_secrets(*url) : "an invalid URL";
}

std::string selecting_query(std::string_view url) {
  const auto parsed = Url::parse(url);
  // Each registry of Azure has a host of its own, which signs with parameters of one letter.
  if (!parsed || glob_matches("*.data.azurecr.??", parsed->origin.host)) return {};
  constexpr std::array credentials = {"*sig*",  "*token*", "*expir*", "*auth*",
                                      "*keyid", "hmac",    "verify",  "x-oss-*"};
  const std::string identity = url_identity(url);
  std::string_view query = identity;
  take_until(query, '?');
  std::string selector;
  while (!query.empty()) {
    const std::string_view parameter = take_until(query, '&');
    const auto names_it = [name = parameter.substr(0, parameter.find('='))](const char* glob) {
      return glob_matches(glob, name);
    };
    if (std::ranges::none_of(credentials, names_it)) selector.append(parameter).append("&");
  }
  return selector;
}

bool is_blobs_target(std::string_view target) { return target.starts_with(prefix); }

std::optional<Digest> digest_in_path(std::string_view path) {
  std::string last = take_last_part(path);
  if (last == "data") last = take_last_part(path);
  const std::string before = take_last_part(path);
  if (last.starts_with(algorithm)) {
    return before == "referrers" ? std::nullopt : sha256_digest(last.substr(algorithm.size()));
  }
  if (before == "sha256") return sha256_digest(last);
  const bool is_shard = before.size() == 2 && last.starts_with(before);
  return is_shard && take_last_part(path) == "sha256" ? sha256_digest(last) : std::nullopt;
}

std::optional<Digest> digest_in_query(std::string_view host, std::string_view query) {
  if (host.find(".azurecr.") == std::string_view::npos) return std::nullopt;
  while (!query.empty()) {
    const auto end = std::min(query.find('&'), query.size());
    const auto parameter = query.substr(0, end);
    query.remove_prefix(std::min(end + 1, query.size()));
    if (!parameter.starts_with("d=")) continue;
    const std::string value = with_colon(parameter.substr(2));
    return value.starts_with(algorithm) ? sha256_digest(value.substr(algorithm.size()))
                                        : std::nullopt;
  }
  return std::nullopt;
}

Result<BlobUrl> parse_blobs_target(std::string_view method, std::string_view target) {
  if (method != "GET" && method != "HEAD") return MirrorError::method_unsupported;
  if (!is_blobs_target(target)) return MirrorError::route_unknown;
  target.remove_prefix(prefix.size());
  if (target.empty()) return MirrorError::route_unknown;
  BlobUrl blob;
  // overlaybd passes on a Location as it came.
  blob.url = escape_illegal_url(with_both_slashes(target));
  const auto url = Url::parse(blob.url);
  if (!url) return MirrorError::malformed;
  if (!url->userinfo.empty()) return MirrorError::malformed;
  const auto question = std::min(url->target.find('?'), url->target.size());
  const std::string path = url->target.substr(0, question);
  blob.host = url->origin.authority();
  blob.shown = without_secrets(*url);
  blob.digest = digest_in_path(path);
  if (!blob.digest && question < url->target.size())
    blob.digest = digest_in_query(url->origin.host, url->target.substr(question + 1));
  return blob;
}

}  // namespace waggle::mirror
