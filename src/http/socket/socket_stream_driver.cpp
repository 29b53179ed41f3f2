// OpenSSL never sees the socket: its BIO reads from input_, appends to output_, and reports every
// lack of input as temporary. OpenSSL's own read-ahead would move its whole buffer for each record.
#include "http/socket/socket_stream_driver.hpp"

#include "base/io/tcp_info_driver.hpp"
#include "base/limits.hpp"

#include <boost/asio/error.hpp>
#include <boost/asio/ssl/error.hpp>

#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/ssl.h>

#include <sys/ioctl.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <climits>
#include <cstring>

namespace waggle::mirror {
namespace {

namespace asio = boost::asio;
using boost::system::error_code;

constexpr std::size_t tls_input_bytes = 128 * limits::KiB;
constexpr std::size_t tls_record_bytes_max = 17 * limits::KiB;  ///< with its header and tag

}  // namespace

void SocketStream::FreeTls::operator()(SSL* tls) const { SSL_free(tls); }

const BIO_METHOD* SocketStream::bio_method() {
  static const BIO_METHOD* const method = [] {
    BIO_METHOD* made = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "socket stream");
    if (made == nullptr) return made;
    BIO_meth_set_read_ex(made, [](BIO* bio, char* data, std::size_t size, std::size_t* count) {
      auto* stream = static_cast<SocketStream*>(BIO_get_data(bio));
      *count = stream->take_input({reinterpret_cast<std::byte*>(data), size});
      BIO_clear_retry_flags(bio);
      if (*count == 0) BIO_set_retry_read(bio);
      return *count > 0 ? 1 : -1;
    });
    BIO_meth_set_write(made, [](BIO* bio, const char* data, int size) {
      auto* stream = static_cast<SocketStream*>(BIO_get_data(bio));
      stream->output_.append(data, static_cast<std::size_t>(size));
      return size;
    });
    BIO_meth_set_ctrl(
        made, [](BIO*, int command, long, void*) { return command == BIO_CTRL_FLUSH ? 1L : 0L; });
    return made;
  }();
  return method;
}

SSL* SocketStream::start_tls(SSL_CTX* context) {
  tls_.reset(SSL_new(context));
  BIO* const bio = tls_ && bio_method() != nullptr ? BIO_new(bio_method()) : nullptr;
  if (bio == nullptr) return nullptr;
  input_ = std::make_unique_for_overwrite<std::byte[]>(tls_input_bytes);
  BIO_set_data(bio, this);
  BIO_set_init(bio, 1);
  SSL_set_bio(tls(), bio, bio);
  SSL_set_connect_state(tls());
  return tls();
}

error_code SocketStream::tls_error(int result) {
  const int kind = SSL_get_error(tls(), result);
  const auto reason = ERR_get_error();
  ERR_clear_error();
  static_cast<void>(flush());  // the handshake's next message, or an alert
  if (kind == SSL_ERROR_WANT_READ) return end_ ? end_ : error_code(asio::error::would_block);
  if (kind == SSL_ERROR_ZERO_RETURN) return asio::error::eof;
  if (reason == 0) return asio::ssl::error::unexpected_result;
  return {static_cast<int>(reason), asio::error::get_ssl_category()};
}

error_code SocketStream::handshake() {
  ERR_clear_error();
  const int result = SSL_do_handshake(tls());
  if (result != 1) return tls_error(result);
  static_cast<void>(flush());  // the first request finds out whether the socket has failed
  return {};
}

error_code SocketStream::write(std::string_view text) {
  if (!tls_) {
    output_ += text;
    return {};
  }
  ERR_clear_error();
  std::size_t count = 0;
  const int result = SSL_write_ex(tls(), text.data(), text.size(), &count);
  return result == 1 ? error_code() : tls_error(result);
}

