// A page is a record. The directory has the time of the last write to each bucket.
#include "objects/api/backed_listings_driver.hpp"

#include "base/io/async_driver.hpp"
#include "base/text.hpp"
#include "content/segments/shared_objects_driver.hpp"
#include "objects/api/object_reads_driver.hpp"
#include "objects/api/store_sources_driver.hpp"
#include "objects/s3/conditions.hpp"
#include "objects/s3/listing.hpp"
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

Digest page_name(const Call& call, const StoreConfig& store) {
  return sha256_of(as_bytes("listing:" + store.name + " " + store.endpoint + " " + store.bucket +
                            " " + encode_query(call.request.query) + " " +
                            encode_query(headers_for_store(call.exchange->request().headers))));
}

}  // namespace

boost::asio::awaitable<void> BackedListings::serve(Call* call, BackingStore* store) {
  const StoreConfig& config = store->config();
  content::RecordCache& cache = shared_.records().cache();
  const Duration valid_for = std::min(config.revalidate.value_or(valid_max), valid_max);
  const bool is_cached = valid_for > uncached_up_to && shared_.is_shared() && cache.is_shared();
  const content::Supply supply = store_source(shared_, *store, {})->supply;
  content::RecordSearch search;
  if (is_cached) {
    const TimePoint written = co_await cache.last_confirmation(writes_name(config));
    const TimePoint oldest = std::max(written, steady_now() - valid_for);
    content::RecordQuery query{page_name(*call, config), supply, Duration::zero(), {}};
    query.accepts = [oldest](const content::CachedRecord& page) { return page.confirmed > oldest; };
    search = co_await cache.find(std::move(query));
  }
  if (const auto page = search.record) {
    revalidate(*call, config, page->bytes, page->confirmed.value_or(TimePoint()));
    HeaderList headers = decode_query(page->description);
    std::erase_if(headers, [](const auto& field) { return iequals(field.first, "Content-Type"); });
    co_return co_await call->respond(200, std::move(headers), page->bytes, page->source);
  }
  const TimePoint asked = steady_now();
  call->on_store_document = [&](const HttpResponseHead& head, std::string_view document) {
    if (head.status == 200) revalidate(*call, config, document, asked);
    if (head.status == 200 && is_cached && parse_listed_objects(document)) {
      content::CachedRecord page;
      page.name = page_name(*call, config);
      page.label =
          display_name({config.name, std::string(call->request.parameter("prefix").value_or(""))});
      page.description = encode_query(head.headers);
      page.bytes = document;
      page.confirmed = asked;
      cache.put(page, supply, search.claim != nullptr);
    }
    search.claim.reset();
    return Call::Delay();
  };
  std::function<void(const std::string&)> no_writes;
  co_await store->forward(call, std::move(no_writes));
  call->on_store_document = nullptr;
}

void BackedListings::written(const StoreConfig& store) {
  const content::Confirmation write{writes_name(store)};
  if (shared_.is_shared()) shared_.records().cache().confirm({&write, 1}, steady_now());
}

void BackedListings::revalidate(const Call& call, const StoreConfig& store,
                                std::string_view document, TimePoint asked) {
  if (const auto objects = parse_listed_objects(document))
    revalidate(store, StoreTarget::of(call.request, call.exchange->request().headers), *objects,
               asked);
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
