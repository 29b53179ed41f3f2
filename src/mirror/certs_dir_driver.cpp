// Directory names, Docker's file names and containerd's hosts.toml.
#include "mirror/certs_dir_driver.hpp"

#include "mirror/registry_endpoint.hpp"
#include "mirror/small_file_driver.hpp"

#include <toml++/toml.h>

#include <filesystem>
#include <set>

namespace waggle::mirror {
namespace {

namespace fs = std::filesystem;

constexpr std::uint64_t hosts_toml_bytes_max = 1024 * 1024;

void add_docker_files(const fs::path& directory, RegistryCertificates& found) {
  std::set<fs::path> files;
  std::error_code error;
  for (fs::directory_iterator it(directory, error), end; !error && it != end; it.increment(error))
    files.insert(it->path());
  for (const fs::path& file : files) {
    if (file.extension() == ".crt") found.authorities.push_back(file);
    if (file.extension() != ".cert") continue;
    const fs::path key = fs::path(file).replace_extension(".key");
    found.clients.push_back({file, files.contains(key) ? key : file});
  }
}

/// A value that is one item or an array of items, as a list.
std::vector<const toml::node*> toml_items(const toml::node* value) {
  if (value == nullptr) return {};
  if (!value->is_array()) return {value};
  std::vector<const toml::node*> items;
  for (const toml::node& item : *value->as_array()) items.push_back(&item);
  return items;
}

/// The non-empty file names of a value; relative ones start at `directory`.
std::vector<std::string> toml_paths(const fs::path& directory, const toml::node* value) {
  std::vector<std::string> paths;
  for (const toml::node* item : toml_items(value)) {
    const std::string name = item->value_or(std::string());
    if (!name.empty()) paths.push_back(directory / name);
  }
  return paths;
}

void add_host_table(const fs::path& directory, const toml::table& host,
                    RegistryCertificates& found) {
  for (auto& path : toml_paths(directory, host.get("ca")))
    found.authorities.push_back(std::move(path));
  for (const toml::node* client : toml_items(host.get("client"))) {
    const auto pair = toml_paths(directory, client);
    if (!pair.empty()) found.clients.push_back({pair.front(), pair.back()});
  }
}

void add_hosts_toml(const fs::path& directory, const Origin& origin, RegistryCertificates& found) {
  const auto text = read_small_file(directory / "hosts.toml", hosts_toml_bytes_max);
  if (!text) return;
  toml::table file;
  try {
    file = toml::parse(*text);
  } catch (const toml::parse_error&) {
    return;  // containerd ignores such a file too
  }
  add_host_table(directory, file, found);
  const toml::table* hosts = file["host"].as_table();
  if (hosts == nullptr) return;
  for (const auto& [url, host] : *hosts) {
    const auto endpoint = RegistryEndpoint::parse(url.str());
    if (endpoint && endpoint->origin == origin && host.is_table())
      add_host_table(directory, *host.as_table(), found);
  }
}

/// containerd also reads "host_5000_" for "host:5000".
std::set<std::string> directory_names(const std::string& registry, const Origin& origin) {
  std::set<std::string> names;
  for (const std::string& name : {registry, origin.host_header(), origin.authority()}) {
    if (name.empty() || name.starts_with('.')) continue;  // the name comes from a client
    names.insert(name);
    const auto colon = name.rfind(':');
    if (colon != std::string::npos)
      names.insert(name.substr(0, colon) + "_" + name.substr(colon + 1) + "_");
  }
  return names;
}

}  // namespace

RegistryCertificates find_certificates(const std::vector<std::string>& roots,
                                       const std::string& registry, const Origin& origin) {
  RegistryCertificates found;
  for (const fs::path root : roots) {
    std::vector<fs::path> directories;
    std::error_code error;
    for (const std::string& name : directory_names(registry, origin)) {
      if (fs::is_directory(root / name, error)) directories.push_back(root / name);
    }
    if (directories.empty()) directories.push_back(root / "_default");
    for (const fs::path& directory : directories) {
      add_hosts_toml(directory, origin, found);
      add_docker_files(directory, found);
    }
  }
  return found;
}

}  // namespace waggle::mirror
