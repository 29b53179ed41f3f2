// `waggle warm` and `rm` for Hugging Face repositories: what these jobs use, and the listing that
// they begin with.
#pragma once

#include "cache/io/store_driver.hpp"
#include "content/blob_writer.hpp"
#include "control/engine/job_driver.hpp"
#include "control/engine/job_source_driver.hpp"
#include "mirror/huggingface/hub_client_driver.hpp"
#include "mirror/huggingface/model_listing.hpp"

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace waggle::node {

struct ModelJobDeps {
  JobDeps job;
  mirror::HubClient& hub;
};

struct ModelRequest {
  mirror::ModelReference model;
  mirror::HubCaller caller;
  WarmOptions options;
  bool is_further = false;  ///< it is named by --with
  std::string from{};       ///< see ModelImport
};

struct ListedModel {
  mirror::StoredListing listing;        ///< the commit and all its entries
  std::vector<mirror::TreeFile> files;  ///< the selected ones
  /// The Hub's answers that the list was read from, as the cluster stores them.
  std::map<Digest, mirror::SharedText> documents;
  bool is_last_known = false;  ///< the Hub has not confirmed the commit
  bool is_not_found = false;
  bool lacks_folder = false;  ///< by the Hub's last answer
  JobOutcome trouble;         ///< likewise
};

// These two ask what huggingface_hub's snapshot_download asks, so that the cluster shares the
// answers. Each returns the problem, or empty. Their arguments must outlive the coroutine.
/// Finds the commit. Waits a while for the content index of a node that has just started.
[[nodiscard]] boost::asio::awaitable<std::string> resolve_model(const ModelJobDeps* deps,
                                                                const ModelRequest* request,
                                                                ListedModel* listed);
/// Releases up to 0.4.0 have kept listings without xet ids, which some clients need in an outage.
[[nodiscard]] bool lacks_xet_ids(const mirror::StoredListing& listing);
/// The Hub's current page of a tree; nullopt unless it comes soon and has xet ids.
[[nodiscard]] boost::asio::awaitable<std::optional<mirror::HubAnswer>> page_with_xet_ids(
    const ModelJobDeps* deps, const ModelRequest* request, mirror::HubRoute route);
/// @pre resolve_model() has succeeded
[[nodiscard]] boost::asio::awaitable<std::string> list_model_files(const ModelJobDeps* deps,
                                                                   const ModelRequest* request,
                                                                   ListedModel* listed);

/// With --offline, no node is known to have a file. It is tried again, because the index gets the
/// blobs of a member up to 2 s after that member has returned.
[[nodiscard]] Trouble unpinned_file();

/// Why an answer of the Hub is of no use; nullopt for a 200.
[[nodiscard]] JobOutcome hub_trouble(const Result<mirror::HubAnswer>& answer,
                                     const mirror::HubRoute& route, const ModelJobDeps& deps,
                                     const mirror::HubCaller& caller);

/// Adds the blobs of the revision's files and documents to `blobs`, by the Hub's listing.
/// @return why they may be incomplete, or empty
[[nodiscard]] boost::asio::awaitable<std::string> find_model_blobs(ModelJobDeps deps,
                                                                   ModelRequest request,
                                                                   std::set<Digest>* blobs,
                                                                   std::string* commit);

/// A pin covers the files, the documents and the stored listing. It replaces the pins of the same
/// name at other commits.
[[nodiscard]] std::unique_ptr<JobSource> make_model_source(const JobContext& job,
                                                           mirror::HubClient& hub,
                                                           ModelRequest request);

}  // namespace waggle::node
