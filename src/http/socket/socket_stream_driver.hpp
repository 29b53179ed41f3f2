// The bytes of one client socket, in clear or through TLS. No call blocks.
#pragma once

#include "base/bytes.hpp"
#include "base/error.hpp"
#include "base/io/descriptor_driver.hpp"
#include "base/time.hpp"
#include "http/socket/socket_wait.hpp"

#include <openssl/bio.h>
#include <openssl/types.h>

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

namespace waggle::mirror {

/// OpenSSL takes its input from a buffer that one recv() fills with several records.
/// Operations that cannot continue fail with asio::error::would_block; wait_for() then tells what
/// they need. TLS errors have asio's SSL category. Any thread may use it, but one at a time.
class SocketStream {
 public:
  SocketStream() = default;
  SocketStream(const SocketStream&) = delete;
  SocketStream& operator=(const SocketStream&) = delete;

  /// @param socket  connected and non-blocking
  void open(Descriptor socket) { socket_ = std::move(socket); }
  void close() { socket_.reset(); }

  /// Everything from here on goes through TLS. @return the handle to configure before handshake();
  /// null when memory is short
  SSL* start_tls(SSL_CTX* context);
  /// Null before start_tls().
  [[nodiscard]] SSL* tls() const { return tls_.get(); }
  [[nodiscard]] boost::system::error_code handshake();

  /// Queues `text` for flush().
  [[nodiscard]] boost::system::error_code write(std::string_view text);
  /// Sends what is queued. A failure drops it, and leaves the input readable.
  [[nodiscard]] boost::system::error_code flush();
  /// Forgets what is queued. Nothing can be sent afterwards.
  void drop_output() { output_.clear(); }

  /// At least one byte, or 0 at the end of the stream. After a recv() has emptied the socket, it
  /// saves the next one and reports would_block until expect_input(). @pre !buffer.empty()
  [[nodiscard]] Result<std::size_t> read(MutableByteView buffer);
  void expect_input() { is_drained_ = false; }
  /// What to wait for after would_block. @param bytes  that the caller wants to read
  [[nodiscard]] SocketWait wait_for(std::size_t bytes) const;

  /// Bytes that have arrived and were not read, most of them as TLS encrypts them.
  [[nodiscard]] std::size_t unread() const;
  /// The shortest that TCP has seen; zero if the kernel does not tell.
  [[nodiscard]] Duration round_trip() const;
  /// Limits what the server may have in flight. The kernel's own tuning may undo it later.
  void clamp_window(std::uint64_t bytes);
  /// True if the server has neither sent data nor closed. Session tickets are no data.
  [[nodiscard]] bool is_quiet();

 private:
  struct FreeTls {
    void operator()(SSL* tls) const;
  };
  static const BIO_METHOD* bio_method();
  /// 0 if there is nothing now; end_ tells whether there never will be.
  std::size_t receive(MutableByteView buffer);
  std::size_t take_input(MutableByteView buffer);
  [[nodiscard]] boost::system::error_code tls_error(int result);

  Descriptor socket_;
  std::string output_;
  std::unique_ptr<std::byte[]> input_;  ///< for TLS only
  ByteView unused_input_;
  std::size_t read_ahead_ = 0;  ///< of the current read, beyond one record
  bool is_drained_ = false;
  boost::system::error_code end_;  ///< eof, or why the socket failed
  std::unique_ptr<SSL, FreeTls> tls_;
};

}  // namespace waggle::mirror
