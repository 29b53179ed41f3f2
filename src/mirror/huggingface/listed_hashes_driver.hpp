// The hashes of files by the listing of their folder, for mirrors of the Hub that write their own
// ETags. Design: docs/internals/huggingface.md.
#pragma once

#include "mirror/huggingface/hub_lookups_driver.hpp"
#include "mirror/huggingface/hub_route.hpp"
#include "mirror/huggingface/offline/stored_listing.hpp"

#include <boost/asio/awaitable.hpp>

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace waggle::mirror {

/// All calls on the node's thread. The object must outlive its coroutines.
class ListedHashes {
 public:
  /// Of one search. Clients wait 10 s for a response.
  static constexpr Duration time_max = std::chrono::seconds(3);
  /// A search ends after so many pages, and no more stay in memory.
  static constexpr std::size_t pages_max = 64;
  /// A parsed page, or the failure to get it, serves the folder's other files for so long.
  static constexpr Duration page_kept_for = std::chrono::seconds(10);

  /// As HubClient::document().
  using ReadDocument =
      std::function<boost::asio::awaitable<Result<HubAnswer>>(HubRoute, HubCaller, Duration)>;

  explicit ListedHashes(ReadDocument read) : read_(std::move(read)) {}

  /// `described` with the listed hash; nullopt if there is none, or if the listed size differs.
  /// @param described  a 200 about the file. Size 0 may mean that the size is unknown.
  [[nodiscard]] boost::asio::awaitable<std::optional<HubRecord>> find(HubRoute file,
                                                                      HubCaller caller,
                                                                      HubRecord described);

 private:
  struct Page {
    StoredListing listing;
    std::string next;
    TimePoint read_at;
  };

  /// The page is empty after a failure.
  boost::asio::awaitable<std::shared_ptr<const Page>> read_page(HubRoute route, HubCaller caller,
                                                                Duration patience);

  ReadDocument read_;
  std::map<std::string, std::shared_ptr<const Page>> pages_;  ///< by scope and target
};

}  // namespace waggle::mirror
