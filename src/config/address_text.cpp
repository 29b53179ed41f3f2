// The last colon separates the port, unless it belongs to an IPv6 address.
#include "config/address_text.hpp"

#include "base/text.hpp"
#include "http/cidr.hpp"

namespace waggle::node {
namespace {

std::string_view without_url_parts(std::string_view text) {
  for (const std::string_view scheme : {"http://", "tcp://", "udp://"}) {
    if (mirror::iequals(text.substr(0, scheme.size()), scheme)) text.remove_prefix(scheme.size());
  }
  if (text.ends_with('/')) text.remove_suffix(1);
  return text;
}

Parsed<TypedAddress> with_typed_port(std::string_view host, std::string_view digits) {
  unsigned long long port = 0;
  if (!mirror::parse_decimal(digits, port) || port > 65535)
    return refuse("needs a port from 1 to 65535 after the colon");
  return TypedAddress{std::string(host), static_cast<std::uint16_t>(port)};
}

bool is_ip_address(std::string_view text) { return Endpoint::parse_address(text, 0).has_value(); }

}  // namespace

Parsed<TypedAddress> split_address(std::string_view text) {
  text = without_url_parts(text);
  if (text.find("://") != std::string_view::npos) return refuse("is a URL; write host:port");
  if (text.starts_with('[')) {
    const auto close = text.find(']');
    if (close == std::string_view::npos) return refuse("lacks its closing bracket");
    const std::string_view rest = text.substr(close + 1);
    const auto colon = rest.find(':');
    const std::string_view prefix_length = rest.substr(0, colon);
    if (!prefix_length.empty() && !prefix_length.starts_with('/'))
      return refuse("needs a colon between the bracket and the port");
    const std::string host = std::string(text.substr(1, close - 1)) + std::string(prefix_length);
    if (colon == std::string_view::npos) return TypedAddress{host, std::nullopt};
    return with_typed_port(host, rest.substr(colon + 1));
  }
  const auto colon = text.rfind(':');
  if (colon == std::string_view::npos) return TypedAddress{std::string(text), std::nullopt};
  const std::string_view host = text.substr(0, colon);
  const std::string_view last = text.substr(colon + 1);
  if (!mirror::Cidr::parse(text)) return with_typed_port(host, last);
  if (last.size() == 4 && is_ip_address(host) && with_typed_port(host, last)) {
    return refuse("is ambiguous: it needs brackets around the IPv6 address, as in [" +
                  std::string(host) + "]:" + std::string(last));
  }
  return TypedAddress{std::string(text), std::nullopt};
}

Parsed<std::string> plain_bind_entry(std::string_view text, const Endpoint& usual) {
  if (const auto bare = with_typed_port("", text); bare && bare->port != 0)
    return Endpoint{usual.address, *bare->port}.to_string();
  const bool is_interface = mirror::iequals(text.substr(0, 3), "if:");
  const auto address = split_address(is_interface ? text.substr(3) : text);
  if (!address) return address.error();
  const std::uint16_t port = address->port.value_or(usual.port);
  std::string host = address->host;
  if (is_interface && !host.empty()) return "if:" + host + ":" + std::to_string(port);
  if (!is_interface && (host.empty() || host == "*")) host = "::";
  if (mirror::iequals(host, "localhost")) host = "127.0.0.1";
  if (const auto endpoint = Endpoint::parse_address(host, port)) return endpoint->to_string();
  if (mirror::Cidr::parse(host)) return host + ":" + std::to_string(port);
  return refuse("is not address:port, if:NAME:port or CIDR:port; host names are not resolved");
}

}  // namespace waggle::node
