// Terminates TLS for the HTTP server on threads of its own. The server gets the plain text through
// a socket pair, so its connections, sendfile included, work the same with and without TLS.
#pragma once

#include "base/error.hpp"
#include "base/io/descriptor_driver.hpp"
#include "base/time.hpp"
#include "http/socket/io_threads_driver.hpp"

#include <openssl/types.h>

#include <atomic>
#include <cstddef>
#include <memory>

namespace waggle::mirror {

/// Contract: created, used and destroyed on one thread. Its end closes all its connections.
class TlsTerminator {
 public:
  struct Timeouts {
    Duration handshake{};
    Duration write{};  ///< a client that takes no byte for so long is disconnected
  };

  /// While it is true, the end of the server's output is a TCP reset, without TLS's close_notify.
  using ResetFlag = std::shared_ptr<std::atomic<bool>>;

  /// @pre thread_count > 0
  TlsTerminator(const boost::asio::any_io_executor& home, std::size_t thread_count,
                Timeouts timeouts)
      : threads_(home, thread_count), timeouts_(timeouts) {}

  /// Takes over a client's socket before its handshake.
  /// @param sending  is released when the server has ended its output and the kernel has all of it,
  ///                 or when the connection fails
  /// @return a non-blocking Unix socket that stands for the client, or the system's error
  [[nodiscard]] Result<Descriptor> accept(Descriptor client,
                                          const std::shared_ptr<SSL_CTX>& context,
                                          std::shared_ptr<void> sending, ResetFlag resets);

 private:
  IoThreads threads_;
  Timeouts timeouts_;
};

}  // namespace waggle::mirror
