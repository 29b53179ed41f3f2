// Which requests go through an HTTP proxy, from settings in the form of HTTPS_PROXY, HTTP_PROXY and
// NO_PROXY.
#pragma once

#include "http/url.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace waggle::mirror {

struct Proxy {
  Origin origin;              ///< where to connect
  std::string authorization;  ///< Proxy-Authorization value, empty when the URL had no user
  bool operator==(const Proxy&) const = default;
};

class ProxySettings {
 public:
  ProxySettings() = default;
  /// A proxy that is not an http:// URL or host:port is left out and named in problems(); the other
  /// one still holds.
  ProxySettings(std::string_view https_proxy, std::string_view http_proxy,
                std::string_view no_proxy);
  [[nodiscard]] const std::vector<std::string>& problems() const { return problems_; }
  /// The proxy for `origin`; nullopt: connect directly. Loopback hosts never take a proxy.
  [[nodiscard]] std::optional<Proxy> find(const Origin& origin) const;

 private:
  [[nodiscard]] bool is_excluded(const Origin& origin) const;

  std::optional<Proxy> https_;
  std::optional<Proxy> http_;
  std::string no_proxy_;
  std::vector<std::string> problems_;
};

}  // namespace waggle::mirror
