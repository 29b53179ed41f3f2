// Containerd's files as its own documents show them.
#include "cli/runtimes/containerd_config.hpp"

#include "unit/base/files/saved_forms.hpp"

#include <doctest/doctest.h>

using namespace waggle::cli;
using Strings = std::vector<std::string>;

TEST_SUITE("cli/containerd_config") {
  TEST_CASE("config_path of version 2 and 3, several directories, and nothing at all") {
    const auto two = parse_containerd_config(
        "version = 2\nroot = \"/data/containerd\"\n\n[plugins]\n"
        "  [plugins.\"io.containerd.grpc.v1.cri\".registry]\n"
        "    config_path = \"/etc/containerd/certs.d:/etc/docker/certs.d\" # both\n");
    CHECK(two.root == "/data/containerd");
    CHECK(two.config_paths == Strings{"/etc/containerd/certs.d", "/etc/docker/certs.d"});
    const auto three = parse_containerd_config(
        "[plugins.'io.containerd.cri.v1.images'.registry]\r\nconfig_path = '/etc/c'\r\n");
    CHECK(three.config_paths == Strings{"/etc/c"});
    CHECK(three.root == "/var/lib/containerd");
    for (const char* text :
         {"", "config_path = \"/x\"", "[plugins.\"io.containerd.grpc.v1.cri\"]\nconfig_path=\"/x\"",
          "[plugins.\"io.containerd.grpc.v1.cri\".registry]\n#config_path = \"/x\"",
          "[plugins.\"io.containerd.grpc.v1.cri\".registry]\nconfig_path = \"\"",
          "[plugins.\"io.containerd.grpc.v1.cri\".registry.mirrors]\nconfig_path = \"/x\"", "[",
          "="}) {
      CAPTURE(text);
      CHECK(parse_containerd_config(text).config_paths.empty());
    }
  }

  TEST_CASE("what config.toml lacks is said in its own version's words") {
    const auto missing = [](const char* toml) {
      return missing_settings(parse_containerd_config(toml), "c.toml", "/etc/containerd/certs.d");
    };
    CHECK(missing("version = 2\n[plugins.\"io.containerd.grpc.v1.cri\".registry]\n"
                  "config_path = \"/etc/containerd/certs.d\"")
              .empty());
    REQUIRE(missing("version = 2").size() == 1);
    CHECK(missing("version = 2")[0].find("io.containerd.grpc.v1.cri") != std::string::npos);
    REQUIRE(missing("version = 3").size() == 1);
    CHECK(missing("version = 3")[0].find("io.containerd.cri.v1.images") != std::string::npos);
    const auto old = missing(
        "[plugins.\"io.containerd.grpc.v1.cri\".registry.mirrors.\"docker.io\"]\nendpoint = "
        "[\"x\"]");
    REQUIRE(old.size() == 1);
    CHECK(old[0].find("mirrors") != std::string::npos);
    ContainerdConfig absent;
    absent.is_there = false;
    const auto unknown = missing_settings(absent, "c.toml", "/etc/containerd/certs.d");
    REQUIRE(unknown.size() == 1);
    CHECK(unknown[0].find("no c.toml here") != std::string::npos);
  }

  TEST_CASE("a colon is a fault exactly when CRI pulls through the transfer service") {
    const auto faults = [](const std::string& more, ContainerdRelease release) {
      const auto text =
          "version = 2\n[plugins.'io.containerd.grpc.v1.cri']\nregistry.config_path = '/a/:/b'\n" +
          more;
      return config_faults(parse_containerd_config(text, {}, release), "c.toml", "/a").size();
    };
    CHECK(faults("", {1, 7}) == 0);
    CHECK(faults("", {2, 0}) == 0);
    CHECK(faults("", {2, 1}) == 1);
    CHECK(faults("", {}) == 1);
    CHECK(faults("max_concurrent_downloads = 3", {2, 1}) == 1);
    for (const char* local :
         {"max_concurrent_downloads = 5", "containerd.discard_unpacked_layers = true",
          "containerd.disable_snapshot_annotations = false", "image_pull_with_sync_fs = true",
          "registry.configs.'a.test'.auth.username = 'me'",
          "[plugins.'io.containerd.cri.v1.images']\nuse_local_image_pull = true"}) {
      CAPTURE(local);
      CHECK(faults(local, {2, 1}) == 0);
    }
  }

  TEST_CASE("since 2.2 an empty config_path means two directories") {
    const std::string local =
        "version = 3\n[plugins.'io.containerd.cri.v1.images']\nuse_local_image_pull = true";
    const auto config = parse_containerd_config(local, {}, {2, 2});
    CHECK(search_path(config, default_hosts_dir) ==
          Strings{"/etc/containerd/certs.d", "/etc/docker/certs.d"});
    CHECK(config_faults(config, "c.toml", default_hosts_dir).empty());
    const auto older = parse_containerd_config(local, {}, {2, 1});
    CHECK(search_path(older, default_hosts_dir).size() == 1);
    CHECK(config_faults(older, "c.toml", default_hosts_dir).size() == 1);
  }

  TEST_CASE("an import replaces the CRI section in 1.x and is merged into it in 2.x") {
    const std::string main =
        "version = 2\n[plugins.'io.containerd.grpc.v1.cri'.registry]\nconfig_path = '/a'";
    const Strings imported{
        "version = 2\n[plugins.'io.containerd.grpc.v1.cri']\nsandbox_image = 'x'"};
    CHECK(parse_containerd_config(main, imported, {1, 7}).config_paths.empty());
    CHECK(parse_containerd_config(main, imported, {2, 0}).config_paths == Strings{"/a"});
  }

  TEST_CASE("each version of the file has its own name for the CRI section") {
    CHECK(parse_containerd_config("[plugins.cri.registry]\nconfig_path = '/a'").config_paths ==
          Strings{"/a"});
    CHECK(parse_containerd_config(
              "version = 3\n[plugins.'io.containerd.grpc.v1.cri'.registry]\nconfig_path = '/a'")
              .config_paths.empty());
  }

  TEST_CASE("releases as containerd --version prints them") {
    CHECK(parse_containerd_release(
              "containerd github.com/containerd/containerd 1.6.20~ds1 1.6.20~ds1-1") ==
          ContainerdRelease{1, 6});
    CHECK(
        parse_containerd_release("containerd github.com/containerd/containerd/v2 v2.1.4 75cb2b7") ==
        ContainerdRelease{2, 1});
    for (const char* text : {"", "2", "2.", "new"})
      CHECK(parse_containerd_release(text) == ContainerdRelease{});
  }

  TEST_CASE("hosts in their order, with their capabilities") {
    const auto file = parse_hosts_toml(
        "server = \"https://docker.io\"\n\n[host.\"http://127.0.0.1:30000/\"]\n"
        "  capabilities = [\"pull\", \"resolve\"]\n  [host.\"http://127.0.0.1:30000/\".header]\n"
        "    x = [\"y\"]\n[host.'https://mirror.test']\n  skip_verify = true\n");
    const auto& hosts = file.hosts;
    CHECK(file.server == "https://docker.io");
    REQUIRE(hosts.size() == 2);
    CHECK(hosts[0].url == "http://127.0.0.1:30000");
    CHECK(hosts[0].capabilities == Strings{"pull", "resolve"});
    CHECK(hosts[1].url == "https://mirror.test");
    CHECK(hosts[1].capabilities.empty());
    CHECK(parse_hosts_toml("server = \"https://docker.io\"\n").hosts.empty());
    const auto broken = parse_hosts_toml("[host]\n[host.]\n[host.x]\n");
    CHECK(broken.hosts.empty());
    CHECK(broken.problem.starts_with("line 2: "));
  }

  // The expected values are those of `containerd config dump` in 1.6.20 and 2.4.2.
  TEST_CASE("every encoding gives config_path, and one that the release refuses is named") {
    const auto forms =
        waggle::test::saved_forms("[plugins.cri.registry]\nconfig_path = '/a//b/./'\n");
    std::string loads_in_1;
    std::string loads_in_2;
    for (const std::string& saved : forms) {
      CHECK(parse_containerd_config(saved).config_paths == Strings{"/a/b"});
      loads_in_1 += config_file_problem(saved, {1, 6}).empty() ? 'y' : 'n';
      loads_in_2 += config_file_problem(saved, {2, 4}).empty() ? 'y' : 'n';
    }
    CHECK(loads_in_1 == "yyyynn");
    CHECK(loads_in_2 == "ynynnn");
    CHECK(config_file_problem("version = '2'", {}).starts_with("line 1: version is not"));
    CHECK(config_file_problem("\nimports = 'a.toml'", {}).starts_with("line 2: imports is not"));
  }

  TEST_CASE("without a version, 1.x reads only the section named cri") {
    const std::string text = "[plugins.'io.containerd.grpc.v1.cri'.registry]\nconfig_path = '/a'";
    const auto to_do = [](const std::string& toml, ContainerdRelease release) {
      const auto faults = config_faults(parse_containerd_config(toml, {}, release), "c.toml", "/a");
      return faults.empty() ? "" : faults.front().to_do;
    };
    CHECK(to_do(text, {2, 0}) == "");
    CHECK(to_do(text, {1, 6}).find("`version = 2`") != std::string::npos);
    CHECK(to_do("", {1, 6}).find("[plugins.\"cri\".registry]") != std::string::npos);
    CHECK(to_do(text + "\nmirrors.'docker.io' = {}", {2, 0}).starts_with("move the `mirrors`"));
  }
}
