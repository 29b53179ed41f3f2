// Manifests, bundles and deltas.
#include "base/prng.hpp"
#include "control/publications/bundler.hpp"
#include "control/publications/delta.hpp"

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
