// Plans are carried out on a tree in memory. Real containerd judges the same layouts in
// tests/e2e/cases/registry/differential.py.
#include "cli/runtimes/hosts_plan.hpp"
#include "base/files/toml_document.hpp"

#include <doctest/doctest.h>

#include <algorithm>

using namespace waggle::cli;

namespace {

using Urls = std::vector<std::string>;
const std::string waggle_url = "http://127.0.0.1:30000";

/// config_path = "/first:/second".
struct Disk {
  HostsTree tree{.roots = {"/first", "/second"}, .release = {1, 7}};

  void add(std::size_t root, const std::string& name, std::optional<std::string> text,
           Urls files = {}) {
    if (text) files.emplace_back("hosts.toml");
    tree.directories.push_back({root, name, std::move(text), std::move(files)});
  }

  /// The states, in the plan's order.
  Urls run(const std::vector<HostsChange>& changes) {
    Urls states;
    for (const auto& change : changes) {
      states.push_back(change.name + " " + change.state);
      if (change.action == HostsChange::Action::none) continue;
      const auto* old = tree.find(tree.own_root, change.name);
      Urls files = old == nullptr ? Urls{} : old->files;
      std::erase(files, "hosts.toml");
      std::erase_if(tree.directories, [&](const HostDirectory& entry) {
        return entry.root == tree.own_root && entry.name == change.name;
      });
      if (change.action == HostsChange::Action::write) {
        add(tree.own_root, change.name, change.text, files);
      } else if (change.origin == HostsOrigin::new_file) {
        add(tree.own_root, change.name, std::nullopt, files);
      }
    }
    return states;
  }
  Urls apply(Urls registries = {}) { return run(plan_apply(tree, {std::move(registries)})); }
  Urls revert(const Urls& registries = {}) { return run(plan_revert(tree, registries)); }

  [[nodiscard]] std::string text(const std::string& registry) const {
    const auto* directory = tree.lookup(registry);
    return directory == nullptr ? "" : directory->hosts_toml.value_or("");
  }
  [[nodiscard]] waggle::mirror::TomlValue settings(const std::string& registry) const {
    return waggle::mirror::parse_toml(text(registry)).root;
  }
  [[nodiscard]] Urls hosts(const std::string& registry) const {
    Urls urls;
    for (const auto& host : parse_hosts_toml(text(registry)).hosts) urls.push_back(host.url);
    return urls;
  }
  [[nodiscard]] bool resolves(const std::string& registry) const {
    return parse_hosts_toml(text(registry)).hosts.at(0).capabilities.size() == 2;
  }
};

}  // namespace

