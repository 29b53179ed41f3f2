// Loads files of CA certificates in the forms in which people save them.
#pragma once

#include <openssl/types.h>

#include <string>

namespace waggle::mirror {

/// Adds the certificates of a file to `store`. Reads PEM, also in UTF-16, with CR line ends, or
/// indented as in a YAML file, and a single certificate in DER.
/// @return  empty, or "FILE: cause" if the file gives no certificate
[[nodiscard]] std::string load_ca_file(X509_STORE* store, const std::string& path);

/// Adds the system's CAs, or those of SSL_CERT_FILE and SSL_CERT_DIR.
void load_system_cas(X509_STORE* store);

/// What load_ca_file would return.
[[nodiscard]] std::string ca_file_problem(const std::string& path);

}  // namespace waggle::mirror
