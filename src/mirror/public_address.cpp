// Of a chain of proxies, the first is the one that the client has asked.
#include "mirror/public_address.hpp"

#include "base/text.hpp"
#include "http/url.hpp"

#include <algorithm>
#include <array>

namespace waggle::mirror {
namespace {

std::string_view first_in_list(std::string_view list) { return trim(take_until(list, ',')); }

/// A parameter of Forwarded, or else the header X-Forwarded-NAME.
std::string forwarded_value(const HeaderLookup& header, const std::string& name) {
  for (std::string_view pair : split_at(first_in_list(header("Forwarded")), ';')) {
    if (iequals(trim(take_until(pair, '=')), name)) return std::string(unwrapped(pair));
  }
  return std::string(first_in_list(header("X-Forwarded-" + name)));
}

bool shows_proxy(const HeaderLookup& header) {
  constexpr std::array marks = {"Forwarded", "Via", "X-Forwarded-For", "X-Forwarded-Host",
                                "X-Real-IP"};
  if (std::ranges::any_of(marks, [&](const char* name) { return !header(name).empty(); }))
    return true;
  // huggingface_hub always sends this value, and proxies remove or replace it.
  return header("User-Agent").find("hf_hub/") != std::string_view::npos &&
         !iequals(header("Connection"), "keep-alive");
}

std::string forwarded_prefix(const HeaderLookup& header) {
  const std::string prefix = without_final_slashes(forwarded_value(header, "prefix"));
  return prefix.starts_with('/') && !prefix.starts_with("//") ? escape_illegal(prefix, "/") : "";
}

}  // namespace

PublicAddress public_address(const HeaderLookup& header, bool is_tls,
                             std::span<const Endpoint> listeners) {
  std::string host = forwarded_value(header, "host");
  const bool is_host_told = HostPort::parse(host).has_value();
  if (!is_host_told) host = header("Host");
  const auto parsed = HostPort::parse(host);
  if (!parsed) return {"", forwarded_prefix(header), true};

  std::string scheme = to_lower(forwarded_value(header, "proto"));
  const bool is_scheme_told = scheme == "https" || scheme == "http";
  if (!is_scheme_told) scheme = is_tls ? "https" : "http";
  const std::uint16_t default_port = scheme == "https" ? 443 : 80;
  std::optional<std::uint16_t> port = parsed->port;
  if (const auto told = HostPort::parse(host + ":" + forwarded_value(header, "port"));
      told && !port) {
    port = told->port;
    if (port && port != default_port) host += ":" + std::to_string(*port);
  }

  const bool is_own_port =
      std::ranges::count(listeners, port.value_or(default_port), &Endpoint::port) > 0;
  PublicAddress address{scheme + "://" + host, forwarded_prefix(header)};
  address.is_proxied = is_scheme_told || shows_proxy(header);
  if (!is_scheme_told) {
    address.is_guess = !is_own_port || shows_proxy(header);
  } else if (port) {
    // By default nginx puts the address of its upstream into Host.
    address.is_guess = is_own_port && !is_host_told;
  } else {
    // Its $host has no port, and the name of an upstream group is no domain.
    address.is_guess =
        host.find('.') == std::string::npos || Endpoint::parse_address(parsed->host, 0).has_value();
  }
  return address;
}

}  // namespace waggle::mirror
