// Passes requests to a backing store, and holds back the response to a write until all members know
// of it.
#pragma once

#include "objects/api/kept_uploads_driver.hpp"
#include "objects/api/store_sources_driver.hpp"

#include <boost/asio/awaitable.hpp>

namespace waggle::mirror::s3 {

class BackedListings;

/// All calls on the node's thread.
class BackedWrites {
 public:
  /// With `stale_if_error`, the response to an upload waits so long for the object's description.
  static constexpr Duration describe_time_max = std::chrono::seconds(1);

  /// All must outlive the object.
  BackedWrites(SharedObjects& shared, const BackingStores& stores, BackedListings& listings);
  ~BackedWrites();
  BackedWrites(const BackedWrites&) = delete;
  BackedWrites& operator=(const BackedWrites&) = delete;

  boost::asio::awaitable<void> forward(Call* call, BackingStore* store);

 private:
  void handle_notice(content::SubjectId notice);
  boost::asio::awaitable<void> report(const StoreConfig* store, const StoreWrite* write,
                                      unsigned status);
  /// Asks the store for the headers of a kept upload, without which it cannot be served in an
  /// outage. @param kept  may be empty
  boost::asio::awaitable<bool> describe(Call* call, BackingStore* store, Call::Delay kept);

  SharedObjects& shared_;
  const BackingStores& stores_;
  BackedListings& listings_;
  KeptUploads uploads_{shared_};
};

}  // namespace waggle::mirror::s3
