// The files are small and are read only when a registry refuses a request.
#include "http/auth/credential_store_driver.hpp"

#include "base/io/read_file_driver.hpp"
#include "base/user_text.hpp"

#include <filesystem>

namespace waggle::mirror {
namespace {

/// @param problem  gets "FILE: cause", or ""
Result<DockerConfig> load_docker_config(std::filesystem::path path, std::string& problem) {
  std::error_code ignored;
  if (std::filesystem::is_directory(path, ignored)) path /= "config.json";  // as in DOCKER_CONFIG
  const TextFile file = read_text_file(path);
  auto config = DockerConfig::parse(file.bytes, &problem);
  if (!file.problem.empty()) problem = file.problem;
  if (!problem.empty()) problem = path.string() + ": " + problem;
  return config;
}

}  // namespace

std::string docker_config_problem(const std::string& path) {
  std::string problem;
  (void)load_docker_config(path, problem);
  return problem;
}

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
    const auto bytes = read_file(user.password_file, password_file_bytes_max);
    if (!bytes) continue;
    std::string password = decode_user_text(*bytes);
    while (password.ends_with('\n')) password.pop_back();
    user.credential.password = std::move(password);
  }
  if (docker_config_file_.empty()) return;
  if (auto parsed = load_docker_config(docker_config_file_, problem_)) docker_ = *std::move(parsed);
  if (!problem_.empty()) problem_.insert(0, "upstream.docker_config: ");
}

std::optional<Credential> CredentialStore::configured(std::string_view registry) const {
  const auto found = users_.find(canonical_registry(registry));
  if (found == users_.end()) return std::nullopt;
  return found->second.credential;
}

}  // namespace waggle::mirror
