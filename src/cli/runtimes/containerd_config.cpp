// From the TOML tree to the few values that matter.
#include "cli/runtimes/containerd_config.hpp"

#include "base/files/toml_document.hpp"
#include "base/text.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <filesystem>

namespace waggle::cli {
namespace {

constexpr const char* images_plugin = "io.containerd.cri.v1.images";
constexpr const char* cri_plugin = "io.containerd.grpc.v1.cri";
constexpr const char* short_cri_plugin = "cri";  ///< its name in version 1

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

bool has_plugin(const mirror::TomlValue& file, const char* name) {
  return !mirror::toml_member(mirror::toml_member(file, "plugins"), name).is_null();
}

/// The image settings of one file in the layout of version 3; null if it has no CRI section.
/// @param only_section  of containerd 1.x, which knows the section under one name; else null
mirror::TomlValue image_settings(const mirror::TomlValue& file, const char* only_section) {
  const auto& plugins = mirror::toml_member(file, "plugins");
  mirror::TomlValue settings;
  if (only_section == nullptr) settings = mirror::toml_member(plugins, images_plugin);
  if (version_of(file, 1) >= 3) return settings;
  const char* present = has_plugin(file, cri_plugin) ? cri_plugin : short_cri_plugin;
  const auto& cri = mirror::toml_member(plugins, only_section != nullptr ? only_section : present);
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

std::string config_type_problem(const mirror::TomlDocument& file) {
  using Type = mirror::TomlType;
  auto problem = mirror::toml_type_problem(file.root, file.lines,
                                           {{"version", Type::integer},
                                            {"imports", Type::strings},
                                            {"root", Type::string},
                                            {"state", Type::string},
                                            {"plugins", Type::table}});
  for (const char* name : {images_plugin, cri_plugin, short_cri_plugin}) {
    const auto& plugin = mirror::toml_member(mirror::toml_member(file.root, "plugins"), name);
    const auto& lines = file.lines.of("plugins").of(name);
    if (problem.empty())
      problem = mirror::toml_type_problem(plugin, lines, {{"registry", Type::table}});
    if (!problem.empty()) break;
    problem =
        mirror::toml_type_problem(mirror::toml_member(plugin, "registry"), lines.of("registry"),
                                  {{"config_path", Type::string}, {"mirrors", Type::table}});
  }
  return problem;
}

}  // namespace

std::string config_file_problem(std::string_view text, ContainerdRelease release) {
  const auto file = mirror::parse_saved_toml(text);
  if (!file.problem.empty()) return file.problem;
  // 1.x also takes a byte order mark, CR line ends and Latin-1, but no release takes UTF-16.
  if (release.generation >= 2 || text.find('\0') != std::string_view::npos) {
    if (text.starts_with(mirror::utf8_byte_order_mark)) return byte_order_mark_problem;
    if (auto problem = mirror::parse_toml(text).problem; !problem.empty()) return problem;
  }
  return config_type_problem(file);
}

ContainerdRelease parse_containerd_release(std::string_view text) {
  const char* end = text.data() + text.size();
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (i > 0 && text[i - 1] != ' ' && mirror::ascii_lower(text[i - 1]) != 'v') continue;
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
    std::string path = std::filesystem::path(mirror::take_until(list, ':')).lexically_normal();
    while (path.size() > 1 && path.ends_with('/')) path.pop_back();
    if (!path.empty()) paths.emplace_back(path);
  }
  return paths;
}

ContainerdConfig parse_containerd_config(std::string_view text,
                                         const std::vector<std::string>& imported,
                                         ContainerdRelease release) {
  ContainerdConfig config;
  std::vector<mirror::TomlDocument> files{mirror::parse_saved_toml(text)};
  for (const auto& other : imported) files.push_back(mirror::parse_saved_toml(other));
  config.version = version_of(files.front().root, 1);
  config.imports = strings_of(mirror::toml_member(files.front().root, "imports"));
  config.release = config.version >= 3 && release.generation < 2 ? recent_containerd : release;

  // In 1.x the last version that any file states decides the name of the section in all of them.
  int last_version = 1;
  bool has_long_name = false;
  for (const auto& file : files) {
    last_version = version_of(file.root, last_version);
    has_long_name |= has_plugin(file.root, cri_plugin);
  }
  const bool is_1 = config.release.generation == 1;
  const char* section_of_1 = last_version < 2 ? short_cri_plugin : cri_plugin;
  config.section = config.version >= 3 ? images_plugin : section_of_1;
  if (config.version < 3 && has_long_name) config.section = cri_plugin;
  config.lacks_version = is_1 && last_version < 2 && has_long_name;

  mirror::TomlValue settings = mirror::TomlValue::object();
  for (const auto& file : files) {
    if (auto root = mirror::toml_string(file.root, "root"); !root.empty()) config.root = root;
    if (auto state = mirror::toml_string(file.root, "state"); !state.empty()) config.state = state;
    const auto more = image_settings(file.root, is_1 ? section_of_1 : nullptr);
    if (!more.is_object()) continue;
    // In 1.x an imported file replaces a plugin's whole section; 2.x merges key by key.
    if (is_1) settings = mirror::TomlValue::object();
    settings.merge_patch(more);
    if (config.release.generation >= 2) continue;
    config.replacing_import = static_cast<std::size_t>(&file - files.data());
    config.import_lacks_path =
        config.replacing_import > 0 &&
        mirror::toml_string(mirror::toml_member(more, "registry"), "config_path").empty();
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
  if (!config.file_faults.empty()) return config.file_faults;
  std::vector<ConfigFault> faults;
  const std::string decisive_file =
      config.replacing_file.empty()
          ? file
          : config.replacing_file + ", which in containerd 1.x replaces the whole CRI section of " +
                file + ",";
  const auto set_path = fmt::format(
      "in {} {}under [plugins.\"{}\".registry] set config_path = \"{}\"", decisive_file,
      config.lacks_version ? "add the first line `version = 2`, without which containerd "
                             "1.x ignores this section, and "
                           : "",
      config.section, hosts_dir);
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
  } else if (config.import_lacks_path) {
    faults.push_back(
        {"if this is containerd 1.x, pulls by Kubernetes will never ask waggle: an imported file "
         "drops config_path",
         set_path + ", then restart containerd"});
  } else if (config.has_mirrors) {
    faults.push_back(
        {"containerd does not load its CRI plugin: config_path and `mirrors` are both set",
         fmt::format("move the `mirrors` of {} into hosts.toml files", file)});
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
    HostEntry host{mirror::without_final_slashes(key),
                   strings_of(mirror::toml_member(table, "capabilities")),
                   document.lines.of("host").of(key).line};
    file.hosts.push_back(std::move(host));
  }
  return file;
}

}  // namespace waggle::cli
