// What values of the configuration mean on this machine: addresses, files. A wrong one ends the
// start with its place in the file.
#pragma once

#include "base/endpoint.hpp"
#include "config/config.hpp"
#include "config/log_modules.hpp"
#include "http/client/upstream_driver.hpp"

#include <algorithm>
#include <cstddef>
#include <map>
#include <string>
#include <vector>

namespace waggle::mirror {
struct HttpServerConfig;
namespace s3 {
struct StoreConfig;
}
}  // namespace waggle::mirror

namespace waggle::node {

/// Throws StartError: "file:line: key: message", exit code 2.
[[noreturn]] void fail_key(const ConfigResult& config, const std::string& key,
                           const std::string& message);

/// The endpoints of a `bind` key's entries; an interface or CIDR without an address has none.
/// Throws StartError for a malformed entry.
[[nodiscard]] std::vector<Endpoint> bind_endpoints(const ConfigResult& config, const char* key,
                                                   const std::vector<std::string>& entries);

/// One note for each entry of a `bind` key that has no address on this machine now.
[[nodiscard]] std::vector<ConfigNote> awaited_binds(const ConfigResult& config);

/// The machine's name, which is the default of node.name.
[[nodiscard]] std::string host_name();
/// The names of the node, and those of node.host_names and objects.domains.
[[nodiscard]] std::vector<std::string> browser_host_names(const Config& config);

/// The keys that were read with the configuration, or else those of its files. Throws StartError.
[[nodiscard]] KeyRing cluster_keys(const ConfigResult& config);

/// A password file's text without a byte order mark and final line ends.
[[nodiscard]] Parsed<std::string> read_password(const std::string& file);

/// The threads that read upstream bodies, for a node with so many `transfer.threads`. None for one
/// or two: on so few processors, handing a socket to another thread only costs time.
[[nodiscard]] constexpr std::size_t http_io_threads(std::size_t workers) {
  return workers <= 2 ? 0 : std::min<std::size_t>((workers + 1) / 2, 16);
}

/// Gives `server` its sendfile workers. They take at most half of the processors, because the
/// clients run on this machine too.
void add_sendfile_workers(mirror::HttpServerConfig& server, std::size_t workers);

/// Gives `server` the certificate of a section's tls_cert and tls_key, if they are set.
/// @return false if it cannot be used. That is logged, and the server must not listen
[[nodiscard]] bool add_certificate(mirror::HttpServerConfig& server, const TlsListener& listener,
                                   LogModule log);

/// What `upstream` and its password files say. Throws StartError for a file that cannot be read.
[[nodiscard]] mirror::UpstreamConfig upstream_settings(const ConfigResult& result);

/// The entries of objects.buckets.
[[nodiscard]] std::vector<mirror::s3::StoreConfig> store_settings(const Config& config);
/// The process's variables that the SDKs of AWS, Google Cloud and Azure read.
[[nodiscard]] std::map<std::string, std::string> cloud_environment();

}  // namespace waggle::node
