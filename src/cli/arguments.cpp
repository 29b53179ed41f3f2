// Image names are read by mirror::ImageName, and registry names by normalize_registry_name.
#include "cli/arguments.hpp"

#include "base/text.hpp"
#include "http/auth/registry_name.hpp"
#include "http/url.hpp"
#include "mirror/oci/image.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace waggle::cli {
namespace {

constexpr std::size_t argument_bytes_shown = 300;

bool has_http_scheme(std::string_view typed) {
  const std::string text = mirror::to_lower(mirror::trim_pasted(typed));
  return text.starts_with("http://") || text.starts_with("https://");
}

/// In "me:secret@reg.test/app" the "@" ends a password; in "app:v1@sha256:..." it does not.
std::string without_password(std::string text) {
  const std::size_t scheme = text.find("://");
  const std::size_t begin = scheme == std::string::npos ? 0 : scheme + 3;
  const std::size_t at = text.substr(0, mirror::to_lower(text).find("@sha")).rfind('@');
  if (at == std::string::npos || text.find(':', begin) > at) return text;
  return text.replace(begin, at - begin, "...");
}

}  // namespace

std::string quote_argument(std::string_view typed) {
  const std::string text = without_password(std::string(typed));
  std::string shown = "'";
  for (const char c : text.substr(0, argument_bytes_shown)) {
    const bool is_printable = c >= ' ' && c <= '~';
    shown +=
        is_printable ? std::string(1, c) : fmt::format("\\x{:02x}", static_cast<unsigned char>(c));
  }
  return shown + (text.size() > argument_bytes_shown ? "...'" : "'");
}

std::optional<Digest> parse_digest_argument(std::string_view typed) {
  std::string text = mirror::to_lower(mirror::bare_name(typed));
  text.erase(0, text.rfind('@') + 1);
  const auto digest = Digest::parse(text.find(':') == std::string::npos ? "sha256:" + text : text);
  return digest ? std::optional(*digest) : std::nullopt;
}

bool names_blob(std::string_view typed) {
  const std::string text = mirror::to_lower(mirror::trim_pasted(typed));
  return text.starts_with("sha256:") ||
         (text.find('@') == std::string::npos && parse_digest_argument(text));
}

std::optional<std::string> parse_listener_url(std::string_view typed) {
  std::string text(mirror::trim_pasted(typed));
  if (text.find("://") == std::string::npos) text.insert(0, "http://");
  const auto url = mirror::Url::parse(text);
  const std::size_t host = text.find("://") + 3;
  const std::size_t path_begin = text.find('/', host);
  if (!url || text.find_first_of("?#") != std::string::npos ||
      !mirror::HostPort::parse(text.substr(host, path_begin - host)))
    return std::nullopt;
  std::string path = mirror::without_final_slashes(url->target);
  if (path == "/v2") path.clear();
  return mirror::to_lower(text.substr(0, path_begin)) + path;
}

std::string parse_registry_prefix(std::string_view typed) {
  const auto scope = mirror::split_registry_scope(typed);
  if (scope.path.empty()) return scope.registry;
  if (has_http_scheme(typed)) return scope.registry + "/" + scope.path;
  // Outside a URL, "v2" before more segments is a namespace.
  std::string_view name = mirror::bare_name(typed);
  while (name.ends_with('/')) name.remove_suffix(1);
  return scope.registry + std::string(name.substr(name.find('/')));
}

bool is_blob_url(std::string_view typed) {
  if (!has_http_scheme(typed)) return false;
  const std::string name = mirror::to_lower(mirror::bare_name(typed));
  const std::string last = name.substr(name.rfind('/') + 1);
  const bool ends_like_image = last.find(':') != std::string::npos && !Digest::parse(last);
  return !ends_like_image || !mirror::ImageName::parse(typed);
}

}  // namespace waggle::cli
