// The files are parsed from memory, so a rotation between two reads cannot go unnoticed.
#include "http/server/server_certificate_driver.hpp"

#include "base/bytes.hpp"
#include "base/digest.hpp"
#include "base/io/read_file_driver.hpp"
#include "base/user_text.hpp"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>

#include <chrono>
#include <filesystem>
#include <system_error>

namespace waggle::mirror {
namespace {

constexpr Duration certificate_read_period = std::chrono::seconds(1);

using PemInput = std::unique_ptr<BIO, decltype(&BIO_free)>;

PemInput pem_input(const std::string& text) {
  return {BIO_new_mem_buf(text.data(), static_cast<int>(text.size())), &BIO_free};
}

/// Without a callback OpenSSL would ask on the terminal.
int refuse_passphrase(char* /*buffer*/, int /*size*/, int /*writes*/, void* /*data*/) { return -1; }

std::string openssl_reason() {
  const char* const reason = ERR_reason_error_string(ERR_peek_last_error());
  return reason != nullptr ? reason : "unknown error";
}

std::string use_certificates(SSL_CTX* context, const std::string& pem) {
  const PemInput input = pem_input(pem);
  for (bool is_first = true;; is_first = false) {
    const std::unique_ptr<X509, decltype(&X509_free)> certificate(
        PEM_read_bio_X509(input.get(), nullptr, refuse_passphrase, nullptr), &X509_free);
    if (!certificate) {
      if (ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE)
        return "contains a damaged certificate: " + openssl_reason();
      return is_first ? "contains no PEM certificate (-----BEGIN CERTIFICATE-----)" : "";
    }
    const long used = is_first ? SSL_CTX_use_certificate(context, certificate.get())
                               : SSL_CTX_add1_chain_cert(context, certificate.get());
    if (used != 1) return "cannot be used: " + openssl_reason();
  }
}

std::string use_private_key(SSL_CTX* context, const std::string& pem) {
  const PemInput input = pem_input(pem);
  const std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)> key(
      PEM_read_bio_PrivateKey(input.get(), nullptr, refuse_passphrase, nullptr), &EVP_PKEY_free);
  if (!key && pem.find("ENCRYPTED") != std::string::npos)
    return "is encrypted; remove the passphrase with `openssl pkey`";
  if (!key) return "contains no PEM private key (-----BEGIN PRIVATE KEY-----)";
  if (SSL_CTX_use_PrivateKey(context, key.get()) != 1 || SSL_CTX_check_private_key(context) != 1)
    return "is not the key of the first certificate in the certificate file";
  return {};
}

}  // namespace

std::variant<std::shared_ptr<ServerCertificate>, std::string> ServerCertificate::load(
    const std::string& cert_path, const std::string& key_path) {
  auto certificate = std::make_shared<ServerCertificate>();
  certificate->cert_path_ = cert_path;
  certificate->key_path_ = key_path;
  std::string problem = certificate->read_files();
  if (!problem.empty()) return problem;
  return certificate;
}

std::string ServerCertificate::read_files() {
  std::error_code ignored;
  for (const std::string& path : {cert_path_, key_path_}) {
    if (std::filesystem::is_fifo(path, ignored)) return path + " is a pipe, not a file";
  }
  const TextFile cert = read_text_file(cert_path_);
  if (!cert.problem.empty()) return cert_path_ + " " + cert.problem;
  const TextFile key = read_text_file(key_path_);
  if (!key.problem.empty()) return key_path_ + " " + key.problem;
  std::string hash = sha256_of(as_bytes(cert.bytes + key.bytes)).hex();
  if (hash == files_hash_) return {};

  std::shared_ptr<SSL_CTX> context(SSL_CTX_new(TLS_server_method()), &SSL_CTX_free);
  if (!context) return "TLS cannot be set up: " + openssl_reason();
  SSL_CTX_set_min_proto_version(context.get(), TLS1_2_VERSION);
  SSL_CTX_set_options(context.get(), SSL_OP_NO_RENEGOTIATION | SSL_OP_IGNORE_UNEXPECTED_EOF);
  const std::string cert_problem = use_certificates(context.get(), decode_user_text(cert.bytes));
  const std::string key_problem = use_private_key(context.get(), decode_user_text(key.bytes));
  ERR_clear_error();
  if (!cert_problem.empty()) return cert_path_ + " " + cert_problem;
  if (!key_problem.empty()) return key_path_ + " " + key_problem;
  context_ = std::move(context);
  files_hash_ = std::move(hash);
  return {};
}

std::shared_ptr<SSL_CTX> ServerCertificate::context() {
  const TimePoint now(std::chrono::steady_clock::now().time_since_epoch());
  if (now < next_read_) return context_;
  next_read_ = now + certificate_read_period;
  const std::string before = std::exchange(problem_, read_files());
  if (warn_ && !problem_.empty() && problem_ != before)
    warn_(problem_ + "; the previous certificate stays in use");
  return context_;
}

}  // namespace waggle::mirror
