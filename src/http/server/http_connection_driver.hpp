// One connection of the HTTP server: reads requests, runs the handler for each, frames the answers,
// watches the clock and the client. Private to http_server_driver.
#pragma once

#include "base/io/descriptor_driver.hpp"
#include "http/server/admission_driver.hpp"
#include "http/server/file_lanes_driver.hpp"
#include "http/server/http_server_driver.hpp"
#include "http/server/request_body_driver.hpp"
#include "http/server/tls_terminator_driver.hpp"
#include "http/watchdog_driver.hpp"

#include <boost/asio/cancellation_signal.hpp>
#include <boost/asio/generic/stream_protocol.hpp>
#include <boost/beast/core/flat_buffer.hpp>

#include <memory>

namespace waggle::mirror {

/// What connections share with their server.
struct HttpServerShared {
  HttpServerConfig config;
  HttpHandler handler;
  std::shared_ptr<Admission> admission;
  std::unique_ptr<FileLanes> lanes;    ///< null: there are none
  std::unique_ptr<TlsTerminator> tls;  ///< null without a certificate
  bool stopping = false;
  bool sheds_remote_clients = false;
  std::function<void()> on_finished;       ///< see HttpServer::resume()
  std::optional<TimePoint> last_response;  ///< see HttpServer::idle_time()
  std::uint64_t request_counter = 0;
  std::uint64_t request_salt = 0;  ///< so that ids of two processes differ

  [[nodiscard]] std::string next_request_id();
  [[nodiscard]] std::string error_body(unsigned status, std::string_view message) const;
  /// Answers 503 without waiting for the request or the socket. The caller closes the socket.
  void refuse_at_once(int descriptor, std::string_view message) const;
};

struct HttpConnection : std::enable_shared_from_this<HttpConnection> {
  using Socket = boost::asio::generic::stream_protocol::socket;

  HttpConnection(Socket socket, std::shared_ptr<HttpServerShared> shared,
                 std::optional<Endpoint> client, bool allowed, Admission::Ticket ticket);

  /// Until the client or the server has enough. The caller keeps the object alive.
  boost::asio::awaitable<void> run();
  /// Closes now; a running handler sees its client gone.
  void close();
  /// Closes to make room for another connection. False if a request has just arrived.
  bool give_way();
  /// Closes if no request is being answered, else after the answer.
  void close_when_idle();
  /// As close_when_idle(), but a client that was told that it may ask again gets a moment to do so.
  void retire();
  [[nodiscard]] bool is_finishing() const { return is_retired_ && !is_finished_; }
  [[nodiscard]] bool is_responding() const { return is_responding_ && !client_gone; }

  // What HttpExchange offers.
  boost::asio::awaitable<Result<std::string>> read_body(std::size_t bytes_max);
  boost::asio::awaitable<Result<std::size_t>> read_some(MutableByteView buffer);
  void begin(HttpResponseHead head);
  boost::asio::awaitable<Result<void>> write(ByteView bytes);
  boost::asio::awaitable<Result<void>> write_file(int descriptor, std::uint64_t offset,
                                                  std::uint64_t size);
  boost::asio::awaitable<Result<void>> write_frames(int descriptor, std::uint64_t offset,
                                                    std::uint64_t size, std::uint64_t frame_bytes,
                                                    std::string frame_head);
  boost::asio::awaitable<Result<void>> respond(HttpResponseHead head, std::string body);
  [[nodiscard]] std::uint64_t body_bytes_left() const { return remaining_; }
  /// The response is under way, so another request may start.
  void note_sending();
  void park();

  Socket socket;
  HttpRequest request;
  bool begun = false;
  bool cut = false;
  bool client_checks_length = false;
  bool client_gone = false;
  std::uint64_t answered_count = 0;  ///< of requests whose handler has returned
  std::function<void()> client_gone_callback;
  bool repeats = false;  ///< the request has the target of the one before, and lanes exist
  std::optional<FileOffer> offer;

