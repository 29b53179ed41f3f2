// What a request target of the Hugging Face Hub means. All parts stay percent-encoded, in one
// spelling, so that equal requests get equal names on all nodes.
#pragma once

#include "base/text.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace waggle::mirror {

struct HubRoute {
  enum class Kind : std::uint8_t {
    file,   ///< /REPO/resolve/REVISION/PATH
    info,   ///< /api/TYPE/REPO[/revision/REVISION]
    tree,   ///< /api/TYPE/REPO/tree/REVISION[/PATH]
    read,   ///< another call that only reads a repository; proxied
    other,  ///< proxied
  };
  Kind kind = Kind::other;
  std::string type = "models";  ///< or "datasets", "spaces", "kernels"
  std::string repository;       ///< "owner/name", or a name alone
  std::string revision;         ///< empty in an `info` about the default branch
  std::string path;
  std::string query;   ///< of `info` and `tree`, without "?"
  std::string call{};  ///< of `read`: "refs", "paths-info", "commits", "auth-check" or "raw"

  /// The path and query to send to the Hub. @pre kind is file, info or tree, or call is "refs"
  [[nodiscard]] std::string target() const;
  /// "hf:[TYPE/]REPO[/FILE]", decoded, as users write it.
  [[nodiscard]] std::string display_name() const;
  /// The same route at another revision.
  [[nodiscard]] HubRoute at(std::string_view other_revision) const;
  /// The revision in one spelling: "main" also for HEAD, for its full ref and for none.
  [[nodiscard]] std::string plain_revision() const;
  /// "TYPE/REPO", for names and logs.
  [[nodiscard]] std::string typed_repository() const { return type + "/" + repository; }
};

/// Every kind but `other` only reads, and may get the node's token. A target that a server could
/// take for another call is therefore `other`, such as one with a dot segment or an empty one.
[[nodiscard]] HubRoute parse_hub_route(std::string_view method, std::string_view target);

/// The target with one slash at its start. An HF_ENDPOINT that ends in a slash adds another.
[[nodiscard]] std::string without_extra_slashes(std::string_view target);

/// True if a query or body has the field `_method`, by which web frameworks replace the method.
[[nodiscard]] bool overrides_method(std::string_view fields);

/// Of a git repository with SHA-1 or with SHA-256.
[[nodiscard]] inline bool is_commit(std::string_view revision) {
  return is_lower_hex(revision, 40) || is_lower_hex(revision, 64);
}

}  // namespace waggle::mirror
