// dockerd takes each list from daemon.json or from repeated flags.
#include "cli/runtimes/docker_config.hpp"

#include "base/files/json_text.hpp"
#include "base/text.hpp"
#include "base/user_text.hpp"
#include "cli/runtimes/host_directory.hpp"
#include "http/auth/registry_name.hpp"

#include <nlohmann/json.hpp>

#include <vector>

namespace waggle::cli {
namespace {

std::vector<std::string> docker_list(const nlohmann::ordered_json& settings, const char* key,
                                     std::string_view command_line, const std::string& flag) {
  std::vector<std::string> values;
  for (const auto& item : settings.value(key, nlohmann::ordered_json())) {
    if (item.is_string()) values.push_back(item.get<std::string>());
  }
  std::string_view previous;
  for (const std::string_view word : mirror::split_at(command_line, '\0')) {
    if (previous == flag) values.emplace_back(word);
    if (word.starts_with(flag + "=")) values.emplace_back(word.substr(flag.size() + 1));
    previous = word;
  }
  return values;
}

void exclude_insecure(DockerConfig& config, const std::string& entry) {
  const std::string reason =
      "with a mirror in hosts.toml, Docker would ignore " + entry + " in insecure-registries";
  if (const auto name = mirror::normalize_registry_name(entry)) {
    config.excluded[*name == "registry-1.docker.io" ? "docker.io" : *name] = reason;
  } else if (!entry.starts_with("127.") && entry != "::1/128") {
    config.excluded[default_host] = reason + "; list those registries by name instead";
  }
}

}  // namespace

std::string dockerd_config_file(std::string_view command_line) {
  const auto files =
      docker_list(nlohmann::ordered_json::object(), "", command_line, "--config-file");
  return files.empty() ? "" : files.back();
}

DockerConfig parse_docker_config(std::string_view daemon_json, std::string_view command_line) {
  const std::string text = decode_user_text(daemon_json);
  const auto settings =
      parse_ordered_json(text.find_first_not_of(" \t\r\n") == std::string::npos ? "{}" : text);
  if (!settings.is_object()) return {.problem = "is not a JSON object"};
  DockerConfig config;
  if (const auto file = text_in(settings, "pidfile"); !file.empty()) config.pid_file = file;
  const auto features = settings.value("features", nlohmann::ordered_json());
  config.has_classic_store =
      features.contains("containerd-snapshotter") && features["containerd-snapshotter"] == false;
  for (const auto& entry :
       docker_list(settings, "insecure-registries", command_line, "--insecure-registry"))
    exclude_insecure(config, entry);
  if (!docker_list(settings, "registry-mirrors", command_line, "--registry-mirror").empty())
    config.excluded["docker.io"] =
        "with a mirror in hosts.toml, Docker would ignore registry-mirrors; name waggle there";
  return config;
}

}  // namespace waggle::cli
