// The info at the revision, then every page of the tree at its commit.
#include "control/sources/models/model_job_driver.hpp"

#include "base/io/async_driver.hpp"
#include "mirror/huggingface/hub_document.hpp"
#include "mirror/huggingface/hub_text.hpp"
#include "node/core/core_loop_driver.hpp"
#include "trees/file_error.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace waggle::node {
namespace {

namespace asio = boost::asio;

constexpr Duration model_index_wait_max = std::chrono::seconds(15);
/// After all nodes have restarted, a node may be ready before the holders have named their stored
/// listings again. For this long after its start, it waits for one if the Hub is down.
constexpr Duration listings_arrive_within = std::chrono::seconds(20);
constexpr Duration stored_listing_wait_max = std::chrono::seconds(5);

/// @return whether a listing has arrived
asio::awaitable<bool> wait_for_stored_listing(const ModelJobDeps* deps,
                                              const ModelRequest* request) {
  CoreLoop& core = deps->job.core;
  const bool is_alone = core.distributor().gossip().registrar_candidates().size() <= 1;
  const TimePoint deadline =
      std::min(core.now() + stored_listing_wait_max, TimePoint(listings_arrive_within));
  const auto has_arrived = [&] {
    return !deps->hub.listings().find(request->model.info_route(), request->caller).empty();
  };
  co_return co_await core.waits().until(has_arrived, is_alone ? Duration() : deadline - core.now());
}

constexpr Duration xet_ids_wait_max = std::chrono::seconds(3);

bool page_lacks_xet_ids(const std::string& body) {
  mirror::StoredListing page;
  page.add_page(mirror::HubDocument::from_blob(body).json);
  return lacks_xet_ids(page);
}

asio::awaitable<mirror::FileResult<mirror::HubDocument>> read_model_document(
    const ModelJobDeps* deps, const ModelRequest* request, mirror::HubRoute route,
    ListedModel* listed) {
  const bool is_info = route.kind == mirror::HubRoute::Kind::info;
  auto asking = is_info ? deps->hub.current_info(route, request->caller, warm_stall_time_max,
                                                 request->options.asks_afresh)
                        : deps->hub.document(route, request->caller, warm_stall_time_max);
  auto answer = co_await std::move(asking);
  const bool is_kept = answer && answer->body && !answer->is_last_known &&
                       answer->source != content::Source::upstream;
  if (!is_info && request->options.pin && is_kept && page_lacks_xet_ids(*answer->body)) {
    const auto newer = co_await page_with_xet_ids(deps, request, route);
    if (newer) answer = *newer;
  }
  bool is_stored = true;
  if (!answer) is_stored = co_await wait_for_stored_listing(deps, request);
  if (!answer && is_stored)
    answer = co_await deps->hub.document(route, request->caller, warm_stall_time_max);
  listed->trouble = hub_trouble(answer, route, *deps, request->caller);
  std::string problem = listed->trouble ? listed->trouble->problem : "";
  listed->lacks_folder = answer && answer->record.status == 404;
  if (answer && is_info) {
    listed->is_last_known = answer->is_last_known && !mirror::is_commit(route.revision);
    listed->is_not_found =
        answer->record.status == 404 || answer->record.error_code == "RepoNotFound";
  }
  if (!is_stored && !request->caller.is_offline)
    problem +=
        "; without the Hub, a node must have warmed this revision, with the same token if it "
        "is gated or private";
  if (!problem.empty()) co_return mirror::FileError{problem};
  listed->documents[answer->record.digest.value()] = answer->body;
  co_return mirror::HubDocument::from_blob(*answer->body);
}

/// The first page of the caller's folder, or of its parent if it names a file.
asio::awaitable<mirror::FileResult<mirror::HubDocument>> read_folder_page(
    const ModelJobDeps* deps, const ModelRequest* request, ListedModel* listed) {
  std::string folder = listed->listing.folder = request->caller.folder;
  mirror::HubRoute route = request->model.tree_route(listed->listing.commit);
  route.path = request->model.file_route({}, folder).path;
  auto page = co_await read_model_document(deps, request, route, listed);
  if (listed->lacks_folder) {
    folder.resize(folder.find('/') == std::string::npos ? 0 : folder.rfind('/'));
    route.path = request->model.file_route({}, folder).path;
    route.query.clear();
    page = co_await read_model_document(deps, request, route, listed);
  }
  listed->is_not_found = listed->lacks_folder;
  if (!folder.empty()) listed->listing.entries[folder].is_directory = true;
  co_return page;
}

/// A tree of one page costs no more than a folder of it, and can answer all clients in an outage.
asio::awaitable<mirror::FileResult<mirror::HubDocument>> read_first_page(
    const ModelJobDeps* deps, const ModelRequest* request, ListedModel* listed) {
  const mirror::HubRoute route = request->model.tree_route(listed->listing.commit);
  if (!deps->hub.listings().has_folder(route, request->caller)) {
    ModelRequest whole = *request;
    whole.caller.folder.clear();
    auto page = co_await read_model_document(deps, &whole, route, listed);
    if (!page || page->next_page.empty() || request->caller.folder.empty()) co_return page;
  }
  co_return co_await read_folder_page(deps, request, listed);
}

/// The cache knows git files by their sha256, which the listing lacks.
asio::awaitable<void> find_git_files(const ModelJobDeps* deps, const ListedModel* listed,
                                     std::set<Digest>* blobs) {
  std::set<std::string> hashes;
  std::set<std::uint64_t> sizes;
  for (const mirror::TreeFile& file : listed->files) {
    if (file.digest() || file.size > mirror::hub_git_file_bytes_max) continue;
    hashes.insert(file.hub_id());
    sizes.insert(file.size);
  }
  std::vector<content::NamedBlob> candidates;
  for (const auto& [key, copy] : deps->job.core.inventory().catalog().copies()) {
    if (!key.origin && sizes.contains(copy.size)) candidates.push_back({key.digest, copy.size, ""});
  }
  const mirror::BlobOwner owner{content::Protocol::huggingface};
  for (const content::NamedBlob& name : candidates) {
    const auto blob = co_await mirror::read_small_blob(&deps->job.store, owner, name, false);
    if (blob && (hashes.contains(mirror::git_sha1_of(*blob->bytes)) ||
                 hashes.contains(mirror::git_sha256_of(*blob->bytes)) ||
                 hashes.contains(mirror::plain_sha1_of(*blob->bytes))))
      blobs->insert(name.digest);
  }
}

}  // namespace