error_code SocketStream::flush() {
  while (!output_.empty()) {
    const auto sent =
        ::send(socket_.get(), output_.data(), output_.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
    if (sent >= 0) {
      output_.erase(0, static_cast<std::size_t>(sent));
    } else if (errno == EAGAIN) {
      return asio::error::would_block;
    } else if (errno != EINTR) {
      output_.clear();
      return last_system_error();
    }
  }
  return {};
}

std::size_t SocketStream::receive(MutableByteView buffer) {
  while (!is_drained_ && !end_) {
    const auto size = ::recv(socket_.get(), buffer.data(), buffer.size(), MSG_DONTWAIT);
    if (size > 0) {
      is_drained_ = static_cast<std::size_t>(size) < buffer.size();
      return static_cast<std::size_t>(size);
    }
    if (size == 0) {
      end_ = asio::error::eof;
    } else if (errno == EAGAIN) {
      is_drained_ = true;
    } else if (errno != EINTR) {
      end_ = last_system_error();
    }
  }
  return 0;
}

std::size_t SocketStream::take_input(MutableByteView buffer) {
  if (unused_input_.empty()) {
    const MutableByteView room(input_.get(),
                               std::min(tls_input_bytes, read_ahead_ + tls_record_bytes_max));
    unused_input_ = room.first(receive(room));
  }
  const std::size_t count = std::min(buffer.size(), unused_input_.size());
  if (count > 0) std::memcpy(buffer.data(), unused_input_.data(), count);
  unused_input_ = unused_input_.subspan(count);
  return count;
}

Result<std::size_t> SocketStream::read(MutableByteView buffer) {
  std::size_t count = 0;
  error_code error;
  if (tls_) {
    read_ahead_ = buffer.size();
    if (ERR_peek_error() != 0) ERR_clear_error();  // clearing costs more than looking
    const int result = SSL_read_ex(tls(), buffer.data(), buffer.size(), &count);
    if (result != 1) error = tls_error(result);
  } else {
    count = receive(buffer);
    if (count == 0) error = end_ ? end_ : error_code(asio::error::would_block);
  }
  if (!error) return count;
  // Many servers close without TLS's close_notify. Lengths and digests show what is incomplete.
  if (error == asio::error::eof) return std::size_t{0};
  return error;
}

SocketWait SocketStream::wait_for(std::size_t bytes) const {
  if (!output_.empty()) return {SocketWait::Kind::writable};
  // OpenSSL may hold nearly a whole record already.
  const std::size_t held = tls_ ? tls_record_bytes_max : 0;
  return {SocketWait::Kind::readable, bytes > held ? bytes - held : 1};
}

Duration SocketStream::round_trip() const {
  return std::chrono::microseconds(tcp_info_of(socket_.get()).min_rtt_us);
}

void SocketStream::clamp_window(std::uint64_t bytes) {
  // A sender waits for a timer if no whole segment fits, and those of loopback have 64 KiB.
  const KernelTcpInfo info = tcp_info_of(socket_.get());
  const std::uint64_t least = std::uint64_t{3} * std::max(info.rcv_mss, info.snd_mss);
  const int value = static_cast<int>(std::clamp<std::uint64_t>(bytes, least, INT_MAX / 2));
  static_cast<void>(
      ::setsockopt(socket_.get(), IPPROTO_TCP, TCP_WINDOW_CLAMP, &value, sizeof(value)));
}

std::size_t SocketStream::unread() const {
  int queued = 0;
  if (::ioctl(socket_.get(), FIONREAD, &queued) != 0) queued = 0;
  const int decrypted = tls_ ? SSL_pending(tls()) : 0;
  return static_cast<std::size_t>(queued + decrypted) + unused_input_.size();
}

bool SocketStream::is_quiet() {
  expect_input();
  std::array<std::byte, 1> byte{};
  if (read(byte).error() != asio::error::would_block) return false;
  // A part of a record beyond a response's end would answer the next request.
  return !tls_ || SSL_has_pending(tls()) == 0;
}

}  // namespace waggle::mirror
