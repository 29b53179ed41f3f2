// A client has usually got the id from this node. Otherwise the tree is read page by page.
#include "mirror/huggingface/xet/xet_files_driver.hpp"

#include "base/io/async_driver.hpp"
#include "base/text.hpp"
#include "mirror/huggingface/hub_document.hpp"
#include "mirror/huggingface/hub_reply_driver.hpp"
#include "mirror/huggingface/model_reference.hpp"

#include <utility>

namespace waggle::mirror {

namespace {

namespace asio = boost::asio;

std::string xet_hint_key(const HubRoute& repository, const std::string& id) {
  return repository.typed_repository() + " " + repository.revision + " " + id;
}

}  // namespace

void XetFiles::remember(const HubRoute& repository, const std::string& id, Hint hint) {
  if (hints_.size() >= remembered_min) older_hints_ = std::exchange(hints_, {});
  hints_[xet_hint_key(repository, id)] = std::move(hint);
}

void XetFiles::note_page(const HubRoute& route, std::string_view json) {
  note_entries(route, json);
}

bool XetFiles::note_entries(const HubRoute& route, std::string_view json) {
  StoredListing page;
  page.add_page(json);
  bool has_all_ids = true;
  bool has_cached_probe = false;
  for (const auto& [path, entry] : page.entries) {
    if (entry.is_directory || (entry.lfs_oid.empty() && !entry.oid.empty())) continue;
    const Hint hint{route.revision, path, entry.lfs_oid};
    has_all_ids = has_all_ids && !entry.xet_id.empty();
    if (!entry.xet_id.empty()) remember(route, entry.xet_id, hint);
    // Anybody gets the files that describe a gated model.
    if (has_cached_probe || path.starts_with("README") || path.starts_with("LICENSE")) continue;
    // The cluster can describe a cached file in an outage too.
    const auto digest = Digest::parse("sha256:" + entry.lfs_oid);
    has_cached_probe = digest && store_.is_available(*digest);
    if (has_cached_probe || !hints_.contains(xet_hint_key(route, ""))) remember(route, "", hint);
  }
  return has_all_ids;
}

void XetFiles::note_file(const HubRoute& file, const HubRecord& described) {
  const Hint hint{file.revision, percent_decoded(file.path), described.entity_tag()};
  remember(file, described.xet_id.value_or(""), hint);
  remember(file, "", hint);
}

bool XetFiles::may_refresh(const HubRoute& route) {
  if (refreshed_.size() >= remembered_min) refreshed_.clear();
  return refreshed_.insert(route.target()).second;
}

asio::awaitable<std::optional<XetFiles::Found>> XetFiles::follow_hint(HubRoute repository,
                                                                      HubCaller caller,
                                                                      std::string id) {
  const std::string key = xet_hint_key(repository, id);
  const auto& hints = hints_.contains(key) ? hints_ : older_hints_;
  if (!hints.contains(key)) co_return std::nullopt;
  Hint hint = hints.at(key);
  const ModelReference model{repository.type, repository.repository, {}, {}};
  const HubRoute file = model.file_route(hint.revision, hint.path);
  const auto described = co_await hub_.describe(file, caller, hub_patience);
  if (described && described->record.is_about_content()) {
    const HubRecord& record = described->record;
    // A branch may have moved since the hint.
    const bool is_same = id.empty() || record.xet_id == id ||
                         (!hint.sha256.empty() && record.entity_tag() == hint.sha256);
    if (record.status != 200 || !is_same || record.commit.empty()) co_return std::nullopt;
    hint.revision = record.commit;
    remember(repository, id, hint);
  }
  co_return Found{file.at(hint.revision), described};
}

asio::awaitable<std::optional<XetFiles::Found>> XetFiles::find(HubRoute repository,
                                                               HubCaller caller, std::string id) {
  auto found = co_await follow_hint(repository, caller, id);
  const auto is_final = [&] { return found && (found->described || !id.empty()); };
  const ModelReference model{repository.type, repository.repository, {}, {}};
  const TimePoint deadline = steady_now() + search_time_max;
  std::set<std::string> seen;
  for (HubRoute route = model.tree_route(repository.revision);
       !is_final() && route.kind == HubRoute::Kind::tree && steady_now() < deadline &&
       seen.insert(route.target()).second;) {
    auto page = co_await hub_.document(route, caller, hub_patience);
    if (!page || !page->body) break;
    const HubDocument document = HubDocument::from_blob(*page->body);
    if (!note_entries(repository, document.json) && !id.empty() && !page->is_last_known &&
        !refreshed_.contains(route.target())) {
      page = co_await hub_.refresh(route, caller, search_time_max);
      // Only now, because the plans of other files need the same answer.
      if (page) static_cast<void>(may_refresh(route));
      if (page && page->body) note_entries(repository, HubDocument::from_blob(*page->body).json);
    }
    found = co_await follow_hint(repository, caller, id);
    route = parse_hub_route("GET", document.next_page);
  }
  co_return found;
}

}  // namespace waggle::mirror
