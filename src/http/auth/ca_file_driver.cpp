// OpenSSL's own loader goes first; the other forms are tried only if it refuses the file.
#include "http/auth/ca_file_driver.hpp"

#include "base/bytes.hpp"
#include "base/io/read_file_driver.hpp"
#include "base/user_text.hpp"

#include <openssl/err.h>
#include <openssl/x509.h>

#include <unistd.h>
#include <algorithm>
#include <array>
#include <cstdlib>
#include <memory>
#include <string_view>

namespace waggle::mirror {
namespace {

/// Of Debian, RHEL and SUSE, and their relatives.
constexpr std::array system_ca_bundles = {
    "/usr/lib/ssl/cert.pem", "/etc/pki/tls/certs/ca-bundle.crt",
    "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", "/etc/ssl/ca-bundle.pem",
    "/etc/ssl/certs/ca-certificates.crt"};

bool add_der_certificate(X509_STORE* store, ByteView der) {
  const unsigned char* at = as_uchar(der);
  const std::unique_ptr<X509, decltype(&X509_free)> certificate(
      d2i_X509(nullptr, &at, static_cast<long>(der.size())), &X509_free);
  return certificate && X509_STORE_add_cert(store, certificate.get()) == 1;
}

/// Ignores blanks and line ends in and around each block. Returns the cause of a failure, or "".
std::string add_pem_certificates(X509_STORE* store, const std::string& text) {
  constexpr std::string_view header = "-----BEGIN CERTIFICATE-----";
  std::size_t begin = text.find(header);
  if (begin == std::string::npos) return "contains no certificate in PEM or DER form";
  for (; begin != std::string::npos; begin = text.find(header, begin + 1)) {
    const std::size_t first = begin + header.size();
    std::string encoded = text.substr(first, text.find('-', first) - first);
    std::erase_if(encoded, [](char c) { return c == ' ' || c == '\t' || c == '\n'; });
    const auto der = from_base64(encoded);
    if (der && add_der_certificate(store, *der)) continue;
    const auto line = 1 + std::ranges::count(std::string_view(text).substr(0, begin), '\n');
    return "line " + std::to_string(line) + ": this certificate is damaged or incomplete";
  }
  return {};
}

}  // namespace

std::string load_ca_file(X509_STORE* store, const std::string& path) {
  std::string problem;
  if (X509_STORE_load_file(store, path.c_str()) != 1) {
    const TextFile file = read_text_file(path);
    problem = file.problem;
    if (problem.empty() && !add_der_certificate(store, as_bytes(file.bytes)))
      problem = add_pem_certificates(store, decode_user_text(file.bytes));
  }
  ERR_clear_error();
  return problem.empty() ? problem : path + ": " + problem;
}

// The OpenSSL in waggle's packages was not built for this distribution, so its own paths are empty.
void load_system_cas(X509_STORE* store) {
  X509_STORE_set_default_paths(store);
  const auto is_unset = [](const char* variable, const char* default_path) {
    return std::getenv(variable) == nullptr && ::access(default_path, F_OK) != 0;
  };
  const bool lacks_directory = ::access(X509_get_default_cert_dir(), F_OK) != 0;
  if (is_unset(X509_get_default_cert_dir_env(), X509_get_default_cert_dir()))
    X509_STORE_load_path(store, "/etc/ssl/certs");
  if (lacks_directory && is_unset(X509_get_default_cert_file_env(), X509_get_default_cert_file())) {
    for (const char* bundle : system_ca_bundles) {
      if (X509_STORE_load_file(store, bundle) == 1) break;
    }
  }
  ERR_clear_error();
}

std::string ca_file_problem(const std::string& path) {
  const std::unique_ptr<X509_STORE, decltype(&X509_STORE_free)> store(X509_STORE_new(),
                                                                      &X509_STORE_free);
  return load_ca_file(store.get(), path);
}

}  // namespace waggle::mirror
