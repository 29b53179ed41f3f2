// Where things lie under the data directory, and what a name found there means. Pure text; layout:
// docs/internals/cache-format.md.
#pragma once

#include "base/digest.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace waggle::cache {

/// blobs/<algorithm>/<2 hex>/<hex>, partial/<hex>-<origin hash>/, midstates/<hex>, pins/<hex>. The
/// two algorithms' hex differs in length, so names without the algorithm never collide.
class StorePaths {
 public:
  static constexpr std::string_view damaged_suffix = ".damaged";

  explicit StorePaths(std::string root) : root_(std::move(root)) {}

  [[nodiscard]] const std::string& root() const { return root_; }
  [[nodiscard]] std::string lock() const { return root_ + "/store.lock"; }
  /// Only an entry of cache.disks other than the data directory has it.
  [[nodiscard]] std::string marker() const { return root_ + "/waggle-disk"; }
  [[nodiscard]] std::string blobs() const { return root_ + "/blobs"; }
  [[nodiscard]] std::string partials() const { return root_ + "/partial"; }
  [[nodiscard]] std::string sidecars() const { return root_ + "/midstates"; }
  [[nodiscard]] std::string pins() const { return root_ + "/pins"; }
  [[nodiscard]] std::string algorithm(DigestAlgorithm algorithm) const;
  /// The directories that always exist, parents first.
  [[nodiscard]] std::vector<std::string> directories() const;
  [[nodiscard]] std::string blob_directory(const Digest& digest) const;
  [[nodiscard]] std::string blob(const Digest& digest) const;
  /// Where a damaged blob is set aside.
  [[nodiscard]] std::string damaged(const Digest& digest) const {
    return blob(digest).append(damaged_suffix);
  }
  /// The origin enters as BLAKE2b-128, so that it may hold any characters.
  [[nodiscard]] std::string partial(const Digest& digest, std::string_view origin) const;
  [[nodiscard]] std::string sidecar(const Digest& digest) const;
  [[nodiscard]] std::string pin(const Digest& digest) const;

  /// The digest whose file in blobs/, midstates/ or pins/ is called `name`.
  [[nodiscard]] static std::optional<Digest> parse_hex(std::string_view name);
  /// True for the name of a partial's directory.
  [[nodiscard]] static bool is_partial_name(std::string_view name);
  /// True for a sidecar or pin file that was not yet renamed into place.
  [[nodiscard]] static bool is_temporary_name(std::string_view name);

 private:
  std::string root_;
};

}  // namespace waggle::cache
