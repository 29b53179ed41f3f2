// The address by which a client knows the mirror, perhaps through a reverse proxy. huggingface_hub
// and git-lfs follow only absolute links, and a token realm is one too.
#pragma once

#include "base/endpoint.hpp"

#include <functional>
#include <span>
#include <string>
#include <string_view>

namespace waggle::mirror {

struct PublicAddress {
  /// The value of Vary for a response that names the address.
  static constexpr const char* varies_with =
      "Forwarded, X-Forwarded-Proto, X-Forwarded-Host, X-Forwarded-Port, X-Forwarded-Prefix";

  std::string origin;  ///< "https://host:port"; empty if the request names no valid host
  std::string prefix;  ///< the path below which a proxy serves the mirror, or empty
  /// A proxy may have hidden the scheme, host or port, so links are best avoided.
  bool is_guess = false;
  bool is_proxied = false;  ///< the request shows signs of an HTTP proxy

  [[nodiscard]] std::string url() const { return origin.empty() ? "" : origin + prefix; }
};

/// Gives a request's header by name; empty if it is absent.
using HeaderLookup = std::function<std::string_view(std::string_view)>;

/// Any caller's headers count, because they shape only that caller's response. Invalid values are
/// ignored. @source RFC 7239
[[nodiscard]] PublicAddress public_address(const HeaderLookup& header, bool is_tls,
                                           std::span<const Endpoint> listeners);

}  // namespace waggle::mirror
