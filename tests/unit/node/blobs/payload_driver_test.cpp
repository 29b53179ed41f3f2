// Partials that are closed and opened again while the workers are still at it, and a disk that
// takes its time.
#include "node/blobs/payload_driver.hpp"
#include "base/crypto/sha256.hpp"
#include "base/prng.hpp"
#include "cache/io/file_ops_driver.hpp"
#include "transfer/verify/proof.hpp"
#include "unit/node/temporary_directory.hpp"

#include <doctest/doctest.h>

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>

#include <chrono>
#include <condition_variable>
#include <map>
#include <mutex>
#include <string>

using namespace waggle;
using namespace waggle::node;

namespace {

constexpr std::uint64_t blob_bytes = 3'000'000;  // three chunks
const Digest blob_digest = sha256_of(Bytes(8));  // any: nothing here is proven
constexpr const char* origin = "https://registry.example:443";
constexpr int rounds = 100;  // the workers' interleavings differ from round to round

FetchedRun first_chunk_of(const cache::PartialHandle& partial) {
  const auto bytes = std::make_shared<const Bytes>(BlobLayout(blob_bytes).chunk_bytes());
  return {partial, ChunkIndex{0}, {bytes, *bytes}, std::nullopt, std::nullopt};
}

/// Syncs no file before it is told to.
class StuckDisk : public cache::PosixFileOps {
 public:
  Result<void> sync(int file) override {
    std::unique_lock lock(mutex_);
    ++waiting_;
    changed_.notify_all();
    changed_.wait(lock, [&] { return is_free_; });
    return PosixFileOps::sync(file);
  }
  [[nodiscard]] bool wait_for_syncs(int count) {
    std::unique_lock lock(mutex_);
    return changed_.wait_for(lock, std::chrono::seconds(20), [&] { return waiting_ >= count; });
  }
  void free() {
    const std::lock_guard lock(mutex_);
    is_free_ = true;
    changed_.notify_all();
  }

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  int waiting_ = 0;
  bool is_free_ = false;
};

/// A store in a directory of its own, and the driver over it with two workers.
class Fixture {
 public:
  explicit Fixture(cache::FileOps& disk = cache::posix_file_ops())
      : store_(open(directory_.path, disk)), payload_(loop_.get_executor(), disks_, 2) {}
  ~Fixture() = default;
  Fixture(const Fixture&) = delete;
  Fixture& operator=(const Fixture&) = delete;

  PayloadDriver& payload() { return payload_; }
  void create(SwarmId swarm, std::function<void(std::optional<std::size_t>)> done,
              const Digest& digest = blob_digest) {
    payload_.create_blob({swarm, {digest, origin}, blob_bytes}, [done](auto held) {
      done(held ? std::optional(held->size()) : std::nullopt);
    });
  }
  /// Handles one result after the other until `ready`.
  template <typename Ready>
  void run_until(Ready ready) {
    while (!ready()) loop_.run_one();
  }
  /// The same for 20 s at most. @return whether it was in time
  template <typename Ready>
  bool run_until_or_late(Ready ready) {
    const auto end = std::chrono::steady_clock::now() + std::chrono::seconds(20);
    while (!ready() && std::chrono::steady_clock::now() < end)
      loop_.run_one_for(std::chrono::seconds(1));
    return ready();
  }
  /// The chunks that a new create_blob finds held; nullopt when the store refuses it.
  std::optional<std::size_t> create_and_wait(SwarmId swarm, const Digest& digest = blob_digest) {
    std::optional<std::optional<std::size_t>> answer;
    create(swarm, [&](auto held) { answer = held; }, digest);
    run_until([&] { return answer.has_value(); });
    return *answer;
  }
  transfer::ChunkVerdict store_first_chunk(SwarmId swarm) {
    return store_first_chunk(payload_.partial(swarm));
  }
  transfer::ChunkVerdict store_first_chunk(const cache::PartialHandle& partial) {
    std::optional<transfer::ChunkVerdict> verdict;
    payload_.store_fetched(first_chunk_of(partial),
                           [&](const auto& stored) { verdict = stored.front().verdict; });
    run_until([&] { return verdict.has_value(); });
    return *verdict;
  }

