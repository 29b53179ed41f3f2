// Which reader the BlobStore of a real node chooses, seen from a toy origin.
#include "content/blob_reader_driver.hpp"
#include "content/blob_store.hpp"
#include "unit/content/toy_origin.hpp"
#include "unit/node/test_cluster.hpp"

#include <doctest/doctest.h>
#include <unistd.h>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/use_future.hpp>

#include <future>
#include <optional>
#include <string>

using namespace waggle;
using namespace waggle::content::test;
using content::BlobRef;
using content::Source;
using mirror::MirrorError;
using node::test::TestCluster;

namespace {

namespace asio = boost::asio;
using Range = std::optional<mirror::RangeSpec>;

struct ReadOutcome {
  boost::system::error_code error;
  content::BlobInfo info;
  bool is_in_file = false;
  bool is_complete_file = false;
  std::string bytes;
};

std::string text_of(const content::BodyPart& part) {
  if (part.descriptor < 0) return std::string(as_text(part.memory));
  std::string text(part.size, '\0');
  const auto count =
      ::pread(part.descriptor, text.data(), text.size(), static_cast<off_t>(part.file_offset));
  CHECK(count == static_cast<ssize_t>(text.size()));
  return text;
}

asio::awaitable<ReadOutcome> read_from(content::BlobStore* store, BlobRef blob, Range range) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::minutes(1);
  ReadOutcome outcome;
  const auto reader = store->open(blob, range);
  const auto info = co_await reader->open(deadline);
  outcome.error = info.error();
  if (!info) co_return outcome;
  outcome.info = *info;
  outcome.is_complete_file = reader->complete_file_descriptor().has_value();
  const auto wanted = mirror::resolve_range(range.value_or(mirror::RangeSpec{}), info->size);
  while (blob.policy.kind != content::ReadKind::size && !outcome.error &&
         outcome.bytes.size() < wanted->size()) {
    const mirror::ByteRange rest{wanted->first + outcome.bytes.size(), wanted->last};
    const auto part = co_await reader->next(rest, deadline);
    outcome.error = part.error();
    if (part && part->descriptor >= 0) outcome.is_in_file = true;
    if (part) outcome.bytes += text_of(*part);
  }
  co_return outcome;
}

ReadOutcome read_blob(TestCluster& cluster, const BlobRef& blob, const Range& range = {}) {
  std::future<ReadOutcome> outcome;
  cluster.run_on(0, [&](auto& executor, auto& store) {
    outcome = asio::co_spawn(executor, read_from(&store, blob, range), asio::use_future);
  });
  return outcome.get();
}

node::Config::Mirror mirror_with(std::string node::Config::Mirror::*key, const char* value) {
  node::Config::Mirror settings;
  settings.*key = value;
  return settings;
}

}  // namespace

TEST_SUITE("node/content_driver") {
  TEST_CASE("a blob is fetched when it is read, once, and then served from its file") {
    ToyServer server(100'000);
    TestCluster cluster(1);
    BlobRef sized = toy_blob(server);
    sized.policy.kind = content::ReadKind::size;
    CHECK(read_blob(cluster, sized).info.size == 100'000);
    CHECK(server.head_count == 1);
    CHECK(server.get_count == 0);

    ReadOutcome outcome = read_blob(cluster, toy_blob(server));
    CHECK(outcome.info.source == Source::upstream);
    CHECK((outcome.bytes == server.bytes));
    CHECK(node::test::wait_until([&] {  // for the commit
      outcome = read_blob(cluster, toy_blob(server));
      return outcome.is_complete_file;
    }));
    CHECK(outcome.info.source == Source::local);
    CHECK((outcome.bytes == server.bytes));
    CHECK(server.get_count == 1);
  }

  TEST_CASE("under challenge the store refuses a read that no place has approved") {
    ToyServer server(100'000);
    TestCluster cluster(1, mirror_with(&node::Config::Mirror::access, "challenge"));
    BlobRef approved = toy_blob(server);
    approved.is_approved = true;
    CHECK(node::test::wait_until([&] { return read_blob(cluster, approved).is_complete_file; }));
    for (const auto kind : {content::ReadKind::whole, content::ReadKind::size}) {
      BlobRef unchecked = toy_blob(server);
      unchecked.policy.kind = kind;
      CHECK(read_blob(cluster, unchecked).error == MirrorError::no_credential);
    }
    CHECK(server.get_count == 1);
  }

  TEST_CASE("under challenge a second place delivers a cached blob itself, once") {
    ToyServer first(100'000);
    ToyServer second(100'000);
    second.place = "other";
    REQUIRE((first.digest == second.digest));
    TestCluster cluster(1, mirror_with(&node::Config::Mirror::access, "challenge"));
    for (ToyServer* server : {&first, &second}) {
      BlobRef blob = toy_blob(*server);
      blob.is_approved = true;
      CHECK(node::test::wait_until([&] { return read_blob(cluster, blob).is_complete_file; }));
      CHECK(server->get_count == 1);
    }
  }

  TEST_CASE("with on_miss: not_found only a client that cannot fall back is served, uncached") {
    ToyServer server(100'000);
    TestCluster cluster(1, mirror_with(&node::Config::Mirror::on_miss, "not_found"));
    BlobRef blob = toy_blob(server);
    blob.policy.client = content::ReadClient::falls_back;
    CHECK(read_blob(cluster, blob).error == MirrorError::not_found);
    CHECK(server.get_count == 0);
    blob.policy.client = content::ReadClient::dependent;
    for (int round = 0; round < 2; ++round) CHECK((read_blob(cluster, blob).bytes == server.bytes));
    CHECK(server.get_count == 2);
  }

  TEST_CASE("with lazy_reads: upstream a lazy range of an unproven blob comes from the origin") {
    ToyServer server(100'000);
    TestCluster cluster(1, mirror_with(&node::Config::Mirror::lazy_reads, "upstream"));
    BlobRef blob = toy_blob(server);
    blob.policy.kind = content::ReadKind::container;
    const ReadOutcome outcome = read_blob(cluster, blob, mirror::parse_range("bytes=10-19"));
    CHECK(outcome.bytes == server.bytes.substr(10, 10));
    CHECK_FALSE(outcome.is_in_file);  // a swarm reader would serve from its file
  }

  TEST_CASE("a blob that cannot be shared is checked as it passes") {
    ToyServer server(100'000);
    server.digest = Digest::parse("sha512:" + std::string(128, 'a')).value();
    TestCluster cluster(1);
    const ReadOutcome outcome = read_blob(cluster, toy_blob(server));
    CHECK(outcome.error == MirrorError::rejected);
    CHECK(outcome.bytes.size() == 100'000 - limits::held_tail_bytes);
  }
}
