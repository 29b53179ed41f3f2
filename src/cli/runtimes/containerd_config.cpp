// From the TOML tree to the few values that matter.
#include "cli/runtimes/containerd_config.hpp"

#include "http/auth/toml_document.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

namespace waggle::cli {
namespace {

constexpr const char* images_plugin = "io.containerd.cri.v1.images";
constexpr const char* cri_plugin = "io.containerd.grpc.v1.cri";

std::vector<std::string> strings_of(const mirror::TomlValue& array) {
  std::vector<std::string> strings;
  if (!array.is_array()) return strings;
  for (const auto& item : array) {
    if (item.is_string()) strings.push_back(item.get<std::string>());
  }
  return strings;
}

int version_of(const mirror::TomlValue& file, int otherwise) {
  const auto& version = mirror::toml_member(file, "version");
  return version.is_number_integer() ? version.get<int>() : otherwise;
}

/// The image settings of one file in the layout of version 3; null if it has no CRI section.
mirror::TomlValue image_settings(const mirror::TomlValue& file, int version) {
  const auto& plugins = mirror::toml_member(file, "plugins");
  mirror::TomlValue settings = mirror::toml_member(plugins, images_plugin);
  if (version >= 3) return settings;
  const auto& cri = mirror::toml_member(
      plugins, mirror::toml_member(plugins, cri_plugin).is_null() ? "cri" : cri_plugin);
  if (!cri.is_object()) return settings;
  if (!settings.is_object()) settings = mirror::TomlValue::object();
  const auto take = [&](const mirror::TomlValue& table, const char* key) {
    if (!mirror::toml_member(table, key).is_null()) settings[key] = mirror::toml_member(table, key);
  };
  for (const char* key : {"registry", "max_concurrent_downloads", "image_pull_with_sync_fs"})
    take(cri, key);
  for (const char* key : {"disable_snapshot_annotations", "discard_unpacked_layers"})
    take(mirror::toml_member(cri, "containerd"), key);
  return settings;
}

bool has_entries(const mirror::TomlValue& table) { return table.is_object() && !table.empty(); }

/// containerd falls back to local pulls when a setting is one that the transfer service lacks.
/// @source containerd internal/cri/config: CheckLocalImagePullConfigs
bool pulls_locally(const mirror::TomlValue& settings) {
  const auto& registry = mirror::toml_member(settings, "registry");
  const auto& downloads = mirror::toml_member(settings, "max_concurrent_downloads");
  return mirror::toml_member(settings, "use_local_image_pull") == true ||
         mirror::toml_member(settings, "disable_snapshot_annotations") == false ||
         mirror::toml_member(settings, "discard_unpacked_layers") == true ||
         mirror::toml_member(settings, "image_pull_with_sync_fs") == true ||
         (downloads.is_number() && downloads != 3) ||
         has_entries(mirror::toml_member(registry, "mirrors")) ||
         has_entries(mirror::toml_member(registry, "configs")) ||
         has_entries(mirror::toml_member(registry, "auths"));
}

/// Since 2.2 an empty config_path means containerd's directory followed by Docker's.
std::vector<std::string> default_search_path() {
  return {default_hosts_dir, "/etc/docker/certs.d"};
}

bool uses_default_search_path(const ContainerdConfig& config) {
  return config.config_paths.empty() && !config.has_mirrors &&
         config.release >= ContainerdRelease{2, 2};
}

bool contains(const std::vector<std::string>& paths, const std::string& path) {
  return std::find(paths.begin(), paths.end(), path) != paths.end();
}

}  // namespace

ContainerdRelease parse_containerd_release(std::string_view text) {
  const char* end = text.data() + text.size();
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (i > 0 && text[i - 1] != ' ' && text[i - 1] != 'v') continue;
    ContainerdRelease release;
    const auto first = std::from_chars(text.data() + i, end, release.generation);
    if (first.ec != std::errc() || first.ptr == end || *first.ptr != '.') continue;
    if (std::from_chars(first.ptr + 1, end, release.feature).ec == std::errc()) return release;
  }
  return {};
}

std::vector<std::string> split_paths(std::string_view list) {
  std::vector<std::string> paths;
  while (!list.empty()) {
    const auto colon = std::min(list.find(':'), list.size());
    auto path = list.substr(0, colon);
    while (path.size() > 1 && path.ends_with('/')) path.remove_suffix(1);
    if (!path.empty()) paths.emplace_back(path);
    list.remove_prefix(std::min(colon + 1, list.size()));
  }
  return paths;
}

