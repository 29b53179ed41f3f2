// CRECs with links: chunks that are checked by sha256 alone, and signers whose hash and link do not
// fit each other.
#include "unit/transfer/exchange_net.hpp"

#include "base/limits.hpp"
#include "transfer/verify/proof.hpp"
#include "unit/identity_of.hpp"

#include <doctest/doctest.h>

#include <algorithm>

namespace waggle::transfer::testing {
namespace {

using namespace std::chrono_literals;
using limits::MiB;
using waggle::testing::identity_of;

struct Content {
  Content() {
    for (std::size_t i = 0; i < bytes.size(); ++i)
      bytes[i] = std::byte((i * 2654435761U >> 24) & 255U);
    digest = sha256_of(bytes);
  }
  [[nodiscard]] ByteView chunk(std::uint32_t index) const {
    const ChunkIndex at{index};
    return ByteView(bytes).subspan(layout.chunk_offset(at), layout.chunk_size(at));
  }
  /// As who took the blob's begin from upstream signs it.
  [[nodiscard]] CrecProof proof(std::uint32_t index) const {
    Midstate state = sha256_initial_midstate();
    std::optional<LinkProof> link;
    for (std::uint32_t i = 0; i <= index; ++i) {
      link = make_link(state, digest, layout, ChunkIndex{i}, chunk(i));
      state = link->end;
    }
    return {chunk_hash(block_hashes(chunk(index))), link, true};
  }
  [[nodiscard]] CheckedChunk check(const CrecProof& proof, std::uint32_t index, ByteView with,
                                   bool want_hashes = false) const {
    const auto links = [&](const LinkProof& link) {
      return verify_chunk(link, digest, layout, ChunkIndex{index}, with);
    };
    return check_chunk(proof, want_hashes, {links, [&] { return block_hashes(with); }});
  }
  Bytes bytes = Bytes(2 * MiB);
  BlobLayout layout{2 * MiB};
  Digest digest;
};

}  // namespace

TEST_SUITE("transfer/crec_links") {
  TEST_CASE("the link alone proves a chunk, its hash only when it is asked for") {
    const Content content;
    const std::uint32_t last = content.layout.chunk_count() - 1;
    for (const std::uint32_t index : {0U, 3U, last}) {
      const CrecProof proof = content.proof(index);
      const auto checked = content.check(proof, index, content.chunk(index));
      CHECK(checked.verdict == ChunkVerdict::ok);
      CHECK(checked.blocks.empty());
      const auto hashed = content.check(proof, index, content.chunk(index), true);
      CHECK(hashed.verdict == ChunkVerdict::ok);
      CHECK(hashed.blocks == block_hashes(content.chunk(index)));
      const auto wrong = content.check(proof, index, content.chunk(index == 0 ? 1 : 0));
      CHECK(wrong.verdict == ChunkVerdict::mismatch);
      CHECK(wrong.blocks == block_hashes(content.chunk(index == 0 ? 1 : 0)));
    }
    CHECK(content.proof(last).link->is_last);
    CHECK_FALSE(
        make_link({}, content.digest, content.layout, ChunkIndex{last}, content.chunk(last)));
    CHECK_FALSE(make_link({}, content.digest, content.layout, ChunkIndex{0}, {}));
  }

  TEST_CASE("a hash and a link that cannot both be true convict their signer, not the sender") {
    const Content content;
    CrecProof proof = content.proof(1);
    proof.hash[0] ^= std::byte{1};
    CHECK(content.check(proof, 1, content.chunk(1)).verdict == ChunkVerdict::ok);  // not looked at
    CHECK(content.check(proof, 1, content.chunk(1), true).verdict == ChunkVerdict::contradiction);
    proof.follows = false;
    CHECK(content.check(proof, 1, content.chunk(1)).verdict == ChunkVerdict::contradiction);
    CHECK(content.check(proof, 1, content.chunk(2)).verdict == ChunkVerdict::mismatch);
    proof = content.proof(1);
    proof.link->end.bytes[0] ^= std::byte{1};
    CHECK(content.check(proof, 1, content.chunk(1)).verdict == ChunkVerdict::contradiction);
    CHECK(content.check(proof, 1, content.chunk(2)).verdict == ChunkVerdict::mismatch);
    proof.follows = false;  // whether the link is true the blob's proof tells
    CHECK(content.check(proof, 1, content.chunk(1)).verdict == ChunkVerdict::ok);
  }

  TEST_CASE("who signed another link is no signer of this one; records and messages keep it") {
    const Content content;
    const Identity signer = identity_of(1);
    const CrecSubject subject{"waggle", "https://r:443", content.digest, 2 * MiB, ChunkIndex{1}};
    const CrecProof proof = content.proof(1);
    Crec crec = Crec::make(signer, subject, proof.hash, proof.link);
    CHECK(crec.is_valid(subject));
    const Bytes record = crec.to_record();
    CHECK(record.size() == 193);
    CHECK(*Crec::from_record(record) == crec);
    CHECK_FALSE(Crec::from_record(ByteView(record).first(192)).has_value());
    crec.link->end.bytes[0] ^= std::byte{1};
    CHECK_FALSE(crec.is_valid(subject));
    crec.link.reset();
    CHECK_FALSE(crec.is_valid(subject));
  }

  TEST_CASE("where one request fetches, the others hash a fresh blob once, as it comes") {
    Net net({.nodes = 8, .hash_lanes = 1, .requests_per_blob = 1});
    const Blob blob = net.make_blob(64 * MiB);
    for (std::size_t n = 0; n < net.size(); ++n) net.pull(n, blob);
    REQUIRE(net.run_until([&] { return net.all_complete(blob); }, 60s));
    std::uint64_t again = 0;
    for (std::size_t n = 0; n < net.size(); ++n) again += net.hashed_alone(n);
    MESSAGE("read back to be hashed: " << again << " of " << 8 * blob.layout.chunk_count());
    CHECK(4 * again < 8 * blob.layout.chunk_count());
  }

  TEST_CASE("who signs links of other bytes than it hashes is banned, and nobody else") {
    for (const bool signs_true_hashes : {false, true}) {
      CAPTURE(signs_true_hashes);
      Net net({.nodes = 4, .hash_lanes = 1});
      const Blob blob = net.make_blob(64 * MiB);
      net.poison(1, 5);
      if (signs_true_hashes) net.sign_true_hashes(1);
      net.pull(1, blob);
      net.run_for(2ms);  // it becomes the fetcher
      for (const std::size_t n : {0UL, 2UL, 3UL}) net.pull(n, blob);
      const auto honest_done = [&] {
        return net.is_complete(0, blob) && net.is_complete(2, blob) && net.is_complete(3, blob);
      };
      CHECK(net.run_until(honest_done, 60s));
      for (const std::size_t n : {0UL, 2UL, 3UL}) {
        CHECK(net.exchange(n).banned(net.now()) == std::vector{net.identity(1).node_id()});
      }
    }
  }
}

}  // namespace waggle::transfer::testing
