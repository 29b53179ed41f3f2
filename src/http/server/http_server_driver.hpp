// A small HTTP/1.1 server: listening, connections, limits and framing. What a request means is its
// handler's business (oci_driver.hpp, the operator's API). Beast parses requests; answers go out
// with writev and sendfile.
#pragma once

#include "base/bytes.hpp"
#include "base/endpoint.hpp"
#include "base/error.hpp"
#include "base/limits.hpp"
#include "base/time.hpp"
#include "http/demand.hpp"
#include "http/server/browser_guard.hpp"
#include "http/server/client_limits.hpp"
#include "http/server/lasting_file.hpp"
#include "http/server/repeat_request.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace waggle::mirror {

using HeaderList = std::vector<std::pair<std::string, std::string>>;

struct HttpRequest {
  std::string method;  ///< as sent: "GET"
  std::string target;  ///< as sent: "/v2/?ns=docker.io"
  HeaderList headers;
  std::string
      request_id;  ///< the client's X-Request-Id when it is a plain token, else a random one
  std::optional<Endpoint> client;  ///< nullopt on a unix socket
  bool is_tls = false;
  bool is_http_1_0 = false;
  std::optional<std::uint32_t> uid{};  ///< of the client on a unix socket, if it is known
  std::optional<int> pid{};            ///< likewise
  /// The first header of that name, case-insensitive; empty when absent.
  [[nodiscard]] std::string_view header(std::string_view name) const;
  [[nodiscard]] bool is_head() const { return method == "HEAD"; }
};

/// X-Request-Id, Content-Length, Transfer-Encoding and Connection are added by the server. It also
/// replaces CORS headers and the like with those of browser_guard.hpp.
struct HttpResponseHead {
  unsigned status = 200;
  HeaderList headers;
  /// nullopt: chunked (until the handler returns). For HEAD: what GET would have sent.
  std::optional<std::uint64_t> content_length;
};

struct HttpConnection;
class ServerCertificate;

/// How the same request may be answered without its handler.
struct FileOffer {
  LastingFile file;
  HeaderList headers;  ///< beside those that the server adds, and Content-Range
  /// What was answered, told later. Must stay valid as long as the handler.
  std::function<void(const RepeatedAnswers&)> account;
};

/// One request and its answer. Lives as long as the handler's coroutine runs.
class HttpExchange {
 public:
  explicit HttpExchange(HttpConnection& connection) : connection_(connection) {}
  HttpExchange(const HttpExchange&) = delete;
  HttpExchange& operator=(const HttpExchange&) = delete;

  [[nodiscard]] const HttpRequest& request() const;
  [[nodiscard]] boost::asio::any_io_executor executor() const;

  /// Reads the request's body; MirrorError::too_large beyond `bytes_max`. A body nobody reads
  /// closes the connection after the answer.
  boost::asio::awaitable<Result<std::string>> read_body(std::size_t bytes_max);
  /// Reads the next bytes of the body, without its transfer coding; 0 at its end. The first call
  /// answers `Expect: 100-continue`. Not to be mixed with read_body(). @pre the buffer is not empty
  boost::asio::awaitable<Result<std::size_t>> read_some(MutableByteView buffer);

  /// Fixes status and headers; they leave with the first bytes of the body or when the handler
  /// returns.
  /// @pre once per exchange
  void begin(HttpResponseHead head);
  [[nodiscard]] bool begun() const;
  /// Sends body bytes (silently nothing for HEAD). An error means the client is gone: return.
  /// @pre begun(); no more than content_length in all
  boost::asio::awaitable<Result<void>> write(ByteView bytes);
  /// As write(), from a file with sendfile(2). MirrorError::rotten: the file could not be read.
  /// The body can then go on from elsewhere; body_bytes_left() tells how far it has come.
  boost::asio::awaitable<Result<void>> write_file(int descriptor, std::uint64_t offset,
                                                  std::uint64_t size);
  /// As write_file(), with `frame_head` before each piece of `frame_bytes`.
  /// @pre `size` is a multiple of that, and not 0
  boost::asio::awaitable<Result<void>> write_frames(int descriptor, std::uint64_t offset,
                                                    std::uint64_t size, std::uint64_t frame_bytes,
                                                    std::string frame_head);
  /// Of the content_length. @pre begun()
  [[nodiscard]] std::uint64_t body_bytes_left() const;
  /// begin() with a length, and write().
  boost::asio::awaitable<Result<void>> respond(HttpResponseHead head, std::string body);
  /// True when the client asks for the same again and offer() may save the next request its
  /// handler.
  [[nodiscard]] bool repeats() const;
  /// As long as this client asks for this target, in whatever ranges, it may be answered so.
  void offer(FileOffer offer);
  /// Resets the connection when the handler returns: the only way to say that a begun body cannot
  /// be completed.
  void cut();
  /// See RequestQueue::park().
  void park();
  /// Lasts while the client waits for this response. Only a request that waits for shared
  /// work is asked about, so asking parks it.
  [[nodiscard]] Demand demand() const;
  /// Closes the connection now, which also ends a write that waits for the client.
  void disconnect();
  /// For a client that checks the length of a body, and may resume it only after a normal close. A
  /// cut then sends no reset. @pre the response has not begun
  void cut_without_reset();

