// NO_PROXY has no standard: this follows the common ground of curl and Go (suffixes with or without
// a leading dot, CIDRs, host:port, "*").
#include "http/client/proxy.hpp"

#include "base/endpoint.hpp"
#include "base/text.hpp"
#include "http/auth/auth_challenge.hpp"
#include "http/cidr.hpp"

#include <algorithm>

namespace waggle::mirror {
namespace {

Result<std::optional<Proxy>> parse_proxy(std::string_view text) {
  text = trim(text);
  if (text.empty()) return std::optional<Proxy>();
  const bool has_scheme = text.find("://") != std::string_view::npos;
  const auto url = Url::parse(has_scheme ? std::string(text) : "http://" + std::string(text));
  if (!url) return url.error();
  if (url->origin.tls) return MirrorError::malformed;
  Proxy proxy{url->origin, {}};
  if (!url->userinfo.empty()) {
    const auto colon = url->userinfo.find(':');
    proxy.authorization = basic_authorization(
        url->userinfo.substr(0, colon),
        colon == std::string::npos ? std::string() : url->userinfo.substr(colon + 1));
  }
  return std::optional<Proxy>(std::move(proxy));
}

bool matches(std::string_view entry, const Origin& origin) {
  if (entry == "*") return true;
  if (const auto block = Cidr::parse(entry)) {
    const auto address = Endpoint::parse_address(origin.host, origin.port);
    return address && block->contains(*address);
  }
  if (const auto colon = entry.rfind(':'); colon != std::string_view::npos) {
    if (entry.substr(colon + 1) != std::to_string(origin.port)) return false;
    entry = entry.substr(0, colon);
  }
  if (entry.starts_with("*.")) entry.remove_prefix(1);
  if (iequals(entry, origin.host)) return true;
  const std::string suffix = entry.starts_with('.') ? std::string(entry) : "." + std::string(entry);
  return origin.host.size() > suffix.size() &&
         iequals(std::string_view(origin.host).substr(origin.host.size() - suffix.size()), suffix);
}

}  // namespace

ProxySettings::ProxySettings(std::string_view https_proxy, std::string_view http_proxy,
                             std::string_view no_proxy)
    : no_proxy_(no_proxy) {
  const auto read = [this](const std::string& variable, std::string_view text) {
    const auto proxy = parse_proxy(text);
    if (proxy) return *proxy;
    // Only the scheme is shown: the rest may hold a password.
    const std::string_view scheme = trim(text.substr(0, text.find("://")));
    const bool has_other_scheme = text.find("://") != std::string_view::npos && scheme != "http" &&
                                  std::ranges::all_of(scheme, is_token_char);
    problems_.push_back(variable + " is ignored and waggled connects directly: " +
                        (has_other_scheme ? std::string(scheme) + ":// proxies are not supported"
                                          : "it is not a valid proxy URL") +
                        ", only http://[user:password@]host:port");
    return std::optional<Proxy>();
  };
  https_ = read("HTTPS_PROXY", https_proxy);
  http_ = read("HTTP_PROXY", http_proxy);
}

bool ProxySettings::is_excluded(const Origin& origin) const {
  const auto address = Endpoint::parse_address(origin.host, origin.port);
  if (origin.host == "localhost" || (address && address->is_loopback())) return true;
  std::string_view rest = no_proxy_;
  while (!rest.empty()) {
    const auto entry = trim(take_until(rest, ','));
    if (!entry.empty() && matches(entry, origin)) return true;
  }
  return false;
}

std::optional<Proxy> ProxySettings::find(const Origin& origin) const {
  const auto& proxy = origin.tls ? https_ : http_;
  if (!proxy || is_excluded(origin)) return std::nullopt;
  return proxy;
}

}  // namespace waggle::mirror
