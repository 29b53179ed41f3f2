// A listing is named for the revision that was asked for, and for its commit.
#include "control/sources/models/model_snapshot_driver.hpp"

#include "control/snapshots/snapshots_driver.hpp"
#include "control/sources/models/model_pins.hpp"
#include "mirror/huggingface/hub_document.hpp"

#include <algorithm>
#include <chrono>

namespace waggle::node {
namespace {

constexpr Duration refs_wait_max = std::chrono::seconds(5);
/// Two for each token that has fetched a gated or private snapshot.
constexpr std::size_t listing_names_max = 128;

/// Anybody gets the files that describe a gated model, so these say least about a caller's access.
std::uint64_t weight_as_probe(const SnapshotEntry& file) {
  return file.path.starts_with("README") || file.path.starts_with("LICENSE") ? 0 : file.size + 1;
}

}  // namespace

Snapshot ModelSnapshots::outline(const mirror::StoredListing& listing) const {
  Snapshot snapshot{model_pin(request_.model, listing.commit, request_.options.filter),
                    listing.commit};
  snapshot.scope =
      listing.is_public ? mirror::StoredListings::public_scope : request_.caller.scope();
  return snapshot;
}

boost::asio::awaitable<SnapshotPtr> ModelSnapshots::find_stored(Snapshot outline) const {
  const Snapshots& snapshots = deps_.job.snapshots;
  const SnapshotPtr stored =
      snapshots.newest([&](const Snapshot& other) { return other.pin == outline.pin; });
  if (stored && request_.options.pin && !stored->names.empty()) {
    const std::optional<content::NamedBlob> blob = stored->names.begin()->second;
    const auto listing = co_await load(blob);
    if (listing && lacks_xet_ids(*listing)) {
      const mirror::HubRoute tree = request_.model.tree_route(stored->version);
      const auto page = co_await page_with_xet_ids(&deps_, &request_, tree);
      if (page) co_return nullptr;
    }
  }
  if (!stored || stored->files.empty() || !snapshots.state_of(*stored).has_all_blobs)
    co_return nullptr;
  const auto has_listing = [&](const std::string& folder) {
    return stored->names.contains(
        deps_.hub.listings().name_of(request_.model.info_route(), outline.scope, folder));
  };
  const bool is_listed = has_listing("") || has_listing(request_.caller.folder);
  if (outline.scope == mirror::StoredListings::public_scope)
    co_return stored->scope == outline.scope && (is_listed || stored->names.empty()) ? stored
                                                                                     : nullptr;
  if (!is_listed) co_return nullptr;
  const auto probe = std::ranges::max_element(stored->files, {}, weight_as_probe);
  const mirror::HubRoute route = request_.model.file_route(stored->version, probe->path);
  const auto answer = co_await deps_.hub.describe(route, request_.caller, warm_stall_time_max);
  co_return answer && answer->record.status == 200 && snapshots.state_of(*stored).has_all_blobs
      ? stored
      : nullptr;
}

boost::asio::awaitable<std::optional<std::uint64_t>> ModelSnapshots::time_of(
    std::string commit) const {
  const auto versions = deps_.hub.listings().find(request_.model.info_route(), request_.caller);
  for (const content::HeldVersion& version : versions) {
    const std::optional<content::NamedBlob> root = version.root;
    const auto listing = co_await load(root);
    if (listing && listing->commit == commit && version.time_ms > 0) co_return version.time_ms;
  }
  co_return std::nullopt;
}

boost::asio::awaitable<void> ModelSnapshots::add_refs(ListedModel* listed) const {
  if (request_.model.revision != "main") co_return;
  const mirror::HubRoute route{mirror::HubRoute::Kind::read,
                               request_.model.type,
                               request_.model.repository,
                               {},
                               {},
                               {},
                               "refs"};
  const auto answer = co_await deps_.hub.document(route, request_.caller, refs_wait_max);
  if (!answer || !answer->body || !answer->record.digest) co_return;
  listed->listing.refs = mirror::HubDocument::from_blob(*answer->body).json;
  listed->documents[*answer->record.digest] = answer->body;
}

boost::asio::awaitable<std::shared_ptr<const mirror::StoredListing>> ModelSnapshots::load(
    std::optional<content::NamedBlob> blob) const {
  if (!blob) co_return nullptr;
  const mirror::BlobOwner owner = deps_.hub.owner_of(request_.model.info_route(), request_.caller);
  co_return co_await deps_.hub.listings().load(*blob, owner);
}

boost::asio::awaitable<void> ModelSnapshots::add_stored_files(
    std::string scope, mirror::StoredListing* listing) const {
  const mirror::StoredListings& listings = deps_.hub.listings();
  const auto blob = listings.named(
      listings.name_of(request_.model.info_route().at(listing->commit), scope, listing->folder));
  const auto other = co_await load(blob);
  if (!other) co_return;
  for (auto& [path, entry] : listing->entries) {
    if (const auto found = other->entries.find(path); found != other->entries.end())
      entry.stored = found->second.stored;
  }
}

boost::asio::awaitable<void> ModelSnapshots::announce(SnapshotPtr snapshot) const {
  mirror::StoredListings& listings = deps_.hub.listings();
  const mirror::HubRoute route = request_.model.info_route();
  std::set<std::string> names;
  for (const std::string& folder : {std::string(), request_.caller.folder}) {
    names.insert(listings.name_of(route, snapshot->scope, folder));
    names.insert(listings.name_of(route.at(snapshot->version), snapshot->scope, folder));
  }
  for (const std::string& name : names) {
    const auto value = snapshot->names.find(name);
    auto blob = listings.named(name);
    if (value == snapshot->names.end() || blob == value->second) continue;
    const auto present = co_await load(blob);
    blob = value->second;
    const auto own = co_await load(blob);
    if (!own) continue;
    const auto is_lacking = [&](const auto& other) {
      const auto entry = own->entries.find(other.first);
      return other.second.stored && deps_.job.store.is_available(*other.second.stored) &&
             entry != own->entries.end() && !entry->second.stored;
    };
    if (!present || (request_.options.pin && present->commit != own->commit) ||
        std::ranges::none_of(present->entries, is_lacking))
      listings.rename(name, *blob);
  }
}

mirror::SharedText ModelSnapshots::describe(Snapshot& snapshot,
                                            mirror::StoredListing& listing) const {
  for (const SnapshotEntry& file : snapshot.files) {
    if (const auto entry = listing.entries.find(file.path); entry != listing.entries.end())
      entry->second.stored = file.digest;
  }
  auto blob = std::make_shared<const std::string>(listing.encode());
  if (blob->size() > mirror::StoredListing::bytes_max) return nullptr;
  const content::NamedBlob value{sha256_of(as_bytes(*blob)), blob->size(), ""};
  const SnapshotPtr old = deps_.job.snapshots.find(snapshot.id());
  if (old && old->scope != mirror::StoredListings::public_scope &&
      old->names.size() < listing_names_max) {
    // Other tokens keep the listing of their own files.
    snapshot.names = old->names;
    for (const auto& [name, kept] : old->names) {
      const bool is_listed =
          std::ranges::count(snapshot.parts, kept.digest, &SnapshotEntry::digest) > 0;
      if (!is_listed && kept != value && deps_.job.storage_of(kept.digest) == BlobStorage::complete)
        snapshot.parts.push_back({"", kept.size, kept.digest});
    }
  }
  const mirror::HubRoute route = request_.model.info_route();
  for (const mirror::HubRoute& named : {route, route.at(listing.commit)})
    snapshot.names[deps_.hub.listings().name_of(named, snapshot.scope, listing.folder)] = value;
  snapshot.parts.push_back({"", value.size, value.digest});
  return blob;
}

}  // namespace waggle::node
