// One msgpack array. Paths are bytes, as Linux has them.
#include "trees/tree_manifest.hpp"

#include "base/crypto/sha256.hpp"
#include "base/ids.hpp"
#include "base/msg.hpp"

#include <algorithm>
#include <climits>
#include <map>
#include <set>

namespace waggle::mirror {
namespace {

constexpr std::uint64_t tree_manifest_version = 1;

Digest read_tree_digest(MsgReader& in) {
  const auto digest = Digest::from_wire(in.bin());
  if (!digest || digest->algorithm() != DigestAlgorithm::sha256) in.fail(BaseError::malformed);
  return digest ? *digest : Digest();
}

content::Piece read_tree_piece(MsgReader& in) {
  return {read_tree_digest(in), in.uint(limits::blob_bytes_max)};
}

bool may_follow(const TreeManifest& earlier, const TreeEntry& entry) {
  const std::string_view path = entry.path;
  const std::size_t slash = path.rfind('/');
  const std::string_view name = path.substr(slash + 1);
  if (name.empty() || name == "." || name == ".." || name.size() > NAME_MAX ||
      path.size() > TreeManifest::path_bytes_max ||
      (entry.path + entry.target).find('\0') != std::string::npos ||
      entry.target.empty() == (entry.kind == TreeEntry::Kind::link) ||
      (entry.size > 0 && !entry.is_file()) ||
      (!earlier.entries.empty() && earlier.entries.back().path >= path))
    return false;
  if (slash == std::string_view::npos) return true;
  const TreeEntry* parent = earlier.find(path.substr(0, slash));
  return parent != nullptr && parent->kind == TreeEntry::Kind::directory;
}

}  // namespace

Digest TreeManifest::version() const {
  Sha256 hash;
  for (const TreeEntry& entry : entries) {
    std::string line = std::to_string(to_value(entry.kind)) + " " + entry.path + '\0';
    line += (entry.is_file() ? entry.digest.hex() : entry.target) + '\0';
    hash.update(as_bytes(line));
  }
  return hash.finish();
}

std::uint64_t TreeManifest::bytes() const {
  std::uint64_t sum = 0;
  for (const TreeEntry& entry : entries) sum += entry.size;
  return sum;
}

std::uint64_t TreeManifest::bytes_beyond(const TreeManifest* previous) const {
  std::set<Digest> present;
  if (previous != nullptr) {
    for (const TreeBlob& blob : previous->blobs) present.insert(blob.whole.digest);
  }
  std::uint64_t sum = 0;
  for (const TreeBlob& blob : blobs) {
    if (!present.contains(blob.whole.digest))
      sum += blob.delta.size > 0 && present.contains(blob.base) ? blob.delta.size : blob.whole.size;
  }
  return sum;
}

std::size_t TreeManifest::file_count() const {
  return static_cast<std::size_t>(std::ranges::count_if(entries, &TreeEntry::is_file));
}

std::vector<TreeFile> TreeManifest::entries_without_bytes() const {
  std::vector<TreeFile> found;
  for (const TreeEntry& entry : entries) {
    if (entry.size == 0) found.push_back(entry.to_file());
  }
  return found;
}

std::vector<std::vector<PlacedFile>> TreeManifest::files_by_blob() const {
  std::vector<std::vector<PlacedFile>> files(blobs.size());
  for (const TreeEntry& entry : entries) {
    if (entry.size == 0) continue;
    const bool is_whole = blobs.at(entry.blob).whole == content::Piece{entry.digest, entry.size};
    files[entry.blob].push_back({entry.to_file(), entry.offset, is_whole});
  }
  return files;
}

const TreeEntry* TreeManifest::find(std::string_view path) const {
  const auto found = std::ranges::lower_bound(entries, path, {}, &TreeEntry::path);
  return found != entries.end() && found->path == path ? &*found : nullptr;
}

TreeManifest TreeManifest::select(const FileFilter& filter) const {
  std::set<std::string_view> wanted;
  const FileFilter exclusions{{}, filter.exclude};
  for (const TreeEntry& entry : entries) {
    if (!filter.accepts(entry.path)) continue;
    if (entry.kind == TreeEntry::Kind::directory && !exclusions.accepts(entry.path + "/")) continue;
    for (std::string_view path = entry.path; wanted.insert(path).second;)
      path = path.substr(0, path.rfind('/'));
  }
  TreeManifest selected;
  std::map<std::size_t, std::size_t> indexes;
  for (const TreeEntry& entry : entries) {
    if (!wanted.contains(entry.path)) continue;
    selected.entries.push_back(entry);
    if (entry.size == 0) continue;
    if (indexes.emplace(entry.blob, selected.blobs.size()).second)
      selected.blobs.push_back(blobs.at(entry.blob));
    selected.entries.back().blob = indexes.at(entry.blob);
  }
  return selected;
}

std::string TreeManifest::encode() const {
  MsgWriter out;
  out.array(4).uint(tree_manifest_version).bin(as_bytes(name)).array(8 * entries.size());
  for (const TreeEntry& entry : entries) {
    out.bin(as_bytes(entry.path))
        .uint(to_value(entry.kind))
        .uint(entry.size)
        .uint(entry.modified_seconds);
    out.bin(as_bytes(entry.target)).bin(entry.digest.to_wire()).uint(entry.blob).uint(entry.offset);
  }
  out.array(5 * blobs.size());
  for (const TreeBlob& blob : blobs) {
    out.bin(blob.whole.digest.to_wire()).uint(blob.whole.size);
    out.bin(blob.delta.digest.to_wire()).uint(blob.delta.size).bin(blob.base.to_wire());
  }
  return std::string(as_text(out.bytes()));
}

std::optional<TreeManifest> TreeManifest::decode_outline(std::string_view bytes) {
  const MsgLimits bounds{2, std::min(bytes.size(), 8 * entries_max), 0, PATH_MAX - 1};
  MsgReader in = MsgReader::parse(as_bytes(bytes), bounds);
  if (in.uint() != tree_manifest_version) return std::nullopt;
  TreeManifest manifest;
  manifest.name = as_text(in.bin());
  MsgReader list = in.array();
  while (list.ok() && list.remaining() > 0) {
    TreeEntry entry{std::string(as_text(list.bin())),
                    static_cast<TreeEntry::Kind>(list.uint(to_value(TreeEntry::Kind::link))),
                    list.uint(limits::blob_bytes_max),
                    list.uint(INT64_MAX),
                    std::string(as_text(list.bin())),
                    read_tree_digest(list),
                    list.uint(entries_max),
                    list.uint(limits::blob_bytes_max)};
    if (!may_follow(manifest, entry)) return std::nullopt;
    manifest.entries.push_back(std::move(entry));
  }
  in.merge(list);
  list = in.array();
  while (list.ok() && list.remaining() > 0)
    manifest.blobs.push_back(
        {read_tree_piece(list), read_tree_piece(list), read_tree_digest(list)});
  in.merge(list);
  return in.done() ? std::optional(std::move(manifest)) : std::nullopt;
}

std::optional<TreeManifest> TreeManifest::decode(std::string_view bytes) {
  auto manifest = decode_outline(bytes);
  if (!manifest) return std::nullopt;
  for (const TreeEntry& entry : manifest->entries) {
    if (entry.size > 0 && (entry.blob >= manifest->blobs.size() ||
                           entry.offset + entry.size > manifest->blobs[entry.blob].whole.size))
      return std::nullopt;
  }
  return manifest;
}

}  // namespace waggle::mirror
