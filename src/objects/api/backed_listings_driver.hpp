// Listings of backed buckets. Each revalidates the objects that it names, and the cluster shares it
// for a short time.
#pragma once

#include "objects/api/s3_call_driver.hpp"
#include "objects/api/stale_listings_driver.hpp"
#include "objects/api/store_sources_driver.hpp"
#include "objects/s3/listing.hpp"

#include <boost/asio/awaitable.hpp>

#include <chrono>
#include <vector>

namespace waggle::mirror {
class SharedObjects;
}

namespace waggle::mirror::s3 {

class BackingStore;
struct StoreConfig;

/// All calls on the node's thread.
class BackedListings {
 public:
  /// With a `revalidate` up to this, every listing goes to the store.
  static constexpr Duration uncached_up_to = std::chrono::seconds(1);

  /// @param shared  must outlive the object
  explicit BackedListings(SharedObjects& shared);

  /// Answers ListObjects and ListObjectsV2.
  boost::asio::awaitable<void> serve(Call* call, BackingStore* store);
  /// As BackingStore::list(). The pages are kept for an outage.
  boost::asio::awaitable<std::variant<Listing, Error>> list(BackingStore* store, std::string prefix,
                                                            std::string token);
  /// While the store fails: true if the last known listing lacks the call's key.
  boost::asio::awaitable<bool> was_absent(const Call* call, BackingStore* store);
  /// A key of the bucket may have changed. Members of 0.3.0 learn of that from the directory.
  void tell_older_members(const StoreConfig& store);

 private:
  /// One request of a client.
  struct Lookup;

  /// Returns true if the call is answered.
  boost::asio::awaitable<bool> serve_cached(Lookup* lookup);
  boost::asio::awaitable<void> ask_store(Lookup* lookup);
  void learn(const Lookup& lookup, const HttpResponseHead& head, std::string_view document,
             TimePoint stamp);
  boost::asio::awaitable<void> await_recovery(content::Subject subject, Duration wait_max);
  /// The store has listed these objects. @param target  its key is ignored
  void revalidate(const StoreConfig& store, StoreTarget target,
                  const std::vector<ListedObject>& objects, TimePoint asked);
  [[nodiscard]] bool may_keep();

  SharedObjects& shared_;
  content::RecordCache& cache_;
  content::Freshness& freshness_;
  StaleListings stale_;
};

}  // namespace waggle::mirror::s3
