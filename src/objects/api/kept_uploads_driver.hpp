// Copies what clients upload to a backed bucket into the cache, so that it is not fetched back.
#pragma once

#include "content/segments/segment_fetches_driver.hpp"
#include "objects/api/s3_call_driver.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>

#include <chrono>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace waggle::mirror {
class SharedObjects;
}

namespace waggle::mirror::s3 {

class BackingStore;

/// An upload never waits for the disk: what the disk cannot take in time is not kept. All calls on
/// the node's thread.
class KeptUploads {
 public:
  /// Of all uploads together, in memory.
  static constexpr std::uint64_t buffered_bytes_max = 256 * limits::MiB;
  /// Beyond this, the parts of the oldest multipart upload are forgotten.
  static constexpr std::size_t open_uploads_max = 256;
  /// The last response of an upload waits so long for its segments, because a read may follow.
  static constexpr Duration response_delay_max = std::chrono::milliseconds(500);

  /// @param shared  must outlive the object
  explicit KeptUploads(SharedObjects& shared) : shared_(shared) {}

  /// If the call uploads bytes or completes an upload, replaces its body and observes its answer.
  /// The result must outlive the call's forwarding; it may be null.
  [[nodiscard]] std::unique_ptr<RequestBody> observe(Call* call, BackingStore& store);

 private:
  class Tap;
  /// The body of one request, cut into blobs of a segment's size.
  struct Part {
    std::string etag;  ///< without quotes
    std::uint64_t size = 0;
    std::vector<UploadedPiece> pieces;
    std::size_t pending_count = 0;  ///< of the pieces, not stored yet
    bool is_intact = true;
  };
  using Parts = std::vector<std::shared_ptr<Part>>;
  using Pieces = std::map<std::uint64_t, UploadedPiece>;  ///< by their offset in the object

  [[nodiscard]] Call::Delay answered(const Call& call, Tap& tap, std::string_view etag);
  /// The parts that the request for completion lists; empty unless all are here.
  [[nodiscard]] Parts take_completed_parts(const std::string& upload, std::string_view document);
  /// Gives the object's segments their names. Those that no piece matches are made of the pieces,
  /// which are freed one by one.
  boost::asio::awaitable<void> name_segments(SourcedVersion object, Parts parts);
  boost::asio::awaitable<Result<UploadedPiece>> join_pieces(SourcedVersion object,
                                                            ByteRange segment,
                                                            const Pieces* pieces);

  SharedObjects& shared_;
  std::shared_ptr<std::uint64_t> buffered_bytes_ = std::make_shared<std::uint64_t>();
  std::map<std::string, std::map<std::size_t, std::shared_ptr<Part>>> uploads_;
  std::deque<std::string> uploads_by_age_;
};

}  // namespace waggle::mirror::s3
