// The forms of a hint. Names as in RFC 1123, with '_' as in the wild.
#include "config/join_hint.hpp"

#include "base/text.hpp"
#include "config/address_text.hpp"

#include <algorithm>

namespace waggle::node {
namespace {

constexpr std::string_view dns_prefix = "dns:";
constexpr std::string_view multicast_prefix = "multicast:";
constexpr std::string_view service_prefix = "k8s:";
constexpr std::uint16_t cluster_port = 7947;  ///< of hints that name no port
constexpr std::size_t name_bytes_max = 253;
constexpr std::size_t label_bytes_max = 63;

bool is_digit(char c) { return c >= '0' && c <= '9'; }

bool is_name_character(char c) {
  return is_digit(c) || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '-' || c == '_';
}

bool is_label(std::string_view label) {
  return !label.empty() && label.size() <= label_bytes_max && label.front() != '-' &&
         label.back() != '-' && std::all_of(label.begin(), label.end(), is_name_character);
}

/// A host name; one whose last label is a number is a mistyped IPv4 address.
bool is_host_name(std::string_view name) {
  if (name.ends_with('.')) name.remove_suffix(1);
  if (name.empty() || name.size() > name_bytes_max) return false;
  const auto labels = mirror::split_at(name, '.');
  if (!std::ranges::all_of(labels, is_label)) return false;
  return !std::ranges::all_of(labels.back(), is_digit);
}

/// Removes `prefix`, in any letter case, unless it is a host name before a port.
bool take_hint_prefix(std::string_view& text, std::string_view prefix) {
  if (!mirror::iequals(text.substr(0, prefix.size()), prefix)) return false;
  const std::string_view rest = text.substr(prefix.size());
  if (!rest.empty() && std::all_of(rest.begin(), rest.end(), is_digit)) return false;
  text = rest;
  return true;
}

std::variant<JoinHint, std::string> parse_service(JoinHint hint, std::string_view rest) {
  const auto slash = rest.find('/');
  hint.kind = JoinHint::Kind::service;
  if (slash == std::string_view::npos || !is_label(rest.substr(0, slash)) ||
      !is_label(rest.substr(slash + 1))) {
    return "is not k8s:namespace/service";
  }
  hint.host = std::string(rest);
  hint.endpoint.port = cluster_port;
  return hint;
}

std::variant<JoinHint, std::string> parse_group(JoinHint hint, std::string_view rest) {
  const auto typed = split_address(rest);
  if (!typed) return typed.error().reason;
  const auto group = Endpoint::parse_address(typed->host, typed->port.value_or(cluster_port));
  if (!group || group->port == 0) {
    return "is not multicast:group:port, such as multicast:239.255.79.47:7947";
  }
  if (!is_multicast(*group))
    return "is not a multicast group (224.0.0.0 to 239.255.255.255, or ff00::/8)";
  hint.kind = JoinHint::Kind::multicast;
  hint.endpoint = *group;
  return hint;
}

}  // namespace

bool is_multicast(const Endpoint& endpoint) {
  if (endpoint.is_v4()) return (endpoint.address[12] & std::byte{0xf0}) == std::byte{0xe0};
  return endpoint.address[0] == std::byte{0xff};
}

bool is_link_local(const Endpoint& endpoint) {
  if (endpoint.is_v4())
    return endpoint.address[12] == std::byte{169} && endpoint.address[13] == std::byte{254};
  return endpoint.address[0] == std::byte{0xfe} &&
         (endpoint.address[1] & std::byte{0xc0}) == std::byte{0x80};
}

std::variant<JoinHint, std::string> parse_join_hint(std::string_view text) {
  JoinHint hint;
  hint.text = std::string(text);
  std::string_view rest = text;
  if (take_hint_prefix(rest, service_prefix)) return parse_service(std::move(hint), rest);
  if (take_hint_prefix(rest, multicast_prefix)) return parse_group(std::move(hint), rest);
  (void)take_hint_prefix(rest, dns_prefix);
  const auto typed = split_address(rest);
  if (!typed) return typed.error().reason;
  const std::uint16_t port = typed->port.value_or(cluster_port);
  if (port == 0) return "needs a port from 1 to 65535 after the colon";
  if (const auto endpoint = Endpoint::parse_address(typed->host, port)) {
    if (endpoint->is_unspecified()) return "is a wildcard address; write the address of a member";
    if (is_multicast(*endpoint))
      return "is a multicast group; write multicast:" + std::string(rest);
    if (is_link_local(*endpoint)) return "is a link-local address; use a routable one";
    hint.endpoint = *endpoint;
    return hint;
  }
  if (!is_host_name(typed->host))
    return "is not host:port, dns:name:port, k8s:namespace/service or multicast:group:port";
  hint.kind = JoinHint::Kind::name;
  hint.host = typed->host;
  hint.endpoint.port = port;
  return hint;
}

}  // namespace waggle::node
