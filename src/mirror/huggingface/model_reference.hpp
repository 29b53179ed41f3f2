// How users name a Hugging Face repository, and which of its files they want.
#pragma once

#include "mirror/huggingface/hub_route.hpp"

#include <boost/system/result.hpp>

#include <string>
#include <string_view>
#include <vector>

namespace waggle::mirror {

struct ModelError {
  std::string message;      ///< for the user: what is wrong, where, and what to do
  bool is_corrupt = false;  ///< bytes did not match their hash; fetching them again may help
};
/// Read it with `*` and `->`, not with value().
template <typename T>
using ModelResult = boost::system::result<T, ModelError>;

/// All members are plain text, not percent-encoded.
struct ModelReference {
  std::string type = "models";  ///< or "datasets", "spaces", "kernels"
  std::string repository;       ///< "owner/name", or a name alone
  std::string revision = "main";
  std::string path;  ///< of one file or directory; empty: the whole repository
  bool operator==(const ModelReference&) const = default;

  /// True if the text starts with "hf:", or is a URL of huggingface.co or hf.co.
  [[nodiscard]] static bool is_meant(std::string_view typed);
  /// Reads hf:[TYPE/]REPO[@REVISION], hf://[TYPE/]REPO[@REVISION][/PATH] and
  /// https://huggingface.co/[TYPE/]REPO[/tree|blob|resolve|commit/REVISION[/PATH]].
  /// The error does not repeat the text.
  [[nodiscard]] static ModelResult<ModelReference> parse(std::string_view typed);
  /// One spelling for each reference, which parse() reads.
  [[nodiscard]] std::string to_string() const;

  /// Its folder in the cache of huggingface_hub.
  [[nodiscard]] std::string cache_folder() const;

  /// Answers with the commit of the revision.
  [[nodiscard]] HubRoute info_route() const;
  /// Answers with the first page of all files of the commit.
  [[nodiscard]] HubRoute tree_route(std::string_view commit) const;
  [[nodiscard]] HubRoute file_route(std::string_view commit, std::string_view file_path) const;
};

/// The allow_patterns and ignore_patterns of huggingface_hub: Python's fnmatch on the whole path,
/// so `*` also matches "/". A pattern that ends in "/" matches everything in that directory.
struct ModelFilter {
  std::vector<std::string> include;  ///< empty: everything
  std::vector<std::string> exclude;

  [[nodiscard]] bool accepts(std::string_view path) const;
};

/// True for a relative path that stays below its directory: no empty, "." or ".." segment, no
/// backslash and no control character.
[[nodiscard]] bool is_safe_path(std::string_view path);

/// The name in quotes for a message, with control characters as \xNN, and cut if it is long.
[[nodiscard]] std::string quote_name(std::string_view name);

}  // namespace waggle::mirror
