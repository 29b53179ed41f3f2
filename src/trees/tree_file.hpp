// One entry of a directory tree, whatever its source is.
#pragma once

#include "base/digest.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace waggle::mirror {

struct TreeFile {
  /// Before the id of a file in a SHA-256 git repository, which is not the sha256 of its content.
  static constexpr std::string_view git_sha256_prefix = "git:";

  /// Manifests store the numbers.
  enum class Kind : std::uint8_t { file, executable, directory, link };

  std::string path;        ///< relative to the tree's root
  std::uint64_t size = 0;  ///< bytes
  /// A git id, a sha256 or a sha512 in hex, or the result of version_as_hash(). Empty if the Hub
  /// hides it, as it does from callers without access to a gated repository.
  std::string hash;
  Kind kind = Kind::file;
  std::string target{};  ///< of a link
  /// Set for the entries of a publication, whose times and modes are part of the copy.
  std::optional<std::uint64_t> modified_seconds{};
  bool operator==(const TreeFile&) const = default;

  /// The hash as the Hub and its clients write it.
  [[nodiscard]] std::string hub_id() const {
    return hash.substr(hash.starts_with(git_sha256_prefix) ? git_sha256_prefix.size() : 0);
  }
  void set_git_id(const std::string& id) {
    hash = std::string(id.size() == 64 ? git_sha256_prefix : "") + id;
  }
  /// Set if the hash is a sha256.
  [[nodiscard]] std::optional<Digest> digest() const {
    if (hash.size() != 64) return std::nullopt;
    const auto parsed = Digest::parse("sha256:" + hash);
    return parsed ? std::optional(*parsed) : std::nullopt;
  }
};

/// A file whose bytes are a range of a blob or an object.
struct PlacedFile {
  TreeFile file;
  std::uint64_t offset = 0;
  /// The blob's reader has verified exactly these bytes, so they need no second hash.
  bool is_verified = true;
};

}  // namespace waggle::mirror
