// The `waggle` command: options, verbs, exit codes.
#include "cli/arguments.hpp"
#include "cli/commands/node_command.hpp"
#include "cli/get/get_verb.hpp"
#include "cli/runtimes/containerd_config.hpp"
#include "cli/verb.hpp"
#include "http/text.hpp"
#include "http/url.hpp"

#include <fmt/format.h>
#include <sodium.h>
#include <CLI/CLI.hpp>

#include <array>
#include <charconv>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <exception>

namespace {

using namespace waggle::cli;

/// Verbs of the contract whose feature this build lacks: known words, so that scripts get a clear
/// answer.
constexpr std::array<const char*, 7> later_verbs = {"explain", "put",     "pause",     "top",
                                                    "events",  "objects", "completion"};

constexpr std::size_t bench_reads_max = 1'000'000;
constexpr double bench_read_bytes_max = 0x1p62;

std::string trimmed(const std::string& text) {
  return std::string(waggle::mirror::trim_pasted(text));
}

std::string listener_url(const std::string& text) {
  if (const auto url = parse_listener_url(text)) return *url;
  throw CLI::ValidationError(quote_argument(text) + " is not a URL such as http://127.0.0.1:30000");
}

/// "HOST:PORT" is an ops address. What is no address stays as it is, for call_api to judge.
std::string api_address(const std::string& typed) {
  const std::string text = trimmed(typed);
  const auto host = waggle::mirror::HostPort::parse(text);
  const bool is_url = waggle::mirror::to_lower(text).starts_with("http://") || (host && host->port);
  return is_url ? parse_listener_url(text).value_or(text) : text;
}

/// "1.5MiB" in bytes. Whole numbers are left to CLI::AsSizeValue.
std::string without_fraction(const std::string& typed) {
  const std::string text = trimmed(typed);
  double number = 0;
  const auto [rest, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  std::string unit = "1" + std::string(rest);
  if (text.find('.') == std::string::npos || error != std::errc() ||
      unit.find_first_of("0123456789", 1) != std::string::npos ||
      !CLI::AsSizeValue(false)(unit).empty())
    return text;
  const double bytes = number * std::strtod(unit.c_str(), nullptr);
  if (bytes < 1 || bytes > bench_read_bytes_max) return text;
  return std::to_string(static_cast<std::uint64_t>(bytes));
}

void add_mirror_url(CLI::App& verb, std::string& url) {
  verb.add_option("--mirror", url, "waggled's mirror.bind as a URL")
      ->transform(listener_url)
      ->capture_default_str();
}

/// An unset shell variable must not turn a command into one for other nodes or places.
std::string empty_value_problem(const std::string& text) { return text.empty() ? "is empty" : ""; }

/// What an operator does with the cache.
void add_cache(CLI::App& app, const Options& options, NodeCommandOptions& cache, int& code) {
  const auto add = [&](const char* name, const char* text) {
    auto* verb = app.add_subcommand(name, text);
    auto* nodes =
        verb->add_option("--nodes", cache.nodes,
                         "on these nodes: name globs, zone=X, label=K=V, joined by commas")
            ->allow_extra_args(false)
            ->check(empty_value_problem);
    verb->add_flag("--all", cache.all, "on all nodes")->excludes(nodes);
    verb->callback(
        [&options, &cache, &code, name] { code = run_node_command(options, name, cache); });
    return verb;
  };
  add("rm", "delete the cached copies of a blob or a model")
      ->add_option("DIGEST|MODEL", cache.what, "sha256:... or hf:REPO[@REV]")
      ->required();
  app.add_subcommand("gc", "delete unfinished downloads and what containerd has too")
      ->callback([&] { code = run_gc(options); });
  auto* verify = app.add_subcommand("verify", "read the blobs again and delete rotten ones");
  verify->add_option("DIGEST", cache.what, "sha256:... (default: all)");
  verify->callback([&] { code = run_verify(options, cache.what); });
  auto* warm = add("warm", "fetch an image or a model before somebody asks for it");
  warm->add_option("IMAGE|MODEL", cache.what,
                   "registry/repository:tag or @digest, or hf:REPO[@REV]")
      ->required();
  warm->add_flag("--pin", cache.pin, "and keep it until unpin");
  warm->add_option("--to", cache.to,
                   "and write the model to this directory, within cluster.warm_directories")
      ->check(empty_value_problem);
  warm->add_option("--include", cache.include,
                   "only the model's files that match this glob; may be repeated")
      ->allow_extra_args(false);
  warm->add_option("--exclude", cache.exclude,
                   "not the files that match this glob; may be repeated")
      ->allow_extra_args(false);
  add("unpin", "let a pinned image or model be evicted again")
      ->add_option("IMAGE|MODEL|DIGEST", cache.what, "as given to warm, or one blob")
      ->required();
}

void add_containerd_version(CLI::App& verb, std::string& release) {
  verb.add_option("--containerd-version", release, "such as 1.7 or 2.1 (default: detected)")
      ->check([](const std::string& text) {
        return parse_containerd_release(text).generation > 0 ? "" : "not a version such as 2.1";
      });
}

/// `waggle containerd apply|show|revert`.
void add_containerd(CLI::App& app, const Options& options, ContainerdOptions& containerd,
                    int& code) {
  auto* verb = app.add_subcommand("containerd", "put waggle in front of containerd's registries");
  verb->require_subcommand(1);
  verb->add_option("--config", containerd.config, "containerd's config.toml")
      ->capture_default_str();
  verb->add_option("--hosts-dir", containerd.hosts_dir,
                   "directory of hosts.toml files (default: config_path of config.toml, else "
                   "/etc/containerd/certs.d); of a list A:B the first is written to");
  add_containerd_version(*verb, containerd.release);
  add_mirror_url(*verb, containerd.mirror);
  const auto add = [&](const char* name, const char* text, auto run) {
    auto* action = verb->add_subcommand(name, text);
    action->add_option("REGISTRY", containerd.registries,
                       "docker.io, registry.example:5000, _default (default: all)");
    action->callback([&options, &containerd, &code, run] { code = run(options, containerd); });
    return action;
  };
  auto* apply =
      add("apply", "ask waggle first; everything else in the files stays", run_containerd_apply);
  auto* pull_only =
      apply->add_flag("--pull-only", containerd.pull_only, "tags are resolved without waggle");
  apply
      ->add_flag("--resolve-tags", containerd.resolve_tags,
                 "waggle resolves tags also in front of another mirror")
      ->excludes(pull_only);
  apply->add_flag("--refresh", containerd.refresh,
                  "do nothing unless an earlier apply is out of date");
  apply->add_flag("--in-container", containerd.in_container,
                  "a directory of config_path that is missing here may exist on the node");
  add("show", "which registries ask waggle", run_containerd_show);
  add("revert", "take out what apply added", run_containerd_revert);
}

/// `waggle registries apply|show|revert`.
void add_registries(CLI::App& app, const Options& options, RegistriesOptions& registries,
                    int& code) {
  auto* verb = app.add_subcommand("registries",
                                  "make waggle a mirror for podman, CRI-O, buildah and skopeo");
  verb->require_subcommand(1);
  verb->add_option("--config", registries.config, "their registries.conf")->capture_default_str();
  verb->add_option("--drop-in-dir", registries.drop_in_dirs,
                   "directory of drop-ins (default: --config with .d appended); if repeated, all "
                   "are read and the last is written to")
      ->allow_extra_args(false);
  add_mirror_url(*verb, registries.mirror);
  const auto add = [&](const char* name, const char* text, auto run) {
    auto* action = verb->add_subcommand(name, text);
    action->add_option("REGISTRY", registries.registries,
                       "docker.io, registry.example:5000 (default: all that the files name)");
    action->callback([&options, &registries, &code, run] { code = run(options, registries); });
    return action;
  };
  add("apply", "write a drop-in that asks waggle first", run_registries_apply)
      ->add_flag("--resolve-tags", registries.resolve_tags,
                 "waggle resolves tags also in front of another mirror");
  add("show", "which registries ask waggle", run_registries_show);
  add("revert", "take out what apply added", run_registries_revert);
}

void add_doctor(CLI::App& app, const Options& options, DoctorOptions& doctor, int& code) {
  auto* verb = app.add_subcommand("doctor", "what is wrong with this node, and what to do");
  verb->add_option("--config", doctor.config, "waggled's configuration")->capture_default_str();
  verb->add_option("--containerd-config", doctor.containerd_config, "containerd's config.toml")
      ->capture_default_str();
  verb->add_option("--containerd-root", doctor.containerd_root,
                   "containerd's root directory (default: as its configuration says)");
  add_containerd_version(*verb, doctor.containerd_release);
  verb->add_option("--registries-config", doctor.registries_config,
                   "registries.conf of podman and CRI-O")
      ->capture_default_str();
  verb->callback([&] { code = run_doctor(options, doctor); });
}

/// `waggle bench random|scan|pull`.
void add_bench(CLI::App& app, const Options& options, BenchOptions& bench, int& code) {
  auto* verb = app.add_subcommand("bench", "read from upstream and through waggle, and compare");
  verb->require_subcommand(1);
  add_mirror_url(*verb, bench.mirror);
  verb->add_option("--only", bench.only, "one side alone")
      ->transform(CLI::IsMember({"upstream", "p2p"}, CLI::ignore_case));
  verb->add_option("--endpoint", bench.endpoint, "the registry's URL, if it is not https://NAME")
      ->transform(trimmed);
  verb->add_option("--username", bench.username, "for the registry");
  verb->add_option("--password-file", bench.password_file, "its first line is the password");
  verb->add_option("--docker-config", bench.docker_config, "a config.json with credentials");
  verb->add_option("--ca-file", bench.ca_file, "PEM, trusted beside the system's");
  verb->add_flag("--insecure", bench.insecure, "don't check the registry's certificate");
  const auto add = [&](const char* name, const char* text, const char* target, auto run) {
    auto* action = verb->add_subcommand(name, text);
    action->add_option(target, bench.target, "what to read")->required();
    action->callback([&options, &bench, &code, run] { code = run(options, bench); });
    return action;
  };
  auto* random =
      add("random", "ranges anywhere in each layer, by /blobs", "IMAGE|URL", run_bench_random);
  random->add_option("--reads", bench.reads, "per layer")
      ->check(CLI::Range(std::size_t{0}, bench_reads_max).description(""))
      ->capture_default_str();
  auto* scan = add("scan", "each layer from begin to end, by /blobs", "IMAGE|URL", run_bench_scan);
  for (auto* action : {random, scan}) {
    action->add_option("--read-size", bench.read_bytes, "bytes, or with KiB, MiB")
        ->transform(CLI::AsSizeValue(false))
        ->transform(without_fraction)  // the last transform runs first
        ->check(CLI::PositiveNumber)
        ->capture_default_str();
  }
  add("pull", "a whole image, by /v2", "IMAGE", run_bench_pull);
}

/// `waggle overlaybd apply|show|revert`.
void add_overlaybd(CLI::App& app, const Options& options, OverlaybdOptions& overlaybd, int& code) {
  auto* verb = app.add_subcommand("overlaybd", "let overlaybd read layers through waggle");
  verb->require_subcommand(1);
  verb->add_option("--file", overlaybd.file, "overlaybd's configuration")->capture_default_str();
  verb->add_option("--address", overlaybd.address, "where waggled serves /blobs, on IPv4")
      ->transform(listener_url)
      ->capture_default_str();
  const auto add = [&](const char* name, const char* text, auto run) {
    verb->add_subcommand(name, text)->callback([&options, &overlaybd, &code, run] {
      code = run(options, overlaybd);
    });
  };
  add("apply", "set p2pConfig", run_overlaybd_apply);
  add("show", "what p2pConfig says", run_overlaybd_show);
  add("revert", "p2pConfig as it was before apply", run_overlaybd_revert);
}

int run(int argc, char** argv) {
  CLI::App app("waggle: look at and steer a waggled node", "waggle");
  app.set_version_flag("--version", WAGGLE_VERSION);
  app.require_subcommand(1);
  app.fallthrough();
  Options options;
  app.add_option("--api", options.api, "unix socket or http:// URL of waggled's ops API")
      ->envname("WAGGLE_API")
      ->transform(api_address)
      ->capture_default_str();
  app.add_flag("--json", options.json, "print JSON");

  int code = exit_ok;
  std::string digest;
  std::string file;
  app.add_subcommand("status", "this node and its cluster")->callback([&] {
    code = run_status(options);
  });
  app.add_subcommand("members", "who is in the cluster")->callback([&] {
    code = run_members(options);
  });
  app.add_subcommand("ls", "blobs on this node")->callback([&] { code = run_ls(options); });
  auto* who_has = app.add_subcommand("who-has", "nodes that hold a digest");
  who_has->add_option("DIGEST", digest, "sha256:...")->required();
  who_has->callback([&] { code = run_who_has(options, digest); });
  app.add_subcommand("drain", "leave the cluster and stop")->callback([&] {
    code = run_drain(options);
  });
  bool force = false;
  auto* reload = app.add_subcommand("reload", "re-read configuration and keys");
  reload->add_flag("--force", force, "also when the new cluster keys cut off live members");
  reload->callback([&] { code = run_reload(options, force); });
  DoctorOptions doctor;
  add_doctor(app, options, doctor, code);
  auto* keygen = app.add_subcommand("keygen", "make a cluster key");
  keygen->add_option("FILE,-o,--output", file, "file to create (0600); - or none: standard output");
  keygen->callback([&] { code = run_keygen(file); });
  NodeCommandOptions cache;
  add_cache(app, options, cache, code);
  add_get(app, options, code);
  ContainerdOptions containerd;
  add_containerd(app, options, containerd, code);
  RegistriesOptions registries;
  add_registries(app, options, registries, code);
  OverlaybdOptions overlaybd;
  add_overlaybd(app, options, overlaybd, code);
  BenchOptions bench;
  add_bench(app, options, bench, code);
  for (const char* name : later_verbs) {
    auto* verb = app.add_subcommand(name, "not in this build")->allow_extras()->group("");
    verb->callback([&code, name] {
      fmt::print(stderr, "waggle: {}: not in this build\n", name);
      code = exit_usage;
    });
  }

  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? exit_ok : exit_usage;
  }
  return code;
}

/// A script with CRLF line ends leaves a CR on the last word of each line.
void drop_carriage_returns(int argc, char** argv) {
  for (int i = 1; i < argc; ++i) {
    const std::size_t size = std::strlen(argv[i]);
    if (size > 1 && argv[i][size - 1] == '\r') argv[i][size - 1] = '\0';
  }
}

}  // namespace

int main(int argc, char** argv) {
  if (sodium_init() < 0) {
    fmt::print(stderr, "waggle: libsodium does not start on this machine\n");
    return exit_failed;
  }
  drop_carriage_returns(argc, argv);
  // fprintf, because fmt::print throws when it cannot write.
  try {
    return run(argc, argv);
  } catch (const nlohmann::json::exception& error) {
    (void)std::fprintf(stderr, "waggle: unexpected answer; does --api name a waggled? %s\n",
                       error.what());
  } catch (const std::exception& error) {
    (void)std::fprintf(stderr, "waggle: %s\n", error.what());
  }
  return exit_failed;
}
