// What huggingface_hub keeps for a user: the token, and the cache with its blobs, snapshots and
// refs. Source: its pages "Environment variables" and "Understand caching".
#pragma once

#include "mirror/huggingface/model_listing.hpp"
#include "mirror/huggingface/model_reference.hpp"
#include "trees/file_error.hpp"

#include <span>
#include <string>

namespace waggle::cli {

/// HF_TOKEN, else the file of `hf auth login`; empty if there is none. Errors never show the token.
[[nodiscard]] mirror::FileResult<std::string> read_hub_token();

/// One repository's folder in the cache.
class HubCacheFolder {
 public:
  /// Creates the folder in the cache that the environment names.
  [[nodiscard]] static mirror::FileResult<HubCacheFolder> create(
      const mirror::ModelReference& model);

  /// Holds each file under its hash.
  [[nodiscard]] std::string blobs() const { return path_ + "/blobs"; }
  [[nodiscard]] std::string snapshot(const std::string& commit) const {
    return path_ + "/snapshots/" + commit;
  }
  /// Links the files into the commit's snapshot, and then points the revision at it.
  /// @pre the blobs are in place
  [[nodiscard]] mirror::FileResult<void> link(const std::string& revision,
                                              const std::string& commit,
                                              std::span<const mirror::TreeFile> files) const;

 private:
  HubCacheFolder() = default;
  [[nodiscard]] mirror::FileResult<void> write_ref(const std::string& revision,
                                                   const std::string& commit) const;

  std::string path_;
};

}  // namespace waggle::cli
