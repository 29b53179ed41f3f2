// Finds a registry's CAs and client certificates in the certs.d directories of container runtimes.
#pragma once

#include "http/url.hpp"

#include <string>
#include <vector>

namespace waggle::mirror {

struct ClientCertificate {
  std::string certificate_file;
  std::string key_file;  ///< the same file when it holds both
  bool operator==(const ClientCertificate&) const = default;
};

struct RegistryCertificates {
  std::vector<std::string> authorities;  ///< PEM files
  std::vector<ClientCertificate> clients;
};

/// Reads the directories of `registry` (host[:port]) and of `origin` below each root, or else
/// `_default`: Docker's *.crt, *.cert and *.key, and `ca` and `client` of a hosts.toml, both at its
/// top level and in the table of the host `origin`. Whatever cannot be read is left out.
/// @source containerd's docs/hosts.md; containers-certs.d(5)
[[nodiscard]] RegistryCertificates find_certificates(const std::vector<std::string>& roots,
                                                     const std::string& registry,
                                                     const Origin& origin);

}  // namespace waggle::mirror
