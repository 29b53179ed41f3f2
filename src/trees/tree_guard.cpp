// Format: docs/internals/publication-format.md.
#include "trees/tree_guard.hpp"

#include "base/crypto/sha256.hpp"

namespace waggle::mirror {

namespace {

std::set<Digest> contents_of(const TreeManifest& manifest) {
  std::set<Digest> contents;
  for (const TreeEntry& entry : manifest.entries) {
    if (entry.is_file()) contents.insert(entry.digest);
    if (entry.kind == TreeEntry::Kind::link)
      contents.insert(TreeGuard::content_of_link(entry.target));
  }
  return contents;
}

}  // namespace

TreeGuard TreeGuard::keeping(const Manifests& newer, const TreeManifest& written) {
  TreeGuard guard{Rule::keeps_listed};
  for (const auto& manifest : newer) guard.contents.merge(contents_of(*manifest));
  for (const Digest& content : contents_of(written)) guard.contents.erase(content);
  return guard;
}

TreeGuard TreeGuard::keeping_all_but(const Manifests& older, const TreeManifest& written) {
  TreeGuard guard{Rule::keeps_unlisted, contents_of(written)};
  for (const auto& manifest : older) guard.contents.merge(contents_of(*manifest));
  return guard;
}

Digest TreeGuard::content_of_link(std::string_view target) {
  return sha256_of(as_bytes(std::string("link:").append(target)));
}

Bytes TreeGuard::encode() const {
  Bytes bytes{static_cast<std::byte>(rule), static_cast<std::byte>(may_be_last_copy)};
  for (const Digest& content : contents) append(bytes, content.to_wire());
  return bytes;
}

std::optional<TreeGuard> TreeGuard::decode(ByteView bytes) {
  const std::size_t digest_bytes = sha256_of({}).to_wire().size();
  if (bytes.size() % digest_bytes != 2 || static_cast<Rule>(bytes[0]) > Rule::keeps_unlisted)
    return std::nullopt;
  TreeGuard guard{static_cast<Rule>(bytes[0]), {}, bytes[1] != std::byte{0}};
  for (bytes = bytes.subspan(2); !bytes.empty(); bytes = bytes.subspan(digest_bytes)) {
    const auto content = Digest::from_wire(bytes.first(digest_bytes));
    if (!content) return std::nullopt;
    guard.contents.insert(*content);
  }
  return guard;
}

}  // namespace waggle::mirror
