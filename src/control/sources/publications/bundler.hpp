// Gives the files of a new manifest their blobs. Small files are joined into bundles, and those
// that the previous version has stay where they are. A core.
#pragma once

#include "trees/tree_manifest.hpp"

#include <functional>
#include <map>
#include <vector>

namespace waggle::node {

class Bundler {
 public:
  static constexpr std::uint64_t small_bytes_max = mirror::TreeManifest::small_bytes_max;
  static constexpr std::size_t full_bytes = 4 * limits::MiB;

  /// @param manifest  must outlive the object, and keep its entries
  explicit Bundler(mirror::TreeManifest& manifest) : manifest_(manifest) {}

  /// A bundle of which that version uses less than half is left behind, which bounds the waste.
  void offer(const mirror::TreeManifest& previous,
             const std::function<bool(const Digest&)>& is_usable);
  /// @pre entry.digest is that of the bytes
  void add_small(mirror::TreeEntry& entry, ByteView bytes);
  void add_large(mirror::TreeEntry& entry, const mirror::TreeBlob& blob);
  /// The small files that have no blob yet.
  [[nodiscard]] const Bytes& open_bundle() const { return open_; }
  void close_bundle(const content::Piece& stored);

 private:
  struct Place {
    content::Piece bundle;  ///< size 0: the open one
    std::uint64_t offset = 0;
  };
  [[nodiscard]] std::size_t index_of(const mirror::TreeBlob& blob);

  mirror::TreeManifest& manifest_;
  std::map<Digest, Place> places_;  ///< by the file's digest
  std::map<Digest, std::size_t> indexes_;
  Bytes open_;
  std::vector<mirror::TreeEntry*> waiting_;
};

}  // namespace waggle::node
