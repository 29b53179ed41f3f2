// Loading a context reads the system's CA bundle, so registries with equal settings share one.
#include "http/auth/trust_store_driver.hpp"

#include "base/io/async_driver.hpp"
#include "http/auth/ca_file_driver.hpp"

#include <openssl/err.h>

#include <filesystem>

namespace waggle::mirror {
namespace {

namespace asio = boost::asio;

std::string file_version(const std::string& path) {
  if (path.empty()) return {};
  std::error_code error;
  const auto changed = std::filesystem::last_write_time(path, error);
  return path + "@" + std::to_string(changed.time_since_epoch().count()) + "\n";
}

std::string id_of(const TlsTrust& trust) {
  std::string id = file_version(trust.ca_file);
  for (const auto& file : trust.certificates.authorities) id += "ca " + file_version(file);
  for (const auto& client : trust.certificates.clients)
    id += "client " + file_version(client.certificate_file) + file_version(client.key_file);
  return id;
}

void present_first_usable(asio::ssl::context& context,
                          const std::vector<ClientCertificate>& clients) {
  // An encrypted key must fail, not prompt on the terminal.
  context.set_password_callback([](std::size_t, auto) { return std::string(); });
  for (const auto& client : clients) {
    boost::system::error_code error;
    context.use_certificate_chain_file(client.certificate_file, error);
    if (!error) context.use_private_key_file(client.key_file, asio::ssl::context::pem, error);
    if (!error) return;
  }
}

}  // namespace

void TlsContext::load_system_authorities() {
  std::call_once(loaded_,
                 [this] { load_system_cas(SSL_CTX_get_cert_store(settings.native_handle())); });
}

TlsTrust TrustStore::find(const std::string& registry, const Origin& origin,
                          const std::string& ca_file, bool as_node) {
  const std::string key = registry + " " + origin.to_string() + (as_node ? " + " : " - ") + ca_file;
  const auto known = scans_.find(key);
  if (known != scans_.end() && steady_now() - known->second.at < rescan_after)
    return known->second.trust;
  TlsTrust trust{ca_file, find_certificates(certs_dirs_, registry, origin), {}};
  if (!as_node) trust.certificates.clients.clear();
  trust.id = id_of(trust);
  if (scans_.size() >= entries_max) scans_.clear();
  scans_[key] = {trust, steady_now()};
  return trust;
}

void TrustStore::add_authorities(TlsTrust& trust, const std::vector<std::string>& files) {
  for (const std::string& file : files) {
    if (scans_.size() >= entries_max) scans_.clear();
    Scan& scan = scans_["file " + file];
    if (scan.trust.id.empty() || steady_now() - scan.at >= rescan_after)
      scan = {{file, {}, "ca " + file_version(file)}, steady_now()};
    trust.certificates.authorities.push_back(file);
    trust.id += scan.trust.id;
  }
}

Result<std::shared_ptr<TlsContext>> TrustStore::context(const TlsTrust& trust) {
  if (const auto known = contexts_.find(trust.id); known != contexts_.end()) return known->second;
  auto made = std::make_shared<TlsContext>();
  asio::ssl::context* const context = &made->settings;
  boost::system::error_code error;
  context->set_options(asio::ssl::context::default_workarounds | asio::ssl::context::no_tlsv1 |
                           asio::ssl::context::no_tlsv1_1,
                       error);
  // As in Go's TLS, a trusted certificate need not be a root: it may be an intermediate or a leaf.
  X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(context->native_handle()),
                              X509_V_FLAG_PARTIAL_CHAIN);
  X509_STORE* const store = SSL_CTX_get_cert_store(context->native_handle());
  if (!trust.ca_file.empty() && !load_ca_file(store, trust.ca_file).empty())
    return MirrorError::tls_failed;
  for (const auto& file : trust.certificates.authorities) (void)load_ca_file(store, file);
  present_first_usable(*context, trust.certificates.clients);
  ERR_clear_error();
  if (contexts_.size() >= entries_max) contexts_.clear();
  return contexts_[trust.id] = std::move(made);
}

}  // namespace waggle::mirror
