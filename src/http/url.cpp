// Boost.URL does the grammar; this file adds defaults and refuses what a registry never sends.
#include "http/url.hpp"

#include "base/text.hpp"

#include <boost/url/authority_view.hpp>
#include <boost/url/encode.hpp>
#include <boost/url/grammar/hexdig_chars.hpp>
#include <boost/url/parse.hpp>
#include <boost/url/rfc/pchars.hpp>
#include <boost/url/rfc/unreserved_chars.hpp>
#include <boost/url/url.hpp>

#include <algorithm>

namespace waggle::mirror {
namespace {

namespace urls = boost::urls;

std::string string_of(boost::core::string_view view) { return {view.data(), view.size()}; }

std::string bracketed(const std::string& host) {
  return host.find(':') == std::string::npos ? host : "[" + host + "]";
}

/// In lower case, IPv6 without brackets; empty when it is no address and no plain name. Escapes
/// could hide any character, and hosts go into request heads as they are.
std::string plain_host(urls::host_type type, const std::string& host) {
  std::string lower = to_lower(host);
  if (type == urls::host_type::ipvfuture) return {};
  if (type != urls::host_type::name) return lower;
  for (const char c : lower) {
    const bool plain =
        (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '.' || c == '-' || c == '_';
    if (!plain) return {};
  }
  return lower;
}

/// 0 unless it is 1 to 65535. Boost.URL 1.81 lets larger numbers wrap around.
std::uint16_t port_of(boost::core::string_view digits) {
  unsigned long long port = 0;
  const bool is_valid = parse_decimal({digits.data(), digits.size()}, port) && port <= UINT16_MAX;
  return is_valid ? static_cast<std::uint16_t>(port) : std::uint16_t{0};
}

std::string with_replaced(std::string text, std::string_view from, std::string_view to) {
  for (auto at = text.find(from); at != std::string::npos; at = text.find(from, at + to.size()))
    text.replace(at, from.size(), to);
  return text;
}

bool starts_with_escape(std::string_view text) {
  return text.size() >= 3 && text[0] == '%' && urls::grammar::hexdig_chars(text[1]) &&
         urls::grammar::hexdig_chars(text[2]);
}

Result<Url> from_view(const urls::url_view& view) {
  if (!view.has_authority()) return MirrorError::malformed;
  Url url;
  if (view.scheme_id() == urls::scheme::http) {
    url.origin.tls = false;
  } else if (view.scheme_id() != urls::scheme::https) {
    return MirrorError::malformed;
  }
  url.origin.host = plain_host(view.host_type(), view.host_address());
  if (url.origin.host.empty()) return MirrorError::malformed;
  url.origin.port = url.origin.tls ? 443 : 80;
  if (view.has_port() && !view.port().empty()) {
    url.origin.port = port_of(view.port());
    if (url.origin.port == 0) return MirrorError::malformed;
  }
  url.target = string_of(view.encoded_target());
  if (url.target.empty() || url.target.front() != '/') url.target.insert(0, "/");
  if (view.has_userinfo()) url.userinfo = view.userinfo();
  return url;
}

}  // namespace

Result<HostPort> HostPort::parse(std::string_view text) {
  const auto parsed = urls::parse_authority({text.data(), text.size()});
  if (!parsed || parsed->has_userinfo()) return MirrorError::malformed;
  HostPort result{plain_host(parsed->host_type(), parsed->host_address()), std::nullopt};
  if (result.host.empty()) return MirrorError::malformed;
  if (parsed->has_port()) {
    result.port = port_of(parsed->port());
    if (*result.port == 0) return MirrorError::malformed;
  }
  return result;
}

std::string Origin::authority() const { return bracketed(host) + ":" + std::to_string(port); }

std::string Origin::to_string() const { return (tls ? "https://" : "http://") + authority(); }

std::string Origin::host_header() const {
  return port == (tls ? 443 : 80) ? bracketed(host) : authority();
}

Result<Url> Url::parse(std::string_view text) {
  const auto parsed = urls::parse_uri({text.data(), text.size()});
  if (!parsed) return MirrorError::malformed;
  return from_view(*parsed);
}

std::string escape_illegal(std::string_view text, std::string_view delimiters) {
  std::string escaped;
  for (std::size_t at = 0; at < text.size(); ++at) {
    const char c = text[at];
    const bool is_kept = urls::pchars(c) || delimiters.find(c) != std::string_view::npos ||
                         starts_with_escape(text.substr(at));
    escaped += is_kept ? std::string(1, c) : encode_component({&c, 1});
  }
  return escaped;
}

std::string escape_illegal_url(std::string_view url) {
  const auto query = std::min(url.find_first_of("?#"), url.size());
  const auto host = std::min(url.find("//"), query) + 2;
  const auto path = std::min(url.find('/', host), query);
  // Boost.URL takes brackets around an IPv6 address and in a query, but not in a path.
  return std::string(url.substr(0, path)) + escape_illegal(url.substr(path, query - path)) +
         escape_illegal(url.substr(query), "/?#[]");
}

Result<Url> Url::resolve(std::string_view location) const {
  // Servers send spaces, bars and the like unescaped, and other clients accept them. Brackets are
  // legal around an IPv6 address only.
  const bool has_ipv6 =
      location.substr(0, location.find('?')).find("//[") != std::string_view::npos;
  std::string escaped = escape_illegal(location, has_ipv6 ? "/?#[]" : "/?#");
  // Resolving normalizes escapes, but a signature covers their spelling. So they are hidden from
  // it.
  escaped = with_replaced(std::move(escaped), "%", "%25");
  const auto reference = urls::parse_uri_reference(escaped);
  const std::string base_text = with_replaced(to_string(), "%", "%25");
  const auto base = urls::parse_uri(base_text);
  if (!reference || !base) return MirrorError::malformed;
  urls::url target;
  if (!urls::resolve(*base, *reference, target)) return MirrorError::malformed;
  auto resolved = from_view(target);
  if (resolved) resolved->target = with_replaced(std::move(resolved->target), "%25", "%");
  return resolved;
}

std::string Url::to_string() const {
  return (origin.tls ? "https://" : "http://") + origin.host_header() + target;
}

std::string encode_component(std::string_view text) {
  return urls::encode({text.data(), text.size()}, urls::unreserved_chars);
}

}  // namespace waggle::mirror
