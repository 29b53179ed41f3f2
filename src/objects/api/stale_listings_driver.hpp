// What a listing gets while its store fails: the last response to the same request, or a page that
// is made from a complete listing of `warm` or `mount`.
#pragma once

#include "content/segments/record.hpp"
#include "objects/s3/listing.hpp"
#include "objects/s3/s3_request.hpp"

#include <boost/asio/awaitable.hpp>

#include <map>
#include <optional>
#include <string>
#include <vector>

namespace waggle::content {
class RecordCache;
}

namespace waggle::mirror::s3 {

struct StoreConfig;

/// Keys that are written past waggle appear in a listing after this time at the latest.
inline constexpr Duration listing_valid_max = std::chrono::minutes(1);
[[nodiscard]] content::CachePolicy listing_policy(const StoreConfig& store,
                                                  std::string_view prefix);

/// All calls on the node's thread.
class StaleListings {
 public:
  /// Of complete listings whose last page is still to come. Beyond this, one is not kept.
  static constexpr std::size_t open_listings_max = 64;

  /// One page of a complete listing.
  struct ListedPage {
    std::string prefix;
    std::string token;  ///< with which it was asked for
    TimePoint stamp{};  ///< content::Freshness::stamp()
    content::Supply supply;
  };

  /// @param cache  must outlive the object
  explicit StaleListings(content::RecordCache& cache) : cache_(cache) {}

  void keep(const StoreConfig& store, const ListedPage& page, const Listing& listing);
  /// The latest response that may be served: its headers as `description`, and its `bytes`.
  /// @param same  finds the last response to the same request
  boost::asio::awaitable<std::optional<content::CachedRecord>> answer(const StoreConfig* store,
                                                                      const Request* request,
                                                                      content::RecordQuery same);
  /// The same from complete listings only. @pre OfflineListing::can_answer()
  boost::asio::awaitable<std::optional<content::CachedRecord>> from_complete(
      const StoreConfig* store, const Request* request, content::Supply supply);

 private:
  struct OpenListing {
    TimePoint stamp{};  ///< of its first page
    std::vector<ListedObject> index{};
  };

  /// The record, with its time as `confirmed`, if the policy lets it be served now.
  boost::asio::awaitable<std::optional<content::CachedRecord>> find(content::RecordQuery query,
                                                                    content::CachePolicy policy);
  boost::asio::awaitable<std::optional<std::string>> make_response(const StoreConfig* store,
                                                                   const Request* request,
                                                                   content::Supply supply,
                                                                   std::string index);

  content::RecordCache& cache_;
  /// By the name of the index and the token of the next page.
  std::map<std::pair<Digest, std::string>, OpenListing> open_;
};

}  // namespace waggle::mirror::s3
