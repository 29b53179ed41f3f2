// The configuration: defaults, every kind of value, errors with place and suggestion, the
// environment.
#include "config/config.hpp"

#include <doctest/doctest.h>

#include <algorithm>

using namespace waggle;
using namespace waggle::node;
using namespace std::chrono_literals;

namespace {

/// The first error's text, or "ok".
std::string outcome(std::string_view yaml,
                    const std::map<std::string, std::string>& environment = {}) {
  const ConfigResult result = parse_config(yaml, "w.yaml", environment);
  return result.errors.empty() ? "ok" : result.errors.front().to_string();
}

Config parsed(std::string_view yaml, const std::map<std::string, std::string>& environment = {}) {
  const ConfigResult result = parse_config(yaml, "w.yaml", environment);
  REQUIRE(result.errors.empty());
  return result.config;
}

}  // namespace

TEST_SUITE("config/config") {
  TEST_CASE("log.modules takes any spelling, and a wrong entry is only a warning") {
    const ConfigResult result = parse_config(
        "log: {modules: {Gossip: WARNING, cache: off, mirror: loud, swim: debug}}\n"
        "transfer: {early_bytes: own}",
        "w.yaml", {});
    CHECK(result.errors.empty());
    CHECK(result.config.log.modules ==
          std::map<std::string, std::string>{{"gossip", "warn"}, {"cache", "off"}});
    REQUIRE(result.warnings.size() == 2);
    CHECK(result.warnings[0].to_string().starts_with(
        "w.yaml:1: log.modules: level 'loud' of module mirror is not one of trace | debug"));
    CHECK(result.warnings[1].to_string().starts_with(
        "w.yaml:1: log.modules: module 'swim' is not one of node | config | gossip"));
  }

  TEST_CASE("an empty file gives the defaults of the contract") {
    const Config config = parsed("");
    CHECK(config.cluster.bind == std::vector<std::string>{"[::]:7947"});
    CHECK(config.mirror.bind == std::vector<std::string>{"127.0.0.1:30000"});
    CHECK(config.ops.bind == std::vector<std::string>{"0.0.0.0:30004"});
    CHECK(config.mirror.first_byte == 8s);
    CHECK(config.cache.max_bytes.is_percent);
    CHECK(config.cache.max_bytes.percent == 20);
    CHECK(config.upstream.in_flight_per_host == 64);
  }

  TEST_CASE("every key of the contract is accepted") {
    const char* all = R"(
node:     { name: "a", data_dir: /tmp/x, zone: "z", labels: { rack: r1 } }
cluster:
  name: waggle
  key_files: [/etc/waggle/cluster.key]
  bind: ["[::]:7947"]
  advertise: []
  join: ["10.0.0.1:7947", "dns:waggle-peers.waggle.svc:7947", "k8s:ns/service", "multicast:239.255.79.47:7947"]
  broadcast: auto
  packet_bytes: 1400
  accept: [warm, rm, pause]
transfer: { max_upload: 0, max_download: 0, threads: 0, dscp: 0, early_bytes: members }
upstream:
  allow: ["*"]
  allow_local: []
  in_flight_per_host: 64
  connect_timeout: 3s
  idle_timeout: 10s
  docker_config: ""
  registries: { "docker.io": { endpoint: "https://registry-1.docker.io", username: u, password_file: /p, ca_file: /c, insecure: false } }
mirror:
  bind: ["127.0.0.1:30000"]
  allow: []
  on_miss: fetch
  access: open
  default_registry: docker.io
  tags: upstream
  first_byte: 8s
  prefetch: { chunk: 1MiB, workers: 50 }
  lazy_reads: peers
  share_unproven: true
huggingface: { bind: ["127.0.0.1:30002"], access: open, endpoint: "https://huggingface.co", token_file: "" }
objects:  { bind: ["127.0.0.1:30006"], access: open, access_keys_file: "", tls_cert: "", tls_key: "", replicas: 2 }
ops:      { bind: ["0.0.0.0:30004"], expose: health, socket: /run/waggle/waggle.sock }
cache:
  max_bytes: "20%"
  min_free: "20%"
  containerd: { content_store: /var/lib/containerd/io.containerd.content.v1.content }
  scrub: 7d
kubernetes: { events: auto, namespace: "", pod: "", node: "" }
log:      { level: info, modules: {}, format: text }
)";
    const ConfigResult result = parse_config(all, "w.yaml", {});
    for (const auto& error : result.errors) MESSAGE(error.to_string());
    CHECK(result.errors.empty());
    const Config& config = result.config;
    CHECK(config.upstream.registries.at("docker.io").username == "u");
    CHECK(config.cluster.join.size() == 4);
    const auto warned = [&](const std::string& key) {
      return std::any_of(result.warnings.begin(), result.warnings.end(),
                         [&](const ConfigNote& note) { return note.key == key; });
    };
    CHECK_FALSE(warned("huggingface.endpoint"));
    CHECK_FALSE(warned("mirror.bind"));
    CHECK_FALSE(warned("upstream.in_flight_per_host"));
  }

  TEST_CASE("backed buckets are read from the file and from a variable") {
    const auto buckets =
        parsed(
            "objects: { buckets: { one: { endpoint: s3.test/p/, bucket: 's3://Old_name/' },\n"
            "  two: { endpoint: 'http://m:9000', revalidate: never, instance_role: yes } } }",
            {{"WAGGLE_OBJECTS_BUCKETS", "{ one: { revalidate: 0 } }"}})
            .objects.buckets;
    CHECK(buckets.at("one").endpoint == "https://s3.test/p");
    CHECK(buckets.at("one").bucket == "Old_name");
    CHECK(buckets.at("one").revalidate == Duration{0});
    CHECK_FALSE(buckets.at("one").instance_role);
    CHECK(buckets.at("two").instance_role);
    CHECK_FALSE(buckets.at("two").revalidate.has_value());
  }

  TEST_CASE("a domain of the S3 API is reduced to its host name") {
    CHECK(parsed("objects: { domains: ['*.S3.test', 'http://b.test.:30006/'] }").objects.domains ==
          std::vector<std::string>{"s3.test", "b.test"});
    CHECK(outcome("objects: { domains: [10.0.0.1] }").find("not a host name") != std::string::npos);
  }

  TEST_CASE("a wrong backed bucket is an error with its place") {
    for (const auto& [entry, message] : std::map<std::string, std::string>{
             {"abc: {}", "abc: needs an endpoint"},
             {"My_Data: { endpoint: a }", "My_Data: a bucket name has 3 to 63"},
             {"abc: { endpoint: 's3://abc' }", "abc.endpoint: 's3://abc' does not start with http"},
             {"abc: { endpoint: 'https://k:s@a' }", "abc.endpoint: has a user"},
             {"abc: { endpoint: abc.s3.amazonaws.com }", "abc.endpoint: has a bucket in its host"},
             {"abc: { endpoint: a, bucket: b/prefix }", "abc.bucket: 'b/prefix' is not a bucket"},
             {"abc: { endpoint: a, region: eu/1 }", "abc.region: 'eu/1' is not a region"},
             {"abc: { endpoint: a, revalidate: 5 }", "abc.revalidate: '5' needs a unit"},
             {"abc: { endpoint: 10.0.0.1, addressing: virtual }",
              "abc.addressing: virtual needs an"},
             {"abc: { endpoint: a, bucket: A_b, addressing: virtual }", "abc.addressing: virtual"},
             {"abc: { endpoint: a, credentials_file: 'sv=1&sig=x' }",
              "abc.credentials_file: has the secret itself"},
             {"abc: { endpont: a }", "abc.endpont: unknown key; did you mean"}}) {
      const std::string wanted = "w.yaml:3: objects.buckets." + message;
      CHECK(outcome("objects:\n  buckets:\n    " + entry).substr(0, wanted.size()) == wanted);
    }
  }

  TEST_CASE("a grant's items keep their blanks and commas") {
    const auto grants =
        parsed("objects: { grants: { Key: { read: ['s3://abc/a, b/'], write: abc }, none: } }")
            .objects.grants;
    CHECK(grants.at("Key").read == std::vector<std::string>{"abc/a, b/"});
    CHECK(grants.at("Key").write == std::vector<std::string>{"abc"});
    CHECK(grants.at("none").read.empty());
  }

  TEST_CASE("a wrong grant is an error with its place") {
    for (const auto& [entry, message] : std::map<std::string, std::string>{
             {"k: [abc]", ".k: expected a map of keys, such as { read"},
             {"k: { reed: [abc] }", ".k.reed: unknown key; did you mean"},
             {"k: { read: 'abc/a, def' }", ".k.read: expected a list"},
             {"k: { read: [''] }", ".k.read: '' does not begin with a bucket"},
             {"k: { write: [abc/*] }", ".k.write: 'abc/*' has a wildcard"},
             {"k: { write: [abc/a/../] }", ".k.write: 'abc/a/../' has //, or"},
             {"'k:secret': { read: [abc] }", ": a grant's name is one access key"}}) {
      const std::string wanted = "w.yaml:3: objects.grants" + message;
      CHECK(outcome("objects:\n  grants:\n    " + entry).substr(0, wanted.size()) == wanted);
    }
  }

  TEST_CASE("what release 0.1 accepts below objects is at most a warning") {
    CHECK(parse_config("objects: { replicas: 3 }", "w.yaml", {}).warnings.empty());
    CHECK(parsed("objects: { replicas: 0 }").objects.replicas == 2);
    for (const char* yaml : {"objects: { bind: [no/where] }", "objects: { tls_cert: /c }"}) {
      CHECK(parsed(yaml).objects.bind.empty());
      CHECK(parse_config(yaml, "w.yaml", {}).warnings.at(0).message.ends_with("S3 API is off"));
    }
  }

  TEST_CASE("half of the registry mirror's certificate pair is an error") {
    CHECK(outcome("mirror: { tls_cert: /c }") ==
          "w.yaml:1: mirror.tls_cert: needs mirror.tls_key too");
    CHECK(parsed("mirror: { tls_cert: /c, tls_key: /k }").mirror.uses_tls());
  }

  TEST_CASE("a signature parameter is a name, after an optional host") {
    CHECK(parsed("mirror: { signature_parameters: [Sig, '*.CDN.test:Token'] }")
              .mirror.signature_parameters == std::vector<std::string>{"Sig", "*.cdn.test:Token"});
    for (const std::string entry : {"a=b", "host:", ":name", "*", "https://host:name", "?sig"}) {
      CAPTURE(entry);
      CHECK(outcome("mirror: { signature_parameters: ['" + entry + "'] }").ends_with(":token"));
    }
  }

  TEST_CASE("an unknown key names its place and the nearest known one") {
    CHECK(outcome("mirror:\n  bindd: x\n") ==
          "w.yaml:2: mirror.bindd: unknown key; did you mean 'mirror.bind'?");
    CHECK(outcome("miror: {}\n") == "w.yaml:1: miror: unknown key; did you mean 'mirror'?");
    CHECK(outcome("upstream: { registries: { a: { endpont: x } } }") ==
          "w.yaml:1: upstream.registries.a.endpont: unknown key; did you mean "
          "'upstream.registries.a.endpoint'?");
  }

  TEST_CASE("bad values say what was expected, with line and key") {
    CHECK(outcome("mirror:\n  first_byte: soon\n") ==
          "w.yaml:2: mirror.first_byte: 'soon' is not a duration such as 250ms, 10s or 7d");
    CHECK(outcome("mirror:\n\n  on_miss: maybe\n") ==
          "w.yaml:3: mirror.on_miss: 'maybe' is not one of fetch | not_found");
    CHECK(outcome("cache: { max_bytes: 101% }").find("is not a size such as 50GB") !=
          std::string::npos);
    for (const char* count : {"0", "4097"}) {
      CHECK(outcome("upstream: { in_flight_per_host: " + std::string(count) + " }")
                .find("must be 1 to 4096") != std::string::npos);
    }
    CHECK(outcome("cluster: [1]").find("expected a map") != std::string::npos);
    for (const std::string setting : {"connections_per_peer: 0", "connections_per_peer: 33",
                                      "max_memory: 383MiB", "max_memory: 65GiB"})
      CHECK(outcome("transfer: { " + setting + " }").find("must be") != std::string::npos);
    CHECK(outcome("a: [").find("not valid YAML") != std::string::npos);
    CHECK(outcome("cluster: { key_files: [a, b, c] }").find("needs 1 or 2 files") !=
          std::string::npos);
    CHECK(outcome("cluster: { join: [\"no/where\"] }").find("is not host:port") !=
          std::string::npos);
  }

  TEST_CASE("scalars stand for lists of one") {
    CHECK(parsed("mirror: { bind: \"127.0.0.1:1\" }").mirror.bind ==
          std::vector<std::string>{"127.0.0.1:1"});
  }

  TEST_CASE("the environment overrides the file: flow values, comma lists, unknown names") {
    const Config config =
        parsed("node: { name: file }\n",
               {{"WAGGLE_NODE_NAME", "env"},
                {"WAGGLE_CLUSTER_BIND", "10.0.0.1:1,10.0.0.2:1"},
                {"WAGGLE_CLUSTER_JOIN", "[\"10.0.0.3:1\"]"},
                {"WAGGLE_UPSTREAM_REGISTRIES", "{ r: { endpoint: \"http://127.0.0.1:5000\" } }"},
                {"PATH", "/bin"}});
    CHECK(config.node.name == "env");
    CHECK(config.cluster.bind == std::vector<std::string>{"10.0.0.1:1", "10.0.0.2:1"});
    CHECK(config.cluster.join == std::vector<std::string>{"10.0.0.3:1"});
    CHECK(config.upstream.registries.at("r").endpoint == "http://127.0.0.1:5000");
    CHECK(parse_config("", "w.yaml", {{"WAGGLE_NODE_NAM", "x"}}).warnings.at(0).to_string() ==
          "env WAGGLE_NODE_NAM: unknown variable, ignored; did you mean 'WAGGLE_NODE_NAME'?");
  }
}
