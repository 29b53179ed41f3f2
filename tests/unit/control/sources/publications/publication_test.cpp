// Manifests, bundles and deltas.
#include "base/prng.hpp"
#include "control/sources/publications/bundler.hpp"
#include "control/sources/publications/delta.hpp"
#include "control/sources/publications/delta_aligner.hpp"
#include "control/sources/publications/draft.hpp"
#include "unit/mirror/memory_lookups.hpp"

#include <doctest/doctest.h>

using namespace waggle;
using mirror::TreeEntry;
using mirror::TreeManifest;

namespace {

bool is_valid_outline(std::vector<TreeEntry> entries) {
  return TreeManifest::decode_outline(TreeManifest{std::move(entries)}.encode()).has_value();
}

/// Each letter is a file with that byte. @return the bytes of the new bundle
std::string bundle_after(TreeManifest& previous, std::string_view letters) {
  TreeManifest next;
  for (const char letter : letters)
    next.entries.push_back(
        {.path = {letter}, .size = 1, .digest = sha256_of(as_bytes(std::string{letter}))});
  node::Bundler bundler(next);
  bundler.offer(previous, [](const Digest&) { return true; });
  for (TreeEntry& entry : next.entries) bundler.add_small(entry, as_bytes(entry.path));
  std::string bytes(as_text(bundler.open_bundle()));
  bundler.close_bundle({sha256_of(as_bytes(bytes)), bytes.size()});
  previous = next;
  return bytes;
}

node::DeltaInput input_of(const Bytes& bytes) {
  return {bytes.size(), [&bytes](std::uint64_t offset, MutableByteView out) {
            REQUIRE(offset + out.size() <= bytes.size());
            std::ranges::copy(ByteView(bytes).subspan(offset, out.size()), out.begin());
            return true;
          }};
}

Bytes delta_between(const Bytes& base, const Bytes& file) {
  node::DeltaAligner aligner(input_of(base), file.size());
  Bytes delta;
  for (std::size_t at = 0; at < file.size(); at += node::delta_block_bytes) {
    const ByteView block =
        ByteView(file).subspan(at, std::min(node::delta_block_bytes, file.size() - at));
    const auto aligned = aligner.align(at, block).value();
    node::DeltaRecord{node::delta_frame(aligned.base, block),
                      std::vector<Midstate>(block.size() / sha256_step_bytes), aligned.runs}
        .append_to(delta);
  }
  return delta;
}

/// Inserts or deletes up to 999 bytes in three places, and changes 1 % of the bytes.
Bytes edited(Bytes bytes, Prng& prng) {
  for (int edit = 0; edit < 3; ++edit) {
    const auto at = bytes.begin() + static_cast<std::ptrdiff_t>(prng.below(bytes.size() - 1000));
    if (prng.chance(0.5)) {
      bytes.insert(at, prng.below(1000), std::byte{'x'});
    } else {
      bytes.erase(at, at + static_cast<std::ptrdiff_t>(prng.below(1000)));
    }
  }
  for (std::size_t count = bytes.size() / 100; count > 0; --count)
    bytes[prng.below(bytes.size())] ^= std::byte{1};
  return bytes;
}

}  // namespace

TEST_SUITE("control/publications") {
  TEST_CASE("no path of a manifest leaves the tree or leads through a link") {
    const TreeEntry folder{"a", TreeEntry::Kind::directory};
    const TreeEntry link{.path = "a", .kind = TreeEntry::Kind::link, .target = "/etc"};
    CHECK(is_valid_outline({folder, {"a.b"}, {"a/b"}}));
    CHECK(is_valid_outline({link}));
    CHECK_FALSE(is_valid_outline({link, {"a/b"}}));
    CHECK_FALSE(is_valid_outline({folder, link, {"a/b"}}));
    for (const char* path : {"", ".", "..", "/a", "../a", "a/b"})
      CHECK_FALSE(is_valid_outline({{path}}));
    for (const char* path : {"a/", "a/..", "a//b", "a/../b"})
      CHECK_FALSE(is_valid_outline({folder, {path}}));
    CHECK_FALSE(is_valid_outline({{std::string("..\0a", 4)}}));
  }

  TEST_CASE("small files stay in their bundle until less than half of it is used") {
    TreeManifest manifest;
    CHECK(bundle_after(manifest, "abcd") == "abcd");
    CHECK(bundle_after(manifest, "abe") == "e");
    CHECK(bundle_after(manifest, "be").empty());
    CHECK(manifest.entries.front().offset == 1);
    CHECK(bundle_after(manifest, "be") == "b");
  }

  TEST_CASE("deltas follow insertions and deletions, and two of them apply in one pass") {
    Prng prng(1);
    Bytes first(2'500'001);
    std::ranges::generate(first, [&prng] { return static_cast<std::byte>(prng.next()); });
    for (int round = 0; round < 5; ++round) {
      const Bytes second = edited(first, prng);
      const Bytes third = edited(second, prng);
      const std::array deltas{delta_between(first, second), delta_between(second, third)};
      CHECK(deltas[0].size() + deltas[1].size() < first.size() / 10);
      node::PatchedFile middle(input_of(first), input_of(deltas[0]), second.size());
      node::PatchedFile last({second.size(), std::bind_front(&node::PatchedFile::read, &middle)},
                             input_of(deltas[1]), third.size());
      Bytes made(third.size());
      REQUIRE(last.read(0, made));
      CHECK(sha256_of(made) == sha256_of(third));
    }
  }

  TEST_CASE("drafts overwrite each other's names, and a follower takes only those of its own") {
    mirror::test::MemoryLookups lookups;
    for (std::uint64_t number = 1; number <= 10; ++number) {
      const std::string id = std::to_string(number);
      node::Draft publisher(lookups, id);
      node::Draft follower(lookups, id);
      CHECK(!follower.take_blob());
      const mirror::TreeBlob blob{{Digest(), number}, {Digest(), 1}, sha256_of({})};
      for (int count = 0; count < 1000; ++count) publisher.add(blob);
      for (int count = 0; count < 1000; ++count) REQUIRE(follower.take_blob() == blob);
      CHECK(!follower.take_blob());
    }
    CHECK(lookups.size() <= 2049);
  }

  TEST_CASE("a delta restores blocks of any size and density of changes") {
    Prng prng(1);
    for (int round = 0; round < 300; ++round) {
      Bytes base(1 + prng.below(3000), std::byte{7});
      Bytes block = base;
      for (auto count = prng.below(round % 2 == 0 ? 4 : 5000); count > 0; --count)
        block[prng.below(block.size())] = static_cast<std::byte>(prng.below(256));
      REQUIRE(node::apply_delta(node::delta_frame(base, block), base));
      REQUIRE(as_text(base) == as_text(block));
    }
  }
}
