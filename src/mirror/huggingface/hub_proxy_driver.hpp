// Passes one request to the Hub and its answer back, for routes that the cluster does not share.
#pragma once

#include "http/server/http_server_driver.hpp"
#include "mirror/huggingface/hub_endpoint_driver.hpp"
#include "mirror/public_address.hpp"

#include <boost/asio/awaitable.hpp>

#include <cstddef>
#include <functional>
#include <optional>
#include <string>

namespace waggle::mirror {

/// Large files are uploaded to storage directly; only commits with small files pass through here.
inline constexpr std::size_t hub_request_bytes_max = 64 * 1024 * 1024;

struct HubProxyOptions {
  HubCaller caller;
  PublicAddress mirror;    ///< replaces the Hub's in Location and Link
  bool keeps_xet = false;  ///< lets the client fetch from the xet store, past the mirror
  bool is_about_repository = false;
  std::string target{};  ///< path and query
  std::string body{};    ///< of the request
  /// Set: the call fails if the Hub is silent for so long, or answers 408, 429 or 5xx.
  std::optional<Duration> patience{};
  /// Set: it edits the body of a 200.
  std::function<boost::asio::awaitable<std::string>(std::string)> rewrite{};
  /// Set: it is shown the JSON of a 200, once the client has it.
  std::function<void(const UpstreamHead&, std::string)> on_document{};
};

/// Returns the Hub's status. After an error nothing has been sent; a body that breaks off cuts the
/// connection. @param exchange, endpoint  must outlive the coroutine
boost::asio::awaitable<Result<unsigned>> proxy_to_hub(HttpExchange* exchange, HubEndpoint* endpoint,
                                                      HubProxyOptions options);

}  // namespace waggle::mirror