asio::awaitable<std::string> resolve_model(const ModelJobDeps* deps, const ModelRequest* request,
                                           ListedModel* listed) {
  const auto is_ready = [deps] { return deps->job.store.ready(); };
  co_await deps->job.core.waits().until(is_ready, model_index_wait_max);
  mirror::HubRoute route = request->model.info_route();
  if (!request->options.order.version.empty()) route = route.at(request->options.order.version);
  const auto info = co_await read_model_document(deps, request, route, listed);
  if (!info) co_return info.error().message;
  const auto commit = mirror::parse_model_commit(info->json);
  if (!commit) co_return commit.error().message;
  const auto json = mirror::clean_hub_json(info->json);
  listed->listing.commit = *commit;
  listed->listing.info = info->json;
  listed->listing.is_public = json && json->is_public.value_or(false);
  co_return "";
}

bool lacks_xet_ids(const mirror::StoredListing& listing) {
  bool has_lfs_file = false;
  for (const auto& [path, entry] : listing.entries) {
    if (!entry.xet_id.empty()) return false;
    has_lfs_file = has_lfs_file || !entry.lfs_oid.empty();
  }
  return has_lfs_file;
}

asio::awaitable<std::optional<mirror::HubAnswer>> page_with_xet_ids(const ModelJobDeps* deps,
                                                                    const ModelRequest* request,
                                                                    mirror::HubRoute route) {
  if (request->caller.is_offline) co_return std::nullopt;
  const auto page = co_await deps->hub.refresh(route, request->caller, xet_ids_wait_max);
  if (!page || !page->body || page->record.status != 200 || page_lacks_xet_ids(*page->body))
    co_return std::nullopt;
  co_return *page;
}

