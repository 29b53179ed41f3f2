// Each connection is one state machine that moves bytes both ways until neither direction can go
// on, and then waits for the sockets. It lives as long as it waits for one.
#include "http/server/tls_terminator_driver.hpp"

#include "base/io/async_driver.hpp"
#include "base/io/reset_driver.hpp"
#include "base/limits.hpp"
#include "http/watchdog_driver.hpp"

#include <boost/asio/posix/stream_descriptor.hpp>

#include <openssl/err.h>
#include <openssl/ssl.h>

#include <fcntl.h>
#include <poll.h>
#include <sys/socket.h>

#include <array>
#include <cerrno>
#include <chrono>
#include <span>
#include <utility>

namespace waggle::mirror {
namespace {

namespace asio = boost::asio;
using boost::system::error_code;

class TlsRelay : public std::enable_shared_from_this<TlsRelay> {
 public:
  TlsRelay(const asio::any_io_executor& executor, TlsTerminator::Timeouts timeouts,
           std::shared_ptr<void> sending, TlsTerminator::ResetFlag resets)
      : client_(executor),
        server_(executor),
        timeouts_(timeouts),
        sending_(std::move(sending)),
        resets_(std::move(resets)),
        watchdog_(executor, [this] { close(); }) {}

  void start(Descriptor client, Descriptor server, SSL_CTX* context) {
    if (!client_.adopt(std::move(client)) || !server_.adopt(std::move(server))) return;
    tls_.reset(SSL_new(context));
    if (!tls_ || SSL_set_fd(tls_.get(), client_.socket.native_handle()) != 1) return;
    SSL_set_accept_state(tls_.get());
    SSL_set_mode(tls_.get(), SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_RELEASE_BUFFERS);
    SSL_set_read_ahead(tls_.get(), 1);
    watchdog_.arm(timeouts_.handshake);
    advance();
  }

 private:
  using Socket = asio::posix::stream_descriptor;
  static constexpr std::size_t buffer_bytes = 64 * limits::KiB;
  static constexpr int steps_per_turn = 32;  ///< then other connections get the thread
  /// After the server's last byte, for a client that neither sends nor closes.
  static constexpr Duration closing_timeout = std::chrono::seconds(5);

  struct Side {
    explicit Side(const asio::any_io_executor& executor) : socket(executor) {}
    bool adopt(Descriptor descriptor) {
      error_code error;
      socket.assign(descriptor.get(), error);
      if (!error) static_cast<void>(descriptor.release());
      return !error;
    }
    Socket socket;
    bool waits_to_read = false;
    bool waits_to_write = false;
  };
  struct Direction {
    using Buffer = std::array<char, buffer_bytes>;
    std::span<char> room() {
      if (!buffer) buffer = std::make_unique_for_overwrite<Buffer>();
      return *buffer;
    }
    std::unique_ptr<Buffer> buffer;  ///< null while the connection waits with nothing pending
    std::span<char> pending;
    bool has_ended = false;
  };

  void advance() {
    for (int step = 0; step < steps_per_turn; ++step) {
      if (is_closed_) return;
      if (!is_established_ && !handshake()) return;
      const bool moved_in = !input_.has_ended && move_input();
      const bool moved_out = !is_closed_ && !output_.has_ended && move_output();
      if (input_.has_ended && output_.has_ended) return close();
      if (!moved_in && !moved_out) return release_buffers();
    }
    post_task(client_.socket.get_executor(), [self = shared_from_this()] { self->advance(); });
  }

  void release_buffers() {
    for (Direction* direction : {&input_, &output_}) {
      if (direction->pending.empty()) direction->buffer.reset();
    }
  }

  bool handshake() {
    const int result = SSL_do_handshake(tls_.get());
    if (result != 1) {
      if (!wait_for_tls(result)) close();
      return false;
    }
    is_established_ = true;
    watchdog_.disarm();
    return true;
  }

  /// From the client to the server. @return true if it may be able to go on at once
  bool move_input() {
    if (input_.pending.empty()) {
      std::size_t count = 0;
      const int result = SSL_read_ex(tls_.get(), input_.room().data(), buffer_bytes, &count);
      if (result != 1) {
        if (wait_for_tls(result)) return false;
        input_.has_ended = true;
        ::shutdown(server_.socket.native_handle(), SHUT_WR);
        return true;
      }
      input_.pending = input_.room().first(count);
    }
    const auto sent = ::send(server_.socket.native_handle(), input_.pending.data(),
                             input_.pending.size(), MSG_NOSIGNAL);
    if (sent < 0 && errno == EAGAIN) {
      wait(server_, Socket::wait_write);
      return false;
    }
    if (sent < 0 && errno != EINTR) input_.has_ended = true;  // the server has closed
    if (sent > 0) input_.pending = input_.pending.subspan(static_cast<std::size_t>(sent));
    if (output_.has_ended) watchdog_.arm(closing_timeout);
    return true;
  }