TEST_SUITE("cli/hosts_plan") {
  TEST_CASE("registries of a later root get their directories before _default hides them") {
    Disk disk;
    disk.add(1, "a.test_5000_", std::nullopt, {"ca.crt", "me.cert", "me.key"});
    CHECK(disk.apply() == Urls{"a.test_5000_ created", "_default created"});
    CHECK(waggle::mirror::format_toml(disk.settings("a.test:5000")["ca"]) ==
          R"(["/second/a.test_5000_/ca.crt"])");
    CHECK(waggle::mirror::format_toml(disk.settings("a.test:5000")["client"]) ==
          R"([["/second/a.test_5000_/me.cert", "/second/a.test_5000_/me.key"]])");
    CHECK(disk.apply() == Urls{"a.test_5000_ unchanged", "_default unchanged"});
    CHECK(disk.revert({"_default"}) == Urls{"_default reverted", "a.test_5000_ reverted"});
    CHECK(disk.tree.directories.size() == 1);
  }

  TEST_CASE("a directory that was already hidden stays hidden") {
    Disk disk;
    disk.add(0, "_default", "[host.'https://mirror.test']\n");
    disk.add(1, "a.test", "[host.'https://unused.test']\n");
    CHECK(disk.apply() == Urls{"_default added"});
    disk.apply({"a.test"});
    CHECK(disk.hosts("a.test") == Urls{waggle_url, "https://mirror.test"});
  }

  TEST_CASE("a copy keeps the order of hosts and every setting") {
    Disk disk;
    disk.add(0, "_default",
             "server = 'https://last.test'\nca = 'a.pem'\n[header]\n'x y' = ['1']\n"
             "[host.'https://z.test']\nclient = [['/c', 'k']]\ndial_timeout = "
             "'1s'\n[host.'https://b.test']\n");
    disk.apply({"a.test"});
    CHECK(disk.hosts("a.test") == Urls{waggle_url, "https://z.test", "https://b.test"});
    auto settings = disk.settings("a.test");
    CHECK(settings["server"] == "https://last.test");
    CHECK(settings["ca"] == "/first/_default/a.pem");
    CHECK(settings["header"]["x y"][0] == "1");
    CHECK(waggle::mirror::format_toml(settings["host"]["https://z.test"]) ==
          R"({client = [["/c", "/first/_default/k"]], dial_timeout = "1s"})");
  }

  TEST_CASE("files of the first release that hide other settings are repaired") {
    Disk disk;
    const std::string old =
        "# waggle: begin (in a new directory); `waggle containerd revert` removes it\n"
        "[host.\"http://127.0.0.1:30000\"]\n  capabilities = [\"pull\", \"resolve\"]\n# waggle: "
        "end\n";
    disk.add(0, "_default", old);
    disk.add(0, "a.test", old);
    CHECK(stale_directories(disk.tree).empty());
    disk.add(1, "a.test", "[host.'https://mirror.test']\n");
    disk.add(1, "b.test", std::nullopt, {"ca.crt"});
    CHECK(stale_directories(disk.tree) == Urls{"a.test", "b.test"});
    disk.apply();
    CHECK(disk.hosts("a.test") == Urls{waggle_url, "https://mirror.test"});
    CHECK(disk.text("_default") == old);
    CHECK(stale_directories(disk.tree).empty());
  }

  TEST_CASE("reverting one registry keeps its settings visible while _default stays") {
    Disk disk;
    disk.add(1, "a.test", std::nullopt, {"ca.crt"});
    disk.apply();
    CHECK(disk.revert({"a.test"}) == Urls{"a.test reverted"});
    CHECK(disk.hosts("a.test").empty());
    CHECK(disk.settings("a.test").contains("ca"));
    CHECK(disk.settings("a.test").contains("host"));
    CHECK(stale_directories(disk.tree).empty());
    disk.revert();
    CHECK(disk.tree.directories.size() == 1);
  }

  TEST_CASE("nothing is created that would hide a file that cannot be parsed") {
    Disk disk;
    disk.add(1, "a.test", "server = \n");
    CHECK(disk.apply() == Urls{"a.test refused", "_default skipped"});
    CHECK(disk.tree.directories.size() == 1);
  }

  TEST_CASE("nothing is created that might hide a root that is not mounted") {
    Disk disk;
    disk.tree.unseen_root = "/second";
    disk.add(0, "a.test", "[host]\n");
    CHECK(disk.apply() == Urls{"a.test added", "_default skipped"});
  }

  TEST_CASE("a file with a value that containerd rejects counts as absent") {
    Disk disk;
    disk.add(0, "_default", "[host.'https://mirror.test']\nskip_verify = 'true'\n", {"ca.crt"});
    CHECK(disk.apply() == Urls{"_default skipped"});
    disk.apply({"a.test"});
    CHECK(disk.hosts("a.test") == Urls{waggle_url});
    CHECK(disk.settings("a.test").contains("ca"));
  }

  TEST_CASE("a directory of an earlier root wins, and apply says so") {
    Disk disk;
    disk.tree.own_root = 1;
    disk.add(0, "_default", std::nullopt);
    CHECK(disk.apply({"a.test"}) == Urls{"a.test skipped"});
  }

  TEST_CASE("waggle resolves tags only where the registry itself did") {
    const auto resolves = [](const std::string& text, TagPolicy tags = TagPolicy::unless_mirrored) {
      Disk disk;
      disk.add(0, "docker.io", text);
      disk.run(plan_apply(disk.tree, {{"docker.io"}, waggle_url, tags}));
      return disk.resolves("docker.io");
    };
    CHECK(resolves("server = 'https://registry-1.docker.io'\n[host.'https://docker.io/v2']\n"));
    CHECK(resolves("[host.'https://mirror.test']\ncapabilities = ['pull']\n"));
    CHECK(!resolves("[host.'https://mirror.test']\n"));
    CHECK(!resolves("server = 'https://harbor.test/v2/hub'\n[host]\n"));
    CHECK(resolves("[host.'https://mirror.test']\n", TagPolicy::always));
    CHECK(!resolves("", TagPolicy::never));
  }

  TEST_CASE("a file without hosts is treated as each release reads it") {
    const auto after_apply = [](ContainerdRelease release, const std::string& text,
                                const Urls& files = {}) {
      Disk disk;
      disk.tree.release = release;
      disk.add(0, "a.test", text, files);
      disk.apply({"a.test"});
      return disk.hosts("a.test");
    };
    const std::string elsewhere = "server = 'https://mirror.test'\n";
    CHECK(after_apply({1, 6}, elsewhere) == Urls{waggle_url, "https://a.test"});
    CHECK(after_apply({2, 1}, elsewhere) == Urls{waggle_url});
    CHECK(after_apply({}, elsewhere).empty());
    CHECK(after_apply({}, "server = 'https://a.test'\n") == Urls{waggle_url});
    CHECK(after_apply({}, "server = 'https://a.test'\n", {"ca.crt"}) ==
          Urls{waggle_url, "https://a.test"});
    CHECK(after_apply({}, "ca = 'ca.crt'\n", {"ca.crt"}) == Urls{waggle_url});
  }

  TEST_CASE("only a number between underscores is a port") {
    CHECK(registry_of("a.test_5000_") == "a.test:5000");
    for (const char* name : {"_default", "a.test:5000", "a_b_", "a.test__", "5000_"})
      CHECK(registry_of(name) == name);
  }
}