asio::awaitable<std::string> list_model_files(const ModelJobDeps* deps, const ModelRequest* request,
                                              ListedModel* listed) {
  mirror::ModelListing selection(request->options.filter, request->model.path);
  auto page = co_await read_first_page(deps, request, listed);
  for (;;) {
    if (!page) co_return page.error().message;
    if (const auto added = selection.add_page(page->json); !added) co_return added.error().message;
    if (listed->listing.entries.size() < mirror::model_files_max)
      listed->listing.add_page(page->json);
    if (page->next_page.empty()) break;
    const mirror::HubRoute route = mirror::parse_hub_route("GET", page->next_page);
    if (route.kind != mirror::HubRoute::Kind::tree)
      co_return "the Hub's link to the next page of files leads elsewhere";
    page = co_await read_model_document(deps, request, route, listed);
  }
  auto files = selection.files();
  if (!files) {
    listed->trouble = Trouble(files.error().message, FailureCause::not_found);
    co_return files.error().message;
  }
  listed->files = std::move(*files);
  co_return "";
}

asio::awaitable<std::string> find_model_blobs(ModelJobDeps deps, ModelRequest request,
                                              std::set<Digest>* blobs, std::string* commit) {
  ListedModel listed;
  std::string problem = co_await resolve_model(&deps, &request, &listed);
  if (problem.empty()) problem = co_await list_model_files(&deps, &request, &listed);
  if (!problem.empty()) co_return problem;
  *commit = listed.listing.commit;
  for (const mirror::TreeFile& file : listed.files) {
    if (file.hash.empty())
      co_return "the Hub names this model's files only for a token with access";
    if (const auto digest = file.digest()) blobs->insert(*digest);
  }
  const mirror::BlobOwner owner{content::Protocol::huggingface};
  const cache::Catalog& catalog = deps.job.core.inventory().catalog();
  for (const auto& document : listed.documents) {
    // The listing may have stored it just now, and a download under way cannot be deleted.
    co_await mirror::store_small_blob(&deps.job.store, owner, document.second, document.first);
    const auto is_stored = [&] { return !catalog.is_being_downloaded(document.first); };
    co_await deps.job.core.waits().until(is_stored, warm_stall_time_max);
    blobs->insert(document.first);
  }
  co_await find_git_files(&deps, &listed, blobs);
  co_return "";
}

Trouble unpinned_file() { return {std::string(unpinned_problem), Trouble::Retry::later}; }

JobOutcome hub_trouble(const Result<mirror::HubAnswer>& answer, const mirror::HubRoute& route,
                       const ModelJobDeps& deps, const mirror::HubCaller& caller) {
  const mirror::HubEndpoint& hub = deps.hub.endpoint();
  if (!answer && caller.is_offline) return unpinned_file();
  if (!answer)
    return Trouble(hub.url() + ": " + answer.error().message(), cause_of(answer.error()),
                   retry_after_origin(answer.error()));
  const unsigned status = answer->record.status;
  if (status == 200) return std::nullopt;
  Trouble trouble(mirror::hub_refusal_message(answer->record, route), cause_of_status(status));
  if (status == 429 || status >= 500) trouble.retry = Trouble::Retry::passing;
  if (status == 429) trouble.pause = hub.pause_left(caller.quota_of(route.target()));
  if (caller.authorization.empty() && (status == 401 || status == 403)) {
    trouble.problem += caller.is_clients ? "; no HF_TOKEN was given"
                                         : "; this node has no token in huggingface.token_file";
  }
  return trouble;
}

}  // namespace waggle::node
