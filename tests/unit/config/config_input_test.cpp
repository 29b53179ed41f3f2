// Configuration files and variables as people write them: the value that takes effect, or the
// message with its place, key and cause.
#include "config/config.hpp"
#include "node/settings/core_config.hpp"

#include <doctest/doctest.h>

#include <map>
#include <string>
#include <vector>

using namespace waggle;
using namespace waggle::node;
using namespace std::chrono_literals;

namespace {

using Variables = std::map<std::string, std::string>;
using Texts = std::vector<std::string>;

std::string lines_of(const std::vector<ConfigNote>& notes) {
  std::string text;
  for (const ConfigNote& note : notes) text += note.to_string() + "\n";
  return text;
}

/// Requires a warning that begins with `warning`, or none at all.
Config effective(const std::string& yaml, const std::string& warning = "",
                 const Variables& variables = {}) {
  CAPTURE(yaml);
  const ConfigResult result = parse_config(yaml, "w.yaml", variables);
  CHECK(lines_of(result.errors) == "");
  const std::string warnings = lines_of(result.warnings);
  CHECK((warning.empty() ? warnings : warnings.substr(0, warning.size())) == warning);
  return result.config;
}

void check_error(const std::string& yaml, const std::string& start, const std::string& cause) {
  CAPTURE(yaml);
  const std::string errors = lines_of(parse_config(yaml, "w.yaml", {}).errors);
  CHECK(errors.substr(0, start.size()) == start);
  CHECK_MESSAGE(errors.find(cause) != std::string::npos, errors);
}

}  // namespace

