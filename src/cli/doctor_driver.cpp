// Reads the runtimes' files, sends one request to each listener, and runs `waggled --check`.
#include "cli/doctor_driver.hpp"

#include "base/crypto/random_source.hpp"
#include "base/endpoint.hpp"
#include "base/files/json_document.hpp"
#include "base/files/toml_document.hpp"
#include "base/io/descriptor_driver.hpp"
#include "cli/proxy_variables.hpp"
#include "cli/runtimes/apptainer_logins_driver.hpp"
#include "cli/runtimes/containerd_files_driver.hpp"
#include "cli/runtimes/files_driver.hpp"
#include "cli/runtimes/host_route.hpp"
#include "cli/runtimes/hosts_plan.hpp"
#include "cli/runtimes/overlaybd_json.hpp"
#include "cli/runtimes/registries_files_driver.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <optional>
#include <ranges>
#include <string_view>

#include <fcntl.h>
#include <grp.h>
#include <pwd.h>
#include <sys/wait.h>
#include <unistd.h>

namespace waggle::cli {
namespace {

namespace fs = std::filesystem;

constexpr std::chrono::seconds listener_timeout{2};

/// True when `text` is one of our mirrors, by address or on loopback. A certificate needs a name,
/// so for https the port decides.
bool is_ours(const std::string& text, const std::vector<std::string>& mirrors) {
  const auto url = mirror::Url::parse(text);
  if (!url) return false;
  const mirror::Origin& origin = url->origin;
  const bool is_local =
      origin.host == "localhost" || origin.host == "127.0.0.1" || origin.host == "::1";
  return std::ranges::any_of(mirrors, [&](const std::string& address) {
    return address == origin.authority() ||
           ((is_local || origin.tls) && address.ends_with(":" + std::to_string(origin.port)));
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
    out.push_back({"warn", tree.runtime, "cannot use " + file.string() + ": " + problem,
                   "correct that file; " + tree.runtime + " reads it again at the next pull"});
  const auto ours = std::find_if(hosts.begin(), hosts.end(),
                                 [&](const HostEntry& host) { return is_ours(host.url, mirrors); });
  if (ours == hosts.end()) return false;
  if (const auto invalid = invalid_setting(text, tree.release); !invalid.empty()) {
    out.push_back(
        {"warn", tree.runtime, tree.runtime + " ignores " + file.string() + ": " + invalid,
         "correct that value; " + tree.runtime + " reads the file again at the next pull"});
    return false;
  }
  const auto document = mirror::parse_toml(text);
  const auto ca = mirror::toml_string(
      mirror::toml_member(mirror::toml_member(document.root, "host"), ours->url), "ca");
  if (std::error_code error; !ca.empty() && !fs::exists(file.parent_path() / ca, error) && !error) {
    out.push_back({"fail", tree.runtime,
                   "pulls fail: " + file.string() + " names the missing CA file " + ca,
                   "restore it, or apply again with another --mirror-ca"});
  }
  const auto& abilities = ours->capabilities;
  const bool pulls =
      abilities.empty() || std::find(abilities.begin(), abilities.end(), "pull") != abilities.end();
  if (!pulls) {
    out.push_back({"warn", tree.runtime,
                   tree.runtime + " does not pull through waggle: its entry in " + file.string() +
                       " lacks the \"pull\" capability",
                   "set capabilities = [\"pull\", \"resolve\"] in that entry"});
  } else if (ours != hosts.begin()) {
    out.push_back({"warn", tree.runtime,
                   tree.runtime + " tries " + hosts.front().url + " before waggle, as " +
                       file.string() + " says",
                   "move the [host] section of " + ours->url + " above the others"});
  }
  return true;
}

void check_stale_hosts(const HostsTree& tree, const std::string& hosts_dir,
                       std::vector<Finding>& out) {
  for (const auto& name : stale_directories(tree)) {
    out.push_back({"warn", tree.runtime,
                   "waggle's files in " + hosts_dir + " hide newer settings for " + name,
                   "run `waggle " + tree.runtime + " apply` again"});
  }
}

void check_hosts_files(const HostsTree& tree, const std::string& hosts_dir,
                       const std::vector<std::string>& mirrors, std::vector<Finding>& out) {
  std::string named;
  std::string others;
  for (const auto& directory : tree.directories) {
    if (tree.lookup(directory.name) != &directory) continue;
    std::string& list = check_hosts_file(tree, directory, mirrors, out) ? named : others;
    list += (list.empty() ? "" : ", ") + directory.name;
  }
  const std::string mirror = mirrors.empty() ? "127.0.0.1:30000" : mirrors.front();
  if (named.empty()) {
    out.push_back({"warn", tree.runtime,
                   tree.runtime + " does not use waggle's mirror: no hosts.toml in " + hosts_dir +
                       " names http://" + mirror,
                   "run `waggle " + tree.runtime + " apply" +
                       (mirror.ends_with(":30000") ? "" : " --mirror http://" + mirror) + "`"});
  } else {
    // A registry may be left out on purpose, so that is no warning.
    out.push_back({"ok", tree.runtime,
                   tree.runtime + " is configured to use waggle for " + named +
                       (others.empty() ? "" : ", but not for " + others),
                   ""});
  }
}

/// True if overlaybd's snapshotter knows one of `mirrors` as a plain HTTP registry.
bool snapshotter_names_mirror(const fs::path& overlaybd_config,
                              const std::vector<std::string>& mirrors) {
  const auto file = overlaybd_config.parent_path() / "../overlaybd-snapshotter/config.json";
  auto registries = mirror::parse_json_object(read_text(file)).root["mirrorRegistry"];
  return std::any_of(registries.begin(), registries.end(), [&](nlohmann::json& entry) {
    return entry.is_object() && entry["insecure"] == true && entry["host"].is_string() &&
           is_ours("http://" + entry["host"].get<std::string>(), mirrors);
  });
}

std::string hex_nonce() {
  std::array<std::byte, 16> bytes{};
  SystemRandomSource().fill(bytes);
  return to_hex(bytes);
}

/// Where a listener on every address is asked.
std::string askable(const std::string& listener) {
  const auto endpoint = Endpoint::parse(listener);
  if (!endpoint || !endpoint->is_unspecified()) return listener;
  const auto port = std::to_string(endpoint->port);
  return "127.0.0.1:" + port;
}

struct ServiceUser {
  uid_t id = 0;
  gid_t group = 0;
  std::vector<gid_t> groups;
};

std::optional<ServiceUser> find_service_user(const std::string& name) {
  constexpr int groups_max = 65'536;  // Linux's NGROUPS_MAX
  std::array<char, 16'384> strings{};
  passwd entry{};
  passwd* found = nullptr;
  ::getpwnam_r(name.c_str(), &entry, strings.data(), strings.size(), &found);
  if (found == nullptr) return std::nullopt;
  ServiceUser user{entry.pw_uid, entry.pw_gid, std::vector<gid_t>(groups_max)};
  int count = groups_max;
  if (::getgrouplist(name.c_str(), user.group, user.groups.data(), &count) < 0) count = 0;
  user.groups.resize(static_cast<std::size_t>(count));
  return user;
}

/// Its number if it has no name.
std::string group_name(gid_t id) {
  std::array<char, 16'384> strings{};
  group entry{};
  group* found = nullptr;
  ::getgrgid_r(id, &entry, strings.data(), strings.size(), &found);
  return found != nullptr ? entry.gr_name : std::to_string(id);
}

struct ConfigCheck {
  bool has_run = false;
  bool is_ok = false;
  std::string output{};
};

/// Runs `waggled --check`. @param user  null: the caller. Another one sees only WAGGLE_* variables
ConfigCheck run_config_check(const std::string& config_file, const ServiceUser* user) {
  constexpr int not_run_status = 127;
  std::error_code error;
  const fs::path beside = fs::read_symlink("/proc/self/exe", error).parent_path() / "waggled";
  // Opened here, because the user may have no access to the program's directory.
  const Descriptor program(::open(beside.c_str(), O_PATH | O_CLOEXEC));
  std::array<std::string, 4> words{"waggled", "--config", config_file, "--check"};
  std::array<char*, 5> arguments{words[0].data(), words[1].data(), words[2].data(),
                                 words[3].data()};
  std::vector<char*> variables;
  for (char** variable = environ; *variable != nullptr; ++variable) {
    if (user == nullptr || std::string_view(*variable).starts_with("WAGGLE_"))
      variables.push_back(*variable);
  }
  variables.push_back(nullptr);
  std::array<int, 2> ends{};
  if (::pipe2(ends.data(), O_CLOEXEC) != 0) return {};
  const Descriptor reading(ends[0]);
  Descriptor writing(ends[1]);
  const pid_t child = ::fork();
  if (child < 0) return {};
  if (child == 0) {
    ::dup2(writing.get(), STDOUT_FILENO);
    ::dup2(writing.get(), STDERR_FILENO);
    // Another user's process must not reach root's terminal.
    if (user != nullptr &&
        (::setsid() < 0 || ::dup2(::open("/dev/null", O_RDONLY | O_CLOEXEC), STDIN_FILENO) < 0 ||
         ::setgroups(user->groups.size(), user->groups.data()) != 0 || ::setgid(user->group) != 0 ||
         ::setuid(user->id) != 0))
      ::_exit(not_run_status);
    if (program.is_open()) ::fexecve(program.get(), arguments.data(), variables.data());
    ::execvpe(arguments[0], arguments.data(), variables.data());
    ::_exit(not_run_status);
  }
  writing.reset();
  std::string output;
  std::array<char, 512> piece{};
  for (;;) {
    const ssize_t count = ::read(reading.get(), piece.data(), piece.size());
    if (count == 0 || (count < 0 && errno != EINTR)) break;
    if (count > 0) output.append(piece.data(), static_cast<std::size_t>(count));
  }
  while (output.ends_with('\n')) output.pop_back();
  int status = 0;
  while (::waitpid(child, &status, 0) < 0 && errno == EINTR) {
  }
  return {!WIFEXITED(status) || WEXITSTATUS(status) != not_run_status, status == 0, output};
}

/// Reports what `waggled --check` tells waggled's user, and has not told root.
void check_as_service_user(const DoctorOptions& options, const ConfigCheck& as_root,
                           std::vector<Finding>& out) {
  const bool is_named = !options.user.empty();
  if (!is_named && options.config != DoctorOptions().config) return;
  const std::string name = is_named ? options.user : "waggle";
  const auto user = find_service_user(name);
  if (user ? user->id == ::geteuid() : !is_named) return;
  const ConfigCheck check = user ? run_config_check(options.config, &*user) : ConfigCheck();
  if (!user || !check.has_run) {
    if (is_named || ::geteuid() == 0) {
      out.push_back({"warn", "config", "cannot run `waggled --check` as the user " + name,
                     "run `waggle doctor` as root, and give --user the user of waggled"});
    }
    return;
  }
  for (const auto part : std::views::split(check.output, '\n')) {
    std::string_view line(part.begin(), part.end());
    if (as_root.output.contains(line)) continue;
    if (line.starts_with("waggled: ")) line.remove_prefix(line.find(' ') + 1);
    const bool is_warning = check.is_ok || line.starts_with("warning: ");
    out.push_back(
        {is_warning ? "warn" : "fail", line.contains("cluster.key_files") ? "key" : "config",
         fmt::format("as waggled's user {}: {}", name, line),
         fmt::format("give that user access to the path and the directories above it; for a file, "
                     "run `chown root:{} FILE` and `chmod 640 FILE`",
                     group_name(user->group))});
  }
}

}  // namespace

Result<ApiReply> get_within(const std::string& api, const std::string& path,
                            std::chrono::seconds limit) {
  const auto deadline = std::chrono::steady_clock::now() + limit;
  const auto is_late = [deadline] { return std::chrono::steady_clock::now() >= deadline; };
  auto reply = call_api(api, "GET", path, {}, is_late);
  if (!reply && is_late()) return make_error_code(boost::system::errc::timed_out);
  return reply;
}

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
    out.push_back({"ok", "containerd", "containerd's configuration was not found at " + file, ""});
    return;
  }
  const std::string hosts_dir =
      config.config_paths.empty() ? default_hosts_dir : config.config_paths.front();
  const auto faults = config_faults(config, file, hosts_dir);
  for (const auto& fault : faults) out.push_back({"warn", "containerd", fault.what, fault.to_do});

