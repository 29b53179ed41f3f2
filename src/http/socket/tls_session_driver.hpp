// The TLS session that new connections to one origin resume, which saves them the certificate
// check.
#pragma once

#include "base/time.hpp"

#include <openssl/ssl.h>

#include <chrono>
#include <memory>

namespace waggle::mirror {

/// Contract: one thread, and one origin under one trust setting.
class TlsSession {
 public:
  /// After this the server's certificate is checked again.
  static constexpr Duration kept_for = std::chrono::minutes(10);

  /// Keeps the session of a full handshake. @pre the server has sent data, which follows its
  /// tickets
  void keep(TimePoint now, const SSL* connection);
  /// @pre before the handshake  @return false if there is no session to offer
  bool offer(TimePoint now, SSL* connection) const;
  /// The server failed a handshake that offered a session: it gets no further one.
  void disable();

 private:
  using Session = std::unique_ptr<SSL_SESSION, decltype(&SSL_SESSION_free)>;
  Session session_{nullptr, &SSL_SESSION_free};
  TimePoint until_;
  bool is_disabled_ = false;
};

}  // namespace waggle::mirror