TEST_SUITE("config/config_input") {
  TEST_CASE("quantities, durations and booleans reach the cores") {
    const Config config = effective(
        "cache: { max_bytes: 10Gi }\nupstream: { idle_timeout: 1m30s }\n"
        "transfer: { relay: False }\nmirror: { on_miss: Not-Found }\n");
    const DistributorConfig core = core_config(config, 1000);
    CHECK(core.inventory.quota_bytes == 10'737'418'240);
    CHECK_FALSE(core.exchange.relays);
    CHECK_FALSE(core.exchange.upstream_allowed);
    CHECK((config.upstream.idle_timeout == 90s));
    CHECK(effective("transfer: { relay: no }", "", {{"WAGGLE_TRANSFER_RELAY", "True"}})
              .transfer.relay);
  }

  TEST_CASE("one key in many spellings") {
    for (const char* yaml :
         {"---\ncache:\n  max_bytes: 1GB\n...\n", "cache:\n  max_bytes: 1GB\n---\n# end\n",
          "---\n# source\n---\ncache: { max_bytes: 1GB }", "# c\rcache:\r  max_bytes: 1GB\r",
          "\xef\xbb\xbf# c\r\ncache:\r\n  max_bytes: 1GB\r\n", "Cache:\n  MAX_BYTES: 1gb",
          "cache: { max-bytes: ' 1GB ' }", "cache: { maxBytes: \u201c1GB\u201d }",
          "cache.max_bytes: 1GB", "cache:\n\t# c\n  max_bytes: 1GB\n\t\n",
          "cache:\n\u00a0\u00a0max_bytes:\u00a01\u00a0GB\u00a0# quota",
          "cache:\n  max_bytes:\t1GB\t# quota", "cache:\n  max_bytes: |\n    1GB\n",
          "cache: { max_bytes: 1GB }\ncache: { scrub: 1d }",
          "node:\nlog: ~\ncache: {max_bytes: 1G}",
          "x-a: &a { max_bytes: 1GB }\nx-b: &b { max_bytes: 2GB }\ncache: { <<: [*a, *b] }",
          "x-b: &b { max_bytes: 2GB }\ncache:\n  max_bytes: 1GB\n  <<: *b",
          "cache: { min_free: &n 1GB, max_bytes: *n }"}) {
      CAPTURE(yaml);
      CHECK(effective(yaml).cache.max_bytes.bytes == 1'000'000'000);
    }
  }

  TEST_CASE("what is ignored or replaced is a warning with its line") {
    const auto quota = [](const char* yaml, const char* warning) {
      return effective(yaml, warning).cache.max_bytes.resolve(1000);
    };
    CHECK(quota("node: {}\n---\ncache: { max_bytes: 1GB }", "w.yaml:3: (document): a second") ==
          200);
    CHECK(quota("  node: {}\ncache: { max_bytes: 1GB }", "w.yaml:2: (document): a second") == 200);
    CHECK(quota("node:\n  name: \"a\ncache: { max_bytes: 1GB }\n",
                "w.yaml:2: (document): a quote") == 200);
    CHECK(quota("node: {}\n---\n[", "w.yaml:3: (document): a second") == 200);
    CHECK(quota("cache:\n  max_bytes:\n", "w.yaml:2: cache.max_bytes: has no value") == 200);
    CHECK(quota("# c\rcache:\r  max_byte: 1GB\r", "w.yaml:3: cache.max_byte: unknown key") == 200);
    CHECK(
        quota("cache:\n  max_bytes: 1GB\n  Max-Bytes: 50%",
              "w.yaml:3: cache.max_bytes: duplicate key: this value replaces the one on line 2") ==
        500);
  }

  TEST_CASE("broken YAML names its cause") {
    check_error("node: {}\ncache:\n\tmax_bytes: 1GB\n", "w.yaml:3: max_bytes", "tab");
    check_error("cluster:\n  join:\n  \t- a\n", "w.yaml:3: ", "tab");
    check_error("mirror:\n  bind: [::]:30000\n", "w.yaml:2: ", "in quotes");
    check_error("upstream:\n  allow: *.test\n", "w.yaml:2: allow", "in quotes");
    check_error("cache:\n  max_bytes:1GB\n", "w.yaml:2: cache", "a colon and a space");
    check_error("cache:\nmax_bytes: 1GB\n", "w.yaml:2: max_bytes", "'cache.max_bytes'");
    check_error("cache: &a { scrub: *a }", "w.yaml:1: cache", "alias");
    check_error("cache: { <<: 1 }", "w.yaml:1: cache.<<", "unknown key");
    std::string nested = "x-0: &0 [a, a, a, a]\n";
    for (int level = 1; level < 40; ++level) {
      const std::string alias = "*" + std::to_string(level - 1);
      nested += "x-n: &" + std::to_string(level) + " [" + alias + ", " + alias + "]\n";
    }
    check_error(nested, "w.yaml:", "limit of 4 MiB");
    CHECK(parse_config(",", "w.yaml", {}).config.cache.max_bytes.is_percent);  // it returns
  }

  TEST_CASE("messages are one line of UTF-8 without passwords") {
    check_error("log: { level: \"a\\nb\xe9\" }", "w.yaml:1: log.level: 'a\\x0ab?' is not", "info");
    check_error("upstream: { registries: { r: { endpoint: 'ftp://me:p@ss@r' } } }",
                "w.yaml:1: upstream.registries.r.endpoint: 'ftp://***@r' does", "https://");
    CHECK(effective("node: { name: caf\xe9 }", "w.yaml:1: node.name: is not UTF-8").node.name ==
          "caf?");
  }

  TEST_CASE("lists") {
    for (const std::string value : {"[a, b]", "a,b", "a, b,", "a b", "['a,b']", "[a, '', b]",
                                    "[\u201ca\u201d, \u201cb\u201d]", "\n  - a\n  - ' b '"}) {
      CHECK(effective("cluster:\n  join: " + value).cluster.join == Texts{"a", "b"});
    }
    CHECK(effective("cluster:\n  key_files: /a, /b").cluster.key_files == Texts{"/a", "/b"});
    CHECK(effective("cluster:\n  key_files: /my keys/a,b").cluster.key_files ==
          Texts{"/my keys/a,b"});
  }

  TEST_CASE("listen addresses") {
    for (const auto& [typed, plain] : Variables{{":1", "[::]:1"},
                                                {"*:1", "[::]:1"},
                                                {"1", "127.0.0.1:1"},
                                                {"LocalHost:1", "127.0.0.1:1"},
                                                {"http://127.0.0.1:1/", "127.0.0.1:1"},
                                                {"0.0.0.0", "0.0.0.0:30000"},
                                                {"::1", "[::1]:30000"},
                                                {"[::1]", "[::1]:30000"},
                                                {":::30001", "[::]:30001"},
                                                {"IF:eth0", "if:eth0:30000"},
                                                {"if:eth0:1:2", "if:eth0:1:2"},
                                                {"10.0.0.0/8", "10.0.0.0/8:30000"},
                                                {"fd00::/8:1", "fd00::/8:1"},
                                                {"[fd00::/8]:1", "fd00::/8:1"}}) {
      CHECK(effective("mirror: { bind: '" + typed + "' }").mirror.bind == Texts{plain});
    }
    check_error("mirror:\n  bind: banana", "w.yaml:2: mirror.bind: 'banana'", "address:port");
    check_error("ops:\n  bind: ':65536'", "w.yaml:2: ops.bind", "1 to 65535");
    check_error("cluster:\n  bind: fd00::1:7947", "w.yaml:2: cluster.bind", "[fd00::1]:7947");
    check_error("mirror:\n  allow: 10.0.0.0/33", "w.yaml:2: mirror.allow", "CIDR");
    CHECK(effective("mirror: { bind: banana }", "", {{"WAGGLE_MIRROR_BIND", ":1"}}).mirror.bind ==
          Texts{"[::]:1"});
  }

  TEST_CASE("advertised addresses and the transfer group") {
    CHECK(effective("cluster: { bind: ':7000', advertise: 10.0.0.1 }").cluster.advertise ==
          Texts{"10.0.0.1:7000"});
    CHECK(effective("cluster: { advertise: '0.0.0.0:1' }", "w.yaml:1: cluster.advertise")
              .cluster.advertise.empty());
    check_error("cluster:\n  advertise: node1:1", "w.yaml:2: cluster.advertise", "host names");
    CHECK(effective("transfer: { multicast: 239.1.1.1 }").transfer.multicast == "239.1.1.1:7948");
    check_error(
        "cluster: { join: 'multicast:239.1.1.1:1' }\ntransfer: { multicast: '239.1.1.1:1' }",
        "w.yaml:2: transfer.multicast", "another port");
  }

  TEST_CASE("registry names") {
    for (const std::string name : {"https://Reg.Test", "reg.test/", "https://reg.test/v2/"}) {
      const Config config = effective("upstream: { allow: '" + name + "', registries: { '" + name +
                                      "': { Endpoint: 'HTTP://e:1' } } }\n"
                                      "mirror: { default_registry: '" +
                                      name + "' }");
      CHECK(config.upstream.registries.at("reg.test").endpoint == "http://e:1");
      CHECK(config.upstream.allow == Texts{"reg.test"});
      CHECK(config.mirror.default_registry == "reg.test");
    }
    const std::string start = "upstream:\n  registries:\n    r: { endpoint: a }\n";
    CHECK(effective(start + "    https://r: { endpoint: b }",
                    "w.yaml:4: upstream.registries.https://r: duplicate of 'r'")
              .upstream.registries.at("r")
              .endpoint == "https://a");
    effective(start + "    r/team: {}", "w.yaml:4: upstream.registries.r/team: matches no request");
    effective(start + "    http://s:",
              "w.yaml:4: upstream.registries.http://s: http:// in a registry name");
    effective(start + "    s: { username: u }", "w.yaml:4: upstream.registries.s.username");
    effective("mirror: { default_registry: a/b }", "w.yaml:1: mirror.default_registry");
  }

  TEST_CASE("a value that would fail every pull is replaced, and a suspicious one is named") {
    CHECK((effective("upstream:\n  idle_timeout: 0", "w.yaml:2: upstream.idle_timeout")
               .upstream.idle_timeout == 10s));
    CHECK((effective("upstream:\n  connect_timeout: 3ns", "w.yaml:2: upstream.connect_timeout")
               .upstream.connect_timeout == 3s));
    CHECK((effective("mirror.first_byte: 8us", "w.yaml:1: mirror.first_byte").mirror.first_byte ==
           8s));
    CHECK((effective("cache.scrub: 1ms", "w.yaml:1: cache.scrub").cache.scrub == 168h));
    CHECK((effective("cache.scrub: 0").cache.scrub == 0s));
    for (const std::string line : {"upstream.idle_timeout: 10d", "cache.max_bytes: 50",
                                   "cache.min_free: 100%", "upstream.allow: []", "mirror.bind: []",
                                   "cluster.name: ' a'", "upstream.allow_local: 10.0.0.0/8"}) {
      effective(line, "w.yaml:1: " + line.substr(0, line.find(':')));
    }
  }

  TEST_CASE("variables take the same spellings") {
    for (const char* value : {"[::1]:1,[::2]:1", "[::1]:1 [::2]:1", "\"[::1]:1, [::2]:1\"\r",
                              "[\"[::1]:1\", \"[::2]:1\"]", "- '[::1]:1'\n- '[::2]:1'"}) {
      CAPTURE(value);
      CHECK(effective("", "", {{"WAGGLE_CLUSTER_JOIN", value}}).cluster.join ==
            Texts{"[::1]:1", "[::2]:1"});
    }
    const Config config = effective("", "",
                                    {{"WAGGLE_CACHE_MAX_BYTES", "'1Gi'"},
                                     {"WAGGLE_UPSTREAM_ALLOW", "*.test,*.example"},
                                     {"WAGGLE_CACHE_CONTAINERD", "{own_copy: 5m}"},
                                     {"WAGGLE_MIRROR_PREFETCH_WORKERS", "3"},
                                     {"WAGGLE_UPSTREAM_REGISTRIES", ""}});
    CHECK(config.cache.max_bytes.bytes == 1U << 30U);
    CHECK(config.upstream.allow == Texts{"*.test", "*.example"});
    CHECK((config.cache.containerd_own_copy == 5min));
    CHECK(config.mirror.prefetch_workers == 3);
  }

  TEST_CASE("Kubernetes' service links are ignored, other unknown variables are warnings") {
    Variables links;
    for (const std::string service : {"WAGGLE", "WAGGLE_PEERS", "WAGGLE_MIRROR", "WAGGLE_OPS_2"}) {
      links[service + "_PORT"] = "tcp://10.96.0.5:30004";
      for (const char* suffix :
           {"_SERVICE_HOST", "_SERVICE_PORT", "_SERVICE_PORT_HTTP_OPS", "_PORT_80_TCP",
            "_PORT_80_TCP_PROTO", "_PORT_7947_UDP_PORT", "_PORT_9_SCTP_ADDR"}) {
        links[service + suffix] = "1";
      }
    }
    CHECK(effective("", "", links).mirror.bind == Texts{"127.0.0.1:30000"});
    for (const std::string name : {"WAGGLE_JOBS", "WAGGLE_PORT", "waggle_log_level"})
      effective("", "env " + name + ": unknown variable", {{name, "1"}});
  }
}
