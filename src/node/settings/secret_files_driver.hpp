// The files with secrets and certificates that the daemon reads again while it runs. `--check`,
// the doctor and a reload all judge them here. Every message names the file, and none quotes it.
#pragma once

#include "base/files/secret_text.hpp"
#include "config/config.hpp"
#include "objects/s3/access_keys.hpp"

#include <map>
#include <string>
#include <vector>

namespace waggle::node {

struct SecretFile {
  std::string path;
  std::string fingerprint;            ///< of the content; empty if it cannot be read
  std::vector<std::string> problems;  ///< the file, or a line of it, is not used
  std::vector<std::string> doubts;    ///< it is used, but perhaps not as it was meant
};
/// By the key that names the file.
using SecretFiles = std::map<std::string, SecretFile>;

/// Reads all of them, apart from pipes.
[[nodiscard]] SecretFiles inspect_secret_files(const Config& config);

/// Reads huggingface.token_file.
[[nodiscard]] mirror::ParsedToken read_node_token(const std::string& path);
/// Reads objects.access_keys_file. A file that cannot be read has no keys.
[[nodiscard]] mirror::s3::ParsedAccessKeys read_access_keys(const std::string& path,
                                                            const mirror::s3::AccessKeys& in_use);

}  // namespace waggle::node
