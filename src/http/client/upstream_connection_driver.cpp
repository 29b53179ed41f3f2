// Beast parses heads and chunked bodies from our own buffer; bodies with a length go straight to
// the caller's memory.
#include "http/client/upstream_connection_driver.hpp"

#include "base/limits.hpp"
#include "base/text.hpp"
#include "http/callback_gate_driver.hpp"

#include <boost/asio/buffer.hpp>
#include <boost/asio/ssl/error.hpp>
#include <boost/beast/http/error.hpp>

#include <algorithm>

namespace waggle::mirror {
namespace {

namespace asio = boost::asio;
namespace http = boost::beast::http;
using boost::system::error_code;

constexpr std::size_t read_step = 16 * limits::KiB;
/// A smaller body costs less than moving its socket to an I/O thread and back.
constexpr std::uint64_t bulk_body_bytes_min = 128 * limits::KiB;
constexpr Duration batch_wait_max = std::chrono::milliseconds(20);
constexpr Duration authorities_load_max = std::chrono::minutes(1);
/// For 100 Continue, as curl and the AWS SDKs wait; and between two looks for an early response.
constexpr Duration upload_wait = std::chrono::seconds(1);
constexpr std::size_t upload_piece_bytes = 256 * limits::KiB;

ResponseHead head_of(const http::response<http::buffer_body>& message) {
  ResponseHead head;
  head.status = message.result_int();
  for (const auto& field : message) {
    const auto name = field.name_string();
    const auto value = field.value();
    head.headers.emplace_back(std::string(name.data(), name.size()),
                              std::string(value.data(), value.size()));
  }
  return head;
}

}  // namespace

std::string ResponseHead::header(std::string_view name) const {
  std::string joined;
  for (const auto& [key, value] : headers) {
    if (!iequals(key, name)) continue;
    if (!joined.empty()) joined += ", ";
    joined += value;
  }
  return joined;
}

UpstreamConnection::UpstreamConnection(const std::shared_ptr<IoThreads>& threads)
    : executor_(threads->home()),
      buffer_(limits::upstream_header_bytes_max + read_step),
      race_(executor_),
      runner_(threads) {}

void UpstreamConnection::close() {
  closed_ = true;
  runner_.detach();
  stream_.close();
}

std::uint64_t UpstreamConnection::unread() const {
  const auto paused = runner_.pause();
  if (closed_ || !parser_ || !parser_->is_header_done()) return unread_;
  return filled_ + (body_done_ ? 0 : buffer_.size() + stream_.unread());
}

void UpstreamConnection::fit_window(ReceiveWindows& windows, TimePoint now) {
  if (closed_ || !windows.is_due(now, window_fitted_at_)) return;
  const bool was_clamped = std::exchange(is_window_clamped_, windows.has_limit());
  if (is_window_clamped_) {
    stream_.clamp_window(windows.window_bytes(stream_.round_trip()));
  } else if (was_clamped) {
    stream_.clamp_window(UINT64_MAX);
  }
}

void UpstreamConnection::cancel() {
  runner_.detach();
  unread_ = unread();
  canceled_ = true;
  close();
  race_.cancel();
  if (const auto lookup = std::exchange(cancel_lookup_, nullptr)) lookup();
}

error_code UpstreamConnection::explain(error_code error, MirrorError otherwise) {
  if (canceled_) return MirrorError::canceled;
  // In TLS 1.3 a server refuses a client certificate only after the handshake has ended here.
  if (stream_.tls() && !has_responded_ && error.category() == asio::error::get_ssl_category()) {
    const auto verdict = SSL_get_verify_result(stream_.tls());
    const bool is_untrusted = options_.verify && verdict != X509_V_OK;
    failure_detail_ = is_untrusted ? X509_verify_cert_error_string(verdict) : error.message();
    return MirrorError::tls_failed;
  }
  return error.category() == mirror_category() ? error : make_error_code(otherwise);
}

asio::awaitable<Result<void>> UpstreamConnection::connect(ConnectOptions options) {
  options_ = std::move(options);
  auto addresses = co_await find_addresses();
  if (!addresses) co_return addresses.error();
  if (auto done = co_await connect_tcp(std::move(*addresses)); !done) co_return done;
  if (options_.origin.tls) {
    if (options_.proxy) {
      if (auto done = co_await open_tunnel(); !done) co_return done;
    }
    if (auto done = co_await handshake(); !done) co_return done;
  }
  keep_alive_ = body_done_ = true;
  co_return boost::system::in_place_value;
}

asio::awaitable<Result<std::vector<Endpoint>>> UpstreamConnection::find_addresses() {
  const Origin& origin = options_.origin;
  if (options_.proxy) {
    // The proxy resolves names; an address we can still judge.
    const auto literal = Endpoint::parse_address(origin.host, origin.port);
    if (literal && !options_.policy->address_allowed(origin, *literal))
      co_return MirrorError::refused_address;
  }
  const Origin& next = options_.proxy ? options_.proxy->origin : origin;
  CallbackGate<std::vector<Endpoint>> gate(executor_);
  cancel_lookup_ = gate.canceler();
  if (canceled_) co_return MirrorError::canceled;
  options_.resolver->async_resolve(next.host, next.port, gate.callback());
  auto addresses = co_await gate.wait(std::chrono::steady_clock::now() + options_.lookup_timeout);
  cancel_lookup_ = nullptr;
  if (!addresses && addresses.error() == MirrorError::timeout) {
    failure_detail_ = "DNS does not answer for " + next.host;
    co_return MirrorError::resolve_failed;
  }
  if (!addresses || options_.proxy) co_return addresses;
  std::erase_if(*addresses, [&](const Endpoint& address) {
    return !options_.policy->address_allowed(origin, address);
  });
  if (addresses->empty()) co_return MirrorError::refused_address;
  co_return addresses;
}

asio::awaitable<Result<void>> UpstreamConnection::connect_tcp(std::vector<Endpoint> addresses) {
  auto winner = co_await race_.connect(addresses, options_.connect_timeout);
  if (!winner) co_return winner.error();
  if (winner->address != addresses.front()) {
    const Origin& next = options_.proxy ? options_.proxy->origin : options_.origin;
    options_.resolver->prefer(next.host, winner->address);
  }
  error_code error;
  winner->socket.set_option(Tcp::no_delay(true), error);
  const int descriptor = winner->socket.release(error);
  if (error) co_return MirrorError::connect_failed;
  stream_.open(Descriptor(descriptor));
  runner_.attach(descriptor);
  co_return boost::system::in_place_value;
}

asio::awaitable<Result<void>> UpstreamConnection::open_tunnel() {
  const std::string authority = options_.origin.authority();
  std::string text = "CONNECT " + authority + " HTTP/1.1\r\nHost: " + authority + "\r\n";
  if (!options_.proxy->authorization.empty()) {
    text += "Proxy-Authorization: " + options_.proxy->authorization + "\r\n";
  }
  text += "\r\n";
  const auto normal = std::exchange(options_.idle_timeout, options_.connect_timeout);
  const auto head = co_await exchange(std::move(text), true);
  options_.idle_timeout = normal;
  if (!head) {
    co_return head.error() == MirrorError::protocol ? make_error_code(MirrorError::proxy_failed)
                                                    : head.error();
  }
  if (head->status > 299) failure_detail_ = "the proxy answers " + std::to_string(head->status);
  if (head->status >= 500) co_return MirrorError::connect_failed;  // it cannot reach the host
  // Bytes behind the proxy's answer could only be the server's, and a TLS server never speaks
  // first.
  if (head->status < 200 || head->status > 299 || buffer_.size() != 0)
    co_return MirrorError::proxy_failed;
  co_return boost::system::in_place_value;
}

asio::awaitable<Result<void>> UpstreamConnection::handshake() {
  has_responded_ = false;  // only a proxy has
  SSL* const tls = stream_.start_tls(options_.tls->settings.native_handle());
  if (tls == nullptr) co_return MirrorError::connect_failed;
  const std::string& host = options_.origin.host;
  const bool literal = Endpoint::parse_address(host, 0).has_value();
  if (!literal && SSL_set_tlsext_host_name(tls, host.c_str()) != 1)
    co_return MirrorError::tls_failed;
  if (options_.verify) {
    SSL_set_verify(tls, SSL_VERIFY_PEER, nullptr);
    X509_VERIFY_PARAM* check = SSL_get0_param(tls);
    const int named = literal ? X509_VERIFY_PARAM_set1_ip_asc(check, host.c_str())
                              : X509_VERIFY_PARAM_set1_host(check, host.c_str(), host.size());
    if (named != 1) co_return MirrorError::tls_failed;
  } else {
    SSL_set_verify(tls, SSL_VERIFY_NONE, nullptr);
  }
  offered_session_ = options_.session->offer(steady_now(), tls);
  const auto load = [this] {
    options_.tls->load_system_authorities();
    return error_code();
  };
  const auto shake = [this] { return stream_.handshake(); };
  error_code error = co_await complete(load, authorities_load_max, true);
  if (!error) error = co_await complete(shake, options_.connect_timeout, true);
  if (error) co_return explain(error, MirrorError::connect_failed);
  co_return boost::system::in_place_value;
}

asio::awaitable<error_code> UpstreamConnection::complete(std::function<error_code()> attempt,
                                                         Duration timeout, bool on_io_thread) {
  error_code result;
  const SocketRunner::Step step = [this, &attempt, &result](bool) {
    stream_.expect_input();
    result = attempt();
    return result == asio::error::would_block ? stream_.wait_for(1) : SocketWait{};
  };
  const SocketRunner::Options how{timeout, on_io_thread};
  const error_code error = co_await runner_.run(step, how);
  co_return error ? error : result;
}

Result<std::size_t> UpstreamConnection::read_stream(MutableByteView buffer) {
  const auto count = stream_.read(buffer);
  if (count && *count > 0) got_bytes_ = has_responded_ = true;
  return count;
}

Result<std::size_t> UpstreamConnection::fill_buffer() {
  const auto space = buffer_.prepare(read_step);
  const auto count = read_stream({static_cast<std::byte*>(space.data()), space.size()});
  if (count) buffer_.commit(*count);
  return count;
}

asio::awaitable<Result<ResponseHead>> UpstreamConnection::exchange(std::string text,
                                                                   bool head_method) {
  got_bytes_ = body_done_ = false;
  parser_.reset();
  const bool is_new_tls = stream_.tls() != nullptr && !has_responded_;
  error_code unsent = stream_.write(text);
  const auto attempt = [this, head_method, is_new_tls, &unsent] {
    if (!unsent || unsent == asio::error::would_block) unsent = stream_.flush();
    if (unsent == asio::error::would_block) return unsent;
    // A connection that was reset may still hold a response, or the TLS alert that says why.
    const error_code parsed = parse_head(head_method);
    return parsed && unsent && !is_new_tls ? unsent : parsed;
  };
  // One deadline for the whole head: a head that trickles ends, too.
  const bool follows_batch = std::exchange(was_batch_, false);
  const error_code error = co_await complete(attempt, head_timeout(), follows_batch);
  if (error) {
    close();
    co_return explain(error, error == unsent ? MirrorError::connect_failed : MirrorError::protocol);
  }
  if (is_new_tls) options_.session->keep(steady_now(), stream_.tls());
  ResponseHead head = begin_body(head_method);
  if (unsent) keep_alive_ = false;
  co_return head;
}

asio::awaitable<error_code> UpstreamConnection::send_until_response(std::string_view text) {
  const auto attempt = [this, &text] {
    error_code unsent = text.empty() ? error_code() : stream_.write(std::exchange(text, {}));
    if (!unsent) unsent = stream_.flush();
    if (!unsent) return unsent;
    const error_code parsed = parse_head(false);
    return parsed && parsed.category() != asio::error::get_ssl_category() ? unsent : parsed;
  };
  // A server that has responded may neither read on nor close, and then no event arrives.
  const TimePoint deadline = steady_now() + head_timeout();
  const bool on_io_thread = stream_.tls() != nullptr;
  error_code error = MirrorError::timeout;
  while (error == MirrorError::timeout && steady_now() < deadline)
    error = co_await complete(attempt, upload_wait, on_io_thread);
  co_return error;
}

asio::awaitable<error_code> UpstreamConnection::send_body(StreamedBody body) {
  Bytes piece(std::min<std::uint64_t>(body.size, upload_piece_bytes));
  for (std::uint64_t left = body.size; left > 0 && !has_final_head();) {
    const MutableByteView room =
        MutableByteView(piece).first(std::min<std::uint64_t>(left, piece.size()));
    const auto count = co_await body.source(room);
    if (!count) co_return count.error();
    if (*count == 0) co_return MirrorError::short_body;
    left -= *count;
    const error_code error = co_await send_until_response(as_text(room.first(*count)));
    if (error) co_return explain(error, MirrorError::connect_failed);
  }
  co_return error_code();
}

asio::awaitable<Result<ResponseHead>> UpstreamConnection::upload(std::string text,
                                                                 StreamedBody body,
                                                                 bool is_reused) {
  got_bytes_ = body_done_ = got_continue_ = false;
  parser_.reset();
  const auto await_continue = [this] {
    const error_code parsed = parse_head(false);
    return parsed == asio::error::would_block && got_continue_ ? error_code() : parsed;
  };
  const auto await_head = [this] { return parse_head(false); };
  error_code error = co_await send_until_response(text);
  if (!error && !has_final_head()) {
    error = co_await complete(await_continue, upload_wait, false);
    if (error == MirrorError::timeout)
      error =
          is_reused && !got_bytes_ ? make_error_code(MirrorError::connect_failed) : error_code();
  }
  if (error) error = explain(error, MirrorError::connect_failed);
  if (!error) error = co_await send_body(std::move(body));
  const bool is_early = has_final_head();
  if (!error && !is_early) {
    error = co_await complete(await_head, head_timeout(), false);
    if (error) error = explain(error, MirrorError::protocol);
  }
  if (error) {
    close();
    co_return error;
  }
  stream_.drop_output();
  ResponseHead head = begin_body(false);
  if (is_early) keep_alive_ = false;
  co_return head;
}

error_code UpstreamConnection::parse_head(bool head_method) {
  while (true) {
    if (!parser_) {
      parser_.emplace();
      parser_->header_limit(static_cast<std::uint32_t>(limits::upstream_header_bytes_max));
      parser_->body_limit(boost::none);
      parser_->skip(head_method);
    }
    error_code error = http::error::need_more;
    if (buffer_.size() > 0) buffer_.consume(parser_->put(buffer_.data(), error));
    if (error && error != http::error::need_more) return MirrorError::protocol;
    if (parser_->is_header_done()) {
      if (parser_->get().result_int() >= 200 || parser_->get().result_int() == 101) return {};
      got_continue_ = true;
      parser_.reset();
      continue;
    }
    if (buffer_.size() >= limits::upstream_header_bytes_max) return MirrorError::protocol;
    const auto read = fill_buffer();
    if (!read) return read.error();
    if (*read == 0) return MirrorError::protocol;
  }
}

ResponseHead UpstreamConnection::begin_body(bool head_method) {
  const auto& message = parser_->get();
  auto head = head_of(message);
  keep_alive_ = message.keep_alive() && head.status != 101;
  const bool bodiless = head_method || head.status == 204 || head.status == 304;
  if (const auto length = parser_->content_length()) head.content_length = *length;
  if (bodiless && !head.content_length) {
    unsigned long long length = 0;  // skip() leaves it unread on an answer to HEAD
    if (parse_decimal(trim(head.header("Content-Length")), length)) head.content_length = length;
  }
  remaining_ = bodiless ? 0 : head.content_length.value_or(0);
  until_close_ = !bodiless && !parser_->chunked() && !head.content_length;
  if (until_close_) keep_alive_ = false;
  body_done_ = bodiless || (!parser_->chunked() && !until_close_ && remaining_ == 0);
  is_bulk_ = head.content_length.value_or(bulk_body_bytes_min) >= bulk_body_bytes_min;
  return head;
}

asio::awaitable<Result<std::size_t>> UpstreamConnection::read_some(MutableByteView buffer,
                                                                   std::size_t batch_bytes) {
  if (canceled_) co_return MirrorError::canceled;
  if (body_done_ || buffer.empty()) co_return 0;
  if (!body_error_) {
    const SocketRunner::Step step = [this, buffer, batch_bytes](bool is_late) {
      return read_body(buffer, is_late ? 1 : std::max<std::size_t>(1, batch_bytes));
    };
    was_batch_ = is_bulk_ && batch_bytes > 0;
    const Duration gap = std::min(options_.idle_timeout, limits::upstream_body_gap);
    const SocketRunner::Options how{std::max(gap, silence_max_), was_batch_,
                                    batch_bytes > 1 ? batch_wait_max : Duration::zero()};
    const error_code error = co_await runner_.run(step, how);
    if (error) body_error_ = error;
  }
  const std::size_t count = std::exchange(filled_, 0);
  if (!canceled_ && (count > 0 || !body_error_)) co_return count;
  close();
  co_return explain(body_error_, MirrorError::short_body);
}

SocketWait UpstreamConnection::read_body(MutableByteView buffer, std::size_t bytes_min) {
  stream_.expect_input();
  while (filled_ < buffer.size() && !body_done_ && !body_error_) {
    const MutableByteView room = buffer.subspan(filled_);
    const auto read = parser_->chunked() ? read_chunked(room) : read_plain(room);
    if (read) {
      filled_ += *read;
    } else if (read.error() != asio::error::would_block) {
      body_error_ = read.error();
    } else if (filled_ < bytes_min) {
      const std::size_t missing = std::min(bytes_min - filled_, room.size());
      return stream_.wait_for(remaining_ > 0 ? std::min<std::uint64_t>(missing, remaining_)
                                             : missing);
    } else {
      break;
    }
  }
  return {};
}

Result<std::size_t> UpstreamConnection::read_plain(MutableByteView buffer) {
  if (!until_close_) buffer = buffer.first(std::min<std::uint64_t>(buffer.size(), remaining_));
  std::size_t count = 0;
  if (buffer_.size() > 0) {
    count = asio::buffer_copy(asio::buffer(buffer.data(), buffer.size()), buffer_.data());
    buffer_.consume(count);
  } else {
    const auto read = read_stream(buffer);
    if (!read) return read;
    if (*read == 0 && !until_close_) return MirrorError::short_body;
    count = *read;
  }
  if (until_close_) {
    body_done_ = count == 0;
  } else {
    remaining_ -= count;
    body_done_ = remaining_ == 0;
  }
  return count;
}

Result<std::size_t> UpstreamConnection::read_chunked(MutableByteView buffer) {
  auto& body = parser_->get().body();
  body.data = buffer.data();
  body.size = buffer.size();
  body.more = true;
  parser_->eager(true);
  while (true) {
    error_code error = http::error::need_more;
    if (buffer_.size() > 0) buffer_.consume(parser_->put(buffer_.data(), error));
    const auto count = buffer.size() - body.size;
    body_done_ = parser_->is_done();
    if (error && error != http::error::need_more && error != http::error::need_buffer)
      return MirrorError::protocol;
    if (count > 0 || body_done_) return count;
    const auto read = fill_buffer();
    if (!read) return read;
    if (*read == 0) return MirrorError::short_body;
  }
}

bool UpstreamConnection::is_quiet() {
  return !closed_ && buffer_.size() == 0 && stream_.is_quiet();
}

}  // namespace waggle::mirror
