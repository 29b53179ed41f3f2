// What values of the configuration mean on this machine: addresses, files. A wrong one ends the
// start with its place in the file.
#pragma once

#include "base/endpoint.hpp"
#include "http/client/upstream_driver.hpp"
#include "node/config/config.hpp"

#include <string>
#include <vector>

namespace waggle::node {

/// Throws StartError: "file:line: key: message", exit code 2.
[[noreturn]] void fail_key(const ConfigResult& config, const std::string& key,
                           const std::string& message);

/// The endpoints of a `bind` key's entries. Throws StartError for one that no address matches.
[[nodiscard]] std::vector<Endpoint> bind_endpoints(const ConfigResult& config, const char* key,
                                                   const std::vector<std::string>& entries);

/// The keys that were read with the configuration, or else those of its files. Throws StartError.
[[nodiscard]] KeyRing cluster_keys(const ConfigResult& config);

/// A password file's text without a byte order mark and final line ends.
[[nodiscard]] Parsed<std::string> read_password(const std::string& file);

/// What `upstream` and its password files say. Throws StartError for a file that cannot be read.
[[nodiscard]] mirror::UpstreamConfig upstream_settings(const ConfigResult& result);

}  // namespace waggle::node
