// The HTTP side of the operator's API, on ops.bind and ops.socket.
#pragma once

#include "http/server/http_server_driver.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>

#include <string>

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

 private:
  boost::asio::awaitable<void> serve(mirror::HttpExchange& exchange);

  AdminService& service_;
  std::string expose_;  ///< ops.expose
  mirror::HttpServer server_;
};

}  // namespace waggle::node
