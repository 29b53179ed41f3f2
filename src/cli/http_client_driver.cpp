// Each operation is asynchronous on a private io_context, which gives it a timeout.
#include "cli/http_client_driver.hpp"

#include "base/limits.hpp"
#include "base/text.hpp"
#include "http/auth/ca_file_driver.hpp"

#include <unistd.h>
#include <boost/asio/connect.hpp>
#include <boost/asio/generic/stream_protocol.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/local/stream_protocol.hpp>
#include <boost/asio/ssl/host_name_verification.hpp>
#include <boost/asio/ssl/stream.hpp>
#include <boost/asio/write.hpp>
#include <boost/beast/core/error.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/http/buffer_body.hpp>
#include <boost/beast/http/parser.hpp>
#include <boost/url/parse.hpp>

#include <algorithm>
#include <cstdlib>
#include <limits>
#include <optional>
#include <utility>

namespace waggle::cli {

/// A TCP host and port, or a unix socket.
struct HttpAddress {
  std::string host;
  std::string port{};
  bool tls = false;
  std::optional<std::string> socket_path{};
};

/// One HTTP/1.1 connection over TCP, TLS or a unix socket. Beast only parses the responses.
class HttpStream {
 public:
  using Error = boost::system::error_code;

  /// @param timeout  for each connect, read and write
  HttpStream(HttpAddress address, std::chrono::seconds timeout, std::function<bool()> is_cancelled)
      : address_(std::move(address)), timeout_(timeout), is_cancelled_(std::move(is_cancelled)) {}

  Error connect() {
    Error error;
    std::vector<Socket::endpoint_type> endpoints;
    if (address_.socket_path) {
      endpoints.emplace_back(boost::asio::local::stream_protocol::endpoint(*address_.socket_path));
    } else {
      const auto found = Tcp::resolver(context_).resolve(address_.host, address_.port,
                                                         Tcp::resolver::numeric_service, error);
      if (error) return error;
      for (const auto& entry : found) endpoints.emplace_back(entry.endpoint());
    }
    boost::asio::async_connect(
        socket_, endpoints,
        [this](Error outcome, const Socket::endpoint_type&) { outcome_ = outcome; });
    error = wait();
    if (!error && !address_.socket_path) socket_.set_option(Tcp::no_delay(true), error);
    return error || !address_.tls ? error : shake_hands();
  }

  /// Sends a request and reads the head of the response.
  /// @param head  from request_head()
  Error exchange(std::string head, const MirrorRequest& request) {
    const bool waits = request.body.size() > unannounced_body_bytes_max;
    if (request.method == "PUT" || request.method == "POST")
      head += "Content-Length: " + std::to_string(request.body.size()) + "\r\n";
    head += waits ? "Expect: 100-continue\r\n\r\n" : "\r\n";
    buffer_.clear();
    is_reusable_ = false;
    if (const Error error = send(as_bytes(head))) return error;
    if (waits) {
      const Error error = read_head(false);
      if (error || parser_->get().result_int() != 100) return error;
    }
    const Error unsent = send_body(request.body);
    if (unsent == BaseError::truncated) return unsent;
    // A server that stops reading the body may have said why.
    if (const Error error = read_head(request.method == "HEAD")) return unsent ? unsent : error;
    is_reusable_ = !unsent;
    return {};
  }

  /// @pre  exchange() succeeded
  [[nodiscard]] MirrorHead head() const {
    MirrorHead head{parser_->get().result_int(), {}};
    for (const auto& field : parser_->get())
      head.headers[mirror::to_lower(std::string(field.name_string()))] = std::string(field.value());
    return head;
  }

  Result<ByteView> read() {
    if (is_complete()) return ByteView();
    if (!unread_) return read_with_parser();
    // A body with a length goes straight into the piece, without a copy.
    const auto room =
        boost::asio::buffer(piece_.data(), std::min<std::uint64_t>(piece_.size(), *unread_));
    std::size_t count = boost::asio::buffer_copy(room, buffer_.data());
    buffer_.consume(count);
    if (count == 0) {
      if (const Error error = receive(room, count)) return error;
    }
    *unread_ -= count;
    return ByteView(piece_).first(count);
  }

  [[nodiscard]] bool is_reusable() const {
    return is_reusable_ && socket_.is_open() && is_complete() && parser_->keep_alive();
  }
  [[nodiscard]] bool has_response_begun() const { return parser_ && parser_->got_some(); }
  /// The rest of the body, or 0 if it has no Content-Length.
  [[nodiscard]] std::uint64_t unread_bytes() const { return unread_.value_or(0); }

