// The HTTP side of the operator's API, on ops.bind, ops.socket and ops.user_socket.
#pragma once

#include "http/server/http_server_driver.hpp"
#include "ops/api_response_driver.hpp"
#include "ops/http_api.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>

#include <functional>
#include <string>
#include <utility>
#include <vector>

namespace waggle::node {

class AdminService;
class Listeners;
struct ConfigResult;

class AdminServer {
 public:
  /// Opens the listeners. Throws StartError. @param service  must outlive the object
  AdminServer(const boost::asio::any_io_executor& executor, const ConfigResult& config,
              Listeners& listeners, AdminService& service);

  /// Answers a request for /livez that arrived at another server.
  boost::asio::awaitable<void> serve_livez(mirror::HttpExchange& exchange);

  /// A route that may wait or stream, which ops::handle_api cannot. The handler answers the
  /// request.
  struct Route {
    std::string method;  ///< a GET route also answers HEAD
    std::string path;
    ops::ApiRequest::Access access = ops::ApiRequest::Access::read;  ///< the least that it needs
    std::function<boost::asio::awaitable<void>(mirror::HttpExchange&, const ops::ApiRequest&)>
        handler;
  };
  void add_route(Route route) { routes_.push_back(std::move(route)); }

 private:
  boost::asio::awaitable<void> serve(mirror::HttpExchange& exchange, bool is_user);
  /// Sets who the caller is, and what it may do and see.
  void identify(const mirror::HttpRequest& request, bool is_user, ops::ApiRequest& api);

  AdminService& service_;
  std::string expose_;  ///< ops.expose
  std::vector<Route> routes_;
  mirror::HttpServer server_;
  std::optional<mirror::HttpServer> user_server_;
};

}  // namespace waggle::node
