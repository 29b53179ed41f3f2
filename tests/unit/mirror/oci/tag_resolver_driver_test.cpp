// Tag lookups against a scripted registry, with the cluster's names in memory.
#include "mirror/oci/tag_resolver_driver.hpp"

#include "http/error.hpp"
#include "unit/http/client/upstream_client.hpp"
#include "unit/mirror/memory_lookups.hpp"
#include "unit/mirror/memory_source.hpp"

#include <doctest/doctest.h>

#include <map>
#include <optional>
#include <vector>

using namespace waggle;
using namespace waggle::mirror;
using namespace waggle::mirror::test;

namespace {

const Digest old_image = sha256_of(as_bytes("old"));
const Digest new_image = sha256_of(as_bytes("new"));
constexpr const char* tag_name = "tag:r.test/team/app:v1";

class MemoryNames final : public content::NameService {
 public:
  [[nodiscard]] std::optional<content::NamedBlob> resolve(std::string_view name) const override {
    const auto found = records.find(std::string(name));
    return found == records.end() ? std::nullopt : std::optional(found->second);
  }
  void publish(std::string_view name, const content::NamedBlob& blob) override {
    records[std::string(name)] = blob;
  }

  std::map<std::string, content::NamedBlob> records;
};

/// A resolver whose registry answers every lookup with `status`; a 200 names new_image.
struct TagFixture {
  explicit TagFixture(const std::string& status, TagMode mode = TagMode::upstream)
      : server([status](auto&) {
          return Reply{"HTTP/1.1 " + status + "\r\nDocker-Content-Digest: " +
                       new_image.to_string() + "\r\nContent-Length: 3\r\n\r\n"};
        }),
        client(config_for(server)),
        resolver(client.context.get_executor(), client.driver, names,
                 {mode, true, [](const auto&) {}, &lookups, &store,
                  [this](const std::string& line) { warnings.push_back(line); }}) {}

  Result<ResolvedTag> resolve() {
    Result<ResolvedTag> answer = MirrorError::canceled;
    ++client.running;
    resolver.async_resolve({"r.test", "team/app", "v1", ""}, [&](Result<ResolvedTag> result) {
      answer = std::move(result);
      --client.running;
    });
    client.wait();
    return answer;
  }

  ScriptedServer server;
  Client client;
  MemoryNames names;
  MemoryLookups lookups;
  MemorySource store;
  std::vector<std::string> warnings;
  TagResolver resolver;
};

}  // namespace

TEST_SUITE("mirror/tag_resolver") {
  TEST_CASE("the registry's answer wins over the known tag and is published") {
    TagFixture fixture("200 OK");
    fixture.names.records[tag_name] = {old_image, 3, ""};
    CHECK(fixture.resolve().value().digest == new_image);
    CHECK(fixture.names.records.at(tag_name).digest == new_image);
  }

  TEST_CASE("during an outage a known tag is served, with a warning") {
    TagFixture fixture("500 Internal Server Error");
    CHECK(fixture.resolve().error() == MirrorError::unavailable);
    fixture.names.records[tag_name] = {old_image, 3, ""};
    const ResolvedTag tag = fixture.resolve().value();
    CHECK(tag.digest == old_image);
    CHECK(tag.source == content::Source::peer);
    CHECK(fixture.warnings.size() == 1);
  }

  TEST_CASE("a tag that the registry has deleted is not served from memory") {
    TagFixture fixture("404 Not Found");
    fixture.names.records[tag_name] = {old_image, 3, ""};
    CHECK(fixture.resolve().error() == MirrorError::not_found);
  }

  TEST_CASE("the modes peers and off do not ask the registry about a known tag") {
    TagFixture peers("200 OK", TagMode::peers);
    peers.names.records[tag_name] = {old_image, 3, ""};
    CHECK(peers.resolve().value().digest == old_image);
    CHECK(peers.server.requests().empty());
    TagFixture off("200 OK", TagMode::off);
    off.names.records[tag_name] = {old_image, 3, ""};
    CHECK(off.resolve().error() == MirrorError::not_found);
    CHECK(off.server.requests().empty());
  }
}
