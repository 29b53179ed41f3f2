// Network addresses as people type them: with or without a port, brackets or a URL scheme.
#pragma once

#include "base/endpoint.hpp"
#include "config/config_value.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace waggle::node {

struct TypedAddress {
  std::string host;  ///< without brackets; may be empty; not validated
  std::optional<std::uint16_t> port;
};

/// Splits "host", "host:1", ":1", "::1", "[::1]", "[::1]:1", "10.0.0.0/8:1" or "http://host:1/".
/// Refuses a wrong port, and "fd00::1:7947", whose last group may be meant as a port.
[[nodiscard]] Parsed<TypedAddress> split_address(std::string_view text);

/// A `bind` entry in the form that resolve_bind() takes. An empty host and "*" mean all addresses,
/// and localhost is 127.0.0.1.
/// @param usual  gives the port of an entry without one, and the address of a bare port
[[nodiscard]] Parsed<std::string> plain_bind_entry(std::string_view text, const Endpoint& usual);

}  // namespace waggle::node
