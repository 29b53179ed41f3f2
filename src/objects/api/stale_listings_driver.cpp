// The pages of a complete listing are named by their hash, so only their index can be outdated.
#include "objects/api/stale_listings_driver.hpp"

#include "base/io/async_driver.hpp"
#include "content/segments/record_cache_driver.hpp"
#include "objects/api/object_reads_driver.hpp"
#include "objects/s3/offline_listing.hpp"
#include "objects/stores/backing_store_driver.hpp"

#include <algorithm>
#include <utility>

namespace waggle::mirror::s3 {
namespace {

/// Of the directories above a listing's prefix, so many are searched for a complete listing.
constexpr std::size_t searched_directories_max = 8;

Digest complete_listing_name(const StoreConfig& store, const std::string& kind,
                             const std::string& what) {
  return sha256_of(
      as_bytes(kind + ":" + store.name + " " + store.endpoint + " " + store.bucket + " " + what));
}

/// The prefix and the directories above it, also without their final slash; the longest first.
std::vector<std::string> enclosing_prefixes(const std::string& prefix) {
  std::vector<std::string> prefixes{""};
  for (std::size_t slash = prefix.find('/');
       slash != std::string::npos && prefixes.size() < 2 * searched_directories_max;
       slash = prefix.find('/', slash + 1))
    prefixes.insert(prefixes.end(), {prefix.substr(0, slash), prefix.substr(0, slash + 1)});
  if (prefixes.back() != prefix) prefixes.push_back(prefix);
  std::ranges::reverse(prefixes);
  return prefixes;
}

}  // namespace

content::CachePolicy listing_policy(const StoreConfig& store, std::string_view prefix) {
  return {content::Subject::of_listing(store.bucket, prefix),
          std::min(store.revalidate.value_or(listing_valid_max), listing_valid_max),
          store.stale_if_error};
}

void StaleListings::keep(const StoreConfig& store, const ListedPage& page, const Listing& listing) {
  const Digest index_name = complete_listing_name(store, "listed", page.prefix);
  auto earlier = open_.extract({index_name, page.token});
  if (!earlier && !page.token.empty()) return;
  OpenListing open = earlier ? std::move(earlier.mapped()) : OpenListing{page.stamp};
  content::CachedRecord record;
  record.label = display_name({store.name, page.prefix});
  record.confirmed = open.stamp;
  if (const auto& objects = listing.objects; !objects.empty()) {
    // The directory buckets of S3 Express list their keys in no order.
    if (!std::ranges::is_sorted(objects, {}, &ListedObject::key) ||
        (!open.index.empty() && objects.front().key <= open.index.back().key))
      return;
    record.bytes = encode_listed_objects(objects);
    open.index.push_back({objects.back().key, 0, sha256_of(as_bytes(record.bytes)).hex()});
    record.name = complete_listing_name(store, "listed-page", open.index.back().etag);
    cache_.put(record, page.supply, false);
  }
  if (listing.next_token.empty()) {
    record.name = index_name;
    record.bytes = encode_listed_objects(open.index);
    return cache_.put(record, page.supply, false);
  }
  if (open_.size() == open_listings_max) open_.erase(open_.begin());
  open_[{index_name, listing.next_token}] = std::move(open);
}

boost::asio::awaitable<std::optional<content::CachedRecord>> StaleListings::answer(
    const StoreConfig* store, const Request* request, content::RecordQuery same) {
  const auto policy = listing_policy(*store, request->parameter("prefix").value_or(""));
  auto kept = co_await find(same, policy);
  if (!OfflineListing::can_answer(*request)) co_return kept;
  auto made = co_await from_complete(store, request, same.supply);
  if (kept && (!made || made->confirmed <= kept->confirmed)) co_return kept;
  co_return made;
}

boost::asio::awaitable<std::optional<content::CachedRecord>> StaleListings::from_complete(
    const StoreConfig* store, const Request* request, content::Supply supply) {
  const auto prefixes = enclosing_prefixes(std::string(request->parameter("prefix").value_or("")));
  std::optional<content::CachedRecord> best;
  for (const std::string& listed : prefixes) {
    const auto policy = listing_policy(*store, listed);
    const content::RecordQuery query{complete_listing_name(*store, "listed", listed),
                                     policy.subject, supply};
    auto index = co_await find(query, policy);
    if (!index || (best && index->confirmed <= best->confirmed)) continue;
    auto response = co_await make_response(store, request, supply, index->bytes);
    if (!response) continue;
    index->bytes = *std::move(response);
    best = std::move(index);
  }
  co_return best;
}

boost::asio::awaitable<std::optional<content::CachedRecord>> StaleListings::find(
    content::RecordQuery query, content::CachePolicy policy) {
  query.reach = content::RecordQuery::Reach::members;
  query.confirmed_after = policy.usable_after(steady_now());
  const content::RecordSearch search = co_await cache_.find(std::move(query));
  if (cache_.writes().freshness().judge(steady_now(), policy, search.evidence) ==
      content::Freshness::Verdict::unusable)
    co_return std::nullopt;
  content::CachedRecord record = *search.record;
  record.confirmed = search.evidence.value_or(content::Evidence()).confirmed;
  co_return record;
}

boost::asio::awaitable<std::optional<std::string>> StaleListings::make_response(
    const StoreConfig* store, const Request* request, content::Supply supply, std::string index) {
  auto pages = decode_listed_objects(index);
  if (!pages) co_return std::nullopt;
  OfflineListing listing(*request, *std::move(pages));
  while (const auto hash = listing.next_page()) {
    const content::RecordQuery query{complete_listing_name(*store, "listed-page", *hash),
                                     {},
                                     supply,
                                     content::RecordQuery::Reach::members};
    const content::RecordSearch search = co_await cache_.find(query);
    if (!search.record) co_return std::nullopt;
    const auto objects = decode_listed_objects(search.record->bytes);
    if (!objects) co_return std::nullopt;
    listing.add_page(*objects);
  }
  auto response = listing.response();
  if (auto* document = std::get_if<std::string>(&response)) co_return std::move(*document);
  co_return std::nullopt;
}

}  // namespace waggle::mirror::s3
