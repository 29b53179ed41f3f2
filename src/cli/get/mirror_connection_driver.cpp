// Each operation is asynchronous on a private io_context, which gives it a timeout.
#include "cli/get/mirror_connection_driver.hpp"

#include "base/limits.hpp"
#include "http/text.hpp"

#include <boost/asio/connect.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/write.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/http/buffer_body.hpp>
#include <boost/beast/http/parser.hpp>

#include <algorithm>
#include <limits>
#include <optional>
#include <utility>

namespace waggle::cli {

class MirrorConnection::Stream {
 public:
  Stream(MirrorAccess access, std::function<bool()> is_cancelled)
      : access_(std::move(access)), is_cancelled_(std::move(is_cancelled)) {}

  Result<MirrorHead> request(const std::string& method, const std::string& target,
                             std::uint64_t offset) {
    const std::string base = access_.url.target == "/" ? "" : access_.url.target;
    std::string text = method + " " + base + target + " HTTP/1.1\r\n";
    text += "Host: " + access_.url.origin.host_header() + "\r\n";
    text += "User-Agent: waggle/" WAGGLE_VERSION "\r\n";
    if (!access_.token.empty()) text += "Authorization: Bearer " + access_.token + "\r\n";
    if (offset > 0) text += "Range: bytes=" + std::to_string(offset) + "-\r\n";
    text += "\r\n";

    const bool is_reused = socket_.is_open() && is_complete() && parser_->keep_alive();
    Error error = is_reused ? exchange(text, method == "HEAD") : Error();
    // The server may have closed an idle connection.
    if (!is_reused || (error && error != boost::asio::error::timed_out)) {
      error = connect();
      if (!error) error = exchange(text, method == "HEAD");
    }
    if (error) return error;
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

 private:
  using Error = boost::system::error_code;
  using Tcp = boost::asio::ip::tcp;
  static constexpr std::size_t head_bytes_max = 64 * limits::KiB;

  [[nodiscard]] bool is_complete() const {
    return parser_ && (parser_->is_done() || unread_ == 0U);
  }

  /// Runs the operation that has been started with a handler that sets `outcome_`.
  Error wait() {
    const auto deadline = std::chrono::steady_clock::now() + access_.timeout;
    Error reason;
    context_.restart();
    while (!outcome_) {
      context_.run_one_for(std::chrono::milliseconds(100));
      if (is_cancelled_ && is_cancelled_()) reason = boost::asio::error::operation_aborted;
      if (!outcome_ && std::chrono::steady_clock::now() > deadline)
        reason = boost::asio::error::timed_out;
      if (reason) close();
    }
    const Error outcome = *std::exchange(outcome_, std::nullopt);
    if (outcome) close();
    return reason ? reason : outcome;
  }

  void close() {
    Error ignored;
    socket_.close(ignored);
  }

  Error connect() {
    Error error;
    const mirror::Origin& origin = access_.url.origin;
    const auto addresses = Tcp::resolver(context_).resolve(origin.host, std::to_string(origin.port),
                                                           Tcp::resolver::numeric_service, error);
    if (error) return error;
    boost::asio::async_connect(socket_, addresses,
                               [this](Error outcome, const Tcp::endpoint&) { outcome_ = outcome; });
    return wait();
  }

  Error receive(boost::asio::mutable_buffer room, std::size_t& count) {
    socket_.async_read_some(room, [this, &count](Error outcome, std::size_t received) {
      outcome_ = outcome;
      count = received;
    });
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

  Error exchange(const std::string& text, bool is_head) {
    buffer_.clear();
    unread_.reset();
    parser_.emplace();
    parser_->header_limit(head_bytes_max);
    parser_->body_limit(std::numeric_limits<std::uint64_t>::max());
    parser_->skip(is_head);
    boost::asio::async_write(socket_, boost::asio::buffer(text),
                             [this](Error outcome, std::size_t) { outcome_ = outcome; });
    Error error = wait();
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

  MirrorAccess access_;
  std::function<bool()> is_cancelled_;
  boost::asio::io_context context_{1};
  Tcp::socket socket_{context_};
  std::optional<Error> outcome_;
  boost::beast::flat_buffer buffer_;
  std::optional<boost::beast::http::response_parser<boost::beast::http::buffer_body>> parser_;
  std::optional<std::uint64_t> unread_;  ///< of a body with a Content-Length
  Bytes piece_ = Bytes(512 * limits::KiB);
};

std::string MirrorHead::header(const std::string& name) const {
  const auto found = headers.find(name);
  return found == headers.end() ? "" : found->second;
}

MirrorConnection::MirrorConnection(MirrorAccess access, std::function<bool()> is_cancelled)
    : stream_(std::make_unique<Stream>(std::move(access), std::move(is_cancelled))) {}

MirrorConnection::~MirrorConnection() = default;

Result<MirrorHead> MirrorConnection::request(const std::string& method, const std::string& target,
                                             std::uint64_t offset) {
  return stream_->request(method, target, offset);
}

Result<ByteView> MirrorConnection::read() { return stream_->read(); }

}  // namespace waggle::cli