 private:
  static std::unique_ptr<cache::StoreDriver> open(const std::string& path, cache::FileOps& disk) {
    auto store = cache::StoreDriver::open(path, disk);
    REQUIRE(store);
    return *std::move(store);
  }

  testing::TemporaryDirectory directory_;  ///< outlives the workers
  std::unique_ptr<cache::StoreDriver> store_;
  boost::asio::io_context loop_;
  boost::asio::executor_work_guard<boost::asio::io_context::executor_type> working_{
      loop_.get_executor()};
  cache::DiskSet disks_{*store_};
  PayloadDriver payload_;
};

/// What a relayed frame would carry from the buffer of swarm 1's first chunk; empty on an error.
Bytes buffered(PayloadDriver& payload, SessionId source, std::uint32_t offset,
               std::uint32_t length) {
  transfer::SendBlock send;
  send.swarm = SwarmId{1};
  send.source = source;
  send.offset = offset;
  send.length = length;
  Bytes room(length);
  const auto data = payload.block_source(send)(0, room);
  return data ? to_bytes(*data) : Bytes{};
}

}  // namespace

TEST_SUITE("node/chunk_workers") {
  TEST_CASE("adjacent runs get links from one pass of SHA-256, and a run after a gap gets none") {
    Fixture fixture;
    REQUIRE(fixture.create_and_wait(SwarmId{1}) == 0);
    const auto partial = fixture.payload().partial(SwarmId{1});
    const std::size_t size = partial->layout().chunk_bytes();
    const auto bytes = std::make_shared<const Bytes>(size, std::byte{7});
    std::map<std::uint32_t, FetchedChunk> stored;
    for (const std::uint32_t chunk : {0, 1, 3}) {
      const auto before = chunk == 0 ? std::optional(sha256_initial_midstate()) : std::nullopt;
      fixture.payload().store_fetched(
          {partial, ChunkIndex{chunk}, {bytes, *bytes}, before, std::nullopt},
          [&stored, chunk](const auto& chunks) { stored[chunk] = chunks.front(); });
    }
    fixture.run_until([&] { return stored.size() == 3; });
    Sha256 both;
    both.update(*bytes);
    both.update(*bytes);
    CHECK(stored[1].link.value_or(transfer::LinkProof{}).end == both.midstate());
    CHECK(!stored[3].link);
    CHECK(stored[3].verdict == transfer::ChunkVerdict::ok);
  }

  TEST_CASE("a small copy is stored only under its own digest") {
    Fixture fixture;
    const auto bytes = std::make_shared<const Bytes>(20'000, std::byte{7});
    for (const Digest& digest : {blob_digest, sha256_of(*bytes)}) {
      std::optional<bool> is_stored;
      fixture.payload().store_copy(digest, bytes, [&](bool result) { is_stored = result; });
      fixture.run_until([&] { return is_stored.has_value(); });
      CHECK(is_stored == (digest != blob_digest));
    }
  }
}

TEST_SUITE("node/payload_driver") {
  TEST_CASE("a swarm that begins anew gets an empty file, whatever the workers' order") {
    Fixture fixture;
    SwarmId swarm{1};
    for (int i = 0; i < rounds; ++i) {
      REQUIRE(fixture.create_and_wait(swarm) == 0U);
      REQUIRE(fixture.store_first_chunk(swarm) == transfer::ChunkVerdict::ok);
      fixture.payload().close_blob({swarm, true});
    }
    CHECK(fixture.create_and_wait(swarm) == 0U);
  }

  TEST_CASE("a swarm that ends while its file is being opened does not keep it") {
    Fixture fixture;
    for (int i = 0; i < rounds; ++i) {
      const SwarmId swarm{static_cast<std::uint64_t>(i) + 1};
      int answers = 0;
      fixture.create(swarm, [&](auto /*held*/) { ++answers; });
      fixture.payload().close_blob({swarm, i % 2 == 0});
      CHECK(fixture.payload().partial(swarm) == nullptr);
      REQUIRE(fixture.create_and_wait(SwarmId{1000}).has_value());
      CHECK(answers == 1);
      fixture.payload().close_blob({SwarmId{1000}, i % 3 == 0});
    }
  }

  TEST_CASE("what was under way when its blob began anew is void") {
    Fixture fixture;
    const SwarmId swarm{1};
    const Bytes chunk(BlobLayout(blob_bytes).chunk_bytes(), std::byte{7});
    const transfer::CrecProof proof{transfer::chunk_hash(transfer::block_hashes(chunk))};
    REQUIRE(fixture.create_and_wait(swarm) == 0U);
    for (int i = 0; i < rounds; ++i) {
      fixture.payload().receive_block(swarm, ChunkIndex{0}, SessionId{1}, 0,
                                      transfer::SharedBytes::copy_of(chunk));
      int answers = 0;
      fixture.payload().verify_chunk({swarm, ChunkIndex{0}, SessionId{1}, proof, {}, false},
                                     [&](auto /*verdict*/, auto /*blocks*/) { ++answers; });
      fixture.payload().hash_links({swarm, ChunkIndex{0}, sha256_initial_midstate()},
                                   [&](const auto& /*links*/) { ++answers; });
      const auto old = fixture.payload().partial(swarm);
      fixture.payload().close_blob({swarm, true});
      REQUIRE(fixture.create_and_wait(swarm) == 0U);
      CHECK(fixture.store_first_chunk(old) == transfer::ChunkVerdict::store_failed);
      CHECK(answers == 0);
      fixture.payload().close_blob({swarm, false});
      CHECK(fixture.create_and_wait(swarm) == 0U);  // nothing came into the new file
    }
  }

  TEST_CASE("blocks make a chunk in any order, and can be sent on while they are there") {
    Fixture fixture;
    const SwarmId swarm{1};
    const auto size = static_cast<std::uint32_t>(BlobLayout(blob_bytes).chunk_bytes());
    const auto half = size / 2;
    Bytes chunk(size, std::byte{7});
    std::fill(chunk.begin() + half, chunk.end(), std::byte{8});
    const transfer::CrecProof proof{transfer::chunk_hash(transfer::block_hashes(chunk))};
    REQUIRE(fixture.create_and_wait(swarm) == 0U);
    PayloadDriver& payload = fixture.payload();
    const ChunkIndex index{0};
    payload.receive_block(swarm, index, SessionId{1}, half,
                          transfer::SharedBytes::copy_of(ByteView(chunk).last(half)));
    payload.receive_block(swarm, index, SessionId{1}, half + 1,
                          transfer::SharedBytes::copy_of(ByteView(chunk).first(half)));
    CHECK(buffered(payload, SessionId{1}, half - 1, 2).empty());
    payload.receive_block(swarm, index, SessionId{1}, 0,
                          transfer::SharedBytes::copy_of(ByteView(chunk).first(half)));
    CHECK(buffered(payload, SessionId{1}, half - 1, 2) == Bytes{std::byte{7}, std::byte{8}});
    CHECK(buffered(payload, SessionId{2}, 0, 1).empty());
    CHECK(buffered(payload, SessionId{1}, size, 1).empty());
    std::optional<transfer::ChunkVerdict> verdict;
    payload.verify_chunk({swarm, index, SessionId{1}, proof, {}, false},
                         [&](auto found, auto /*blocks*/) { verdict = found; });
    CHECK(buffered(payload, SessionId{1}, half, half).empty());
    fixture.run_until([&] { return verdict.has_value(); });
    CHECK(verdict == transfer::ChunkVerdict::ok);
    const auto partial = payload.partial(swarm);
    Bytes stored(chunk.size());
    REQUIRE(partial->read(partial->layout().chunk_offset(index), stored));
    CHECK((stored == chunk));
  }

  TEST_CASE("a wrong chunk reports the hashes of its blocks, and is not kept") {
    Fixture fixture;
    const SwarmId swarm{1};
    const ChunkIndex index{0};
    REQUIRE(fixture.create_and_wait(swarm) == 0U);
    PayloadDriver& payload = fixture.payload();
    const Bytes chunk(BlobLayout(blob_bytes).chunk_bytes(), std::byte{7});
    const auto right = transfer::block_hashes(chunk);
    REQUIRE(right.size() > 2);
    const auto second = static_cast<std::uint32_t>(limits::block_bytes);
    Bytes wrong = chunk;
    wrong[second + 5] = std::byte{8};
    for (const SessionId source : {transfer::piece_source, SessionId{9}}) {
      const auto verify = [&] {
        std::optional<std::pair<transfer::ChunkVerdict, std::vector<transfer::ChunkHash>>> answer;
        payload.verify_chunk(
            {swarm, index, source, transfer::CrecProof{transfer::chunk_hash(right)}, {}, false},
            [&](auto verdict, auto blocks) { answer = {verdict, blocks}; });
        fixture.run_until([&] { return answer.has_value(); });
        return *answer;
      };
      payload.receive_block(swarm, index, source, 0, transfer::SharedBytes::copy_of(wrong));
      const auto [verdict, blocks] = verify();
      CHECK(verdict == transfer::ChunkVerdict::mismatch);
      REQUIRE(blocks.size() == right.size());
      for (std::size_t i = 0; i < right.size(); ++i) CHECK((blocks[i] == right[i]) == (i != 1));
      CHECK(buffered(payload, source, 0, 1).empty());
    }
  }

  TEST_CASE("while commits wait for the disk, chunks are stored and read") {
    StuckDisk disk;
    Fixture fixture(disk);
    PayloadDriver& payload = fixture.payload();
    int committed = 0;
    for (const std::uint64_t number : {1, 2}) {  // as many as there are workers
      const SwarmId swarm{number};
      REQUIRE(fixture.create_and_wait(swarm, sha256_of(Bytes(number))) == 0U);
      const BlobLayout layout(blob_bytes);
      for (std::uint32_t i = 0; i < layout.chunk_count(); ++i) {
        const Bytes chunk(layout.chunk_size(ChunkIndex{i}));
        REQUIRE(
            payload.partial(swarm)->write_chunk(ChunkIndex{i}, chunk, cache::ProofKind::own, {}));
      }
      payload.commit_blob({swarm, {}}, [&](bool is_stored) { committed += is_stored ? 1 : 0; });
    }
    CHECK(disk.wait_for_syncs(2));
    const SwarmId third{3};
    bool is_read = false;
    Bytes read(10);
    payload.create_blob({third, {blob_digest, origin}, blob_bytes}, [&](auto /*held*/) {
      payload.store_fetched(first_chunk_of(payload.partial(third)), [&](const auto& /*stored*/) {
        payload.read(payload.partial(third), 0, read,
                     [&](auto result) { is_read = result.has_value(); });
      });
    });
    CHECK(fixture.run_until_or_late([&] { return is_read; }));
    CHECK(committed == 0);
    disk.free();
    fixture.run_until([&] { return committed == 2; });
  }

  TEST_CASE("blocks that come before their blob's file is open are kept") {
    Fixture fixture;
    const SwarmId swarm{1};
    const Bytes chunk(BlobLayout(blob_bytes).chunk_bytes(), std::byte{7});
    const transfer::CrecProof proof{transfer::chunk_hash(transfer::block_hashes(chunk))};
    bool is_open = false;
    fixture.create(swarm, [&](auto held) { is_open = held.has_value(); });
    fixture.payload().receive_block(swarm, ChunkIndex{0}, SessionId{1}, 0,
                                    transfer::SharedBytes::copy_of(chunk));
    CHECK(buffered(fixture.payload(), SessionId{1}, 0, 1).size() == 1);
    REQUIRE(!is_open);
    fixture.run_until([&] { return is_open; });
    std::optional<transfer::ChunkVerdict> verdict;
    fixture.payload().verify_chunk({swarm, ChunkIndex{0}, SessionId{1}, proof, {}, false},
                                   [&](auto found, auto /*blocks*/) { verdict = found; });
    fixture.run_until([&] { return verdict.has_value(); });
    CHECK(verdict == transfer::ChunkVerdict::ok);
  }

  TEST_CASE("a pause keeps the chunks, and an old handle still reads them") {
    Fixture fixture;
    REQUIRE(fixture.create_and_wait(SwarmId{1}) == 0U);
    REQUIRE(fixture.store_first_chunk(SwarmId{1}) == transfer::ChunkVerdict::ok);
    const auto old = fixture.payload().partial(SwarmId{1});
    fixture.payload().close_blob({SwarmId{1}, false});
    CHECK(fixture.create_and_wait(SwarmId{2}) == 1U);
    Bytes bytes(100);
    CHECK(old->read(0, bytes));
    CHECK(old->write_chunk(ChunkIndex{1}, Bytes(BlobLayout(blob_bytes).chunk_bytes()),
                           cache::ProofKind::own, {})
              .error() == cache::CacheError::closed);
  }
}
