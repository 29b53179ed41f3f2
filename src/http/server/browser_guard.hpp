// Keeps web pages away from the node's ports, which trust callers on loopback. The HTTP server
// applies it to every request and response; docs/internals/security.md has the reasons.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace waggle::mirror {

struct BrowserPolicy {
  /// Globs for the names under which a browser may reach the port, beside addresses and localhost.
  std::vector<std::string> host_names;
  /// The port serves waggle's page at "/", and no content from elsewhere. Other sites may link to
  /// the page, and it may run script.
  bool serves_own_page = false;
};

struct GuardedRequest {
  std::string_view method;
  std::string_view target;
  std::span<const std::pair<std::string, std::string>> headers;
  bool is_tls = false;
};

/// The message of the 403 that the request gets; empty if it may pass, as every request of a
/// program that is no browser does.
[[nodiscard]] std::string browser_refusal(const BrowserPolicy& policy,
                                          const GuardedRequest& request);

/// Browsers name their platform. Scripts send "Mozilla/5.0" alone, and monitors add "compatible".
[[nodiscard]] bool is_browser_agent(std::string_view user_agent);

/// Header lines for every response. With them no other page can embed it, and content from
/// elsewhere cannot run script in the port's origin.
[[nodiscard]] std::string_view browser_policy_lines(const BrowserPolicy& policy);
/// True for a header with which an upstream server would set the browser's rules for this port.
[[nodiscard]] bool is_browser_policy_header(std::string_view name);

}  // namespace waggle::mirror
