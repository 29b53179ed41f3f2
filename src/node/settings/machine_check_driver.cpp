// Where the start has a function that only reads, the check calls that function.
#include "node/settings/machine_check_driver.hpp"

#include "base/io/descriptor_driver.hpp"
#include "config/disk_entries.hpp"
#include "config/validation.hpp"
#include "http/auth/credential_store_driver.hpp"
#include "http/client/proxy.hpp"
#include "node/settings/credential_providers_driver.hpp"
#include "node/settings/known_disks_driver.hpp"
#include "node/settings/secret_files_driver.hpp"
#include "node/settings/settings_driver.hpp"
#include "node/system/address_driver.hpp"
#include "node/system/error.hpp"
#include "node/system/state_files_driver.hpp"

#include <fcntl.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <functional>
#include <string>
#include <system_error>
#include <utility>

namespace waggle::node {
namespace {

using FileType = std::filesystem::file_type;

/// `none` if this user may not look.
FileType type_of_file(const std::filesystem::path& path) {
  std::error_code ignored;
  return std::filesystem::status(path, ignored).type();
}

std::filesystem::path full_path(const std::string& path) {
  std::error_code ignored;
  const std::filesystem::path full = std::filesystem::absolute(path, ignored);
  return full.has_filename() ? full : full.parent_path();
}

/// A path keeps the blanks or quotes around it if a file of that name exists.
void restore_typed_paths(ConfigResult& result) {
  const auto restore = [&](std::string& path) {
    const auto typed = result.typed_paths.find(path);
    if (typed != result.typed_paths.end() && ::access(typed->second.c_str(), F_OK) == 0)
      path = typed->second;
  };
  Config& config = result.config;
  restore(config.node.data_dir);
  std::ranges::for_each(config.cache.disks, restore);
  restore(config.upstream.docker_config);
  std::ranges::for_each(config.cluster.key_files, restore);
  restore(config.objects.access_keys_file);
  for (TlsListener* listener : config.tls_listeners()) {
    restore(listener->tls_cert);
    restore(listener->tls_key);
  }
  for (auto& [name, bucket] : config.objects.buckets) restore(bucket.credentials_file);
  for (auto& [name, registry] : config.upstream.registries) {
    restore(registry.password_file);
    restore(registry.ca_file);
  }
}

/// Runs a step of the start, and notes its StartError.
void try_start_step(ConfigResult& result, const std::function<void()>& step) {
  try {
    step();
  } catch (const StartError& error) {
    result.errors.push_back({{}, {}, error.what()});
  }
}

/// Why the start could not use `directory`, which it creates if its parent exists; or "".
/// @param as_this_user  false for a default, which the service manager creates for its own user
std::string directory_problem(const std::filesystem::path& directory, bool as_this_user) {
  const bool exists = type_of_file(directory) != FileType::not_found;
  const std::filesystem::path written = exists ? directory : directory.parent_path();
  const FileType type = type_of_file(written);
  if (type == FileType::not_found) return "the directory " + written.string() + " does not exist";
  if (type != FileType::directory && type != FileType::none)
    return written.string() + " is not a directory";
  if (as_this_user && ::faccessat(AT_FDCWD, written.c_str(), W_OK | X_OK, AT_EACCESS) != 0)
    return last_system_error().message();
  return {};
}

void check_data_dir(ConfigResult& result) {
  const std::string& data_dir = result.config.node.data_dir;
  const std::filesystem::path full = full_path(data_dir);
  const std::string problem = directory_problem(full, data_dir != Config::Node().data_dir);
  // A node whose disk has become read-only still serves from it, and from its peers.
  const bool is_read_only_node = ::faccessat(AT_FDCWD, full.c_str(), W_OK, AT_EACCESS) != 0 &&
                                 is_read_only(last_system_error()) &&
                                 type_of_file(full / "identity") == FileType::regular;
  if (!problem.empty() && !is_read_only_node)
    return result.fail("node.data_dir", "cannot use " + data_dir + ": " + problem);
  std::error_code error;
  const auto disk = std::filesystem::space(
      type_of_file(full) == FileType::directory ? full : full.parent_path(), error);
  const SizeOrPercent& min_free = result.config.cache.min_free;
  if (!error && result.config.cache.disks.empty() && disk.capacity > 0 && !min_free.is_percent &&
      min_free.bytes >= disk.capacity) {
    result.warn("cache.min_free", "is more than the size of the file system of " + data_dir +
                                      ", so nothing is cached or shared");
  }
}

/// A disk that the node has used before may be in any state.
void check_disks(ConfigResult& result) {
  const std::vector<std::string>& entries = result.config.cache.disks;
  if (entries.empty()) return;
  const std::string data_dir = resolved_path(result.config.node.data_dir);
  std::vector<std::string> places(entries.size());
  std::ranges::transform(entries, places.begin(), resolved_path);
  if (const std::string problem = disk_entries_problem(entries, places, data_dir); !problem.empty())
    return result.fail("cache.disks", problem);
  const KnownDisks known(data_dir);
  for (std::size_t i = 0; i < entries.size(); ++i) {
    if (places[i] == data_dir || known.find(entries[i]) || missing_mount_of(entries[i])) continue;
    if (const std::string problem = directory_problem(entries[i], true); !problem.empty())
      result.fail("cache.disks", "cannot use " + entries[i] + ": " + problem +
                                     "; waggled's user must be able to write there, which under "
                                     "systemd also needs ReadWritePaths=");
  }
}

void check_ops_socket(ConfigResult& result, const char* key, const std::string& socket) {
  if (socket.empty()) return;
  const std::filesystem::path directory = full_path(socket).parent_path();
  const std::string data_dir = full_path(result.config.node.data_dir).lexically_normal();
  const FileType type = type_of_file(socket);
  std::string problem;
  if (socket.size() >= sizeof(sockaddr_un::sun_path)) {
    problem = "the path is longer than the limit of 107 bytes";
  } else if (type != FileType::socket && type != FileType::not_found && type != FileType::none) {
    problem = "it exists and is not a socket";
  } else if (!directory.lexically_normal().string().starts_with(data_dir)) {  // made before it
    problem = directory_problem(
        directory, directory != std::filesystem::path(Config::Ops().socket).parent_path());
  }
  if (!problem.empty()) result.fail(key, "cannot use " + socket + ": " + problem);
}

void check_listeners(ConfigResult& result) {
  const Config& config = result.config;
  std::vector<std::pair<std::string, Endpoint>> taken;
  for (const auto& each :
       {std::pair("cluster.bind", &config.cluster.bind),
        std::pair("mirror.bind", &config.mirror.bind), std::pair("ops.bind", &config.ops.bind)}) {
    const std::string key = each.first;
    std::vector<Endpoint> endpoints;
    try_start_step(result, [&] { endpoints = bind_endpoints(result, each.first, *each.second); });
    for (const Endpoint& endpoint : endpoints) {
      for (const auto& [other_key, other] : taken) {
        if (other_key == key || (!covers(other, endpoint) && !covers(endpoint, other))) continue;
        const bool is_set = result.places.contains(key);
        result.fail(is_set ? key : other_key, "port " + std::to_string(endpoint.port) +
                                                  " is also used by " + (is_set ? other_key : key));
      }
      taken.emplace_back(key, endpoint);
    }
  }
}

/// These files are read again while the daemon runs, where a pipe would block it.
void ignore_pipes(ConfigResult& result) {
  const auto ignore = [&](const std::string& key, std::string& path) {
    if (type_of_file(path) == FileType::fifo)
      result.warn(key, std::exchange(path, {}) + " is ignored: it is a pipe, not a file");
  };
  ignore("upstream.docker_config", result.config.upstream.docker_config);
  ignore("huggingface.token_file", result.config.huggingface.token_file);
  ignore("objects.access_keys_file", result.config.objects.access_keys_file);
  for (auto& [name, registry] : result.config.upstream.registries)
    ignore(registry_key(name, "ca_file"), registry.ca_file);
}

void check_upstream(ConfigResult& result) {
  ignore_pipes(result);
  mirror::UpstreamConfig upstream;
  try_start_step(result, [&] { upstream = upstream_settings(result); });
  if (!result.errors.empty()) return;
  result.file_warnings = named_file_problems(result);
  if (!upstream.docker_config.empty()) {
    const char* const key = "upstream.docker_config";
    if (auto problem = mirror::docker_config_problem(upstream.docker_config); !problem.empty())
      result.file_warnings.push_back({result.place_of(key), key, std::move(problem)});
  }
  for (std::string& problem : load_credential_providers(result.config.upstream).problems) {
    const char* const key = "upstream.credential_provider_config";
    result.file_warnings.push_back({result.place_of(key), key, std::move(problem)});
  }
  const mirror::ProxySettings proxies(upstream.https_proxy, upstream.http_proxy, upstream.no_proxy);
  for (const std::string& problem : proxies.problems())
    result.file_warnings.push_back({{}, {}, problem});
}

/// A bucket needs its credentials, and a listener its certificate.
void check_required_files(ConfigResult& result) {
  SecretFiles files = inspect_secret_files(result.config);
  for (const auto& [name, bucket] : result.config.objects.buckets) {
    const std::string key = bucket_key(name, "credentials_file");
    for (const std::string& problem : files[key].problems) result.fail(key, problem);
  }
  for (TlsListener* listener : result.config.tls_listeners()) {
    for (const char* name : {"tls_cert", "tls_key"}) {
      for (const std::string& problem : files[listener->key(name)].problems)
        turn_listener_off(result, *listener, name, problem);
    }
  }
}

}  // namespace

void check_machine(ConfigResult& result) {
  restore_typed_paths(result);
  try_start_step(result, [&] { result.keys = cluster_keys(result); });
  check_data_dir(result);
  check_disks(result);
  const Config::Ops& ops = result.config.ops;
  check_ops_socket(result, "ops.socket", ops.socket);
  check_ops_socket(result, "ops.user_socket", ops.user_socket);
  if (!ops.socket.empty() && ops.user_socket == ops.socket)
    result.fail("ops.user_socket", "it is the path of ops.socket; choose another one");
  check_listeners(result);
  check_required_files(result);
  check_upstream(result);
  if (!result.errors.empty()) return;
  for (ConfigNote& note : awaited_binds(result)) result.file_warnings.push_back(std::move(note));
}

std::vector<ConfigNote> named_file_problems(const ConfigResult& result) {
  std::vector<ConfigNote> notes;
  const auto note = [&](const std::string& key, std::string problem) {
    if (!problem.empty()) notes.push_back({result.place_of(key), key, std::move(problem)});
  };
  const Config::Upstream& upstream = result.config.upstream;
  for (const auto& [key, file] : inspect_secret_files(result.config)) {
    if (key == "upstream.docker_config") continue;  // the doctor has a check of its own for it
    for (const std::string& problem : file.problems) note(key, problem);
    for (const std::string& doubt : file.doubts) note(key, doubt);
  }
  // A mistyped name leaves the key that was meant without limits.
  if (const Config::Objects& objects = result.config.objects; !objects.grants.empty()) {
    const mirror::s3::AccessKeys keys = read_access_keys(objects.access_keys_file, {}).keys;
    for (const auto& [name, grant] : objects.grants) {
      if (keys.contains(name)) continue;
      note(grant_key(name),
           "is not a key of objects.access_keys_file; a key without a grant opens every bucket");
    }
  }
  // Most machines lack some of the default directories.
  const std::vector<std::string> usual = Config::Upstream().certs_dirs;
  for (const std::string& directory : upstream.certs_dirs) {
    std::error_code error;
    const std::filesystem::directory_iterator listing(directory, error);
    if (error && std::ranges::count(usual, directory) == 0)
      note("upstream.certs_dirs", "cannot read " + directory + ": " + error.message());
  }
  return notes;
}

}  // namespace waggle::node