 private:
  using Tcp = boost::asio::ip::tcp;
  using Socket = boost::asio::generic::stream_protocol::socket;
  static constexpr std::size_t head_bytes_max = 64 * limits::KiB;
  static constexpr std::size_t write_bytes_max = limits::MiB;
  /// A larger body is sent only once the server has accepted the head.
  static constexpr std::uint64_t unannounced_body_bytes_max = limits::MiB;

  [[nodiscard]] bool is_complete() const {
    return parser_ && (parser_->is_done() || unread_ == 0U);
  }

  /// Runs the operation that has been started with a handler that sets `outcome_`.
  Error wait() {
    const auto deadline = std::chrono::steady_clock::now() + timeout_;
    Error reason;
    context_.restart();
    while (!outcome_) {
      context_.run_one_for(std::chrono::milliseconds(50));
      if (is_cancelled_ && is_cancelled_()) reason = boost::asio::error::operation_aborted;
      if (!outcome_ && std::chrono::steady_clock::now() > deadline)
        reason = boost::asio::error::timed_out;
      if (reason) close();
    }
    const Error outcome = *std::exchange(outcome_, std::nullopt);
    if (outcome) is_reusable_ = false;
    return reason ? reason : outcome;
  }

  void close() {
    Error ignored;
    socket_.close(ignored);
  }

  Error shake_hands() {
    namespace ssl = boost::asio::ssl;
    Error error;
    if (!trust_) {
      trust_.emplace(ssl::context::tls_client);
      mirror::load_system_cas(SSL_CTX_get_cert_store(trust_->native_handle()));
      if (const char* file = std::getenv("AWS_CA_BUNDLE")) trust_->load_verify_file(file, error);
      if (error) trust_.reset();
      if (error) return error;
    }
    const std::string& host = address_.host;
    tls_.emplace(socket_, *trust_);
    tls_->set_verify_mode(ssl::verify_peer);
    tls_->set_verify_callback(ssl::host_name_verification(host));
    SSL_set_tlsext_host_name(tls_->native_handle(), host.c_str());
    tls_->async_handshake(ssl::stream_base::client, [this](Error outcome) { outcome_ = outcome; });
    return wait();
  }

  Error receive(boost::asio::mutable_buffer room, std::size_t& count) {
    const auto done = [this, &count](Error outcome, std::size_t received) {
      outcome_ = outcome;
      count = received;
    };
    if (tls_) {
      tls_->async_read_some(room, done);
    } else {
      socket_.async_read_some(room, done);
    }
    return wait();
  }

  /// Gives the parser what is buffered, and buffers more if that is not enough.
  Error parse() {
    Error error = boost::beast::http::error::need_more;
    if (buffer_.size() > 0) buffer_.consume(parser_->put(buffer_.data(), error));
    if (error == boost::beast::http::error::need_buffer) return {};
    if (error != boost::beast::http::error::need_more) return error;
    if (buffer_.size() > head_bytes_max) return boost::beast::http::error::header_limit;
    std::size_t count = 0;
    error = receive(buffer_.prepare(head_bytes_max), count);
    buffer_.commit(count);
    if (error == boost::asio::error::eof && parser_->is_header_done()) parser_->put_eof(error);
    return error;
  }

  /// In pieces, because the timeout is for each write.
  Error send(ByteView bytes, const std::function<void(std::size_t)>& on_piece = {}) {
    const auto done = [this](Error outcome, std::size_t) { outcome_ = outcome; };
    while (!bytes.empty()) {
      const std::size_t count = std::min(bytes.size(), write_bytes_max);
      const auto piece = boost::asio::buffer(bytes.data(), count);
      if (tls_) {
        boost::asio::async_write(*tls_, piece, done);
      } else {
        boost::asio::async_write(socket_, piece, done);
      }
      if (const Error error = wait()) return error;
      bytes = bytes.subspan(count);
      if (on_piece) on_piece(count);
    }
    return {};
  }

  Error send_body(const MirrorBody& body) {
    std::uint64_t total = 0;
    const std::function<void(std::size_t)> count_piece = [&](std::size_t count) {
      total += count;
      if (body.on_sent) body.on_sent(total);
    };
    for (const ByteView bytes : body.memory) {
      if (const Error error = send(bytes, count_piece)) return error;
    }
    for (std::uint64_t sent = 0; sent < body.file_bytes;) {
      const ssize_t count = ::pread(body.file, piece_.data(),
                                    std::min<std::uint64_t>(piece_.size(), body.file_bytes - sent),
                                    static_cast<off_t>(body.file_offset + sent));
      if (count <= 0) return BaseError::truncated;
      if (const Error error =
              send(ByteView(piece_).first(static_cast<std::size_t>(count)), count_piece))
        return error;
      sent += static_cast<std::uint64_t>(count);
    }
    while (total < body.size()) {
      // The server reads on for a while after it has refused.
      if (Error ignored; socket_.available(ignored) > 0) return boost::asio::error::broken_pipe;
      const ByteView bytes = body.produce();
      if (bytes.empty()) return BaseError::truncated;
      if (const Error error = send(bytes, count_piece)) return error;
    }
    return {};
  }

