// A page is a record, and content::Freshness decides whether it may be served.
#include "objects/api/backed_listings_driver.hpp"

#include "base/io/async_driver.hpp"
#include "base/text.hpp"
#include "content/segments/shared_objects_driver.hpp"
#include "objects/api/object_reads_driver.hpp"
#include "objects/api/store_sources_driver.hpp"
#include "objects/s3/conditions.hpp"
#include "objects/s3/listing.hpp"
#include "objects/s3/offline_listing.hpp"
#include "objects/stores/backing_store_driver.hpp"
#include "objects/stores/store_messages.hpp"

#include <algorithm>
#include <utility>
#include <vector>

namespace waggle::mirror::s3 {
namespace {

/// Several backed buckets may be names for one bucket of a store.
Digest writes_name(const StoreConfig& store) {
  return sha256_of(as_bytes("writes:" + store.endpoint + " " + store.bucket));
}

/// Nodes of 0.5.0 keep Azure's pages in Azure's order, and cannot read the tokens of later ones.
std::string page_kind(const StoreConfig& store) {
  return store.provider == Provider::azure ? "sorted-listing:" : "listing:";
}

Digest page_name(const Call& call, const StoreConfig& store, const std::string& kind) {
  return sha256_of(as_bytes(kind + store.name + " " + store.endpoint + " " + store.bucket + " " +
                            encode_query(call.request.query) + " " +
                            encode_query(headers_for_store(call.exchange->request().headers))));
}

boost::asio::awaitable<void> respond_with_page(Call* call, const content::CachedRecord& page) {
  HeaderList headers = decode_query(page.description);
  std::erase_if(headers, [](const auto& field) { return iequals(field.first, "Content-Type"); });
  return call->respond(200, std::move(headers), page.bytes, page.source);
}

}  // namespace

struct BackedListings::Lookup {
  Call* call = nullptr;
  BackingStore* store = nullptr;
  std::string prefix;
  StoreTarget target;
  content::CachePolicy policy{};
  content::RecordQuery query{};
  content::RecordSearch search{};
  bool is_kept = false;
};

BackedListings::BackedListings(SharedObjects& shared)
    : shared_(shared),
      cache_(shared.records().cache()),
      freshness_(shared.writes().freshness()),
      stale_(cache_) {}

bool BackedListings::may_keep() { return shared_.is_shared() && cache_.is_shared(); }

boost::asio::awaitable<void> BackedListings::serve(Call* call, BackingStore* store) {
  const StoreConfig& config = store->config();
  replace_offline_token(call->request);
  Lookup lookup{call, store, std::string(call->request.parameter("prefix").value_or("")),
                StoreTarget::of(call->request, call->exchange->request().headers)};
  lookup.policy = listing_policy(config, lookup.prefix);
  lookup.query = {page_name(*call, config, page_kind(config)), lookup.policy.subject,
                  store_source(shared_, *store, {})->supply};
  const bool is_cached = lookup.policy.revalidate > uncached_up_to && may_keep();
  lookup.is_kept = is_cached || (config.stale_if_error > Duration::zero() && may_keep());
  if (is_cached) {
    const bool is_answered = co_await serve_cached(&lookup);
    if (is_answered) co_return;
  } else if (lookup.is_kept) {
    lookup.query.reach = content::RecordQuery::Reach::node;
    lookup.search = co_await cache_.find(lookup.query);
  }
  // A cached page that only lacked the node's leases may have them by the time the store fails.
  const auto& evidence = lookup.search.evidence;
  const bool may_turn_fresh = is_cached &&
                              lookup.query.reach == content::RecordQuery::Reach::node && evidence &&
                              evidence->confirmed > lookup.query.confirmed_after;
  const bool may_be_stale = lookup.is_kept && config.stale_if_error > Duration::zero();
  call->has_fallback = may_turn_fresh || may_be_stale;
  co_await ask_store(&lookup);
  if (!std::exchange(call->has_fallback, false) || call->exchange->begun()) co_return;
  freshness_.note_read(steady_now(), lookup.policy.subject);
  co_await await_recovery(lookup.policy.subject, content::Freshness::outage_wait_max);
  if (may_turn_fresh) {
    const bool is_answered = co_await serve_cached(&lookup);
    if (is_answered) co_return;
  }
  if (may_be_stale) {
    auto page = co_await stale_.answer(&config, &call->request, lookup.query);
    content::RecordQuery older = lookup.query;
    older.name = page_name(*call, config, "listing:");
    if (!page && older.name != lookup.query.name)
      page = co_await stale_.answer(&config, &call->request, older);
    if (page) co_return co_await respond_with_page(call, *page);
  }
  co_await ask_store(&lookup);  // for its error, or because it was only slow
}

boost::asio::awaitable<bool> BackedListings::serve_cached(Lookup* lookup) {
  const content::CachePolicy& policy = lookup->policy;
  const StoreConfig& config = lookup->store->config();
  freshness_.note_read(steady_now(), policy.subject);
  co_await await_recovery(policy.subject, freshness_.recovery_wait());
  TimePoint oldest = steady_now() - policy.revalidate.value_or(listing_valid_max);
  if (freshness_.has_older_members()) {
    const Digest writes = writes_name(config);
    const TimePoint written = co_await cache_.last_confirmation(writes);
    oldest = std::max(oldest, written);
  }
  lookup->query.confirmed_after = oldest;
  if (!freshness_.is_current(steady_now(), policy.subject))
    lookup->query.reach = content::RecordQuery::Reach::node;
  lookup->search = co_await cache_.find(lookup->query);
  const auto evidence = lookup->search.evidence;
  if (!evidence || evidence->confirmed <= oldest ||
      freshness_.judge(steady_now(), policy, evidence) != content::Freshness::Verdict::fresh)
    co_return false;
  const content::CachedRecord& page = *lookup->search.record;
  const auto objects = parse_listed_objects(page.bytes);
  if (!objects) co_return false;
  revalidate(config, lookup->target, *objects, evidence->confirmed);
  co_await respond_with_page(lookup->call, page);
  co_return true;
}

boost::asio::awaitable<void> BackedListings::ask_store(Lookup* lookup) {
  const TimePoint stamp = freshness_.stamp(steady_now(), lookup->policy.subject);
  lookup->call->on_store_document = [&](const HttpResponseHead& head, std::string_view document) {
    learn(*lookup, head, document, stamp);
    lookup->search.claim.reset();
    return Call::Delay();
  };
  co_await lookup->store->forward(lookup->call);
  lookup->call->on_store_document = nullptr;
  lookup->search.claim.reset();
}

void BackedListings::learn(const Lookup& lookup, const HttpResponseHead& head,
                           std::string_view document, TimePoint stamp) {
  const StoreConfig& config = lookup.store->config();
  const content::RecordSearch& before = lookup.search;
  const content::Subject& subject = lookup.policy.subject;
  // An outage must not show what the store has begun to refuse.
  if ((head.status == 403 || head.status == 404) && config.stale_if_error > Duration::zero() &&
      lookup.target.expected_owner.empty()) {
    auto listings = content::Subject::changed_by(config.bucket, lookup.prefix);
    listings.erase(listings.begin());
    static_cast<void>(shared_.writes().announce(std::move(listings)));
  }
  const auto objects = parse_listed_objects(document);
  if (head.status != 200 || !objects) return;
  revalidate(config, lookup.target, *objects, stamp);
  if (!lookup.is_kept || freshness_.is_outdated(subject, stamp)) return;
  // A page that is kept only for an outage is not written again for each client that polls.
  if (lookup.query.reach == content::RecordQuery::Reach::node && before.stored &&
      before.record->bytes == document && freshness_.is_certain(subject, before.stored->checked)) {
    if (lookup.policy.is_worth_renewing(*before.stored, stamp))
      cache_.renew(lookup.query.name, before, stamp);
    return;
  }
  content::CachedRecord page;
  page.name = lookup.query.name;
  page.label = display_name({config.name, lookup.prefix});
  page.description = encode_query(head.headers);
  page.bytes = document;
  page.confirmed = stamp;
  cache_.put(page, lookup.query.supply, before.claim != nullptr);
}

boost::asio::awaitable<void> BackedListings::await_recovery(content::Subject subject,
                                                            Duration wait_max) {
  const TimePoint deadline = steady_now() + wait_max;
  while (steady_now() < deadline && freshness_.should_wait(steady_now(), subject, wait_max))
    co_await sleep_for(VersionTable::wait_period);
}

boost::asio::awaitable<std::variant<Listing, Error>> BackedListings::list(BackingStore* store,
                                                                          std::string prefix,
                                                                          std::string token) {
  const StoreConfig& config = store->config();
  const TimePoint stamp = freshness_.stamp(steady_now(), listing_policy(config, prefix).subject);
  auto page = co_await store->list(prefix, token);
  if (const auto* listing = std::get_if<Listing>(&page)) {
    revalidate(config, {}, listing->objects, stamp);
    if (config.stale_if_error > Duration::zero() && may_keep())
      stale_.keep(config, {prefix, token, stamp, store_source(shared_, *store, {})->supply},
                  *listing);
  }
  co_return page;
}

boost::asio::awaitable<bool> BackedListings::was_absent(const Call* call, BackingStore* store) {
  const ObjectName& name = call->request.name;
  if (store->config().stale_if_error == Duration::zero() || !may_keep() ||
      call->request.parameter("versionId"))
    co_return false;
  Request listing;
  listing.operation = Operation::list_objects_v2;
  listing.name.bucket = name.bucket;
  listing.query = {{"prefix", name.key}, {"max-keys", "1"}, {"encoding-type", "url"}};
  const content::Supply supply = store_source(shared_, *store, {})->supply;
  const auto page = co_await stale_.from_complete(&store->config(), &listing, supply);
  if (!page) co_return false;
  const auto objects = parse_listed_objects(page->bytes);
  co_return objects.has_value() && (objects->empty() || objects->front().key != name.key);
}

void BackedListings::tell_older_members(const StoreConfig& store) {
  const content::Confirmation write{writes_name(store)};
  if (shared_.is_shared() && freshness_.has_older_members())
    cache_.confirm({&write, 1}, steady_now());
}

void BackedListings::revalidate(const StoreConfig& store, StoreTarget target,
                                const std::vector<ListedObject>& objects, TimePoint asked) {
  if (!shared_.is_shared()) return;
  std::vector<std::pair<Digest, ObjectVersion>> versions;
  for (const ListedObject& object : objects) {
    if (object.etag.empty() || object.modified_seconds == 0) continue;
    target.key = object.key;
    versions.emplace_back(
        source_name(store, target),
        ObjectVersion{object.size, quote_etag(object.etag), object.modified_seconds, {}});
  }
  shared_.versions().listed(versions, asked);
}

}  // namespace waggle::mirror::s3
