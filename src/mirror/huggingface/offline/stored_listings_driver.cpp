// A refusal is a name whose size is 1 while it holds.
#include "mirror/huggingface/offline/stored_listings_driver.hpp"

#include <algorithm>
#include <chrono>

namespace waggle::mirror {
namespace {

constexpr std::size_t loaded_listings_max = 8;
constexpr Duration listing_wait = std::chrono::seconds(1);
constexpr Duration outage_wait = std::chrono::milliseconds(100);
constexpr Duration outage_retry_period = std::chrono::seconds(1);
constexpr Duration outage_known_for = std::chrono::minutes(5);

}  // namespace

std::string StoredListings::name_of(const HubRoute& route, const std::string& scope) const {
  return "hf-listing:" + scope + " " + hub_url_ + " " + route.typed_repository() + " " +
         (route.revision.empty() ? "main" : route.revision);
}

std::string StoredListings::refusal_name(const HubRoute& route, const std::string& scope) const {
  return "hf-refused:" + scope + " " + hub_url_ + " " + route.typed_repository();
}

bool StoredListings::is_refused(const HubRoute& route, const std::string& scope) const {
  const auto refusal = shared_.last(refusal_name(route, scope));
  return refusal && refusal->size > 0;
}

std::optional<content::NamedBlob> StoredListings::named(const std::string& name) const {
  auto blob = shared_.last(name);
  if (!blob || blob->size == 0 || blob->size > StoredListing::bytes_max ||
      !store_.known(blob->digest))
    return std::nullopt;
  return blob;
}

std::optional<content::NamedBlob> StoredListings::find(const HubRoute& route,
                                                       const HubCaller& caller) const {
  const std::string scope = caller.scope();
  auto blob = find_in(route, scope);
  // A repository that refuses anonymous callers is public no longer.
  if (!blob && !is_refused(route, HubCaller().scope())) blob = find_in(route, public_scope);
  return blob && !is_refused(route, scope) ? blob : std::nullopt;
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
    return find_in(at, scope) || find_in(at, public_scope);
  };
  if (!was_refused && !has_kept_answers && !has_listing(route) && !has_listing(main)) return;
  shared_.keep(refusal_name(route, scope), {Digest(), refuses ? 1U : 0U, ""},
               content::SharedLookups::Reach::cluster);
}

Duration StoredListings::take_wait(TimePoint now, TimePoint answered_at) {
  if (!failed_at_ || answered_at > *failed_at_ || now - *failed_at_ > outage_known_for)
    return listing_wait;
  if (now - tried_at_ < outage_retry_period) return Duration::zero();
  tried_at_ = now;
  return outage_wait;
}

}  // namespace waggle::mirror
