// The TLS settings of each registry, and the OpenSSL contexts made from them.
#pragma once

#include "base/time.hpp"
#include "http/auth/certs_dir_driver.hpp"

#include <boost/asio/ssl/context.hpp>

#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

namespace waggle::mirror {

/// What is trusted beside the system's CAs, and what this node presents.
struct TlsTrust {
  std::string ca_file;  ///< of the configuration
  RegistryCertificates certificates;
  /// Names and modification times of the files. Equal settings have equal ids; empty: no files.
  std::string id;
};

/// An OpenSSL context. The system's CAs take tens of milliseconds to read, so the first handshake
/// reads them, on whichever thread it runs.
class TlsContext {
 public:
  /// Any thread. Each handshake must call it first.
  void load_system_authorities();

  boost::asio::ssl::context settings{boost::asio::ssl::context::tls_client};

 private:
  std::once_flag loaded_;
};

/// Files are looked up again every `rescan_after`, so added and rotated ones need no reload.
class TrustStore {
 public:
  static constexpr Duration rescan_after = std::chrono::seconds(2);
  static constexpr std::size_t entries_max = 256;  ///< of each table; beyond: it is emptied

  explicit TrustStore(std::vector<std::string> certs_dirs) : certs_dirs_(std::move(certs_dirs)) {}

  /// @param as_node  the node's client certificates may be presented
  [[nodiscard]] TlsTrust find(const std::string& registry, const Origin& origin,
                              const std::string& ca_file, bool as_node);
  /// Makes `trust` include the CAs in these files.
  void add_authorities(TlsTrust& trust, const std::vector<std::string>& files);
  /// MirrorError::tls_failed when `ca_file` cannot be read. Unreadable certs.d files are skipped.
  [[nodiscard]] Result<std::shared_ptr<TlsContext>> context(const TlsTrust& trust);

 private:
  struct Scan {
    TlsTrust trust;
    TimePoint at;
  };
  std::vector<std::string> certs_dirs_;
  std::map<std::string, Scan> scans_;
  std::map<std::string, std::shared_ptr<TlsContext>> contexts_;  ///< by id
};

}  // namespace waggle::mirror
