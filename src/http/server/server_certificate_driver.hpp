// The certificate and private key of a TLS server. The files are read again when they change.
#pragma once

#include "base/time.hpp"

#include <openssl/types.h>

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <variant>

namespace waggle::mirror {

/// Contract: one thread. The contexts that it returns may be used on any.
class ServerCertificate {
 public:
  /// Both files are PEM and may be the same; the server's certificate comes before its chain.
  /// @return the certificate, or what is wrong with which file
  [[nodiscard]] static std::variant<std::shared_ptr<ServerCertificate>, std::string> load(
      const std::string& cert_path, const std::string& key_path);

  /// `warn` is told once about changed files that cannot be used. The last good pair stays in use.
  void on_problem(std::function<void(const std::string&)> warn) { warn_ = std::move(warn); }
  /// The settings for a new connection. Reads the files at most once a second.
  [[nodiscard]] std::shared_ptr<SSL_CTX> context();
  /// The next context() reads the files.
  void reread() { next_read_ = {}; }

 private:
  /// @return the problem; empty if the files are in use
  [[nodiscard]] std::string read_files();

  std::string cert_path_;
  std::string key_path_;
  std::string files_hash_;  ///< of the files that context_ was made from
  std::shared_ptr<SSL_CTX> context_;
  TimePoint next_read_;
  std::string problem_;
  std::function<void(const std::string&)> warn_;
};

}  // namespace waggle::mirror
