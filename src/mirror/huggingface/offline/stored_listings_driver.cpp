// A refusal is a name whose size is 1 while it holds.
#include "mirror/huggingface/offline/stored_listings_driver.hpp"

#include "base/io/async_driver.hpp"

#include <algorithm>
#include <chrono>

namespace waggle::mirror {
namespace {

constexpr std::string_view listing_prefix = "hf-listing:";
constexpr const char* refusal_prefix = "hf-refused:";
constexpr std::size_t loaded_listings_max = 8;
constexpr Duration listing_wait = std::chrono::seconds(1);
constexpr Duration outage_wait = std::chrono::milliseconds(100);
constexpr Duration outage_retry_period = std::chrono::seconds(1);
constexpr Duration outage_known_for = std::chrono::minutes(5);

}  // namespace

std::string StoredListings::name_of(const HubRoute& route, const std::string& scope,
                                    const std::string& folder) const {
  // No revision has a colon.
  const std::string part = folder.empty() ? "" : sha256_of(as_bytes(folder)).hex() + ":";
  return std::string(listing_prefix) + scope + " " + hub_url_ + " " + route.typed_repository() +
         " " + part + (route.revision.empty() ? "main" : route.revision);
}

std::string StoredListings::refusal_name(const HubRoute& route, const std::string& scope) const {
  return refusal_prefix + scope + " " + hub_url_ + " " + route.typed_repository();
}

std::string StoredListings::refusal_name_for(const std::string& listing_name) {
  const std::size_t scope_end = listing_name.find(' ');
  if (!listing_name.starts_with(listing_prefix) || scope_end == std::string::npos) return "";
  const std::string scope =
      listing_name.substr(listing_prefix.size(), scope_end - listing_prefix.size());
  return refusal_prefix + (scope == public_scope ? HubCaller().scope() : scope) +
         listing_name.substr(scope_end, listing_name.rfind(' ') - scope_end);
}

bool StoredListings::is_refused(const HubRoute& route, const std::string& scope) const {
  const auto refusal = shared_.last(refusal_name(route, scope));
  return refusal && refusal->size > 0;
}

bool StoredListings::exists(const content::NamedBlob& blob) const {
  return blob.size > 0 && blob.size <= StoredListing::bytes_max && store_.known(blob.digest);
}

std::optional<content::NamedBlob> StoredListings::named(const std::string& name) const {
  const auto blob = shared_.last(name);
  return blob && exists(*blob) ? blob : std::nullopt;
}

std::vector<ListingBlob> StoredListings::find_in(const HubRoute& route, const std::string& scope,
                                                 const std::string& folder) const {
  const std::string name = name_of(route, scope, folder);
  const auto latest = named(name);
  const auto pinned = shared_.pinned(name);
  std::vector<ListingBlob> blobs;
  if (latest) blobs.push_back({*latest, std::ranges::count(pinned, *latest) > 0});
  for (const content::NamedBlob& blob : pinned) {
    if (blob != latest && exists(blob)) blobs.push_back({blob, true});
  }
  return blobs;
}

std::vector<ListingBlob> StoredListings::find(const HubRoute& route,
                                              const HubCaller& caller) const {
  const std::string scope = caller.scope();
  const auto find_for = [&](const std::string& owner) {
    const auto pin = caller.is_offline ? named(last_pin_name(name_of(route, owner))) : std::nullopt;
    if (pin && store_.is_available(pin->digest)) return std::vector<ListingBlob>{{*pin, true}};
    auto found = find_in(route, owner, caller.folder);
    return found.empty() && !caller.folder.empty() ? find_in(route, owner) : found;
  };
  auto blobs = find_for(scope);
  // A repository that refuses anonymous callers is public no longer.
  if (blobs.empty() && !is_refused(route, HubCaller().scope())) blobs = find_for(public_scope);
  if (!blobs.empty() && is_refused(route, scope)) blobs.clear();
  if (blobs.empty() && caller.keeps_public_access) blobs = find_for(public_scope);
  if (caller.is_offline && std::ranges::any_of(blobs, &ListingBlob::is_pinned))
    std::erase_if(blobs, [](const ListingBlob& one) { return !one.is_pinned; });
  return blobs;
}

bool StoredListings::has_folder(const HubRoute& route, const HubCaller& caller) const {
  return !caller.folder.empty() && (!find_in(route, caller.scope(), caller.folder).empty() ||
                                    !find_in(route, public_scope, caller.folder).empty());
}

boost::asio::awaitable<std::shared_ptr<const StoredListing>> StoredListings::choose(
    std::vector<ListingBlob> blobs, BlobOwner owner) {
  const IsAvailable is_available = [this](const Digest& blob) { return store_.is_available(blob); };
  // Reading from a holder that is gone would only cost time.
  const auto is_gone = [&](const ListingBlob& one) { return !is_available(one.blob.digest); };
  if (!std::ranges::all_of(blobs, is_gone)) std::erase_if(blobs, is_gone);
  if (blobs.size() == 1) co_return co_await load(blobs.front().blob, owner);
  std::string key;
  for (const ListingBlob& one : blobs) key += one.blob.digest.hex() + (one.is_pinned ? "+" : "");
  if (const auto index = choices_.find(steady_now(), key))
    co_return co_await load(blobs[*index].blob, owner);
  std::shared_ptr<const StoredListing> chosen;
  std::size_t chosen_index = 0;
  for (std::size_t index = 0; index < blobs.size(); ++index) {
    const auto listing = co_await load(blobs[index].blob, owner);
    if (!listing) continue;
    if (!chosen || offers_more(*listing, *chosen, is_available)) {
      chosen = listing;
      chosen_index = index;
    }
    // An intact pin outranks older ones, whatever they offer.
    if (blobs[index].is_pinned && listing->commit == chosen->commit &&
        is_complete(*chosen, is_available))
      break;
  }
  if (chosen) choices_.insert(steady_now(), key, *chosen, chosen_index);
  co_return chosen;
}

boost::asio::awaitable<std::shared_ptr<const StoredListing>> StoredListings::load(
    content::NamedBlob blob, BlobOwner owner) {
  const auto find_loaded = [&] {
    const auto found = std::ranges::find_if(
        loaded_, [&](const auto& entry) { return entry.first == blob.digest; });
    return found == loaded_.end() ? nullptr : found->second;
  };
  if (auto listing = find_loaded()) co_return listing;
  const auto read = co_await read_small_blob(&store_, std::move(owner), blob, false);
  if (auto listing = find_loaded()) co_return listing;
  auto listing = read ? StoredListing::decode(*read->bytes) : std::nullopt;
  if (!listing) co_return nullptr;
  if (loaded_.size() == loaded_listings_max) loaded_.pop_front();
  loaded_.emplace_back(blob.digest, std::make_shared<const StoredListing>(*std::move(listing)));
  co_return loaded_.back().second;
}

void StoredListings::note_answer(const HubRoute& route, const HubCaller& caller,
                                 const HubRecord& record, bool has_kept_answers) {
  const std::string scope = caller.scope();
  const bool refuses =
      record.status == 401 || record.status == 403 || record.error_code == "RepoNotFound";
  // Anybody gets the files that describe a gated model.
  const bool allows = route.kind == HubRoute::Kind::file && record.status == 200 &&
                      !route.path.starts_with("README") && !route.path.starts_with("LICENSE");
  const bool was_refused = is_refused(route, scope);
  if (was_refused ? !allows : !refuses) return;
  const HubRoute main = route.at("main");
  const auto has_listing = [&](const HubRoute& at) {
    return !find_in(at, scope).empty() || !find_in(at, public_scope).empty() ||
           has_folder(at, caller);
  };
  if (!was_refused && !has_kept_answers && !has_listing(route) && !has_listing(main)) return;
  shared_.keep(refusal_name(route, scope), {Digest(), refuses ? 1U : 0U, ""},
               content::SharedLookups::Reach::cluster);
}

void StoredListings::note_public(const HubRoute& route, const HubCaller& caller) {
  for (const std::string& scope : {caller.scope(), HubCaller().scope()}) {
    if (is_refused(route, scope))
      shared_.keep(refusal_name(route, scope), {Digest(), 0, ""},
                   content::SharedLookups::Reach::cluster);
  }
}

Duration StoredListings::take_wait(TimePoint now, TimePoint answered_at) {
  if (!failed_at_ || answered_at > *failed_at_ || now - *failed_at_ > outage_known_for)
    return listing_wait;
  if (now - tried_at_ < outage_retry_period) return Duration::zero();
  tried_at_ = now;
  return outage_wait;
}

}  // namespace waggle::mirror