  /// Called once, on the server's thread, when the client closes its side before the handler
  /// returned. Replaces the previous one; an empty function removes it.
  void on_client_gone(std::function<void()> callback);
  [[nodiscard]] bool client_gone() const;

 private:
  HttpConnection& connection_;
};

using HttpHandler = std::function<boost::asio::awaitable<void>(HttpExchange&)>;

struct HttpServerConfig {
  std::vector<std::string>
      allow;  ///< CIDRs that may ask, beside loopback and own addresses; others get 403
  bool allow_all = false;                                        ///< everybody may ask
  std::size_t header_bytes_max = limits::http_header_bytes_max;  ///< beyond: 431
  /// Whose share of the limits its clients use. All servers of an event loop share the limits.
  Port port = Port::mirror;
  /// If set, replaces the limits that follow from the process's open files and memory.
  std::optional<ClientLimits> client_limits;
  Duration header_timeout =
      limits::http_header_timeout;  ///< from a request's first byte to the end of its head
  Duration idle_timeout = limits::http_idle_timeout;  ///< between requests of a connection
  Duration write_timeout =
      limits::http_write_timeout;  ///< a client that takes no byte for so long is cut
  /// After stop() or pause(), the wait for a request that the client may be about to send.
  Duration first_request = std::chrono::milliseconds(250);
  /// Threads that send files (file_lanes_driver.hpp); 0: none.
  std::size_t file_lanes = 0;
  /// From here on a lane does a write_file(): a disk that is slow to read holds up nobody else.
  std::uint64_t lane_bytes_min = 8 * limits::MiB;
  /// Lanes answer repeated requests without the handler (see HttpExchange::offer()).
  bool lanes_answer_repeats = true;
  /// If set, TCP clients must speak TLS; those on loopback may also send plain HTTP.
  std::shared_ptr<ServerCertificate> certificate;
  BrowserPolicy browsers;  ///< requests on a unix socket are not checked
  std::string error_content_type = "application/json";  ///< of error_body
  /// The body (JSON) of answers the server gives by itself: 400, 403, 408, 431, 500, 503.
  std::function<std::string(unsigned status, std::string_view message)> error_body;
  /// Is told the message of an exception that a handler has thrown. Only its request fails.
  std::function<void(std::string_view message)> on_handler_error;
};

/// Contract: all calls on the executor's one thread. Whatever the handler refers to must outlive
/// stop().
class HttpServer {
 public:
  HttpServer(boost::asio::any_io_executor executor, HttpServerConfig config, HttpHandler handler);
  /// Closes everything at once; handlers still running see errors.
  ~HttpServer();
  HttpServer(const HttpServer&) = delete;
  HttpServer& operator=(const HttpServer&) = delete;

  /// Replaces BrowserPolicy::host_names.
  void set_host_names(std::vector<std::string> names);
  /// Also admits the clients for which `is_allowed` is true when they connect.
  void allow_also(std::function<bool(const Endpoint&)> is_allowed);
  /// The next TLS connection reads the certificate's files again.
  void reread_certificate();

  /// Binds and accepts. Port 0 takes a free one; [::] is dual stack. Fails with the system's error.
  /// @param on_bound  is shown the listening socket, which the server closes but never shuts down
  Result<Endpoint> listen(const Endpoint& endpoint, const std::function<void(int)>& on_bound = {});
  /// Replaces a stale socket file; `mode` are its permissions.
  Result<void> listen_unix(const std::string& path, unsigned mode);
  /// Takes over, and owns from now on, a socket that already listens (socket activation); TCP or
  /// unix.
  Result<void> adopt(int descriptor);

  /// From now on, each response to a client off loopback ends its connection, so that a load
  /// balancer can lead the next request to another node. Idle connections stay open.
  void shed_remote_clients();

  /// Leaves new connections in the listeners' backlog, and retires the open ones: each ends with
  /// the first response that can announce it, or after config.first_request without a request.
  void pause();
  /// Accepts again after pause(). Retired connections stay retired.
  /// @param on_finished  is called whenever a retired connection has no more to send
  void resume(std::function<void()> on_finished);
  /// True while a retired connection has more to send, or may get another request.
  [[nodiscard]] bool is_finishing() const;

  /// Stops accepting, ends idle connections, answers what has been asked by now or is by who has
  /// just connected (config.first_request), cuts what is left after `deadline`. Returns when the
  /// last handler has returned: handlers that wait for something else must heed on_client_gone().
  boost::asio::awaitable<void> stop(Duration deadline);

  [[nodiscard]] std::vector<Endpoint> endpoints() const;
  [[nodiscard]] std::size_t connection_count() const;
  /// Of all servers of the event loop.
  [[nodiscard]] ClientStats client_stats() const;
  /// The time since the last response ended, apart from /livez. Zero while one runs, and
  /// Duration::max() before the first. O(connections).
  [[nodiscard]] Duration idle_time() const;

 private:
  struct Impl;
  std::shared_ptr<Impl> impl_;
};

}  // namespace waggle::mirror
