// Directory names, Docker's file names and containerd's hosts.toml.
#include "http/auth/certs_dir_driver.hpp"

#include "base/files/toml_document.hpp"
#include "base/io/read_file_driver.hpp"
#include "http/auth/registry_endpoint.hpp"

#include <filesystem>
#include <set>

namespace waggle::mirror {
namespace {

namespace fs = std::filesystem;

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

/// The non-empty file names in a string or an array of strings; relative ones start at `directory`.
std::vector<std::string> toml_paths(const fs::path& directory, const TomlValue& value) {
  std::vector<std::string> paths;
  for (const TomlValue& item : value) {  // a string iterates as itself
    if (item.is_string() && item != "") paths.push_back(directory / item.get<std::string>());
  }
  return paths;
}

void add_host_table(const fs::path& directory, const TomlValue& host, RegistryCertificates& found) {
  for (auto& path : toml_paths(directory, toml_member(host, "ca")))
    found.authorities.push_back(std::move(path));
  for (const TomlValue& client : toml_member(host, "client")) {
    const auto pair = toml_paths(directory, client);
    if (!pair.empty()) found.clients.push_back({pair.front(), pair.back()});
  }
}

void add_hosts_toml(const fs::path& directory, const Origin& origin, RegistryCertificates& found) {
  const TomlDocument file = parse_saved_toml(read_text_file(directory / "hosts.toml").bytes);
  add_host_table(directory, file.root, found);
  for (const auto& host : toml_member(file.root, "host").items()) {
    const auto endpoint = RegistryEndpoint::parse(host.key());
    if (endpoint && endpoint->origin == origin) add_host_table(directory, host.value(), found);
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
