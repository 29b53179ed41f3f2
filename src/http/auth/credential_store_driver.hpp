// This node's registry credentials: the configuration's users and a Docker config.json.
#pragma once

#include "http/auth/docker_config.hpp"
#include "http/client/upstream_driver.hpp"

#include <map>
#include <string>
#include <vector>

namespace waggle::mirror {

/// What is wrong with a Docker config.json, as "FILE: line 3, column 7: cause"; empty if nothing
/// is. The text holds no secret. @param path  the file, or the directory that holds config.json
[[nodiscard]] std::string docker_config_problem(const std::string& path);

class CredentialStore {
 public:
  explicit CredentialStore(const UpstreamConfig& config);

  /// Reads the password files and config.json again. A file that is missing or malformed, as it
  /// may be while it is replaced, keeps its last content.
  void refresh();
  /// The user that upstream.registries names for the registry.
  [[nodiscard]] std::optional<Credential> configured(std::string_view registry) const;
  [[nodiscard]] const DockerConfig& docker() const { return docker_; }
  /// Why config.json, or an entry of it, could not be used at the last refresh; else empty.
  [[nodiscard]] const std::string& problem() const { return problem_; }

 private:
  struct User {
    Credential credential;
    std::string password_file;
  };
  std::map<std::string, User> users_;  ///< by canonical registry name
  std::string docker_config_file_;
  DockerConfig docker_;
  std::string problem_;
};

}  // namespace waggle::mirror
