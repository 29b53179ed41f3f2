// One connection to an upstream server or through a proxy: TCP, TLS, HTTP framing, a deadline per
// phase.
#pragma once

#include "base/bytes.hpp"
#include "base/time.hpp"
#include "http/auth/trust_store_driver.hpp"
#include "http/client/host_policy.hpp"
#include "http/client/name_resolver_driver.hpp"
#include "http/client/proxy.hpp"
#include "http/client/receive_windows.hpp"
#include "http/client/tcp_race_driver.hpp"
#include "http/error.hpp"
#include "http/socket/socket_runner_driver.hpp"
#include "http/socket/socket_stream_driver.hpp"
#include "http/socket/tls_session_driver.hpp"

#include <boost/asio/awaitable.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/http/buffer_body.hpp>
#include <boost/beast/http/parser.hpp>

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace waggle::mirror {

struct ConnectOptions {
  Origin origin;
  std::optional<Proxy> proxy;
  std::shared_ptr<TlsContext> tls;      ///< for https origins
  std::shared_ptr<TlsSession> session;  ///< likewise
  bool verify = true;
  const HostPolicy* policy = nullptr;
  NameResolver* resolver = nullptr;
  Duration lookup_timeout{};
  Duration connect_timeout{};
  Duration idle_timeout{};
};

struct ResponseHead {
  unsigned status = 0;
  std::vector<std::pair<std::string, std::string>> headers;
  std::optional<std::uint64_t> content_length;
  /// All headers of that name, joined by ", "; empty when absent.
  [[nodiscard]] std::string header(std::string_view name) const;
};

/// A request body that is produced while it is sent; see UpstreamTarget::body_source.
struct StreamedBody {
  std::function<boost::asio::awaitable<Result<std::size_t>>(MutableByteView)> source;
  std::uint64_t size = 0;
};

/// Contract: connect() once; then exchange() and read_some() to its 0, again and again
/// while reusable(). One operation at a time; the object must outlive it. All calls on
/// IoThreads::home(). The TLS handshake and batches of large bodies run on an I/O thread.
class UpstreamConnection {
 public:
  explicit UpstreamConnection(const std::shared_ptr<IoThreads>& threads);

  /// Resolves, checks each address against the policy, connects to the first that answers, and
  /// speaks TLS.
  boost::asio::awaitable<Result<void>> connect(ConnectOptions options);
  /// Sends one request and reads the head of its answer (1xx are passed over).
  /// @param text  the whole request, head and body
  boost::asio::awaitable<Result<ResponseHead>> exchange(std::string text, bool head_method);
  /// As exchange(). The body is not touched before the server has had its chance to refuse it, and
  /// a response that comes before the body's end is returned.
  /// @param text       the head, with `Expect: 100-continue`
  /// @param is_reused  silence means that the connection is dead, so got_nothing() is true
  boost::asio::awaitable<Result<ResponseHead>> upload(std::string text, StreamedBody body,
                                                      bool is_reused);
  /// For the next request; see UpstreamTarget::silence_max.
  void allow_silence(Duration silence_max) { silence_max_ = silence_max; }
  /// Due before each read_some().
  void fit_window(ReceiveWindows& windows, TimePoint now);
  /// Body bytes; 0 = complete. @param batch_bytes  0, or see UpstreamRequest::read_batch()
  boost::asio::awaitable<Result<std::size_t>> read_some(MutableByteView buffer,
                                                        std::size_t batch_bytes);

  /// The last response has been read to its end.
  [[nodiscard]] bool response_complete() const { return body_done_; }
  /// The answer is complete and the server keeps the connection open.
  [[nodiscard]] bool reusable() const { return body_done_ && keep_alive_ && !closed_; }
  /// An idle connection on which the server has said nothing (a close included).
  [[nodiscard]] bool is_quiet();
  /// True when the last exchange() failed before the server sent anything: on a reused connection,
  /// ask again.
  [[nodiscard]] bool got_nothing() const { return !got_bytes_; }
  /// connect() offered the server an earlier TLS session.
  [[nodiscard]] bool offered_session() const { return offered_session_; }
  /// Requests to a proxied http origin name the whole URL.
  [[nodiscard]] bool wants_absolute_target() const {
    return options_.proxy && !options_.origin.tls;
  }
  [[nodiscard]] const std::optional<Proxy>& proxy() const { return options_.proxy; }
  /// After an error: what went wrong in more words than its code has; may be empty.
  [[nodiscard]] const std::string& failure_detail() const { return failure_detail_; }
  /// Ends the running operation with MirrorError::canceled.
  void cancel();
  /// See UpstreamRequest::unread().
  [[nodiscard]] std::uint64_t unread() const;

 private:
  using Tcp = boost::asio::ip::tcp;
  using Parser = boost::beast::http::response_parser<boost::beast::http::buffer_body>;

  boost::asio::awaitable<Result<std::vector<Endpoint>>> find_addresses();
  boost::asio::awaitable<Result<void>> connect_tcp(std::vector<Endpoint> addresses);
  boost::asio::awaitable<Result<void>> open_tunnel();
  boost::asio::awaitable<Result<void>> handshake();
  /// Repeats `attempt` while it fails with would_block. @return its last result, or the runner's
  boost::asio::awaitable<boost::system::error_code> complete(
      std::function<boost::system::error_code()> attempt, Duration timeout, bool on_io_thread);
  /// Sends `text`, unless the head of a final response arrives first.
  boost::asio::awaitable<boost::system::error_code> send_until_response(std::string_view text);
  /// Sends the body, or stops early at a response. Errors are ready for the caller.
  boost::asio::awaitable<boost::system::error_code> send_body(StreamedBody body);
  [[nodiscard]] bool has_final_head() const { return parser_ && parser_->is_header_done(); }
  [[nodiscard]] Duration head_timeout() const {
    return std::max(options_.idle_timeout, silence_max_);
  }
  [[nodiscard]] ResponseHead begin_body(bool head_method);
  // These never block, and run as steps of runner_.
  [[nodiscard]] Result<std::size_t> read_stream(MutableByteView buffer);
  [[nodiscard]] Result<std::size_t> fill_buffer();
  [[nodiscard]] boost::system::error_code parse_head(bool head_method);
  [[nodiscard]] SocketWait read_body(MutableByteView buffer, std::size_t bytes_min);
  [[nodiscard]] Result<std::size_t> read_plain(MutableByteView buffer);
  [[nodiscard]] Result<std::size_t> read_chunked(MutableByteView buffer);
  [[nodiscard]] boost::system::error_code explain(boost::system::error_code error,
                                                  MirrorError otherwise);
  void close();

  ConnectOptions options_;
  boost::asio::any_io_executor executor_;
  SocketStream stream_;
  boost::beast::flat_buffer buffer_;
  std::optional<Parser> parser_;
  TcpRace race_;
  std::string failure_detail_;
  std::function<void()> cancel_lookup_;
  bool canceled_ = false;
  bool closed_ = false;
  bool keep_alive_ = false;
  bool body_done_ = false;
  bool got_bytes_ = false;
  bool has_responded_ = false;  ///< the server has sent data, through TLS if that is used
  bool offered_session_ = false;
  bool got_continue_ = false;
  Duration silence_max_{};
  TimePoint window_fitted_at_{};
  bool is_window_clamped_ = false;
  bool until_close_ = false;
  bool is_bulk_ = false;  ///< the body may be large enough for an I/O thread
  bool was_batch_ =
      false;  ///< the last read ran there, so the next request likely belongs there too
  std::size_t filled_ = 0;                ///< by the running read_some()
  boost::system::error_code body_error_;  ///< reported after the bytes that came before it
  std::uint64_t remaining_ = 0;
  std::uint64_t unread_ = 0;  ///< once it is canceled
  SocketRunner runner_;       ///< last: its steps use the rest
};

}  // namespace waggle::mirror
