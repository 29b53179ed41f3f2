// The `waggle` command: options, verbs, exit codes.
#include "cli/arguments.hpp"
#include "cli/commands/node_command.hpp"
#include "cli/get/get_verb.hpp"
#include "cli/objects/object_verbs.hpp"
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
#include <map>
#include <memory>

namespace {

using namespace waggle::cli;

/// Verbs of the contract whose feature this build lacks: known words, so that scripts get a clear
/// answer.
constexpr std::array<const char*, 5> later_verbs = {"explain", "pause", "top", "events",
                                                    "completion"};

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
  auto* warm = add("warm", "fetch an image, a model or objects before somebody asks for them");
  warm->add_option("WHAT", cache.what,
                   "registry/repository:tag or @digest, hf:REPO[@REV], s3://BUCKET/PREFIX or a URL")
      ->required();
  warm->add_flag("--pin", cache.pin, "and keep it until unpin");
  warm->add_option(
          "--to", cache.to,
          "and write the model or the objects to this directory, within cluster.warm_directories")
      ->check(empty_value_problem);
  warm->add_option("--include", cache.include,
                   "only the files or objects that match this glob; may be repeated")
      ->allow_extra_args(false);
  warm->add_option("--exclude", cache.exclude, "not those that match this glob; may be repeated")
      ->allow_extra_args(false);
  add("unpin", "let what warm has pinned be evicted again")
      ->add_option("WHAT", cache.what, "as given to warm, or the digest of one blob")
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

CLI::Option* add_size(CLI::App& verb, const char* name, std::uint64_t& bytes, const char* text) {
  return verb.add_option(name, bytes, text)
      ->transform(CLI::AsSizeValue(false))
      ->transform(without_fraction);  // the last transform runs first
}

/// `waggle put` and `waggle objects status`.
void add_objects(CLI::App& app, const Options& options, int& code) {
  const auto put = std::make_shared<PutOptions>();
  auto* verb = app.add_subcommand("put", "upload a file to a bucket");
  verb->add_option("FILE", put->file, "what to upload; - is standard input")->required();
  verb->add_option("OBJECT", put->object,
                   "s3://BUCKET/KEY; a KEY that ends in / gets the file's name")
      ->required();
  verb->add_option("--endpoint", put->endpoint, "waggled's objects.bind as a URL")
      ->transform(listener_url)
      ->type_name("URL");
  add_size(*verb, "--part-size", put->part_bytes, "of a multipart upload, 5MiB to 5GiB")
      ->check(CLI::Range(put_part_bytes_min, put_bytes_max).description(""))
      ->capture_default_str();
  verb->add_option("-j,--jobs", put->jobs, "parts at once")
      ->check(CLI::Range(1U, put_jobs_max).description(""))
      ->capture_default_str();
  verb->callback([&options, &code, put] { code = run_put(options, *put); });

  app.add_subcommand("objects", "the buckets of the S3 API")
      ->require_subcommand(1)
      ->add_subcommand("status", "buckets, and the replication of local ones")
      ->callback([&] { code = run_objects_status(options); });
}

/// @param endpoint  the option of `waggle bench`, which may stand before the word "objects"
void add_bench_objects(CLI::App& bench, const Options& options, const std::string& endpoint,
                       int& code) {
  const auto load = std::make_shared<ObjectLoadOptions>();
  auto* verb = bench.add_subcommand("objects", "load an S3 server with GETs and PUTs");
  verb->add_option("--endpoint", load->endpoint,
                   "any S3 server, signed with the AWS_* variables (default: this node)")
      ->transform(listener_url)
      ->type_name("URL");
  auto* bucket = verb->add_option("--bucket", load->bucket, "made if missing (default: a new one)");
  auto* puts =
      verb->add_option("--put-percent", load->put_percent, "share of PUTs; the rest are GETs")
          ->check(CLI::Range(0U, 100U).description(""))
          ->capture_default_str();
  const auto sizes = CLI::Range(std::uint64_t{0}, put_bytes_max).description("");
  auto* size =
      add_size(*verb, "--size", load->bytes_min, "of each object: bytes, or with KiB, MiB");
  size->check(sizes)->capture_default_str();
  auto* size_max =
      add_size(*verb, "--max-size", load->bytes_max, "sizes are uniform from --size to this");
  size_max->check(sizes);
  verb->add_option("--objects", load->objects, "how many (default: 100; with --existing, all)")
      ->check(CLI::Range(std::size_t{1}, bench_objects_max).description(""));
  verb->add_option("--workers", load->workers, "requests at once")
      ->check(CLI::Range(1U, bench_workers_max).description(""))
      ->capture_default_str();
  verb->add_option("--duration", load->seconds, "seconds, or with ms, s, m, h")
      ->transform(CLI::AsNumberWithUnit(std::map<std::string, double>{
                                            {"ms", 0.001}, {"s", 1}, {"m", 60}, {"h", 3600}})
                      .description(""))
      ->check(CLI::Range(0.0, bench_seconds_max).description(""))
      ->capture_default_str();
  verb->add_option("--prefix", load->prefix, "of the keys");
  verb->add_flag("--existing", load->reads_existing, "only GET the objects that the bucket has")
      ->needs(bucket)
      ->excludes(puts, size, size_max);
  verb->add_flag("--warm-up", load->warms_up, "GET each object once before the measurement");
  verb->add_flag("--keep", load->keeps, "leave the objects and the bucket afterwards");
  verb->callback([&options, &endpoint, &code, load] {
    if (load->endpoint.empty() && !endpoint.empty()) load->endpoint = listener_url(endpoint);
    code = run_bench_objects(options, *load);
  });
}

/// `waggle bench random|scan|pull|objects`.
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
    add_size(*action, "--read-size", bench.read_bytes, "bytes, or with KiB, MiB")
        ->check(CLI::PositiveNumber)
        ->capture_default_str();
  }
  add("pull", "a whole image, by /v2", "IMAGE", run_bench_pull);
  add_bench_objects(*verb, options, bench.endpoint, code);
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
  add_objects(app, options, code);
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
