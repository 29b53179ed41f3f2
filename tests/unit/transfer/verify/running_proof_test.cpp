// The growing proof of a blob: hashed, linked, or both.
#include "transfer/verify/running_proof.hpp"

#include "base/limits.hpp"
#include "transfer/verify/proof.hpp"

#include <doctest/doctest.h>

using namespace waggle;
using namespace waggle::transfer;

// In a unity build its helpers would clash with those of link_hashes_test.cpp.
namespace running_proof_test {
namespace {

const Bytes& content() {
  static const Bytes bytes(4 * 256 * limits::KiB + 9, std::byte{0x5a});
  return bytes;
}
ByteView chunk_of(const BlobLayout& layout, std::uint32_t i) {
  return ByteView(content()).subspan(layout.chunk_offset(ChunkIndex{i}),
                                     layout.chunk_size(ChunkIndex{i}));
}
std::vector<Midstate> list_of(const BlobLayout& layout) {
  std::vector<Midstate> list;
  Sha256 hash;
  for (std::uint32_t i = 0; i + 1 < layout.chunk_count(); ++i) {
    hash.update(chunk_of(layout, i));
    list.push_back(hash.midstate());
  }
  return list;
}

}  // namespace

TEST_SUITE("transfer/running_proof") {
  TEST_CASE("hashing what is there in one go proves the blob and collects its list") {
    const BlobLayout layout(content().size());
    RunningProof proof(sha256_of(content()), layout);
    Bitfield have(layout.chunk_count());
    have.set(1);
    CHECK_FALSE(proof.advance(have));
    have.set(0);
    for (const std::uint32_t count : {2, 3}) {  // then the others have come
      const auto job = proof.advance(have);
      REQUIRE(job);
      CHECK(job->count == count);
      Midstate begin = job->begin;
      for (std::uint32_t i = to_value(job->chunk); i < to_value(job->chunk) + count; ++i) {
        CHECK_FALSE(proof.advance(have));  // one job outstanding
        const LinkHash hash = hash_link(begin, layout, ChunkIndex{i}, chunk_of(layout, i));
        proof.hashed(ChunkIndex{i}, hash.end, hash.digest);
        begin = hash.end.value_or(begin);
      }
      for (std::uint32_t i = 0; i < layout.chunk_count(); ++i) have.set(i);
    }
    CHECK(proof.verdict() == RunningProof::Verdict::proven);
    const auto list = list_of(layout);
    CHECK(std::equal(list.begin(), list.end(), proof.midstates().begin(), proof.midstates().end()));
  }

  TEST_CASE("a job is no longer than its limit, and ends before what a link may spare it") {
    const BlobLayout layout(60 * limits::MiB);
    RunningProof proof(Digest{}, layout);
    const Bitfield have(layout.chunk_count(), true);
    proof.add_link(ChunkIndex{19}, {});
    const auto job = proof.advance(have);
    REQUIRE(job);
    CHECK(job->count * layout.chunk_bytes() == RunningProof::job_bytes_max);
    for (std::uint32_t i = 0; i < job->count; ++i)
      proof.hashed(ChunkIndex{i}, Midstate{}, std::nullopt);
    const auto next = proof.advance(have);
    REQUIRE(next);
    CHECK(to_value(next->chunk) == 16);
    CHECK(next->count == 3);
  }

  TEST_CASE("links that fit the running state need no hashing, others do") {
    const BlobLayout layout(content().size());
    const auto list = list_of(layout);
    RunningProof proof(sha256_of(content()), layout);
    const Bitfield have(layout.chunk_count(), true);
    for (std::uint32_t i = 0; i < layout.chunk_count(); ++i) {
      LinkProof link = link_proof(list, layout, ChunkIndex{i});
      if (i == 2) link.begin.bytes[0] ^= std::byte{1};  // verified against another list
      proof.add_link(ChunkIndex{i}, link);
    }
    const auto job = proof.advance(have);
    REQUIRE(job);
    CHECK(job->chunk == ChunkIndex{2});
    proof.hashed(job->chunk, list[2], std::nullopt);
    CHECK_FALSE(proof.advance(have));
    CHECK(proof.verdict() == RunningProof::Verdict::proven);
  }

  TEST_CASE("another digest at the end refutes, an unexpected answer changes nothing") {
    const BlobLayout layout(3);
    RunningProof proof(sha256_of(as_bytes("abc")), layout);
    proof.hashed(ChunkIndex{0}, std::nullopt, sha256_of(as_bytes("abc")));
    CHECK(proof.verdict() == RunningProof::Verdict::open);
    REQUIRE(proof.advance(Bitfield(1, true)));
    proof.hashed(ChunkIndex{0}, std::nullopt, sha256_of(as_bytes("abd")));
    CHECK(proof.verdict() == RunningProof::Verdict::refuted);
  }

  TEST_CASE("whoever follows a peer waits for its states, and hashes as many chunks as lanes") {
    const BlobLayout layout(10 * limits::chunk_bytes_min);
    const auto state = [](std::uint32_t after) {
      Midstate made;
      made.bytes[0] = static_cast<std::byte>(after + 1);
      return made;
    };
    RunningProof proof(Digest{}, layout, 4);
    Bitfield have(layout.chunk_count());
    for (std::uint32_t i = 0; i < 3; ++i) have.set(i);
    proof.tell(ChunkIndex{0}, std::vector{state(0), state(1), state(2)});
    CHECK_FALSE(proof.advance(have, true));
    CHECK(proof.untold() == 0);  // it is a fourth chunk that lacks
    for (std::uint32_t i = 3; i < 8; ++i) have.set(i);
    const auto job = proof.advance(have, true);
    REQUIRE(job);
    CHECK(job->count == 4);
    CHECK(job->told == std::vector{state(0), state(1), state(2)});
    for (std::uint32_t i = 0; i < 4; ++i) proof.hashed(ChunkIndex{i}, state(i), std::nullopt);

    CHECK_FALSE(proof.advance(have, true));
    CHECK(proof.untold() == 3);  // of chunks 4 to 7 only the first has a known begin
    const auto alone = proof.advance(have, false);
    REQUIRE(alone);
    CHECK(alone->count == 4);
    CHECK(alone->told.empty());
    for (std::uint32_t i = 4; i < 8; ++i) proof.hashed(ChunkIndex{i}, state(i), std::nullopt);

    // The last ones need not fill all lanes.
    have.set(8);
    have.set(9);
    CHECK_FALSE(proof.advance(have, true));
    proof.tell(ChunkIndex{7}, std::vector{state(7), state(8)});
    const auto last = proof.advance(have, true);
    REQUIRE(last);
    CHECK(last->count == 2);
    CHECK(last->told == std::vector{state(8)});
  }

  TEST_CASE("nobody waits for chunks that want no hashing") {
    const BlobLayout layout(10 * limits::chunk_bytes_min);
    RunningProof proof(Digest{}, layout, 4);
    proof.add_link(ChunkIndex{2}, {});
    proof.tell(ChunkIndex{0}, std::vector{Midstate{}});
    const auto job = proof.advance(Bitfield(layout.chunk_count(), true), true);
    REQUIRE(job);
    CHECK(job->count == 2);
  }

  TEST_CASE("a false state is believed once, and costs nothing but time") {
    const BlobLayout layout(10 * limits::chunk_bytes_min);
    const Bitfield have(layout.chunk_count(), true);
    RunningProof proof(Digest{}, layout, 4);
    const std::vector<Midstate> lies(9, Midstate{{std::byte{9}}});
    proof.tell(ChunkIndex{0}, lies);
    const auto job = proof.advance(have, true);
    REQUIRE(job);
    CHECK(job->told.size() == 3);
    for (std::uint32_t i = 0; i < 4; ++i) proof.hashed(ChunkIndex{i}, Midstate{}, std::nullopt);
    CHECK(proof.midstates().back() == Midstate{});
    proof.tell(ChunkIndex{0}, lies);
    const auto next = proof.advance(have, false);
    REQUIRE(next);
    CHECK(next->told.empty());
  }
}

}  // namespace running_proof_test
