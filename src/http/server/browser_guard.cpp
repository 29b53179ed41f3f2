// The Host check stops DNS rebinding. Origin, Sec-Fetch-Site and Referer stop all other pages.
#include "http/server/browser_guard.hpp"

#include "base/endpoint.hpp"
#include "base/text.hpp"
#include "http/url.hpp"

#include <algorithm>
#include <optional>

namespace waggle::mirror {
namespace {

std::optional<std::string_view> sent_header(const GuardedRequest& request, std::string_view name) {
  for (const auto& [key, value] : request.headers) {
    if (iequals(key, name)) return value;
  }
  return std::nullopt;
}

/// Browsers send Sec-Fetch-* only over TLS and to loopback names, and Node's fetch sends
/// Sec-Fetch-Mode too. Firefox lets a page replace the User-Agent, but adds Priority and
/// Accept-Language.
bool is_from_browser(const GuardedRequest& request) {
  const std::string_view agent = sent_header(request, "User-Agent").value_or("");
  return is_browser_agent(agent) || sent_header(request, "Origin") ||
         sent_header(request, "Sec-Fetch-Site") ||
         (sent_header(request, "Accept-Language") &&
          (sent_header(request, "Priority") || agent.starts_with("Mozilla/")));
}

bool is_name_of_node(const BrowserPolicy& policy, std::string_view host) {
  if (host.ends_with('.')) host.remove_suffix(1);
  return host == "localhost" || host.ends_with(".localhost") || Endpoint::parse_address(host, 0) ||
         std::ranges::any_of(policy.host_names,
                             [&](const std::string& name) { return glob_matches(name, host); });
}

/// The path is left out, because browsers send characters in it that RFC 3986 forbids.
std::optional<Origin> origin_of_page(std::string_view url) {
  const auto parsed = Url::parse(url.substr(0, url.find('/', std::string_view("https://").size())));
  if (!parsed || !parsed->userinfo.empty()) return std::nullopt;
  return parsed->origin;
}

bool opens_own_page(const BrowserPolicy& policy, const GuardedRequest& request) {
  return policy.serves_own_page && request.method == "GET" &&
         (request.target == "/" || request.target.starts_with("/?")) &&
         sent_header(request, "Sec-Fetch-Mode").value_or("navigate") == "navigate" &&
         sent_header(request, "Sec-Fetch-Dest").value_or("document") == "document";
}

bool is_from_other_page(const BrowserPolicy& policy, const GuardedRequest& request,
                        const Origin& own) {
  const auto site = sent_header(request, "Sec-Fetch-Site");
  for (const auto& [name, value] : request.headers) {
    if (!iequals(name, "Origin")) continue;
    const auto page = origin_of_page(value);
    // Behind a reverse proxy, only the browser knows the scheme and port that it has used.
    const bool is_proxied = policy.serves_own_page && page && site == "same-origin" &&
                            is_name_of_node(policy, page->host);
    if (page != own && !is_proxied) return true;
  }
  if (opens_own_page(policy, request)) return false;
  if (site) return site != "same-origin" && site != "none";
  const auto referer = sent_header(request, "Referer");
  return referer && origin_of_page(*referer) != own;
}

}  // namespace

bool is_browser_agent(std::string_view user_agent) {
  return user_agent.starts_with("Mozilla/5.0 (") &&
         user_agent.find("compatible") == std::string_view::npos &&
         user_agent.find("PowerShell/") == std::string_view::npos;
}

std::string browser_refusal(const BrowserPolicy& policy, const GuardedRequest& request) {
  if (!is_from_browser(request)) return {};
  const auto host = HostPort::parse(sent_header(request, "Host").value_or(""));
  if (!host || !is_name_of_node(policy, host->host)) {
    return "a browser may not reach waggle with " +
           (host ? "the Host " + host->host : "this Host") +
           "; use an address or localhost, or add the name to node.host_names";
  }
  const std::uint16_t default_port = request.is_tls ? 443 : 80;
  const Origin own{request.is_tls, host->host, host->port.value_or(default_port)};
  if (!is_from_other_page(policy, request, own)) return {};
  return "waggle refuses requests from web pages of another origin; enter the URL in the address "
         "bar, or use a program that sends no Origin header";
}

std::string_view browser_policy_lines(const BrowserPolicy& policy) {
  constexpr std::string_view lines =
      "Content-Security-Policy: sandbox; default-src 'none'; frame-ancestors 'none'\r\n"
      "Cross-Origin-Resource-Policy: same-origin\r\n"
      "X-Content-Type-Options: nosniff\r\n";
  // The page's files come with a Content-Security-Policy of their own.
  return policy.serves_own_page ? lines.substr(lines.find('\n') + 1) : lines;
}

bool is_browser_policy_header(std::string_view name) {
  const auto begins_with = [name](std::string_view prefix) {
    return iequals(name.substr(0, prefix.size()), prefix);
  };
  return begins_with("Access-Control-") || begins_with("Cross-Origin-") ||
         iequals(name, "Timing-Allow-Origin") || iequals(name, "X-Content-Type-Options") ||
         iequals(name, "Strict-Transport-Security");
}

}  // namespace waggle::mirror
