// The `waggle` command: options, verbs, exit codes.
#include "cli/command_line/verbs.hpp"
#include "base/build_version.hpp"
#include "base/io/sodium_driver.hpp"
#include "base/text.hpp"
#include "cli/command_line/parser.hpp"
#include "cli/commands/cluster_verbs.hpp"
#include "cli/commands/job_verbs.hpp"
#include "cli/commands/mount_verbs.hpp"
#include "cli/commands/node_command.hpp"
#include "cli/get/get_verb.hpp"
#include "cli/http_client_driver.hpp"
#include "cli/inspect/inspect_options.hpp"
#include "cli/live/live_verbs.hpp"
#include "cli/objects/object_verbs.hpp"
#include "cli/publish/publish_verb.hpp"
#include "cli/runtimes/containerd_config.hpp"
#include "cli/terminal/terminal_driver.hpp"
#include "cli/verb.hpp"

#include <fmt/format.h>
#include <CLI/CLI.hpp>

#include <cstring>
#include <exception>
#include <memory>

namespace {

using namespace waggle::cli;

constexpr std::size_t bench_reads_max = 1'000'000;
constexpr std::size_t live_count_max = 1'000'000'000;

std::string trimmed(const std::string& text) {
  return std::string(waggle::mirror::trim_pasted(text));
}

void add_mirror_url(CLI::App& verb, std::string& url) {
  add_url(verb, "--mirror", url, "waggled's mirror.bind as a URL");
}

/// `waggle top` and `waggle events`.
void add_live_verbs(CLI::App& app, const Options& options, int& code) {
  const auto top = std::make_shared<TopOptions>();
  auto* verb = app.add_subcommand("top", "watch rates, transfers, members and events; q quits");
  add_duration(*verb, "-i,--interval", top->interval_seconds,
               "time between updates: seconds, or with ms, s, m, h")
      ->check(CLI::Range(top_interval_seconds_min, top_interval_seconds_max).description(""));
  auto* count =
      verb->add_option("-n,--count", top->count, "print this many updates as plain text and exit")
          ->check(CLI::Range(std::size_t{1}, live_count_max).description(""));
  verb->add_flag_callback(
          "--once", [top] { top->count = 1; }, "print one update and exit")
      ->excludes(count);
  verb->callback([&options, &code, top] { code = run_top(options, *top); });

  const auto events = std::make_shared<EventsOptions>();
  verb = app.add_subcommand("events", "follow downloads, fallbacks, member changes and problems");
  verb->add_flag("--recent", events->recent, "print the recent events and exit");
  verb->add_option("-n,--tail", events->tail,
                   "begin with this many recent events (default: none; with --recent, all)")
      ->check(CLI::Range(std::size_t{0}, live_count_max).description(""));
  verb->callback([&options, &code, events] { code = run_events(options, *events); });
}

void add_completion(CLI::App& app, const Options& options) {
  const auto shell = std::make_shared<std::string>();
  auto* verb = app.add_subcommand("completion", "print a script that completes verbs and options");
  verb->add_option("SHELL", *shell, "bash, zsh or fish")
      ->required()
      ->transform(CLI::IsMember({"bash", "zsh", "fish"}, CLI::ignore_case));
  verb->callback([&app, &options, shell] {
    const std::string script = completion_script(*shell, describe_command(app));
    if (options.json) {
      print_json({{"shell", *shell}, {"script", script}});
    } else {
      fmt::print("{}", script);
    }
  });
}

void add_selection(CLI::App& verb, NodeCommandOptions& command) {
  verb.add_option("--include", command.include,
                  "take only the files or objects that match; may be repeated")
      ->type_name("GLOB")
      ->allow_extra_args(false);
  verb.add_option("--exclude", command.exclude,
                  "skip the files or objects that match; may be repeated")
      ->type_name("GLOB")
      ->allow_extra_args(false);
}

void add_mount_options(CLI::App& verb, NodeCommandOptions& command, CLI::Option* needed) {
  verb.add_option("--layout", command.layout,
                  "files (default), or hf-cache for use as HF_HUB_CACHE")
      ->transform(CLI::IsMember({"files", "hf-cache"}, CLI::ignore_case))
      ->needs(needed);
  verb.add_option("--with", command.with, "further repositories in the same hf-cache")
      ->check(empty_value_problem)
      ->needs(needed);
  verb.add_flag("--replace", command.replace,
                "switch a mounted directory to this version in one step")
      ->needs(needed);
  verb.add_flag("--offline", command.offline, "mount the pinned version without asking its origin")
      ->needs(needed);
}

void add_jobs(CLI::App& app, const Options& options, std::string& id, int& code) {
  auto* jobs = app.add_subcommand(
      "jobs", "list this node's running warms, mounts and publications, or cancel one");
  jobs->require_subcommand(0, 1);
  auto* cancel = jobs->add_subcommand("cancel", "stop a job and its download");
  cancel->add_option("ID", id, "as `waggle jobs` shows it")->required();
  jobs->callback(
      [&, cancel] { code = cancel->parsed() ? run_jobs_cancel(options, id) : run_jobs(options); });
}

void add_publish(CLI::App& app, const Options& options, int& code) {
  const auto publish = std::make_shared<PublishOptions>();
  auto* verb =
      app.add_subcommand("publish", "make a file or a directory the newest version of a name");
  add_path(*verb, "PATH", publish->path, "a file or a directory")
      ->required()
      ->check(empty_value_problem);
  verb->add_option("NAME", publish->command.what, "waggle://NAME")->required();
  add_node_selector(*verb, publish->command.nodes, publish->command.all);
  verb->add_flag("--public", publish->is_public, "let every user and pod read this version");
  verb->add_option("--keep", publish->keep, "number of versions that stay pinned")
      ->check(CLI::Range(1U, 1000U).description(""))
      ->capture_default_str();
  verb->add_option(
          "--links", publish->links,
          "keep or follow all links that leave the tree (default: follow relative links to files)")
      ->transform(CLI::IsMember({"keep", "follow"}, CLI::ignore_case));
  verb->add_option("--exclude", publish->exclude, "leave out the files that match; may be repeated")
      ->type_name("GLOB")
      ->allow_extra_args(false);
  add_duration(*verb, "--ttl", publish->ttl_seconds, "end this version's pins after that time")
      ->default_str("");
  verb->add_option("--copies", publish->copies, "number of nodes that pin this version")
      ->check(CLI::Range(1U, 64U).description(""))
      ->capture_default_str();
  verb->callback([&options, &code, publish, verb] {
    if (verb->count("--ttl") > 0 && publish->ttl_seconds <= 0)
      throw CLI::ValidationError("--ttl",
                                 "must be more than 0; leave it out for pins that never end");
    code = run_publish(options, *publish);
  });
}

void add_members(CLI::App& app, const Options& options, int& code) {
  const auto wait = std::make_shared<MembersWait>();
  auto* verb = app.add_subcommand("members", "list the members of the cluster");
  auto* count =
      verb->add_option("--wait", wait->count, "first wait until so many members are alive")
          ->type_name("N")
          ->check(CLI::Range(1U, 8192U).description(""));
  add_duration(*verb, "--timeout", wait->seconds, "fail after waiting that long (default: never)")
      ->default_str("")
      ->needs(count);
  verb->callback([&options, &code, wait] { code = run_members(options, *wait); });
}

/// `waggle mount` and `waggle umount`.
void add_mount(CLI::App& app, const Options& options, NodeCommandOptions& command, int& code) {
  auto* mount = app.add_subcommand("mount",
                                   "show a model, an artifact, objects or a waggle:// publication "
                                   "as a read-only directory, or list the mounts");
  auto* name =
      mount
          ->add_option(
              "NAME", command.what,
              "hf:REPO[@REV], registry/repository:tag, s3://BUCKET/PREFIX, waggle://NAME or a URL")
          ->check(empty_value_problem);
  name->needs(add_path(*mount, "DIR", command.mount, "a new or empty directory")
                  ->check(empty_value_problem));
  add_mount_options(*mount, command, name);
  add_selection(*mount, command);
  mount->callback([&] { code = run_mount(options, command); });
  auto* umount = app.add_subcommand("umount", "end a mount, so that its files may be evicted");
  auto* place = add_path(*umount, "DIR", command.mount, "the directory of the mount")
                    ->check(empty_value_problem);
  add_node_selector(*umount, command.nodes, command.all);
  const auto user = std::make_shared<std::string>();
  umount->add_option("--user", *user, "end all mounts of this user (a name or an id) on this node")
      ->type_name("USER")
      ->check(empty_value_problem)
      ->excludes(place)
      ->excludes("--nodes")
      ->excludes("--all");
  umount->callback([&, user] {
    if (user->empty() && command.mount.empty()) throw CLI::RequiredError("DIR");
    code = user->empty() ? run_umount(options, command) : run_umount_user(options, *user);
  });
  add_jobs(app, options, command.what, code);
}

/// What an operator does with the cache.
void add_cache(CLI::App& app, const Options& options, NodeCommandOptions& cache, int& code) {
  const auto add = [&](waggle::Verb name, const char* text) {
    auto* verb = app.add_subcommand(waggle::verb_name(name), text);
    add_node_selector(*verb, cache.nodes, cache.all);
    verb->callback(
        [&options, &cache, &code, name] { code = run_node_command(options, name, cache); });
    return verb;
  };
  add(waggle::Verb::rm, "delete cached content, or destroy the copies of a waggle:// publication")
      ->add_option("WHAT", cache.what,
                   "sha256:..., waggle://NAME[@VERSION], or another name as for `waggle warm`")
      ->required();
  app.add_subcommand("gc", "delete abandoned downloads, and blobs that containerd also has")
      ->callback([&] { code = run_gc(options); });
  auto* verify = app.add_subcommand("verify", "check the cached blobs and delete corrupt ones");
  verify->add_option("DIGEST", cache.what, "the blob to check, as sha256:... (default: all)");
  verify->callback([&] { code = run_verify(options, cache.what); });
  auto* warm =
      add(waggle::Verb::warm, "prefetch an image, a model, objects or a waggle:// publication");
  warm->add_option("WHAT", cache.what,
                   "registry/repository:tag or @digest, hf:REPO[@REV], s3://BUCKET/PREFIX, "
                   "waggle://NAME or a URL")
      ->required();
  warm->add_flag("--pin", cache.pin, "protect the content from eviction until `waggle unpin`");
  add_path(*warm, "--to", cache.to,
           "also write the files to this directory, within cluster.warm_directories")
      ->check(empty_value_problem);
  auto* mount = add_path(*warm, "--mount", cache.mount,
                         "also mount the files on this directory, within cluster.warm_directories")
                    ->check(empty_value_problem);
  add_mount_options(*warm, cache, mount);
  add_path(*warm, "--from", cache.from,
           "take a model's matching files from this directory or Hugging Face cache")
      ->check(empty_value_problem);
  add_selection(*warm, cache);
  add(waggle::Verb::unpin, "allow pinned content to be evicted again")
      ->add_option("WHAT", cache.what, "the name given to `waggle warm`, or the digest of one blob")
      ->required();
}

void add_containerd_version(CLI::App& verb, std::string& release) {
  verb.add_option("--containerd-version", release,
                  "containerd's version, such as 1.7 or 2.1 (default: detected)")
      ->check([](const std::string& text) {
        return parse_containerd_release(text).generation > 0
                   ? ""
                   : "the value is not a version such as 2.1";
      });
}

/// The actions on hosts.toml files. Returns `apply`.
CLI::App* add_hosts_actions(CLI::App* verb, const Options& options, ContainerdOptions& containerd,
                            int& code) {
  add_mirror_url(*verb, containerd.mirror);
  const auto add = [&](const char* name, const char* text, auto run) {
    auto* action = verb->add_subcommand(name, text);
    action->add_option("REGISTRY", containerd.registries,
                       "docker.io, registry.example:5000, _default (default: all)");
    action->callback([&options, &containerd, &code, run] { code = run(options, containerd); });
    return action;
  };
  auto* apply = add("apply", "add waggle as the first mirror, and keep all other settings",
                    run_containerd_apply);
  auto* pull_only = apply->add_flag("--pull-only", containerd.pull_only,
                                    "use waggle for content only, not to resolve tags");
  apply
      ->add_flag("--resolve-tags", containerd.resolve_tags,
                 "let waggle resolve tags even if another mirror is configured")
      ->excludes(pull_only);
  apply->add_flag("--refresh", containerd.refresh,
                  "do nothing unless an earlier apply is out of date");
  add_path(*apply, "--mirror-ca", containerd.mirror_ca,
           "PEM file of the CA of an https mirror; pulls fail if it is deleted later");
  add("show", "show which registries use waggle", run_containerd_show);
  add("revert", "remove the settings that apply added", run_containerd_revert);
  return apply;
}

/// `waggle containerd apply|show|revert`.
void add_containerd(CLI::App& app, const Options& options, ContainerdOptions& containerd,
                    int& code) {
  auto* verb = app.add_subcommand("containerd", "make waggle a registry mirror for containerd");
  verb->require_subcommand(1);
  add_path(*verb, "--config", containerd.config, "containerd's config.toml");
  add_path(*verb, "--hosts-dir", containerd.hosts_dir,
           "directory of hosts.toml files (default: config_path of config.toml, else "
           "/etc/containerd/certs.d); of a list A:B the first is written to");
  add_containerd_version(*verb, containerd.release);
  auto* apply = add_hosts_actions(verb, options, containerd, code);
  apply->add_flag("--in-container", containerd.in_container,
                  "assume that directories of config_path that are not mounted may exist on the "
                  "node, and only warn of a file that cannot be changed");
  apply
      ->add_option(
          "--bypass-file", containerd.bypass_file,
          "write there why containerd would not use waggle, for waggled's kubernetes.bypass_file")
      ->type_name("FILE")
      ->envname("WAGGLE_KUBERNETES_BYPASS_FILE");
}

/// `waggle docker apply|show|revert`.
void add_docker(CLI::App& app, const Options& options, ContainerdOptions& docker, int& code) {
  auto* verb = app.add_subcommand("docker", "make waggle a registry mirror for Docker 28 or later");
  verb->require_subcommand(1);
  add_path(*verb, "--config", docker.config, "Docker's daemon.json");
  add_path(*verb, "--hosts-dir", docker.hosts_dir,
           "directory of hosts.toml files (default: certs.d beside daemon.json)");
  add_hosts_actions(verb, options, docker, code);
}

/// `waggle registries apply|show|revert`.
void add_registries(CLI::App& app, const Options& options, RegistriesOptions& registries,
                    int& code) {
  auto* verb = app.add_subcommand("registries",
                                  "make waggle a mirror for podman, CRI-O, buildah and skopeo");
  verb->require_subcommand(1);
  add_path(*verb, "--config", registries.config, "the registries.conf of these tools");
  verb->add_option("--drop-in-dir", registries.drop_in_dirs,
                   "directory of drop-ins (default: --config with .d appended); if repeated, all "
                   "are read and the last is written to")
      ->type_name("PATH")
      ->allow_extra_args(false);
  add_mirror_url(*verb, registries.mirror);
  const auto add = [&](const char* name, const char* text, auto run) {
    auto* action = verb->add_subcommand(name, text);
    action->add_option("REGISTRY", registries.registries,
                       "docker.io, registry.example:5000 (default: all that the files name)");
    action->callback([&options, &registries, &code, run] { code = run(options, registries); });
    return action;
  };
  auto* apply =
      add("apply", "write a drop-in file with waggle as the first mirror", run_registries_apply);
  apply->add_flag("--resolve-tags", registries.resolve_tags,
                  "let waggle resolve tags even if another mirror is configured");
  apply
      ->add_option("--apptainer", registries.apptainer,
                   "whether Apptainer pulls through waggle; auto: unless a user has a stored login "
                   "for the registry (default: the last choice, or auto)")
      ->check(CLI::IsMember({"auto", "mirror", "direct"}));
  add("show", "show which registries use waggle", run_registries_show);
  add("revert", "remove the settings that apply added", run_registries_revert);
}

void add_doctor(CLI::App& app, const Options& options, DoctorOptions& doctor, int& code) {
  auto* verb = app.add_subcommand("doctor", "find problems on this node and say how to fix them");
  add_path(*verb, "--config", doctor.config, "waggled's configuration file");
  verb->add_option("--user", doctor.user,
                   "waggled's user, whose access to files root checks if waggled is down "
                   "(default: waggle, unless --config names another file)");
  add_path(*verb, "--containerd-config", doctor.containerd_config, "containerd's config.toml");
  add_path(*verb, "--containerd-root", doctor.containerd_root,
           "containerd's root directory (default: as its configuration says)");
  add_containerd_version(*verb, doctor.containerd_release);
  add_path(*verb, "--registries-config", doctor.registries_config,
           "registries.conf of podman and CRI-O");
  add_path(*verb, "--dockerd-config", doctor.docker_config, "Docker's daemon.json");
  add_path(*verb, "--overlaybd-config", doctor.overlaybd_config, "overlaybd's configuration file");
  verb->callback([&] { code = run_doctor(options, doctor); });
}

/// `waggle put` and `waggle objects status`.
void add_objects(CLI::App& app, const Options& options, int& code) {
  const auto put = std::make_shared<PutOptions>();
  auto* verb = app.add_subcommand("put", "upload a file to a bucket");
  add_path(*verb, "FILE", put->file, "the file to upload; - is standard input")->required();
  verb->add_option("OBJECT", put->object,
                   "s3://BUCKET/KEY; a KEY that ends in / gets the file's name")
      ->required();
  add_url(*verb, "--endpoint", put->endpoint, "waggled's objects.bind as a URL");
  add_size(*verb, "--part-size", put->part_bytes,
           "size of each part of a multipart upload, 5MiB to 5GiB")
      ->check(CLI::Range(put_part_bytes_min, put_bytes_max).description(""))
      ->capture_default_str();
  verb->add_option("-j,--jobs", put->jobs, "number of parts to upload at once")
      ->check(CLI::Range(1U, put_jobs_max).description(""))
      ->capture_default_str();
  verb->callback([&options, &code, put] { code = run_put(options, *put); });

  app.add_subcommand("objects", "inspect the buckets of the S3 API")
      ->require_subcommand(1)
      ->add_subcommand("status", "list the buckets, and show the replication of local ones")
      ->callback([&] { code = run_objects_status(options); });
}

/// @param endpoint  the option of `waggle bench`, which may stand before the word "objects"
void add_bench_objects(CLI::App& bench, const Options& options, const std::string& endpoint,
                       int& code) {
  const auto load = std::make_shared<ObjectLoadOptions>();
  auto* verb = bench.add_subcommand("objects", "measure an S3 server with GET and PUT requests");
  add_url(*verb, "--endpoint", load->endpoint,
          "any S3 server, signed with the AWS_* variables (default: this node)");
  auto* bucket = verb->add_option("--bucket", load->bucket,
                                  "bucket to use; created if missing (default: a new one)");
  auto* puts = verb->add_option("--put-percent", load->put_percent,
                                "percentage of requests that are PUTs; the rest are GETs")
                   ->check(CLI::Range(0U, 100U).description(""))
                   ->capture_default_str();
  const auto sizes = CLI::Range(std::uint64_t{0}, put_bytes_max).description("");
  auto* size =
      add_size(*verb, "--size", load->bytes_min, "size of each object: bytes, or with KiB, MiB");
  size->check(sizes)->capture_default_str();
  auto* size_max = add_size(*verb, "--max-size", load->bytes_max,
                            "spread the object sizes evenly from --size to this size");
  size_max->check(sizes);
  verb->add_option("--objects", load->objects,
                   "number of objects (default: 100; with --existing, all)")
      ->check(CLI::Range(std::size_t{1}, bench_objects_max).description(""));
  verb->add_option("--workers", load->workers, "number of concurrent requests")
      ->check(CLI::Range(1U, bench_workers_max).description(""))
      ->capture_default_str();
  add_duration(*verb, "--duration", load->seconds,
               "how long to measure: seconds, or with ms, s, m, h")
      ->check(CLI::Range(0.0, bench_seconds_max).description(""));
  verb->add_option("--prefix", load->prefix, "prefix of the object keys");
  verb->add_flag("--existing", load->reads_existing, "only GET the objects that the bucket has")
      ->needs(bucket)
      ->excludes(puts, size, size_max);
  verb->add_flag("--warm-up", load->warms_up, "GET each object once before the measurement");
  verb->add_flag("--keep", load->keeps, "keep the objects and the bucket afterwards");
  verb->callback([&options, &endpoint, &code, load] {
    if (load->endpoint.empty() && !endpoint.empty()) load->endpoint = listener_url(endpoint);
    code = run_bench_objects(options, *load);
  });
}

/// `waggle bench random|scan|pull|objects|net`.
void add_bench(CLI::App& app, const Options& options, BenchOptions& bench, int& code) {
  auto* verb = app.add_subcommand("bench", "measure the speed of pulls, objects or the network");
  verb->require_subcommand(1);
  add_mirror_url(*verb, bench.mirror);
  verb->add_option("--only", bench.only, "measure only upstream, or only waggle (p2p)")
      ->transform(CLI::IsMember({"upstream", "p2p"}, CLI::ignore_case));
  verb->add_option("--endpoint", bench.endpoint, "the registry's URL, if it is not https://NAME")
      ->transform(trimmed);
  verb->add_option("--username", bench.username, "user name for the registry");
  add_path(*verb, "--password-file", bench.password_file,
           "file whose first line is the registry's password");
  add_path(*verb, "--docker-config", bench.docker_config,
           "a Docker config.json with credentials for the registry");
  add_path(*verb, "--ca-file", bench.ca_file,
           "PEM file of certificates to trust in addition to the system's");
  verb->add_flag("--insecure", bench.insecure, "do not verify the registry's certificate");
  const auto add = [&](const char* name, const char* text, const char* target, auto run) {
    auto* action = verb->add_subcommand(name, text);
    action->add_option(target, bench.target, "the content to read")->required();
    action->callback([&options, &bench, &code, run] { code = run(options, bench); });
    return action;
  };
  auto* random = add("random", "compare upstream and waggle for random ranges of each layer",
                     "IMAGE|URL", run_bench_random);
  random->add_option("--reads", bench.reads, "number of reads in each layer")
      ->check(CLI::Range(std::size_t{0}, bench_reads_max).description(""))
      ->capture_default_str();
  auto* scan = add("scan", "compare upstream and waggle for sequential ranges of each layer",
                   "IMAGE|URL", run_bench_scan);
  for (auto* action : {random, scan}) {
    add_size(*action, "--read-size", bench.read_bytes, "size of each read: bytes, or with KiB, MiB")
        ->check(CLI::PositiveNumber.description(""))
        ->capture_default_str();
  }
  add("pull", "compare upstream and waggle for a pull of the whole image", "IMAGE", run_bench_pull);
  add_bench_objects(*verb, options, bench.endpoint, code);
  add_bench_net(*verb, options, code);
}

/// `waggle overlaybd apply|show|revert`.
void add_overlaybd(CLI::App& app, const Options& options, OverlaybdOptions& overlaybd, int& code) {
  auto* verb = app.add_subcommand("overlaybd", "let overlaybd read layers through waggle");
  verb->require_subcommand(1);
  add_path(*verb, "--file", overlaybd.file, "overlaybd's configuration file");
  add_url(*verb, "--address", overlaybd.address, "the IPv4 URL of waggled's /blobs route");
  const auto add = [&](const char* name, const char* text, auto run) {
    verb->add_subcommand(name, text)->callback([&options, &overlaybd, &code, run] {
      code = run(options, overlaybd);
    });
  };
  add("apply", "point overlaybd's p2pConfig at waggle", run_overlaybd_apply);
  add("show", "show whether overlaybd uses waggle", run_overlaybd_show);
  add("revert", "restore p2pConfig to what it was before apply", run_overlaybd_revert);
}

int run(int argc, char** argv) {
  CLI::App app("waggle: inspect and control a waggled node", "waggle");
  app.set_version_flag("--version", waggle::build_version());
  app.require_subcommand(1);
  app.fallthrough();
  Options options;
  options.api = default_api(options.api);
  app.add_option("--api", options.api, "unix socket or http:// URL of waggled's ops API")
      ->envname("WAGGLE_API")
      ->transform(api_address)
      ->capture_default_str();
  app.add_flag("--json", options.json, "print the result as JSON");

  int code = exit_ok;
  std::string digest;
  std::string file;
  NodeCommandOptions cache;
  const auto selects_nodes = [&cache] { return cache.all || !cache.nodes.empty(); };
  auto* status =
      app.add_subcommand("status", "show this node, its traffic and savings, and its cluster");
  add_node_selector(*status, cache.nodes, cache.all);
  status->callback(
      [&] { code = selects_nodes() ? run_cluster_status(options, cache) : run_status(options); });
  add_live_verbs(app, options, code);
  add_inspect_verbs(app, options, code);
  add_members(app, options, code);
  bool lists_names = false;
  auto* ls = app.add_subcommand("ls", "list the blobs on this node, or the content by name");
  ls->add_flag("--names", lists_names,
               "one row for each image, model or set of objects; implied by --nodes and --all");
  ls->add_option("NAME", cache.what, "only this name; of waggle://NAME, the versions on all nodes")
      ->check(empty_value_problem);
  add_node_selector(*ls, cache.nodes, cache.all);
  ls->callback([&] {
    code = lists_names || selects_nodes() || !cache.what.empty() ? run_ls_names(options, cache)
                                                                 : run_ls(options);
  });
  auto* who_has = app.add_subcommand(
      "who-has", "list the nodes that hold a blob, an image, a model, objects or a publication");
  who_has
      ->add_option("WHAT", digest,
                   "sha256:..., waggle://NAME[@VERSION], or another name as for `waggle warm`")
      ->required();
  who_has->callback([&] { code = run_who_has(options, digest); });
  bool stays = false;
  auto* drain = app.add_subcommand(
      "drain", "hand this node's replicas and pinned publications over, then stop waggled");
  auto* stay = drain->add_flag(
      "--stay", stays, "keep waggled running, without replicas until a restart or --cancel");
  bool cancels_drain = false;
  drain
      ->add_flag("--cancel", cancels_drain,
                 "end a drain, so that this node takes replicas and pins again")
      ->excludes(stay);
  drain->callback(
      [&] { code = cancels_drain ? run_cancel_drain(options) : run_drain(options, stays); });
  bool force = false;
  auto* reload = app.add_subcommand("reload", "make waggled reread its configuration and keys");
  reload->add_flag("--force", force, "reload even if the new cluster keys cut off live members");
  reload->callback([&] { code = run_reload(options, force); });
  DoctorOptions doctor;
  add_doctor(app, options, doctor, code);
  auto* keygen = app.add_subcommand("keygen", "create a cluster key");
  add_path(*keygen, "FILE,-o,--output", file,
           "file to create with mode 0600 (default, or -: standard output)");
  keygen->callback([&] { code = run_keygen(options, file); });
  add_cache(app, options, cache, code);
  add_mount(app, options, cache, code);
  add_publish(app, options, code);
  add_get(app, options, code);
  add_objects(app, options, code);
  ContainerdOptions containerd;
  add_containerd(app, options, containerd, code);
  ContainerdOptions docker{.config = doctor.docker_config, .is_docker = true};
  add_docker(app, options, docker, code);
  RegistriesOptions registries;
  add_registries(app, options, registries, code);
  OverlaybdOptions overlaybd;
  add_overlaybd(app, options, overlaybd, code);
  BenchOptions bench;
  add_bench(app, options, bench, code);
  add_completion(app, options);

  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    if (error.get_exit_code() == 0) return app.exit(error);  // --help and --version
    print_error(usage_error_text(app, error));
    return exit_usage;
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

int waggle::cli::run_verb(int argc, char** argv) {
  if (!init_sodium()) {
    print_error("cannot initialize libsodium; check that /dev/urandom is readable");
    return exit_failed;
  }
  drop_carriage_returns(argc, argv);
  try {
    return run(argc, argv);
  } catch (const nlohmann::ordered_json::exception& error) {
    print_error(std::string("unexpected answer from the server: ") + error.what() +
                "\n  Check that --api names waggled's socket or ops address.");
  } catch (const std::exception& error) {
    print_error(error.what());
  }
  return exit_failed;
}
