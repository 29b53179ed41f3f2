// A SwarmReader driven by events that the test makes up. No exchange runs and no file exists.
#include "node/blobs/swarm_reader_driver.hpp"

#include "cache/io/file_ops_driver.hpp"
#include "unit/node/blobs/run_operation.hpp"

#include <doctest/doctest.h>
#include <boost/asio/io_context.hpp>

#include <cstdlib>
#include <filesystem>
#include <optional>
#include <string>

using namespace waggle;
using namespace waggle::node;
using content::Source;
using mirror::MirrorError;

namespace {

constexpr SwarmId swarm{1};
constexpr std::uint64_t blob_bytes = 4 * limits::MiB;

std::string make_directory() {
  std::string pattern = "/tmp/waggle-reader-XXXXXX";
  REQUIRE(mkdtemp(pattern.data()) != nullptr);
  return pattern;
}

struct ReaderFixture {
  ~ReaderFixture() {
    reader.reset();
    settle();
    std::filesystem::remove_all(directory);
  }

  void open(content::Deadline deadline = content::no_deadline) {
    reader.emplace(SwarmReader::Deps{swarms, activity, payload, fetches, metrics, input}, swarm,
                   content::BlobRef{}, std::nullopt);
    spawn(context.get_executor(), node::test::store_result(reader->open(deadline), &opened));
    settle();
  }
  void read(std::uint64_t offset) {
    part.reset();
    auto reading = reader->next({offset, offset + 99}, content::no_deadline);
    spawn(context.get_executor(), node::test::store_result(std::move(reading), &part));
    settle();
  }
  void settle() {
    context.restart();
    context.poll();
  }

  std::string directory = make_directory();
  std::unique_ptr<cache::StoreDriver> store =
      cache::StoreDriver::open(directory, cache::posix_file_ops()).value();
  boost::asio::io_context context;
  ops::Metrics metrics;
  CoreInput input = [](const auto&) {};
  cache::DiskSet disks{*store};
  PayloadDriver payload{context.get_executor(), disks, 1};
  FetchDriver fetches{context.get_executor(), payload, metrics, nullptr, input,
                      transfer::MemoryScale()};
  ReadActivity activity{[] { return TimePoint{}; }};
  SwarmTable swarms{context.get_executor()};
  std::optional<Result<content::BlobInfo>> opened;
  std::optional<Result<content::BodyPart>> part;
  std::optional<SwarmReader> reader;
};

}  // namespace

TEST_SUITE("node/swarm_reader") {
  TEST_CASE_FIXTURE(ReaderFixture, "opening waits for the first chunk and tells its source") {
    open();
    swarms.set_size(swarm, blob_bytes);
    swarms.add_chunk(swarm, ChunkIndex{1}, Source::upstream);
    settle();
    CHECK_FALSE(opened);
    swarms.add_chunk(swarm, ChunkIndex{0}, Source::peer);
    settle();
    REQUIRE(opened);
    CHECK(opened->value().size == blob_bytes);
    CHECK(opened->value().source == Source::peer);
  }

  TEST_CASE_FIXTURE(ReaderFixture, "a blob that was proven before the reader came is local") {
    swarms.set_size(swarm, blob_bytes);
    swarms.add_chunk(swarm, ChunkIndex{0}, Source::upstream);
    swarms.set_proven(swarm);
    open();
    REQUIRE(opened);
    CHECK(opened->value().source == Source::local);
  }

  TEST_CASE_FIXTURE(ReaderFixture, "a reader that has served discarded bytes fails") {
    open();
    swarms.set_size(swarm, blob_bytes);
    swarms.set_head(swarm, Bytes(10));
    settle();
    read(0);
    REQUIRE(part);
    CHECK(part->value().size == 10);
    CHECK(part->value().descriptor < 0);
    swarms.close(swarm, true);
    read(10);
    REQUIRE(part);
    CHECK(part->error() == MirrorError::unavailable);
  }

  TEST_CASE_FIXTURE(ReaderFixture, "a reader that has served nothing waits for the next attempt") {
    open();
    swarms.set_size(swarm, blob_bytes);
    swarms.close(swarm, true);
    settle();
    CHECK_FALSE(opened);
    swarms.set_size(swarm, blob_bytes);
    swarms.add_chunk(swarm, ChunkIndex{0}, Source::upstream);
    settle();
    REQUIRE(opened);
    CHECK(opened->has_value());
  }

  TEST_CASE_FIXTURE(ReaderFixture, "an operation that has timed out can be repeated") {
    open(content::Deadline());
    while (!opened) settle();
    CHECK(opened->error() == MirrorError::timeout);
    swarms.set_size(swarm, blob_bytes);
    swarms.add_chunk(swarm, ChunkIndex{0}, Source::peer);
    spawn(context.get_executor(),
          node::test::store_result(reader->open(content::no_deadline), &opened));
    settle();
    CHECK(opened->has_value());
  }

  TEST_CASE_FIXTURE(ReaderFixture, "an operation ends when its reader is canceled or destroyed") {
    for (const bool destroys : {false, true}) {
      opened.reset();
      open();
      destroys ? reader.reset() : reader->cancel();
      settle();
      REQUIRE(opened);
      CHECK(opened->error() == MirrorError::canceled);
    }
  }

  TEST_CASE_FIXTURE(ReaderFixture, "a refused host is not reported as a missing credential") {
    open();
    swarms.fail(swarm, {MirrorError::no_credential, MirrorError::refused_host, "store.test:443"});
    settle();
    REQUIRE(opened);
    CHECK(opened->error() == MirrorError::refused_host);
    CHECK(reader->refused() == "store.test:443");
  }
}