  /// From the server to the client. @return as move_input()
  bool move_output() {
    if (output_.pending.empty()) {
      const auto size =
          ::recv(server_.socket.native_handle(), output_.room().data(), buffer_bytes, 0);
      if (size < 0 && errno == EINTR) return true;
      if (size < 0 && errno == EAGAIN) {
        wait(server_, Socket::wait_read);
        return false;
      }
      if (const bool resets = *resets_; std::exchange(is_reset_set_, resets) != resets)
        set_reset_on_close(client_.socket.native_handle(), resets);
      if (size <= 0) {
        end_output();
        return true;
      }
      output_.pending = output_.room().first(static_cast<std::size_t>(size));
    }
    while (!output_.pending.empty()) {
      if (!is_output_timed_) watchdog_.arm(timeouts_.write);
      is_output_timed_ = true;
      std::size_t count = 0;
      const int result =
          SSL_write_ex(tls_.get(), output_.pending.data(), output_.pending.size(), &count);
      if (result != 1) {
        if (!wait_for_tls(result)) close();
        return false;
      }
      output_.pending = output_.pending.subspan(count);
      is_output_timed_ = false;
    }
    watchdog_.disarm();
    return true;
  }

  void end_output() {
    output_.has_ended = true;
    if (is_reset_set_) return close();
    sending_.reset();
    SSL_shutdown(tls_.get());
    ERR_clear_error();
    ::shutdown(client_.socket.native_handle(), SHUT_WR);
    watchdog_.arm(closing_timeout);
    // A server that has closed an idle connection counts on getting its descriptors back.
    pollfd server{server_.socket.native_handle(), 0, 0};
    if (!input_.has_ended && input_.pending.empty() && ::poll(&server, 1, 0) > 0) close();
  }

  /// @return false if the failed TLS call is not worth repeating
  bool wait_for_tls(int result) {
    const int kind = SSL_get_error(tls_.get(), result);
    if (kind != SSL_ERROR_WANT_READ && kind != SSL_ERROR_WANT_WRITE) {
      ERR_clear_error();
      return false;
    }
    wait(client_, kind == SSL_ERROR_WANT_READ ? Socket::wait_read : Socket::wait_write);
    return true;
  }

  void wait(Side& side, Socket::wait_type kind) {
    bool* const waits = kind == Socket::wait_read ? &side.waits_to_read : &side.waits_to_write;
    if (std::exchange(*waits, true)) return;
    side.socket.async_wait(kind, [self = shared_from_this(), waits](error_code error) {
      *waits = false;
      if (error) self->close();
      self->advance();
    });
  }

  void close() {
    is_closed_ = true;
    sending_.reset();
    error_code ignored;
    client_.socket.close(ignored);
    server_.socket.close(ignored);
  }

  Side client_;
  Side server_;
  TlsTerminator::Timeouts timeouts_;
  std::shared_ptr<void> sending_;
  TlsTerminator::ResetFlag resets_;
  bool is_reset_set_ = false;
  Watchdog watchdog_;
  std::unique_ptr<SSL, decltype(&SSL_free)> tls_{nullptr, &SSL_free};
  Direction input_;
  Direction output_;
  bool is_established_ = false;
  bool is_output_timed_ = false;  ///< the watchdog runs for the record that is being sent
  bool is_closed_ = false;
};

}  // namespace

Result<Descriptor> TlsTerminator::accept(Descriptor client, const std::shared_ptr<SSL_CTX>& context,
                                         std::shared_ptr<void> sending, ResetFlag resets) {
  std::array<int, 2> ends{};
  if (::fcntl(client.get(), F_SETFL, O_NONBLOCK) != 0 ||
      ::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, ends.data()) != 0) {
    return last_system_error();
  }
  const asio::any_io_executor executor = threads_.next();
  post_task(executor, [executor, context, timeouts = timeouts_, outer = std::move(client),
                       inner = Descriptor(ends[0]), sending = std::move(sending),
                       resets = std::move(resets)]() mutable {
    std::make_shared<TlsRelay>(executor, timeouts, std::move(sending), std::move(resets))
        ->start(std::move(outer), std::move(inner), context.get());
  });
  return Descriptor(ends[1]);
}

}  // namespace waggle::mirror
