// One version of a published tree: its entries, and the blobs that have their bytes.
// Format: docs/internals/publication-format.md.
#pragma once

#include "base/digest.hpp"
#include "base/limits.hpp"
#include "content/blob_writer.hpp"
#include "trees/file_filter.hpp"
#include "trees/tree_file.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace waggle::mirror {

struct TreeEntry {
  using Kind = TreeFile::Kind;

  std::string path;
  Kind kind = Kind::file;
  std::uint64_t size = 0;
  std::uint64_t modified_seconds = 0;
  std::string target{};  ///< of a link
  Digest digest{};       ///< of a file
  /// Where the bytes of a file are, unless it is empty: an index into the blobs, and an offset.
  std::size_t blob = 0;
  std::uint64_t offset = 0;
  bool operator==(const TreeEntry&) const = default;

  [[nodiscard]] bool is_file() const { return kind <= Kind::executable; }
  [[nodiscard]] TreeFile to_file() const {
    return {path, size, digest.hex(), kind, target, modified_seconds};
  }
};

/// A large file, or a bundle of small ones.
struct TreeBlob {
  content::Piece whole;
  content::Piece delta{};  ///< size 0: there is none
  Digest base{};           ///< from which the delta makes the whole
  bool operator==(const TreeBlob&) const = default;
};

struct TreeManifest {
  static constexpr std::size_t entries_max = 500'000;
  static constexpr std::size_t bytes_max = 128 * limits::MiB;
  static constexpr std::size_t path_bytes_max = 3072;
  /// Files up to this size lie in bundles.
  static constexpr std::uint64_t small_bytes_max = 256 * limits::KiB;

  std::vector<TreeEntry> entries;  ///< sorted by path
  std::vector<TreeBlob> blobs{};   ///< none in the outline that precedes an upload
  /// Equal trees of two names have two manifests, so that the holders of one are those of its name.
  std::string name{};
  bool operator==(const TreeManifest&) const = default;

  /// Of paths, kinds, targets and bytes; not of times, nor of how the bytes are stored.
  [[nodiscard]] Digest version() const;
  [[nodiscard]] std::uint64_t bytes() const;
  /// Of the blobs and deltas that a node with that version fetches. @param previous  may be null
  [[nodiscard]] std::uint64_t bytes_beyond(const TreeManifest* previous) const;
  [[nodiscard]] std::size_t file_count() const;
  /// True if a mount cannot link the file to its blob, which has further bytes or another time.
  /// Python uses a .pyc file only if its source has the time that it had at compilation.
  [[nodiscard]] bool is_copied(const TreeEntry& entry) const {
    return entry.size <= small_bytes_max || entry.path.ends_with(".py") ||
           blobs.at(entry.blob).whole.digest != entry.digest;
  }
  /// The directories, links and empty files.
  [[nodiscard]] std::vector<TreeFile> entries_without_bytes() const;
  /// The other entries, by the index of their blob.
  [[nodiscard]] std::vector<std::vector<PlacedFile>> files_by_blob() const;
  /// Null if there is none.
  [[nodiscard]] const TreeEntry* find(std::string_view path) const;
  /// The entries that match, with their directories and blobs.
  [[nodiscard]] TreeManifest select(const FileFilter& filter) const;

  [[nodiscard]] std::string encode() const;
  /// nullopt unless every entry lies in a listed directory, so that no path leads through a link or
  /// out of the tree.
  [[nodiscard]] static std::optional<TreeManifest> decode_outline(std::string_view bytes);
  /// The same, and every file must lie within its blob.
  [[nodiscard]] static std::optional<TreeManifest> decode(std::string_view bytes);
};

}  // namespace waggle::mirror
