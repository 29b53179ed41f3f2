// Carries one segment by the relay while it arrives, from this node's stream or from another node.
#pragma once

#include "content/blob_store.hpp"
#include "content/provisional_blob_driver.hpp"
#include "content/segments/segment_fetch_driver.hpp"

#include <functional>
#include <memory>

namespace waggle::mirror {

/// All calls on the executor's thread.
class SegmentRelay {
 public:
  /// Null if the segment cannot be relayed.
  /// @param fetch  gets the bytes as they arrive; must outlive the object
  /// @param on_end  is called once result() is set
  [[nodiscard]] static std::unique_ptr<SegmentRelay> open(
      const boost::asio::any_io_executor& executor, content::BlobStore& store, SegmentFetch& fetch,
      std::function<void()> on_end);

  /// This node fetches what is missing, with the fetch's stream.
  void feed();
  /// A client waits for the segment. Until then it counts as a prefetch.
  void set_awaited() { blob_->set_prefetch(false); }
  [[nodiscard]] bool has_peers() const { return blob_->has_peers(); }
  /// Since the call that last saw new bytes. nullopt before the first; zero once all are here.
  [[nodiscard]] std::optional<Duration> silence();
  /// As of the last silence().
  [[nodiscard]] std::uint64_t received_bytes() const { return received_bytes_; }
  /// The stored blob, or why there is none.
  [[nodiscard]] const std::optional<Result<content::Piece>>& result() const { return result_; }

 private:
  struct Feed;
  class FeedRequest;

  explicit SegmentRelay(SegmentFetch& fetch);
  content::Async<Digest> follow();

  SegmentFetch& fetch_;
  std::shared_ptr<Feed> feed_;
  std::shared_ptr<content::ProvisionalBlob> blob_;
  std::optional<Result<content::Piece>> result_;
  std::uint64_t received_bytes_ = 0;
  TimePoint received_at_{};
};

}  // namespace waggle::mirror