 private:
  [[nodiscard]] bool is_ending() const { return is_retired_ || shared_->stopping; }
  /// The connection is beyond the limit, and only answers /livez.
  [[nodiscard]] bool is_refused() const {
    return ticket_.verdict != ConnectionTable::Verdict::serve;
  }
  [[nodiscard]] bool is_probe() const { return request.target.starts_with("/livez"); }
  void set_state(ConnectionTable::State state);
  /// Frees what the last request has left, before the connection idles.
  void release_buffers();
  /// False if the request cannot start: the client has left, or was refused here.
  boost::asio::awaitable<bool> take_turn();
  [[nodiscard]] bool has_input();
  /// A request has come, or its begin.
  [[nodiscard]] bool is_asked();
  /// If the first byte begins a TLS handshake, replaces the socket with that of the plain text.
  [[nodiscard]] bool start_tls();
  [[nodiscard]] bool has_unread_body() const;
  /// Answers `Expect: 100-continue`, once.
  boost::asio::awaitable<boost::system::error_code> invite_body();
  /// Reads what the socket has, at least one byte.
  boost::asio::awaitable<Result<std::size_t>> receive(boost::asio::mutable_buffer room);
  boost::asio::awaitable<bool> read_head();
  boost::asio::awaitable<void> answer();
  boost::asio::awaitable<void> run_handler();
  boost::asio::awaitable<void> finish_answer();
  boost::asio::awaitable<void> refuse(unsigned status, std::string_view message);
  /// Ends the output and waits until it has passed TLS, whose buffers end with the process.
  boost::asio::awaitable<void> flush_tls();
  boost::asio::awaitable<void> linger();
  void expire();
  [[nodiscard]] bool is_body_unfinished() const {
    return begun && !bodiless_ && (chunked_ || remaining_ > 0);
  }
  void set_resets(bool resets);
  boost::asio::awaitable<Result<void>> flush_head(bool more_follows);
  boost::asio::awaitable<LaneReturn> visit_lane(LaneLoan loan);
  /// Has a lane send a part of the body.
  boost::asio::awaitable<Result<void>> write_by_lane(int descriptor, LaneAnswer part);
  /// Until something else is asked, a lane answers.
  boost::asio::awaitable<void> lend(FileOffer offer);
  void take_request();
  void watch_client();
  void note_client_gone();

  std::shared_ptr<HttpServerShared> shared_;
  bool allowed_;
  Admission::Ticket ticket_;
  bool has_turn_ = false;        ///< the request counts as running
  std::size_t target_hash_ = 0;  ///< of the last request
  bool idle_ = true;
  bool is_new_ = true;  ///< nothing has been asked on it
  bool is_retired_ = false;
  bool is_responding_ = false;
  bool is_finished_ = false;  ///< it answers no more requests
  bool closed_ = false;
  boost::beast::flat_buffer buffer_;
  std::optional<RequestParser> parser_;
  std::optional<RequestBodyDecoder> body_;  ///< once read_some() was called
  bool expects_continue_ = false;
  std::weak_ptr<void> tls_sending_;  ///< see TlsTerminator::accept()
  /// A close sends a reset. It stays on between responses, which saves two system calls for each.
  bool resets_ = false;
  TlsTerminator::ResetFlag tls_resets_;  ///< null without TLS
  Watchdog watchdog_;
  boost::asio::cancellation_signal client_watch_;
  int lent_ = -1;  ///< the socket's descriptor while a lane has it, which must stay open

  // The answer under way.
  bool keep_alive_ = true;
  bool chunked_ = false;
  bool bodiless_ = false;        ///< HEAD, 204, 304
  std::uint64_t remaining_ = 0;  ///< of a body with a length
  std::string head_text_;        ///< not yet sent
  /// What a lane could not read of its answer to the next request. The handler is asked for that
  /// range, and its body continues the lane's.
  std::optional<ByteRange> unsent_;
};

}  // namespace waggle::mirror
