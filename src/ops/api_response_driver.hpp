// Sends the responses of the operator's API.
#pragma once

#include "http/server/http_server_driver.hpp"
#include "ops/http_api.hpp"

#include <boost/asio/awaitable.hpp>

#include <utility>

namespace waggle::ops {

inline mirror::HttpResponseHead api_response_head(const ApiResponse& response) {
  mirror::HttpResponseHead head;
  head.status = response.status;
  head.headers = {{"Content-Type", response.content_type}, {"X-Waggle-Source", "local"}};
  return head;
}

inline boost::asio::awaitable<void> respond(mirror::HttpExchange* exchange, ApiResponse response) {
  mirror::HttpResponseHead head = api_response_head(response);
  (void)co_await exchange->respond(std::move(head), std::move(response.body));
}

}  // namespace waggle::ops
