// Sessions are copied both ways, because OpenSSL invalidates the session of a connection that ends
// without close_notify.
#include "http/socket/tls_session_driver.hpp"

namespace waggle::mirror {

void TlsSession::keep(TimePoint now, const SSL* connection) {
  const SSL_SESSION* session = SSL_get_session(connection);
  if (is_disabled_ || session == nullptr || SSL_session_reused(connection) == 1) return;
  if (SSL_SESSION_is_resumable(session) != 1) return;
  session_.reset(SSL_SESSION_dup(session));
  until_ = now + kept_for;
}

bool TlsSession::offer(TimePoint now, SSL* connection) const {
  if (!session_ || now >= until_) return false;
  const Session copy(SSL_SESSION_dup(session_.get()), &SSL_SESSION_free);
  return copy && SSL_set_session(connection, copy.get()) == 1;
}

void TlsSession::disable() {
  session_.reset();
  is_disabled_ = true;
}

}  // namespace waggle::mirror
