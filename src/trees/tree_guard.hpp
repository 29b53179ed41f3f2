// What a directory has to keep when it gets an older version than the newest, because it may be the
// last copy of that. A core. Design: docs/internals/publications.md.
#pragma once

#include "trees/tree_manifest.hpp"

#include <memory>
#include <set>

namespace waggle::mirror {

struct TreeGuard {
  using Manifests = std::vector<std::shared_ptr<const TreeManifest>>;
  /// Frames carry the numbers.
  enum class Rule : std::uint8_t { keeps_nothing, keeps_listed, keeps_unlisted };

  Rule rule = Rule::keeps_nothing;
  std::set<Digest> contents{};
  /// The cluster lacks files of the version that is written, so the directory's own are worth any
  /// effort.
  bool may_be_last_copy = false;
  bool operator==(const TreeGuard&) const = default;

  /// Keeps what only the newer versions have.
  [[nodiscard]] static TreeGuard keeping(const Manifests& newer, const TreeManifest& written);
  /// If the newer versions' files are not known: keeps all that no older version has.
  [[nodiscard]] static TreeGuard keeping_all_but(const Manifests& older,
                                                 const TreeManifest& written);
  /// Stands for a symbolic link, as its sha256 does for a file.
  [[nodiscard]] static Digest content_of_link(std::string_view target);

  [[nodiscard]] bool keeps(const Digest& content) const {
    return rule != Rule::keeps_nothing &&
           contents.contains(content) == (rule == Rule::keeps_listed);
  }

  [[nodiscard]] Bytes encode() const;
  [[nodiscard]] static std::optional<TreeGuard> decode(ByteView bytes);
};

}  // namespace waggle::mirror
