// Beast reads requests; answers are written by hand, so that head and body leave in one writev and
// files in sendfile.
#include "http/server/http_connection_driver.hpp"

#include "base/assert.hpp"
#include "base/io/async_driver.hpp"
#include "base/io/page_cache_driver.hpp"
#include "base/io/reset_driver.hpp"
#include "base/io/user_ids_driver.hpp"
#include "base/text.hpp"
#include "http/callback_gate_driver.hpp"
#include "http/error.hpp"
#include "http/server/server_certificate_driver.hpp"

#include <boost/asio/bind_cancellation_slot.hpp>
#include <boost/asio/buffer.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/write.hpp>
#include <boost/beast/http/error.hpp>
#include <boost/beast/http/read.hpp>
#include <boost/beast/http/status.hpp>

#include <sys/sendfile.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <charconv>
#include <exception>

namespace waggle::mirror {
namespace {

namespace asio = boost::asio;
namespace http = boost::beast::http;
using boost::system::error_code;

constexpr Duration linger_timeout = std::chrono::seconds(1);
/// For the request of a connection beyond the limit. Then the 503 is sent without one.
constexpr Duration refused_request_timeout = std::chrono::seconds(1);
/// An idle connection keeps an input buffer of up to this size.
constexpr std::size_t idle_buffer_bytes_max = 2 * limits::KiB;
constexpr Duration tls_flush_poll_interval = std::chrono::milliseconds(5);
constexpr std::uint64_t linger_bytes_max = limits::MiB;
/// Many clients read the response only after they have sent their whole body.
constexpr Duration body_linger_max = std::chrono::seconds(30);
constexpr std::size_t body_read_step = 64 * limits::KiB;
constexpr std::string_view continue_response = "HTTP/1.1 100 Continue\r\n\r\n";

bool is_plain_request_id(std::string_view id) {
  return !id.empty() && id.size() <= 64 && std::all_of(id.begin(), id.end(), is_token_char);
}

void append_header(std::string& head, std::string_view name, std::string_view value) {
  head.append(name).append(": ");
  for (const char c : value) {  // a control character would end the header
    const bool control = static_cast<unsigned char>(c) < 0x20 || c == 0x7f;
    head += control && c != '\t' ? ' ' : c;
  }
  head += "\r\n";
}

void append_handler_headers(std::string& head, const HeaderList& headers,
                            const BrowserPolicy& browsers) {
  for (const auto& [name, value] : headers) {
    if (!is_browser_policy_header(name)) append_header(head, name, value);
  }
  head += browser_policy_lines(browsers);
}

std::string chunk_header(std::size_t size) {
  std::array<char, 20> digits{};
  const auto end = std::to_chars(digits.data(), digits.data() + digits.size(), size, 16).ptr;
  return std::string(digits.data(), end) + "\r\n";
}

}  // namespace

std::string HttpServerShared::next_request_id() {
  Bytes id;
  append_le(id, request_salt);
  append_le(id, ++request_counter);
  return to_hex(id);
}

std::string HttpServerShared::error_body(unsigned status, std::string_view message) const {
  return config.error_body ? config.error_body(status, message) : std::string();
}

void HttpServerShared::refuse_at_once(int descriptor, std::string_view message) const {
  const std::string body = error_body(503, message);
  const std::string answer =
      "HTTP/1.1 503 Service Unavailable\r\nContent-Type: " + config.error_content_type +
      "\r\nContent-Length: " + std::to_string(body.size()) + "\r\nConnection: close\r\n\r\n" + body;
  static_cast<void>(::send(descriptor, answer.data(), answer.size(), MSG_DONTWAIT | MSG_NOSIGNAL));
  // Closing with unread input would reset the connection.
  std::array<char, 8 * limits::KiB> unread{};
  static_cast<void>(::recv(descriptor, unread.data(), unread.size(), MSG_DONTWAIT));
}

HttpConnection::HttpConnection(Socket socket_in, std::shared_ptr<HttpServerShared> shared,
                               std::optional<Endpoint> client, bool allowed,
                               Admission::Ticket ticket)
    : socket(std::move(socket_in)),
      shared_(std::move(shared)),
      allowed_(allowed),
      ticket_(ticket),
      buffer_(shared_->config.header_bytes_max + limits::http_target_bytes_max),
      watchdog_(socket.get_executor(), [this] { expire(); }) {
  request.client = client;
  if (client) return;
  request.uid = peer_uid_of(socket.native_handle());
  request.pid = peer_pid_of(socket.native_handle());
}

asio::awaitable<void> HttpConnection::run() {
  while (!closed_ && (is_new_ || !shared_->stopping || is_asked())) {
    idle_ = buffer_.size() == 0;
    if (idle_) {
      const HttpServerConfig& config = shared_->config;
      const Duration timeout = is_refused() ? refused_request_timeout : config.idle_timeout;
      watchdog_.arm(is_ending() ? config.first_request : timeout);
      if (!is_new_) {
        release_buffers();
        set_state(ConnectionTable::State::idle);
      }
      const auto [error] = co_await socket.async_wait(Socket::wait_read, no_throw);
      if (error || closed_) break;
      if (is_new_ && start_tls()) continue;
      idle_ = false;
    }
    is_new_ = false;
    set_state(ConnectionTable::State::expected);
    if (!co_await read_head()) break;
    set_state(ConnectionTable::State::busy);
    is_responding_ = allowed_ && !is_probe();
    co_await answer();
    const bool goes_on = keep_alive_ && !cut;
    if (auto offered = std::exchange(offer, std::nullopt);
        goes_on && offered && buffer_.size() == 0)
      co_await lend(*std::move(offered));
    if (std::exchange(has_turn_, false)) shared_->admission->remove_request(ticket_.id);
    if (std::exchange(is_responding_, false)) shared_->last_response = steady_now();
    if (!goes_on) break;
  }
  set_state(ConnectionTable::State::busy);
  if (!closed_ && !is_body_unfinished()) set_resets(false);
  if (is_retired_ && request.is_tls && !cut && !has_unread_body()) co_await flush_tls();
  is_finished_ = true;
  if (is_retired_ && shared_->on_finished) shared_->on_finished();
  if (!closed_ && !cut) co_await linger();
  close();
}

void HttpConnection::set_state(ConnectionTable::State state) {
  if (!closed_) shared_->admission->set_state(ticket_.id, state);
}

void HttpConnection::set_resets(bool resets) {
  if (std::exchange(resets_, resets) == resets) return;
  if (tls_resets_) return tls_resets_->store(resets);
  set_reset_on_close(socket.native_handle(), resets);
}

void HttpConnection::release_buffers() {
  body_.reset();
  parser_.reset();
  if (buffer_.capacity() > idle_buffer_bytes_max) buffer_.shrink_to_fit();
  request.headers = HeaderList();
  for (std::string* text : {&request.method, &request.target, &head_text_})
    std::string().swap(*text);
}

bool HttpConnection::start_tls() {
  constexpr char handshake_record = 0x16;
  if (!shared_->tls || !request.client || request.is_tls) return false;
  char byte = 0;
  const auto size = ::recv(socket.native_handle(), &byte, 1, MSG_PEEK | MSG_DONTWAIT);
  if (size != 1 || byte != handshake_record) return false;
  request.is_tls = true;
  error_code error;
  auto sending = std::make_shared<bool>();
  tls_sending_ = sending;
  tls_resets_ = std::make_shared<std::atomic<bool>>(false);
  auto plain =
      shared_->tls->accept(Descriptor(socket.release(error)),
                           shared_->config.certificate->context(), std::move(sending), tls_resets_);
  if (plain) socket.assign(Socket::protocol_type(AF_UNIX, 0), plain->get(), error);
  if (plain && !error) {
    static_cast<void>(plain->release());
  } else {
    close();
  }
  return true;
}

/// False when there is no request to answer: the connection ended, or was refused here.
asio::awaitable<bool> HttpConnection::read_head() {
  watchdog_.arm(is_refused() ? refused_request_timeout : shared_->config.header_timeout);
  body_.reset();
  expects_continue_ = false;
  parser_.emplace();
  parser_->header_limit(static_cast<std::uint32_t>(shared_->config.header_bytes_max));
  parser_->body_limit(boost::none);
  const auto [error, size] = co_await http::async_read_header(socket, buffer_, *parser_, no_throw);
  watchdog_.disarm();
  if (!error && !closed_) {
    take_request();
    co_return true;
  }
  // Only Beast's own errors are worth an answer; all others mean that nobody listens.
  const bool too_long = error == http::error::header_limit || error == http::error::buffer_overflow;
  const bool spoke = error.category() == make_error_code(http::error::bad_method).category();
  if (!closed_ && spoke && error != http::error::end_of_stream &&
      error != http::error::partial_message) {
    co_await refuse(too_long ? 431 : 400,
                    too_long ? "request header is too large" : "request is malformed");
  }
  co_return false;
}

void HttpConnection::take_request() {
  const auto& message = parser_->get();
  const auto text = [](auto view) { return std::string(view.data(), view.size()); };
  request.method = text(message.method_string());
  request.target = text(message.target());
  const std::size_t before = std::exchange(target_hash_, std::hash<std::string>()(request.target));
  repeats = shared_->lanes && shared_->config.lanes_answer_repeats && request.method == "GET" &&
            target_hash_ == before;
  request.headers.clear();
  for (const auto& field : message) {
    request.headers.emplace_back(text(field.name_string()), text(field.value()));
  }
  if (unsent_) {
    std::erase_if(request.headers, [](const auto& field) { return iequals(field.first, "Range"); });
    request.headers.emplace_back(
        "Range", "bytes=" + std::to_string(unsent_->first) + "-" + std::to_string(unsent_->last));
  }
  const auto id = request.header("X-Request-Id");
  request.request_id = is_plain_request_id(id) ? std::string(id) : shared_->next_request_id();
  request.is_http_1_0 = message.version() < 11;
  expects_continue_ = !request.is_http_1_0 && iequals(request.header("Expect"), "100-continue");
  keep_alive_ = !request.is_http_1_0 && message.keep_alive() && !is_ending() && !is_refused();
  begun = cut = client_checks_length = chunked_ = bodiless_ = false;
  remaining_ = 0;
  head_text_.clear();
}

asio::awaitable<void> HttpConnection::answer() {
  if (!allowed_) {
    const std::string message = "this client address is not allowed; add " +
                                (request.client ? request.client->address_string() : "it") +
                                " to mirror.allow or huggingface.allow";
    co_return co_await refuse(403, message);
  }
  if (shared_->config.certificate && !request.is_tls && request.client &&
      !request.client->is_loopback())
    co_return co_await refuse(400, "this port requires TLS; use https:// instead of http://");
  if (request.target.size() > limits::http_target_bytes_max) {
    co_return co_await refuse(414, "request target is too long");
  }
  if (request.client) {
    const GuardedRequest guarded{request.method, request.target, request.headers, request.is_tls};
    const std::string refusal = browser_refusal(shared_->config.browsers, guarded);
    if (!refusal.empty()) co_return co_await refuse(403, refusal);
  }
  watch_client();
  if (!is_probe()) {
    const bool may_start = co_await take_turn();
    if (!may_start) co_return;
  }
  co_await run_handler();
  ++answered_count;
  client_watch_.emit(asio::cancellation_type::terminal);
  client_gone_callback = nullptr;
  if (!closed_) co_await finish_answer();
}

asio::awaitable<bool> HttpConnection::take_turn() {
  Admission& admission = *shared_->admission;
  const auto verdict = is_refused() ? RequestQueue::Verdict::refuse
                                    : admission.add_request(ticket_.id, shared_->config.port);
  has_turn_ = verdict == RequestQueue::Verdict::start;
  if (verdict == RequestQueue::Verdict::wait) {
    buffer_.shrink_to_fit();
    client_gone_callback = [&admission, id = ticket_.id] { admission.cancel_wait(id); };
    const asio::any_io_executor executor = socket.get_executor();
    has_turn_ = co_await admission.wait_for_turn(executor, ticket_.id);
    client_gone_callback = nullptr;
    cut = client_gone;
  }
  if (cut) co_return false;
  if (has_turn_) co_return true;
  client_watch_.emit(asio::cancellation_type::terminal);
  const std::string message =
      is_refused() ? admission.connection_refusal() : admission.request_refusal();
  co_await refuse(503, message);
  co_return false;
}

void HttpConnection::note_sending() {
  if (has_turn_) shared_->admission->note_sending(ticket_.id);
}

void HttpConnection::park() {
  if (has_turn_) shared_->admission->park(ticket_.id);
}

asio::awaitable<void> HttpConnection::run_handler() {
  HttpExchange exchange(*this);
  bool failed = false;
  try {
    co_await shared_->handler(exchange);
  } catch (const std::exception& error) {
    if (shared_->config.on_handler_error) shared_->config.on_handler_error(error.what());
    failed = true;  // one request's bug must not end the daemon; its client sees a cut
  }
  if (failed && begun) cut = true;
}

asio::awaitable<void> HttpConnection::finish_answer() {
  if (client_gone) cut = true;
  if (cut) co_return;
  if (!begun) co_return co_await refuse(500, "internal error: the request produced no response");
  if (!bodiless_ && !chunked_ && remaining_ > 0) {
    cut = true;
    co_return;
  }
  if (chunked_ && !request.is_http_1_0)
    head_text_ += "0\r\n\r\n";  // behind a head that may still wait
  const auto flushed = co_await flush_head(false);
  cut = !flushed;
  if (flushed) chunked_ = false;
}

asio::awaitable<void> HttpConnection::refuse(unsigned status, std::string_view message) {
  if (request.request_id.empty()) request.request_id = shared_->next_request_id();
  keep_alive_ = false;
  begun = chunked_ = bodiless_ = false;
  HttpResponseHead head;
  head.status = status;
  head.headers = {{"Content-Type", shared_->config.error_content_type},
                  {"X-Waggle-Source", "local"},
                  // The answer to HEAD has no body. huggingface_hub shows this header.
                  {"X-Error-Message", std::string(message)}};
  co_await respond(std::move(head), shared_->error_body(status, message));
  co_await flush_head(false);
}

asio::awaitable<void> HttpConnection::flush_tls() {
  idle_ = false;
  watchdog_.disarm();  // the terminator has the write timeout
  error_code ignored;
  socket.shutdown(Socket::shutdown_send, ignored);
  while (!closed_ && !tls_sending_.expired()) co_await sleep_for(tls_flush_poll_interval);
}

void HttpConnection::expire() {
  if (is_refused() && is_new_ && !closed_) {
    if (!give_way()) watchdog_.arm(refused_request_timeout);
    return;
  }
  if (!is_retired_ || !idle_ || !request.is_tls) return close();
  error_code ignored;
  socket.cancel(ignored);  // run() goes on to flush_tls()
}

/// Closing with unread input would reset the connection and could destroy the answer on its way.
asio::awaitable<void> HttpConnection::linger() {
  error_code ignored;
  socket.shutdown(Socket::shutdown_send, ignored);
  watchdog_.arm(linger_timeout);
  const bool drains_body = allowed_ && has_unread_body();
  const TimePoint drain_until = steady_now() + body_linger_max;
  Bytes scratch(drains_body ? body_read_step : 4096);
  for (std::uint64_t total = 0; total < linger_bytes_max && !closed_;) {
    const auto [error, size] = co_await socket.async_read_some(asio::buffer(scratch), no_throw);
    if (error) break;
    if (drains_body && !is_ending() && steady_now() < drain_until) {
      watchdog_.arm(linger_timeout);
    } else {
      total += size;
    }
  }
}

/// The connection is the lane's until this returns.
asio::awaitable<LaneReturn> HttpConnection::visit_lane(LaneLoan loan) {
  loan.write_timeout = shared_->config.write_timeout;
  lent_ = loan.descriptor;
  const auto executor = socket.get_executor();
  CallbackGate<LaneReturn> gate(executor);
  shared_->lanes->lend(
      std::move(loan), [executor, done = gate.callback()](LaneReturn back) mutable {
        post_task(executor, [done = std::move(done), back = std::move(back)]() mutable {
          done(std::move(back));
        });
      });
  auto back = co_await gate.wait(std::chrono::steady_clock::time_point::max());
  if (back->broken) close();
  lent_ = -1;
  error_code ignored;
  if (closed_) socket.close(ignored);
  co_return *std::move(back);
}

asio::awaitable<Result<void>> HttpConnection::write_by_lane(int descriptor, LaneAnswer part) {
  // With the heads of the frames that begin in the last `bytes` of the part.
  const auto framed = [frame = part.frame_bytes,
                       head = part.frame_head.size()](std::uint64_t bytes) {
    return frame > 0 ? bytes + bytes / frame * head : bytes;
  };
  const std::uint64_t size = framed(part.size);
  WAGGLE_ASSERT(size <= remaining_);
  part.head = std::exchange(head_text_, {}) + part.frame_head;
  LaneLoan loan;
  loan.descriptor = socket.native_handle();
  loan.first = std::move(part);
  loan.file.descriptor = descriptor;
  const LaneReturn back = co_await visit_lane(std::move(loan));
  if (closed_) co_return MirrorError::canceled;
  remaining_ -= size;
  if (!back.unsent) co_return boost::system::in_place_value;
  remaining_ += 1 + framed(back.unsent->size() - 1);  // the head before the first byte has left
  co_return MirrorError::rotten;
}

asio::awaitable<void> HttpConnection::lend(FileOffer offered) {
  LaneLoan loan;
  append_handler_headers(loan.headers, offered.headers, shared_->config.browsers);
  loan.target = request.target;
  loan.request_id = request.request_id;
  loan.file = offered.file;
  int family = AF_INET;
  socklen_t size = sizeof(family);
  ::getsockopt(socket.native_handle(), SOL_SOCKET, SO_DOMAIN, &family, &size);
  error_code error;
  if (!socket.native_non_blocking()) socket.native_non_blocking(true, error);
  // Released, so that the client's requests do not wake this thread.
  Descriptor released(socket.release(error));
  if (error) co_return close();
  loan.descriptor = released.get();
  const LaneReturn back = co_await visit_lane(std::move(loan));
  if (!closed_) socket.assign(Socket::protocol_type(family, 0), released.release(), error);
  if (error) close();
  buffer_.commit(asio::buffer_copy(buffer_.prepare(back.input.size()), asio::buffer(back.input)));
  unsent_ = back.unsent;
  for (const RepeatedAnswers& answers : back.answers) {
    offered.file.sent(answers.bytes);
    offered.account(answers);
  }
}

void HttpConnection::close() {
  if (closed_) return;
  closed_ = true;
  shared_->admission->remove_connection(ticket_.id);
  error_code ignored;
  if (lent_ < 0) {
    if (!is_body_unfinished()) set_resets(false);
    socket.close(ignored);
  } else {
    if (resets_ && !tls_resets_) reset_now(lent_);
    ::shutdown(lent_, SHUT_RDWR);  // the lane sees it and returns
  }
  note_client_gone();
}

bool HttpConnection::give_way() {
  if (has_input()) return false;
  // After a response, a client would take a second one for that to its next request.
  if (is_new_)
    shared_->refuse_at_once(socket.native_handle(), shared_->admission->connection_refusal());
  close();
  return true;
}

bool HttpConnection::has_input() {
  char byte = 0;
  return ::recv(socket.native_handle(), &byte, 1, MSG_PEEK | MSG_DONTWAIT) > 0;
}

bool HttpConnection::is_asked() { return buffer_.size() > 0 || has_input(); }

// A client repeats a request that was not answered only when its connection has served another.
void HttpConnection::close_when_idle() {
  if (!begun) keep_alive_ = false;  // else the client was told that it may ask again
  if (!idle_ || is_asked()) return;
  if (is_new_) return watchdog_.arm(shared_->config.first_request);
  close();
}

void HttpConnection::retire() {
  is_retired_ = true;
  if (idle_) watchdog_.arm(shared_->config.first_request);
}

void HttpConnection::watch_client() {
  socket.async_wait(
      Socket::wait_read,
      asio::bind_cancellation_slot(client_watch_.slot(), [weak =
                                                              weak_from_this()](error_code error) {
        const auto self = weak.lock();
        if (!self || self->closed_ || error) return;
        char byte = 0;
        const auto size = ::recv(self->socket.native_handle(), &byte, 1, MSG_PEEK | MSG_DONTWAIT);
        const bool open = size > 0 || (size < 0 && (errno == EAGAIN || errno == EINTR));
        if (!open) self->note_client_gone();  // more input is the next request: it waits
      }));
}

void HttpConnection::note_client_gone() {
  if (client_gone) return;
  client_gone = true;
  if (const auto callback = std::exchange(client_gone_callback, nullptr)) callback();
}

bool HttpConnection::has_unread_body() const {
  if (body_) return !body_->is_done();
  return parser_ && parser_->is_header_done() && !parser_->is_done();
}

asio::awaitable<error_code> HttpConnection::invite_body() {
  if (!std::exchange(expects_continue_, false)) co_return error_code();
  watchdog_.arm(shared_->config.write_timeout);
  const auto [error, size] =
      co_await asio::async_write(socket, asio::buffer(continue_response), no_throw);
  watchdog_.disarm();
  co_return error;
}

asio::awaitable<Result<std::size_t>> HttpConnection::receive(asio::mutable_buffer room) {
  if (room.size() == 0) co_return MirrorError::too_large;  // a chunk header fills the buffer
  if (const error_code error = co_await invite_body()) co_return error;
  watchdog_.arm(shared_->config.write_timeout);
  const auto [error, size] = co_await socket.async_read_some(room, no_throw);
  watchdog_.disarm();
  if (error) co_return MirrorError::short_body;
  co_return size;
}

asio::awaitable<Result<std::size_t>> HttpConnection::read_some(MutableByteView buffer) {
  WAGGLE_ASSERT(!buffer.empty());
  if (!body_) body_.emplace(*parser_);
  std::size_t count = 0;
  while (count == 0 && !body_->is_done()) {
    const auto decoded = body_->decode(buffer_, buffer);
    if (!decoded) co_return MirrorError::malformed;
    count = *decoded;
    if (count > 0 || body_->is_done()) break;
    const std::uint64_t direct = body_->direct_bytes();
    const asio::mutable_buffer room =
        direct > 0 ? asio::buffer(buffer.data(), std::min<std::uint64_t>(buffer.size(), direct))
                   : buffer_.prepare(std::min(body_read_step, buffer_.max_size() - buffer_.size()));
    const auto received = co_await receive(room);
    if (!received) co_return received;
    if (direct > 0) {
      count = *received;
      body_->skip(count);
    } else {
      buffer_.commit(*received);
    }
  }
  if (body_->is_done() && !closed_) {
    client_watch_.emit(asio::cancellation_type::terminal);
    watch_client();
  }
  co_return count;
}

asio::awaitable<Result<std::string>> HttpConnection::read_body(std::size_t bytes_max) {
  if (parser_->is_done()) co_return std::move(parser_->get().body());
  if (const auto length = parser_->content_length(); length && *length > bytes_max) {
    co_return MirrorError::too_large;
  }
  if (const error_code error = co_await invite_body()) co_return error;
  watchdog_.arm(shared_->config.write_timeout);
  parser_->body_limit(bytes_max);
  const auto [error, size] = co_await http::async_read(socket, buffer_, *parser_, no_throw);
  watchdog_.disarm();
  if (error == http::error::body_limit) co_return MirrorError::too_large;
  if (error) co_return error;
  watch_client();
  co_return std::move(parser_->get().body());
}

void HttpConnection::begin(HttpResponseHead head) {
  WAGGLE_ASSERT(!begun);
  begun = true;
  const bool empty_status = head.status == 204 || head.status == 304;
  bodiless_ = request.is_head() || empty_status;
  chunked_ = !head.content_length && !empty_status;
  remaining_ = head.content_length.value_or(0);
  if (has_unread_body() || (chunked_ && request.is_http_1_0)) keep_alive_ = false;
  const bool is_remote = request.client && !request.client->is_loopback();
  if (is_ending() || (shared_->sheds_remote_clients && is_remote)) keep_alive_ = false;
  const auto reason = http::obsolete_reason(static_cast<http::status>(head.status));
  // botocore misreads the next response on a connection if it got no 100 for an empty body.
  const bool owes_continue = std::exchange(expects_continue_, false) && keep_alive_;
  head_text_ = owes_continue ? continue_response : std::string_view();
  head_text_ += "HTTP/1.1 " + std::to_string(head.status) + " " +
                std::string(reason.data(), reason.size()) + "\r\n";
  append_handler_headers(head_text_, head.headers, shared_->config.browsers);
  append_header(head_text_, "X-Request-Id", request.request_id);
  if (chunked_ && !request.is_http_1_0) {
    append_header(head_text_, "Transfer-Encoding", "chunked");
  } else if (head.content_length && !empty_status) {
    append_header(head_text_, "Content-Length", std::to_string(*head.content_length));
  }
  if (!keep_alive_) append_header(head_text_, "Connection", "close");
  head_text_ += "\r\n";
  if (bodiless_) chunked_ = false;
  const bool ends_by_close = chunked_ && request.is_http_1_0;
  if (is_body_unfinished()) set_resets(ends_by_close || !client_checks_length);
  if (!bodiless_ && remaining_ >= unpaced_bytes_min)
    send_unpaced_on_loopback(socket.native_handle());
  if (const auto rest = std::exchange(unsent_, std::nullopt)) {
    head_text_.clear();  // the client has the lane's
    if (head.status != 206 || head.content_length != rest->size()) close();
  }
}

asio::awaitable<Result<void>> HttpConnection::flush_head(bool more_follows) {
  if (head_text_.empty()) co_return boost::system::in_place_value;
  // Straight into the socket's buffer where it fits, kept back for what follows.
  const auto sent = ::send(socket.native_handle(), head_text_.data(), head_text_.size(),
                           MSG_DONTWAIT | MSG_NOSIGNAL | (more_follows ? MSG_MORE : 0));
  const auto done = static_cast<std::size_t>(std::max<ssize_t>(sent, 0));
  if (done < head_text_.size()) {
    watchdog_.arm(shared_->config.write_timeout);
    const auto [error, size] = co_await asio::async_write(
        socket, asio::buffer(head_text_.data() + done, head_text_.size() - done), no_throw);
    watchdog_.disarm();
    if (error) co_return error;
  }
  head_text_.clear();
  co_return boost::system::in_place_value;
}

asio::awaitable<Result<void>> HttpConnection::write(ByteView bytes) {
  WAGGLE_ASSERT(begun);
  if (closed_ || client_gone) co_return MirrorError::canceled;
  if (bodiless_ || bytes.empty()) co_return boost::system::in_place_value;
  const bool framed = chunked_ && !request.is_http_1_0;
  WAGGLE_ASSERT(chunked_ || bytes.size() <= remaining_);
  const std::string before = framed ? chunk_header(bytes.size()) : std::string();
  const std::string_view after = framed ? "\r\n" : "";
  const std::array<asio::const_buffer, 4> buffers = {asio::buffer(head_text_), asio::buffer(before),
                                                     asio::buffer(bytes.data(), bytes.size()),
                                                     asio::buffer(after)};
  watchdog_.arm(shared_->config.write_timeout);
  const auto [error, size] = co_await asio::async_write(socket, buffers, no_throw);
  watchdog_.disarm();
  head_text_.clear();
  note_sending();
  if (error) co_return error;
  if (!chunked_) remaining_ -= bytes.size();
  co_return boost::system::in_place_value;
}

asio::awaitable<Result<void>> HttpConnection::write_file(int descriptor, std::uint64_t offset,
                                                         std::uint64_t size) {
  WAGGLE_ASSERT(begun && !chunked_);
  if (closed_ || client_gone) co_return MirrorError::canceled;
  if (bodiless_) co_return boost::system::in_place_value;
  WAGGLE_ASSERT(size <= remaining_);
  error_code ignored;
  if (!socket.native_non_blocking()) socket.native_non_blocking(true, ignored);
  if (shared_->lanes &&
      (size >= shared_->config.lane_bytes_min || !is_in_page_cache(descriptor, offset, size))) {
    LaneAnswer part{{}, offset, size};
    co_return co_await write_by_lane(descriptor, std::move(part));
  }
  if (auto flushed = co_await flush_head(size > 0); !flushed) co_return flushed;
  auto position = static_cast<off_t>(offset);
  while (size > 0) {
    if (closed_) co_return MirrorError::canceled;
    const auto sent = ::sendfile(socket.native_handle(), descriptor, &position,
                                 std::min<std::uint64_t>(size, 4 * limits::http_write_bytes));
    if (sent > 0) {
      size -= static_cast<std::uint64_t>(sent);
      remaining_ -= static_cast<std::uint64_t>(sent);
      // A fast client must not starve the others.
      if (size > 0) co_await asio::post(socket.get_executor(), asio::use_awaitable);
    } else if (is_file_failure(sent)) {
      co_return MirrorError::rotten;
    } else if (errno == EAGAIN) {
      watchdog_.arm(shared_->config.write_timeout);
      const auto [error] = co_await socket.async_wait(Socket::wait_write, no_throw);
      watchdog_.disarm();
      if (error) co_return error;
    } else if (errno != EINTR) {
      co_return last_system_error();
    }
  }
  co_return boost::system::in_place_value;
}

asio::awaitable<Result<void>> HttpConnection::write_frames(int descriptor, std::uint64_t offset,
                                                           std::uint64_t size,
                                                           std::uint64_t frame_bytes,
                                                           std::string frame_head) {
  WAGGLE_ASSERT(begun && !chunked_ && size > 0 && size % frame_bytes == 0);
  if (!shared_->lanes || bodiless_ || closed_ || client_gone) {
    Result<void> sent;
    for (std::uint64_t at = offset; sent && at < offset + size; at += frame_bytes) {
      sent = co_await write(as_bytes(frame_head));
      if (sent) sent = co_await write_file(descriptor, at, frame_bytes);
    }
    co_return sent;
  }
  error_code ignored;
  if (!socket.native_non_blocking()) socket.native_non_blocking(true, ignored);
  send_unpaced_on_loopback(socket.native_handle());
  LaneAnswer part{{}, offset, size, frame_bytes, std::move(frame_head)};
  co_return co_await write_by_lane(descriptor, std::move(part));
}

asio::awaitable<Result<void>> HttpConnection::respond(HttpResponseHead head, std::string body) {
  head.content_length = body.size();
  begin(std::move(head));
  co_return co_await write(as_bytes(body));
}

}  // namespace waggle::mirror
