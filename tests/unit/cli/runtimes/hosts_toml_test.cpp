// Files as people write them, with all that must survive.
#include "cli/runtimes/hosts_toml.hpp"
#include "cli/runtimes/containerd_config.hpp"
#include "cli/runtimes/host_route.hpp"

#include "unit/base/files/saved_forms.hpp"

#include <doctest/doctest.h>

using namespace waggle::cli;

namespace {

const MirrorHost ours;

/// Ours is asked first, everything else is as before, and taking it out gives the same bytes.
void check_round_trip(const std::string& before) {
  CAPTURE(before);
  const auto edit = add_mirror(before, ours);
  REQUIRE(edit.problem.empty());
  const auto old = parse_hosts_toml(before);
  const auto now = parse_hosts_toml(edit.text);
  REQUIRE(now.hosts.size() == old.hosts.size() + 1);
  CHECK(now.hosts[0].url == ours.url);
  CHECK(now.server == old.server);
  for (std::size_t i = 0; i < old.hosts.size(); ++i)
    CHECK(now.hosts[i + 1].url == old.hosts[i].url);
  CHECK(add_mirror(edit.text, ours).text == edit.text);
  const auto removal = remove_mirror(edit.text);
  CHECK(removal.removed);
  CHECK(removal.text == before);
}

}  // namespace

TEST_SUITE("cli/hosts_toml") {
  TEST_CASE("ours goes before all hosts, and out again without a trace") {
    const std::string rich =
        "# Our registry, ask ops before you change this\n"
        "server = \"https://registry-1.docker.io\"\nca = \"corp.pem\"\n\n"
        "# the mirror in Ulm\n[host.\"https://mirror.corp\"]\n  capabilities = [\"pull\"]\n"
        "  ca = [\"a.pem\", \"b.pem\"]\n  [host.\"https://mirror.corp\".header]\n"
        "    x-team = [\"bees\"]\n[host.'http://old.corp:5000'] # last\n  skip_verify = true\n";
    check_round_trip(rich);
    check_round_trip(rich.substr(0, rich.size() - 1));
    check_round_trip("server = \"https://registry-1.docker.io\"\n");
    check_round_trip("server = \"https://registry-1.docker.io\"");
    check_round_trip("server = \"https://x\"\r\n[host.\"https://y\"]\r\n");
    check_round_trip("");
    check_round_trip("\n\n");
    // The comment above a table stays with it.
    const auto text = add_mirror(rich, ours).text;
    CHECK(text.find("# the mirror in Ulm\n[host.\"https://mirror.corp\"]") != std::string::npos);
  }

  TEST_CASE("another address replaces the old one, and what others changed meanwhile stays") {
    const std::string before = "[host.\"https://mirror.corp\"]\n";
    const MirrorHost moved{"http://10.0.0.1:31000", false};
    auto text = add_mirror(add_mirror(before, ours).text, moved).text;
    const auto hosts = parse_hosts_toml(text).hosts;
    REQUIRE(hosts.size() == 2);
    CHECK(hosts[0].url == moved.url);
    CHECK(hosts[0].capabilities == std::vector<std::string>{"pull"});
    text += "[host.\"https://later\"]\n";
    CHECK(remove_mirror(text).text == before + "[host.\"https://later\"]\n");
  }

  TEST_CASE("a table of ours that a person wrote is left alone") {
    const std::string by_hand = "[host.\"http://127.0.0.1:30000\"]\ncapabilities = [\"pull\"]\n";
    CHECK(add_mirror(by_hand, ours).text == by_hand);
    CHECK(!remove_mirror(by_hand).removed);
  }

  TEST_CASE("a new file keeps the certificates that containerd would have found by itself") {
    const auto text = add_mirror("", ours, HostsOrigin::new_file,
                                 {"ca.crt", "me.cert", "me.key", "other.cert", "readme"})
                          .text;
    CHECK(text.find("ca = [\"ca.crt\"]\nclient = [[\"me.cert\", \"me.key\"], \"other.cert\"]\n") !=
          std::string::npos);
    const auto removal = remove_mirror(text);
    CHECK(removal.text.empty());
    CHECK(removal.origin == HostsOrigin::new_file);
    const auto again =
        add_mirror(text, ours, HostsOrigin::file, {"ca.crt", "me.cert", "me.key", "other.cert"});
    CHECK(again.text == text);
  }

  TEST_CASE("revert hears what apply had to make") {
    for (const auto origin : {HostsOrigin::file, HostsOrigin::new_file, HostsOrigin::new_directory,
                              HostsOrigin::new_hosts_dir, HostsOrigin::new_config_dir}) {
      const auto removal = remove_mirror(add_mirror("", ours, origin).text);
      CHECK(removal.removed);
      CHECK(removal.origin == origin);
    }
  }

  TEST_CASE("what is no TOML, or has hosts in another form, is refused with a reason") {
    for (const char* bad : {"server = \n", "host = { \"https://x\" = { } }\n", "[host]\n[host.]\n",
                            "[host]\n\"https://x\" = { skip_verify = true }\n"}) {
      CAPTURE(bad);
      const auto edit = add_mirror(bad, ours);
      CHECK(!edit.problem.empty());
      CHECK(edit.text == bad);
    }
  }

  TEST_CASE("a byte order mark stays first, and a file with CRLF gets CRLF") {
    for (const std::string text : {"", "[host.'a']\n", "# a\n[host.'a']", "server = 'a'\n# end"}) {
      const std::string crlf = waggle::test::with_line_ends(text, "\r\n");
      check_round_trip("\xEF\xBB\xBF" + text);
      check_round_trip("\xEF\xBB\xBF" + crlf);
      if (text.empty()) continue;
      CHECK(add_mirror(crlf, ours).text ==
            waggle::test::with_line_ends(add_mirror(text, ours).text, "\r\n"));
    }
  }

  TEST_CASE("a value that containerd rejects is named with its line") {
    for (const std::string line : {"server = 1", "host = 'a'", "ca = [1]", "header = 'a'",
                                   "client = [[['a']]]", "capabilities = 'pull'"}) {
      CAPTURE(line);
      CHECK(invalid_setting("\n" + line, {})
                .starts_with("line 2: " + line.substr(0, line.find('='))));
    }
    CHECK(invalid_setting("[host.a]\n[host.b]\nskip_verify = 'true'", {}).starts_with("line 3: "));
  }
}
