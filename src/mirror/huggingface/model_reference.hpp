// How users name a Hugging Face repository.
#pragma once

#include "mirror/huggingface/hub_route.hpp"
#include "trees/file_error.hpp"

#include <string>
#include <string_view>

namespace waggle::mirror {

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
  [[nodiscard]] static FileResult<ModelReference> parse(std::string_view typed);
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

}  // namespace waggle::mirror
