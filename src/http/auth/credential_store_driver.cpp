// The files are small and are read only when a registry refuses a request.
#include "http/auth/credential_store_driver.hpp"

#include "base/io/read_file_driver.hpp"
#include "base/limits.hpp"

namespace waggle::mirror {

CredentialStore::CredentialStore(const UpstreamConfig& config)
    : docker_config_file_(config.docker_config) {
  for (const auto& [name, registry] : config.registries) {
    if (registry.username.empty()) continue;
    users_[canonical_registry(name)] = {{registry.username, registry.password, {}, {}},
                                        registry.password_file};
  }
  refresh();
}

void CredentialStore::refresh() {
  for (auto& [name, user] : users_) {
    auto password = read_file(user.password_file, password_file_bytes_max);
    if (!password) continue;
    while (password->ends_with('\n') || password->ends_with('\r')) password->pop_back();
    user.credential.password = *std::move(password);
  }
  if (docker_config_file_.empty()) return;
  const auto text = read_file(docker_config_file_, limits::docker_config_bytes_max);
  auto parsed = DockerConfig::parse(text ? *text : std::string());
  problem_.clear();
  if (parsed) {
    docker_ = *std::move(parsed);
  } else {
    problem_ = "upstream.docker_config: " + docker_config_file_ +
               (text ? " is not a Docker config.json" : " cannot be read");
  }
}

std::optional<Credential> CredentialStore::configured(std::string_view registry) const {
  const auto found = users_.find(canonical_registry(registry));
  if (found == users_.end()) return std::nullopt;
  return found->second.credential;
}

}  // namespace waggle::mirror
