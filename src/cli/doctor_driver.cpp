// Files, one HTTP request per listener, and waggled itself as the judge of its configuration.
#include "cli/doctor_driver.hpp"

#include "base/crypto/random_source.hpp"
#include "base/endpoint.hpp"
#include "cli/api_client_driver.hpp"
#include "cli/runtimes/containerd_files_driver.hpp"
#include "cli/runtimes/files_driver.hpp"
#include "cli/runtimes/host_route.hpp"
#include "cli/runtimes/hosts_plan.hpp"
#include "cli/runtimes/registries_files_driver.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <filesystem>

namespace waggle::cli {
namespace {

namespace fs = std::filesystem;

/// True when `url` is one of our mirrors, by address or as localhost.
bool is_ours(const std::string& url, const std::vector<std::string>& mirrors) {
  return std::any_of(mirrors.begin(), mirrors.end(), [&](const std::string& mirror) {
    const auto port = mirror.substr(mirror.rfind(':'));
    return url == "http://" + mirror || url == "http://localhost" + port ||
           url == "http://127.0.0.1" + port;
  });
}

/// Judges one hosts.toml; true when it names us.
bool check_hosts_file(const HostsTree& tree, const HostDirectory& directory,
                      const std::vector<std::string>& mirrors, std::vector<Finding>& out) {
  const fs::path file = tree.path(directory) + "/hosts.toml";
  const auto text = directory.hosts_toml.value_or("");
  const auto parsed = parse_hosts_toml(text);
  const auto& hosts = parsed.hosts;
  const auto& problem = directory.read_problem.empty() ? parsed.problem : directory.read_problem;
  if (!problem.empty())
    out.push_back({"warn", "containerd", file.string() + ": " + problem, "correct that file"});
  const auto ours = std::find_if(hosts.begin(), hosts.end(),
                                 [&](const HostEntry& host) { return is_ours(host.url, mirrors); });
  if (ours == hosts.end()) return false;
  if (const auto invalid = invalid_setting(text, tree.release); !invalid.empty()) {
    out.push_back({"warn", "containerd", "containerd ignores " + file.string() + ": " + invalid,
                   "correct that value"});
    return false;
  }
  const auto& abilities = ours->capabilities;
  const bool pulls =
      abilities.empty() || std::find(abilities.begin(), abilities.end(), "pull") != abilities.end();
  if (!pulls) {
    out.push_back({"warn", "containerd", file.string() + " names waggle without \"pull\"",
                   "set capabilities = [\"pull\", \"resolve\"] for it"});
  } else if (ours != hosts.begin()) {
    out.push_back({"warn", "containerd",
                   file.string() + " asks " + hosts.front().url + " before waggle",
                   "put the section of " + ours->url + " first"});
  }
  return true;
}

std::string hex_nonce() {
  SystemRandomSource random;
  std::array<std::byte, 16> bytes{};
  random.fill(bytes);
  std::string text;
  for (const auto byte : bytes) text += fmt::format("{:02x}", std::to_integer<unsigned>(byte));
  return text;
}

/// Where a listener on every address is asked.
std::string askable(const std::string& listener) {
  const auto endpoint = Endpoint::parse(listener);
  if (!endpoint || !endpoint->is_unspecified()) return listener;
  const auto port = std::to_string(endpoint->port);
  return "127.0.0.1:" + port;
}

}  // namespace

std::string containerd_root(const DoctorOptions& options) {
  if (!options.containerd_root.empty()) return options.containerd_root;
  return load_containerd_config(options.containerd_config, options.containerd_release).root;
}

std::vector<std::string> find_ingests(const std::string& root, const std::string& digest) {
  const std::string hex = digest.substr(digest.find(':') + 1);
  std::vector<std::string> found;
  if (hex.empty()) return found;
  for (const auto& ingest :
       directories_in(fs::path(root) / "io.containerd.content.v1.content" / "ingest")) {
    if (read_text(ingest / "ref").find(hex) != std::string::npos) found.push_back(ingest.string());
  }
  return found;
}

void check_containerd(const DoctorOptions& options, const std::vector<std::string>& mirrors,
                      std::vector<Finding>& out) {
  const std::string& file = options.containerd_config;
  std::error_code error;
  const auto config = load_containerd_config(file, options.containerd_release);
  if (!fs::exists(file, error) && !fs::exists(config.root, error)) {
    out.push_back({"ok", "containerd", "not installed here", ""});
    return;
  }
  const std::string hosts_dir =
      config.config_paths.empty() ? default_hosts_dir : config.config_paths.front();
  const auto faults = config_faults(config, file, hosts_dir);
  for (const auto& fault : faults) out.push_back({"warn", "containerd", fault.what, fault.to_do});

  const auto tree = load_hosts_tree(search_path(config, hosts_dir), hosts_dir, config.release);
  for (const auto& name : stale_directories(tree)) {
    out.push_back({"warn", "containerd",
                   "waggle's files in " + hosts_dir + " hide newer settings for " + name,
                   "run `waggle containerd apply` again"});
  }
  if (!faults.empty()) return;
  std::string named;
  for (const auto& directory : tree.directories) {
    if (tree.lookup(directory.name) == &directory &&
        check_hosts_file(tree, directory, mirrors, out))
      named += (named.empty() ? "" : ", ") + directory.name;
  }
  const std::string mirror = mirrors.empty() ? "127.0.0.1:30000" : mirrors.front();
  if (named.empty()) {
    out.push_back({"warn", "containerd",
                   "no hosts.toml below " + hosts_dir + " names http://" + mirror,
                   "run `waggle containerd apply`"});
  } else {
    out.push_back({"ok", "containerd", "asks waggle first for: " + named, ""});
  }
}

void check_registries(const std::string& config_file, std::vector<Finding>& out) {
  const auto files = load_registries_files({.config = config_file});
  if (!files.drop_in) return;
  if (!files.problem.empty()) {
    out.push_back({"warn", "registries", files.problem, "correct that file"});
  } else if (is_current(files)) {
    out.push_back({"ok", "registries", files.drop_in_path + " is up to date", ""});
  } else {
    out.push_back({"warn", "registries", files.drop_in_path + " hides newer settings",
                   "run `waggle registries apply` again"});
  }
}

void check_tainted(const nlohmann::ordered_json& tainted, const std::string& root,
                   std::vector<Finding>& out) {
  const std::size_t before = out.size();
  if (tainted.is_array()) {
    for (const auto& entry : tainted) {
      if (!entry.is_string()) continue;
      const auto digest = entry.get<std::string>();
      std::string to_do = "pull again: nothing of it is given out before its proof";
      for (const auto& ingest : find_ingests(root, digest))
        to_do += "; containerd keeps wrong bytes and would resume after them: rm -r " + ingest;
      out.push_back({"warn", "tainted", digest + ": wrong bytes were given out", to_do});
    }
  }
  if (out.size() == before)
    out.push_back({"ok", "tainted", "no digest had wrong bytes within 24 h", ""});
}

void check_listeners(const std::vector<std::string>& listeners, std::vector<Finding>& out) {
  std::string proven;
  for (const auto& listener : listeners) {
    const std::string nonce = hex_nonce();
    const std::string place = askable(listener);
    const auto reply = call_api("http://" + place, "GET", "/livez?nonce=" + nonce);
    if (reply && reply->status == 200 && reply->body == "waggle " + nonce + "\n") {
      proven += (proven.empty() ? "" : ", ") + place;
      continue;
    }
    const std::string why = reply ? "somebody else answers" : reply.error().message();
    out.push_back({"fail", "ports", place + ": " + why,
                   "a Kubernetes Service may have taken the port (NodePort, 30000-32767): move "
                   "mirror.bind or ops.bind"});
  }
  if (!proven.empty()) out.push_back({"ok", "ports", "ours: " + proven, ""});
}

void check_configuration(const std::string& config_file, std::vector<Finding>& out) {
  std::error_code error;
  const fs::path beside = fs::read_symlink("/proc/self/exe", error).parent_path() / "waggled";
  const std::string program = fs::exists(beside, error) ? beside.string() : "waggled";
  std::string quoted = "'";
  for (const char c : config_file) quoted += c == '\'' ? std::string("'\\''") : std::string(1, c);
  const std::string command = "'" + program + "' --config " + quoted + "' --check 2>&1";
  // The user's own argument, quoted, in the user's own shell.
  FILE* pipe = ::popen(command.c_str(), "r");  // NOLINT(cert-env33-c)
  if (pipe == nullptr) return;
  std::string said;
  std::array<char, 512> piece{};
  while (std::fgets(piece.data(), piece.size(), pipe) != nullptr) said += piece.data();
  const int status = ::pclose(pipe);
  while (said.ends_with('\n')) said.pop_back();
  if (status == 0) {
    out.push_back({"ok", "config", said.substr(said.rfind('\n') + 1), ""});
  } else {
    out.push_back({"fail", "config", said, "mend the file; see docs/reference/configuration.md"});
  }
}

}  // namespace waggle::cli
