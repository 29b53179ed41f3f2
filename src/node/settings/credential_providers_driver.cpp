// No message quotes the file, whose `env` may hold secrets.
#include "node/settings/credential_providers_driver.hpp"

#include "base/io/read_file_driver.hpp"
#include "base/limits.hpp"
#include "base/user_text.hpp"
#include "node/system/log_driver.hpp"

#include <unistd.h>
#include <yaml-cpp/yaml.h>

#include <filesystem>
#include <set>

namespace waggle::node {

namespace {

std::set<std::string> provider_config_files(const std::string& path) {
  std::error_code error;
  std::set<std::string> files;
  for (std::filesystem::directory_iterator it(path, error), end; !error && it != end;
       it.increment(error)) {
    const auto extension = it->path().extension();
    if (extension == ".json" || extension == ".yaml" || extension == ".yml")
      files.insert(it->path());
  }
  return files.empty() ? std::set{path} : files;
}

/// Throws YAML::Exception.
mirror::CredentialProvider read_provider(const YAML::Node& entry, const std::string& directory) {
  mirror::CredentialProvider provider;
  provider.command = {directory + "/" + entry["name"].as<std::string>()};
  for (const auto& word : entry["args"]) provider.command.push_back(word.as<std::string>());
  for (const auto& variable : entry["env"])
    provider.environment.push_back(variable["name"].as<std::string>() + "=" +
                                   variable["value"].as<std::string>(""));
  provider.images = entry["matchImages"].as<std::vector<std::string>>();
  provider.api_version = entry["apiVersion"].as<std::string>();
  provider.warn = [program = provider.command.front()](const std::string& problem) {
    logger(LogModule::upstream).warn("the credential provider {} {}", program, problem);
  };
  return provider;
}

/// @return what is wrong, or nothing
std::string add_providers(const std::string& path, const std::string& directory,
                          CredentialProviders& loaded) {
  const auto text = read_file(path, limits::MiB, PipeTimeouts{});
  if (!text) return "cannot be read: " + text.error().message();
  try {
    const YAML::Node root = YAML::Load(decode_user_text(*text));
    if (root["providers"].size() == 0) return "lists no providers";
    for (const auto& entry : root["providers"]) {
      mirror::CredentialProvider provider = read_provider(entry, directory);
      if (::access(provider.command.front().c_str(), X_OK) == 0) {
        loaded.providers.push_back(std::move(provider));
      } else {
        loaded.problems.push_back("cannot run " + provider.command.front() +
                                  "; check upstream.credential_provider_dir");
      }
    }
  } catch (const YAML::Exception& error) {
    return "is no CredentialProviderConfig" +
           (error.mark.is_null() ? "" : " at line " + std::to_string(error.mark.line + 1)) +
           "; each of its `providers` needs name, matchImages and apiVersion";
  }
  return {};
}

}  // namespace

CredentialProviders load_credential_providers(const Config::Upstream& config) {
  CredentialProviders loaded;
  if (config.credential_provider_config.empty()) return loaded;
  for (const std::string& path : provider_config_files(config.credential_provider_config)) {
    if (auto problem = add_providers(path, config.credential_provider_dir, loaded);
        !problem.empty())
      loaded.problems.push_back(problem.insert(0, path + " "));
  }
  return loaded;
}

}  // namespace waggle::node