  const auto tree = load_hosts_tree(search_path(config, hosts_dir), hosts_dir, config.release);
  check_stale_hosts(tree, hosts_dir, out);
  if (faults.empty()) check_hosts_files(tree, hosts_dir, mirrors, out);
}

void check_docker(const std::string& config_file, const std::vector<std::string>& mirrors,
                  std::vector<Finding>& out) {
  const auto [config, tree] = load_docker_files(config_file);
  const auto is_applied = [](const HostDirectory& directory) {
    return !mirror_in_block(directory.hosts_toml.value_or("")).empty();
  };
  if (std::ranges::none_of(tree.directories, is_applied)) return;
  check_stale_hosts(tree, tree.roots.front(), out);
  if (!config.problem.empty()) {
    out.push_back({"warn", "docker", config_file + " " + config.problem,
                   "correct that file, then run `waggle docker apply` again"});
  } else if (config.has_classic_store) {
    out.push_back({"warn", "docker",
                   "docker ignores waggle's hosts.toml files: " + config_file +
                       " turns containerd-snapshotter off",
                   docker_needs});
  } else {
    check_hosts_files(tree, tree.roots.front(), mirrors, out);
  }
}

void check_proxy_variables(std::vector<Finding>& out) {
  const auto first_of = [](std::initializer_list<const char*> names) {
    for (const char* name : names) {
      // NOLINTNEXTLINE(concurrency-mt-unsafe): nothing changes the environment
      if (const char* value = std::getenv(name); value != nullptr && *value != 0)
        return std::string(value);
    }
    return std::string();
  };
  const auto endpoint = mirror::Url::parse(first_of({"HF_ENDPOINT"}));
  if (endpoint && endpoint->origin.tls) return;
  const std::string host = endpoint ? endpoint->origin.host : "127.0.0.1";
  if (!is_xet_sent_to_proxy(first_of({"HTTP_PROXY", "http_proxy", "ALL_PROXY", "all_proxy"}),
                            first_of({"NO_PROXY", "no_proxy"}), host))
    return;
  out.push_back({"warn", "proxy",
                 "hf_xet sends its requests for " + host +
                     " to http_proxy, so downloads fail and the proxy may see the Hub token",
                 "add " + host + " to no_proxy and NO_PROXY, without a port; * is not enough"});
}

void check_overlaybd(const std::string& config_file, const std::vector<std::string>& mirrors,
                     std::vector<Finding>& out) {
  if (std::error_code error; !fs::exists(config_file, error)) return;
  const auto report = [&](const char* level, const std::string& what, const std::string& to_do) {
    out.push_back({level, "overlaybd", config_file + ": " + what, to_do});
  };
  auto content = read_text_file(config_file);
  const auto address = content.problem.empty() ? p2p_address(content.bytes, content.problem) : "";
  const auto url = mirror::Url::parse(address);
  const std::string apply = "run `waggle overlaybd apply`, then restart overlaybd's services";
  if (!content.problem.empty()) {
    report("warn", content.problem, "check that file's syntax and permissions");
  } else if (address.empty() && snapshotter_names_mirror(config_file, mirrors)) {
    report("ok", "p2pConfig is off; overlaybd uses waggle for prefixed image names", "");
  } else if (address.empty()) {
    report("warn", "p2pConfig is off, so overlaybd does not use waggle", apply);
  } else if (!url || !is_ours(address, mirrors)) {
    report("warn", "p2pConfig names " + address + ", which is not this node's mirror", apply);
  } else if (url->target != "/blobs") {
    report("fail", "the path of p2pConfig's address " + address + " is not /blobs", apply);
  } else if (has_client_certificate(content.bytes)) {
    report("warn", client_certificate_warning,
           "if it does, use waggle as overlaybd's registry; see docs/guide/overlaybd.md");
  } else {
    report("ok", "overlaybd is configured to use waggle", "");
  }
}

void check_registries(const std::string& config_file, bool is_daemon_running,
                      std::vector<Finding>& out) {
  const auto files = load_registries_files({.config = config_file});
  if (!files.drop_in) return;
  if (!is_daemon_running || has_apptainer()) {
    out.push_back(
        {"warn", "registries", files.drop_in_path + ": " + apptainer_warning,
         is_daemon_running
             ? "run `waggle registries revert` before you stop waggled for longer than a restart"
             : "start waggled, or run `waggle registries revert`"});
  }
  const auto logins = registries_with_apptainer_login();
  const auto recorded = parse_drop_in(*files.drop_in).value_or(DropInRequest{});
  for (const auto& [name, applied] : recorded.registries) {
    if (applied.apptainer != ApptainerRoute::automatic || applied.has_apptainer_login ||
        !logins.contains(name))
      continue;
    out.push_back({"warn", "registries",
                   "Apptainer does not use its stored login for " + name + " at the mirror",
                   "run `waggle registries apply` again, or log in to " + applied.address + " as " +
                       mirror_path(name).value_or(name) + "/USER"});
  }
  if (!files.problem.empty()) {
    out.push_back({"warn", "registries", files.problem,
                   "correct that file, then run `waggle registries apply` again"});
  } else if (is_current(files)) {
    out.push_back({"ok", "registries",
                   files.drop_in_path + " is up to date" + other_ports_note(recorded), ""});
  } else {
    out.push_back({"warn", "registries",
                   files.drop_in_path + " hides newer settings in " + config_file,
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
      std::string to_do =
          "pull the image again; waggle verifies this blob before it sends any of it";
      for (const auto& ingest : find_ingests(root, digest))
        to_do += "; first delete containerd's corrupt partial download with `rm -r " + ingest + "`";
      out.push_back(
          {"warn", "tainted", "a client received corrupt data for blob " + digest, to_do});
    }
  }
  if (out.size() == before)
    out.push_back({"ok", "tainted", "no client received corrupt data in the last 24 h", ""});
}

void check_listeners(const std::vector<std::string>& listeners, std::vector<Finding>& out) {
  std::string proven;
  for (const auto& listener : listeners) {
    const std::string nonce = hex_nonce();
    const std::string place = askable(listener);
    const auto reply = get_within("http://" + place, "/livez?nonce=" + nonce, listener_timeout);
    // The certificate need not name this address, so waggled's refusal of plain HTTP counts too.
    const bool wants_tls = reply && reply->status == 400 &&
                           reply->body.find("this port requires TLS") != std::string::npos;
    if (wants_tls || (reply && reply->status == 200 && reply->body == "waggle " + nonce + "\n")) {
      proven += (proven.empty() ? "" : ", ") + place;
      continue;
    }
    out.push_back(
        {"fail", "ports",
         reply ? "another program answers at waggled's address " + place
               : "waggled does not answer at its address " + place + ": " + reply.error().message(),
         "check for a firewall rule or a Kubernetes NodePort Service (30000-32767) on that "
         "port, or choose another port in mirror.bind or ops.bind"});
  }
  if (!proven.empty()) out.push_back({"ok", "ports", "waggled answers at " + proven, ""});
}

void check_configuration(const DoctorOptions& options, std::vector<Finding>& out) {
  const ConfigCheck check = run_config_check(options.config, nullptr);
  const std::size_t before = out.size();
  if (!check.has_run) {
    out.push_back({"fail", "config", "cannot run `waggled --check`",
                   "install waggled beside waggle, or add its directory to PATH"});
    return;
  }
  if (!check.is_ok) {
    out.push_back(
        {"fail", "config", check.output, "correct " + options.config + "; see waggle.yaml(5)"});
  }
  check_as_service_user(options, check, out);
  if (out.size() == before)
    out.push_back({"ok", "config", check.output.substr(check.output.rfind('\n') + 1), ""});
}

}  // namespace waggle::cli
