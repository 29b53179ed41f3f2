// `waggle warm`, `unpin` and `rm` for Hugging Face repositories: what these jobs use, and the
// listing that they begin with.
#pragma once

#include "cache/io/store_driver.hpp"
#include "control/jobs/job_driver.hpp"
#include "control/jobs/warm_directory.hpp"
#include "mirror/huggingface/hub_client_driver.hpp"
#include "mirror/huggingface/model_listing.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace waggle::node {

struct ModelJobDeps {
  JobDeps job;
  mirror::HubClient& hub;
  std::function<cache::BlobHandle(const Digest&)> open;  ///< null if the blob is not complete here
  std::function<void(const Digest&, const cache::BlobFile&)> report_corrupt;
  std::function<bool(const Digest&)> is_downloading;
  /// The complete blobs in waggle's own store, by size.
  std::function<std::multimap<std::uint64_t, Digest>()> cached_blobs;
  /// Deletes this node's copies of a blob, and adds their bytes or the problem to the progress.
  std::function<void(const Digest&, JobProgress&)> remove;
};

struct ModelRequest {
  mirror::ModelReference model;
  mirror::ModelFilter filter;
  mirror::HubCaller caller;
  bool pin = false;
  std::optional<WarmDirectory> to{};
};

struct ModelSnapshot {
  std::string commit;
  std::vector<mirror::ModelFile> files;
  /// The Hub's answers that the list was read from, as the cluster stores them.
  std::map<Digest, mirror::SharedText> documents;
};

/// Asks what huggingface_hub's snapshot_download asks, so that the cluster can answer the same
/// questions later without the Hub. Waits a while for the content index of a node that has just
/// started. @param deps, request  must outlive the coroutine
[[nodiscard]] boost::asio::awaitable<mirror::ModelResult<ModelSnapshot>> list_model(
    const ModelJobDeps* deps, const ModelRequest* request);

/// Why an answer of the Hub is of no use; empty for a 200.
[[nodiscard]] std::string hub_problem(const Result<mirror::HubAnswer>& answer,
                                      const mirror::HubRoute& route, const ModelJobDeps& deps,
                                      const mirror::HubCaller& caller);

/// A pin covers the files and the documents. Once all are here it replaces the pins of the same
/// name at other commits; a job that fails leaves the pins as they were.
[[nodiscard]] std::shared_ptr<CacheJob> make_model_warm(const ModelJobDeps& deps,
                                                        ModelRequest request,
                                                        std::shared_ptr<JobProgress> progress);

/// Unpins the model and deletes its files and documents, except those that another pin holds.
[[nodiscard]] std::shared_ptr<CacheJob> make_model_removal(const ModelJobDeps& deps,
                                                           ModelRequest request,
                                                           std::shared_ptr<JobProgress> progress);

/// Needs no Hub. Ends `progress`, whose size is that of the blobs that lost their last pin.
void unpin_model(const JobDeps& deps, const mirror::ModelReference& model,
                 std::shared_ptr<JobProgress> progress);

}  // namespace waggle::node
