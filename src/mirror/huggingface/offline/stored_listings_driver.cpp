// A listing is whole if the cluster has its files, and no older one offers more.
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
         " " + part + route.plain_revision();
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
  return shared_.is_refused(refusal_name(route, scope));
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
  auto blobs = shared_.versions(name);
  // After a restart of all nodes any holder may have set the name, so it leads only if its time is
  // not known.
  if (const auto latest = named(name);
      latest && std::ranges::count(blobs, *latest, &ListingBlob::root) == 0)
    blobs.insert(blobs.begin(), {*latest});
  std::erase_if(blobs, [this](const ListingBlob& one) { return !exists(one.root); });
  return blobs;
}

std::vector<ListingBlob> StoredListings::find(const HubRoute& route,
                                              const HubCaller& caller) const {
  const std::string scope = caller.scope();
  const auto find_for = [&](const std::string& owner) {
    if (!caller.is_offline && caller.folder.empty()) return find_in(route, owner);
    const auto whole = shared_.versions(name_of(route, owner));
    const auto pin = content::last_pin_of(
        whole, [this](const Digest& root) { return store_.is_available(root); });
    if (pin && caller.is_offline && !is_commit(route.revision)) return std::vector{*pin};
    auto found = find_in(route, owner, caller.folder);
    if (caller.folder.empty()) return found;
    const auto part = shared_.versions(name_of(route, owner, caller.folder));
    if (found.empty() ||
        (!whole.empty() && !part.empty() && whole.front().time_ms > part.front().time_ms))
      std::ranges::copy(find_in(route, owner), std::inserter(found, found.begin()));
    return found;
  };
  auto blobs = find_for(scope);
  // A repository that refuses anonymous callers is public no longer.
  if (blobs.empty() && !is_refused(route, HubCaller().scope())) blobs = find_for(public_scope);
  if (!blobs.empty() && is_refused(route, scope)) blobs.clear();
  if (blobs.empty() && caller.keeps_public_access) blobs = find_for(public_scope);
  if (caller.is_offline && std::ranges::any_of(blobs, &ListingBlob::is_kept))
    std::erase_if(blobs, [](const ListingBlob& one) { return !one.is_kept(); });
  return blobs;
}

bool StoredListings::has_folder(const HubRoute& route, const HubCaller& caller) const {
  return !caller.folder.empty() && (!find_in(route, caller.scope(), caller.folder).empty() ||
                                    !find_in(route, public_scope, caller.folder).empty());
}

boost::asio::awaitable<std::shared_ptr<const StoredListing>> StoredListings::choose(
    std::vector<ListingBlob> blobs, BlobOwner owner, std::string head) {
  const IsAvailable is_available = [this](const Digest& blob) { return store_.is_available(blob); };
  // Reading from a holder that is gone would only cost time.
  const auto is_gone = [&](const ListingBlob& one) { return !is_available(one.root.digest); };
  if (!std::ranges::all_of(blobs, is_gone)) std::erase_if(blobs, is_gone);
  if (blobs.size() == 1) co_return co_await load(blobs.front().root, owner);
  std::string key = head;
  for (const ListingBlob& one : blobs) key += one.root.digest.hex() + (one.is_kept() ? "+" : "");
  if (const auto index = choices_.find(steady_now(), key))
    co_return co_await load(blobs[*index].root, owner);
  for (std::size_t index = 0; !head.empty() && index < blobs.size(); ++index) {
    const auto listing = co_await load(blobs[index].root, owner);
    if (!listing || listing->commit != head) continue;
    if (index == 0 || is_selection(*listing) || !is_complete(*listing, is_available)) break;
    choices_.insert(steady_now(), key, *listing, index);
    co_return listing;
  }
  std::vector<std::shared_ptr<const StoredListing>> listings;
  content::VersionChoice choice(blobs.size());
  while (const auto index = choice.next()) {
    const auto listing = co_await load(blobs[*index].root, owner);
    listings.push_back(listing);
    const content::Holding holding =
        listing ? content::Holding::partial : content::Holding::lacking;
    bool is_whole = listing && is_complete(*listing, is_available);
    for (std::size_t older = *index + 1; is_whole && older < blobs.size() && is_selection(*listing);
         ++older) {
      // An operator's selection outranks what merely lies in a cache.
      if (blobs[*index].is_kept() && !blobs[older].is_kept()) continue;
      const auto other = co_await load(blobs[older].root, owner);
      is_whole = !other || !offers_more(*other, *listing, is_available);
    }
    choice.tell(is_whole ? content::Holding::whole : holding);
  }
  const auto chosen = listings[choice.chosen()];
  if (chosen) choices_.insert(steady_now(), key, *chosen, choice.chosen());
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
  // Anybody can invent tokens, and a public listing is open to them without one.
  const bool is_lasting = has_kept_answers || scope == HubCaller().scope() ||
                          !find_in(route, scope).empty() || !find_in(main, scope).empty() ||
                          !find_in(route, scope, caller.folder).empty();
  shared_.set_refused(refusal_name(route, scope), refuses, is_lasting);
}

void StoredListings::note_public(const HubRoute& route, const HubCaller& caller) {
  for (const std::string& scope : {caller.scope(), HubCaller().scope()}) {
    if (is_refused(route, scope)) shared_.set_refused(refusal_name(route, scope), false, true);
  }
}

Duration StoredListings::take_wait(TimePoint now, TimePoint answered_at, Duration answer_time) {
  if (!failed_at_ || answered_at > *failed_at_ || now - *failed_at_ > outage_known_for)
    return std::clamp<Duration>(2 * answer_time, listing_wait, hub_wait_max);
  if (now - tried_at_ < outage_retry_period) return Duration::zero();
  tried_at_ = now;
  return outage_wait;
}

}  // namespace waggle::mirror