  Error read_head(bool is_head) {
    unread_.reset();
    parser_.emplace();
    parser_->header_limit(head_bytes_max);
    parser_->body_limit(std::numeric_limits<std::uint64_t>::max());
    parser_->skip(is_head);
    Error error;
    while (!error && !parser_->is_header_done()) error = parse();
    if (!error && parser_->content_length()) unread_ = *parser_->content_length();
    return error;
  }

  Result<ByteView> read_with_parser() {
    auto& body = parser_->get().body();
    body.data = piece_.data();
    body.size = piece_.size();
    while (body.size == piece_.size() && !parser_->is_done()) {
      if (const Error error = parse()) return error;
    }
    return ByteView(piece_).first(piece_.size() - body.size);
  }

  HttpAddress address_;
  std::chrono::seconds timeout_;
  std::function<bool()> is_cancelled_;
  boost::asio::io_context context_{1};
  Socket socket_{context_};
  std::optional<boost::asio::ssl::context> trust_;
  std::optional<boost::asio::ssl::stream<Socket&>> tls_;
  bool is_reusable_ = false;  ///< the last request was sent whole, and no read has failed since
  std::optional<Error> outcome_;
  boost::beast::flat_buffer buffer_;
  std::optional<boost::beast::http::response_parser<boost::beast::http::buffer_body>> parser_;
  std::optional<std::uint64_t> unread_;  ///< of a body with a Content-Length
  Bytes piece_ = Bytes(512 * limits::KiB);
};

namespace {

constexpr std::chrono::seconds api_timeout{10};
/// Three of the daemon's keep-alive intervals.
constexpr std::chrono::seconds api_stream_silence_max{45};
/// A publication may wait for the room that other jobs have reserved.
constexpr std::chrono::seconds upload_silence_max{3600};
constexpr std::size_t api_reply_bytes_max = 256 * limits::MiB;
constexpr std::size_t socket_path_size_max = 107;

/// The request line and the headers, except those that describe the body.
std::string request_head(const std::string& method, const std::string& target,
                         const std::string& host, const mirror::s3::Fields& headers) {
  std::string text = mirror::request_start(method, target, host, "waggle/" WAGGLE_VERSION);
  for (const auto& [name, value] : headers) text.append(name).append(": ").append(value) += "\r\n";
  return text;
}

Result<HttpAddress> parse_api_address(const std::string& api) {
  if (api.starts_with("http://")) {
    const auto url = boost::urls::parse_uri(api);
    if (!url || url->host().empty()) return BaseError::malformed;
    return HttpAddress{url->host_address(), url->has_port() ? std::string(url->port()) : "80"};
  }
  const bool has_scheme = api.starts_with("unix:");
  if (!has_scheme && !api.starts_with("/") && !api.starts_with("./")) return BaseError::malformed;
  const std::string path = has_scheme ? api.substr(5) : api;
  if (path.size() > socket_path_size_max) return BaseError::limit_exceeded;
  return HttpAddress{.host = "localhost", .socket_path = path};
}

/// @param take  if set, gets the body of a response with the status 200
Result<ApiReply> run_api_call(const std::string& api, MirrorRequest request,
                              const std::string& authorization,
                              const std::function<bool(std::string_view)>& take,
                              const std::function<bool()>& is_cancelled) {
  using Clock = std::chrono::steady_clock;
  using HttpError = boost::beast::http::error;
  const auto address = parse_api_address(api);
  if (!address) return address.error();
  if (address->socket_path && !authorization.empty())
    request.headers.emplace_back("Authorization", authorization);

  auto deadline = Clock::now() + api_timeout;
  HttpStream stream(*address, request.body.produce ? upload_silence_max : api_stream_silence_max,
                    [&] { return Clock::now() > deadline || (is_cancelled && is_cancelled()); });
  // Users see the messages of these errors.
  const auto explained = [&](HttpStream::Error error) -> HttpStream::Error {
    if (error == boost::asio::error::timed_out || Clock::now() > deadline)
      return boost::beast::error::timeout;
    if (error != boost::asio::error::eof) return error;
    return stream.has_response_begun() ? HttpError::partial_message : HttpError::end_of_stream;
  };
  if (const auto error = stream.connect()) return explained(error);
  deadline = request.body.produce ? Clock::time_point::max() : Clock::now() + api_timeout;
  const std::string head =
      request_head(request.method, request.target, address->host, request.headers);
  if (const auto error = stream.exchange(head, request)) return explained(error);

  ApiReply reply{stream.head().status, {}};
  const bool is_streamed = take && reply.status == 200;
  if (is_streamed) deadline = Clock::time_point::max();
  for (std::string_view text; !is_streamed || take(text);) {
    if (!is_streamed) reply.body += text;
    if (stream.unread_bytes() > api_reply_bytes_max || reply.body.size() > api_reply_bytes_max)
      return HttpStream::Error(HttpError::body_limit);
    const auto piece = stream.read();
    if (!piece) return explained(piece.error());
    if (piece->empty()) break;
    text = as_text(*piece);
  }
  return reply;
}

/// Sends the request below the URL's path, with the credentials of `access`.
HttpStream::Error exchange_with_mirror(HttpStream& stream, const MirrorAccess& access,
                                       const MirrorRequest& request) {
  const std::string target = (access.url.target == "/" ? "" : access.url.target) + request.target;
  const std::string host = access.url.origin.host_header();
  mirror::s3::Fields headers = request.headers;
  if (access.credentials) {
    const auto now = std::chrono::system_clock::to_time_t(std::chrono::system_clock::now());
    mirror::s3::sign_request(
        {request.method, host, target, mirror::s3::unsigned_payload, access.region, now},
        *access.credentials, headers);
  }
  if (access.accepts_gzip && (request.method == "GET" || request.method == "HEAD") &&
      target.find('?') == std::string::npos)
    headers.emplace_back("Accept-Encoding", "gzip");
  if (!access.token.empty()) headers.emplace_back("Authorization", "Bearer " + access.token);
  return stream.exchange(request_head(request.method, target, host, headers), request);
}

}  // namespace

std::string default_api(const std::string& operator_socket) {
  constexpr const char* user_socket = "/run/waggle/user.sock";
  return ::access(operator_socket.c_str(), W_OK) != 0 && ::access(user_socket, W_OK) == 0
             ? user_socket
             : operator_socket;
}

Result<ApiReply> call_api(const std::string& api, const std::string& method,
                          const std::string& path, const std::string& authorization,
                          const std::function<bool()>& is_cancelled) {
  return run_api_call(api, {method, path}, authorization, {}, is_cancelled);
}

Result<ApiReply> upload_to_api(const std::string& api, const std::string& path, MirrorBody body) {
  return run_api_call(api, {"POST", path, {}, std::move(body)}, {}, {}, {});
}

Result<ApiReply> stream_api(const std::string& api, const std::string& path,
                            const std::string& last_event_id,
                            const std::function<bool(std::string_view)>& take,
                            const std::function<bool()>& is_cancelled) {
  return run_api_call(api, {"GET", path, {{"Last-Event-ID", last_event_id}}}, {}, take,
                      is_cancelled);
}

std::uint64_t MirrorBody::size() const {
  std::uint64_t bytes = file_bytes + produced_bytes;
  for (const ByteView part : memory) bytes += part.size();
  return bytes;
}

std::string MirrorHead::header(const std::string& name) const {
  const auto found = headers.find(name);
  return found == headers.end() ? "" : found->second;
}

MirrorConnection::MirrorConnection(MirrorAccess access, std::function<bool()> is_cancelled)
    : access_(std::move(access)) {
  const mirror::Origin& origin = access_.url.origin;
  stream_ = std::make_unique<HttpStream>(
      HttpAddress{origin.host, std::to_string(origin.port), origin.tls}, access_.timeout,
      std::move(is_cancelled));
}

MirrorConnection::~MirrorConnection() = default;

Result<MirrorHead> MirrorConnection::request(const MirrorRequest& request) {
  const bool is_reused = stream_->is_reusable();
  auto error = is_reused ? exchange_with_mirror(*stream_, access_, request) : HttpStream::Error();
  // The server may have closed an idle connection.
  if (!is_reused ||
      (error && error != boost::asio::error::timed_out && error != BaseError::truncated)) {
    error = stream_->connect();
    if (!error) error = exchange_with_mirror(*stream_, access_, request);
  }
  if (error) return error;
  return stream_->head();
}

Result<ByteView> MirrorConnection::read() { return stream_->read(); }

}  // namespace waggle::cli