ContainerdConfig parse_containerd_config(std::string_view text,
                                         const std::vector<std::string>& imported,
                                         ContainerdRelease release) {
  ContainerdConfig config;
  std::vector<mirror::TomlDocument> files{mirror::parse_toml(text)};
  for (const auto& other : imported) files.push_back(mirror::parse_toml(other));
  config.problem = files.front().problem;
  config.version = version_of(files.front().root, 1);
  config.imports = strings_of(mirror::toml_member(files.front().root, "imports"));
  config.release = config.version >= 3 && release.generation < 2 ? recent_containerd : release;

  mirror::TomlValue settings = mirror::TomlValue::object();
  for (const auto& file : files) {
    if (auto root = mirror::toml_string(file.root, "root"); !root.empty()) config.root = root;
    if (auto state = mirror::toml_string(file.root, "state"); !state.empty()) config.state = state;
    const auto more = image_settings(file.root, version_of(file.root, 1));
    if (!more.is_object()) continue;
    // In 1.x an imported file replaces a plugin's whole section; 2.x merges key by key.
    if (config.release.generation == 1) settings = mirror::TomlValue::object();
    settings.merge_patch(more);
  }
  const auto& registry = mirror::toml_member(settings, "registry");
  const auto config_path = mirror::toml_string(registry, "config_path");
  config.config_paths = split_paths(config_path);
  config.config_path_has_colon = config_path.find(':') != std::string::npos;
  config.has_mirrors = has_entries(mirror::toml_member(registry, "mirrors"));
  config.pulls_locally = pulls_locally(settings);
  return config;
}

std::vector<std::string> search_path(const ContainerdConfig& config, const std::string& hosts_dir) {
  if (contains(config.config_paths, hosts_dir)) return config.config_paths;
  const bool may_use_default =
      uses_default_search_path(config) || !config.is_there ||
      (config.config_paths.empty() && config.release == ContainerdRelease{});
  if (may_use_default && hosts_dir == default_hosts_dir) return default_search_path();
  return {hosts_dir};
}

std::vector<ConfigFault> config_faults(const ContainerdConfig& config, const std::string& file,
                                       const std::string& hosts_dir) {
  if (!config.is_there) {
    return {{fmt::format("there is no {} here, so it can't be told whether containerd reads {}",
                         file, hosts_dir),
             "its config_path has to name that directory (--config FILE reads another file)"}};
  }
  std::vector<ConfigFault> faults;
  if (!config.problem.empty()) faults.push_back({file + " is not TOML", "fix " + config.problem});
  const auto set_path =
      fmt::format("in {} under [plugins.\"{}\".registry] set config_path = \"{}\"", file,
                  config.version >= 3 ? images_plugin : cri_plugin, hosts_dir);
  const bool by_default = uses_default_search_path(config) && hosts_dir == default_hosts_dir;
  const bool is_unknown = config.release == ContainerdRelease{};
  const bool may_transfer =
      !config.pulls_locally && (is_unknown || config.release >= ContainerdRelease{2, 1});
  if (!by_default && !contains(config.config_paths, hosts_dir)) {
    faults.push_back(
        {fmt::format("pulls by Kubernetes will never ask waggle: config_path does not name {}",
                     hosts_dir),
         fmt::format("{}{}, then restart containerd", set_path,
                     config.has_mirrors ? " and move its `mirrors` into hosts.toml files "
                                          "(containerd allows one of the two)"
                                        : "")});
  } else if (may_transfer && (by_default || config.config_path_has_colon)) {
    faults.push_back(
        {fmt::format("{}pulls by Kubernetes will never ask waggle: containerd 2.1 and later pull "
                     "through the transfer service, which reads {} as the name of one directory",
                     is_unknown ? "unless this containerd is older than 2.1, " : "",
                     by_default ? "the default config_path, a list with a colon,"
                                : "a config_path with a colon"),
         fmt::format("{} (or under [plugins.\"{}\"] set use_local_image_pull = true), then restart "
                     "containerd",
                     set_path, images_plugin)});
  }
  return faults;
}

std::vector<std::string> missing_settings(const ContainerdConfig& config, const std::string& file,
                                          const std::string& hosts_dir) {
  std::vector<std::string> lines;
  for (const auto& fault : config_faults(config, file, hosts_dir))
    lines.push_back(fault.what + "; " + fault.to_do);
  return lines;
}

HostsFile parse_hosts_toml(std::string_view text) {
  auto document = mirror::parse_toml(text);
  HostsFile file{mirror::toml_string(document.root, "server"), {}, document.problem};
  const auto& hosts = mirror::toml_member(document.root, "host");
  if (!hosts.is_object()) return file;
  for (const auto& [key, table] : hosts.items()) {
    if (!table.is_object()) continue;
    // A table that only its subtables define begins where the first of them does.
    HostEntry host{key, strings_of(mirror::toml_member(table, "capabilities")),
                   document.lines[{"host", key}]};
    while (host.url.ends_with('/')) host.url.pop_back();
    file.hosts.push_back(std::move(host));
  }
  return file;
}

}  // namespace waggle::cli
