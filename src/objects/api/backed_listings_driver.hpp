// Listings of backed buckets. Each revalidates the objects that it names, and the cluster shares it
// for a short time.
#pragma once

#include "objects/api/s3_call_driver.hpp"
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
  /// Keys that are written past waggle appear after this time at the latest.
  static constexpr Duration valid_max = std::chrono::minutes(1);

  /// @param shared  must outlive the object
  explicit BackedListings(SharedObjects& shared) : shared_(shared) {}

  /// Answers ListObjects and ListObjectsV2.
  boost::asio::awaitable<void> serve(Call* call, BackingStore* store);
  /// A key of the bucket may have changed, so no node's cached listing of it is valid.
  void written(const StoreConfig& store);

  /// The store has listed these objects. @param target  its key is ignored
  void revalidate(const StoreConfig& store, StoreTarget target,
                  const std::vector<ListedObject>& objects, TimePoint asked);

 private:
  void revalidate(const Call& call, const StoreConfig& store, std::string_view document,
                  TimePoint asked);

  SharedObjects& shared_;
};

}  // namespace waggle::mirror::s3
