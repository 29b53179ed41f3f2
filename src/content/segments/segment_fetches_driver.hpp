// Finds the blobs of an object's segments, and names those that arrive in provisional swarms.
#pragma once

#include "content/blob_writer.hpp"
#include "content/provisional_blob_driver.hpp"
#include "content/segments/object_source_driver.hpp"
#include "content/segments/piece_reader_driver.hpp"
#include "content/segments/read_ahead_quota.hpp"
#include "content/segments/record_cache_driver.hpp"
#include "content/segments/segment_copies.hpp"
#include "content/segments/segment_origin_driver.hpp"
#include "content/shared_lookups.hpp"
#include "content/whole_writes_driver.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/steady_timer.hpp>

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace waggle::mirror {

/// A blob of an upload; see content::SegmentCopies::lease_upload().
struct UploadedPiece {
  content::Piece piece;
  content::SegmentCopies::Lease lease;
};

/// A segment without a known blob, shared by its readers. It outlasts them until it is stored, or
/// nothing more arrives.
struct SegmentFetch {
  SourcedVersion object;
  std::uint64_t index = 0;
  content::SegmentCopies::Lease lease;  ///< the object may be deleted before the commit
  std::shared_ptr<content::ProvisionalBlob> blob;
  std::unique_ptr<PieceReader> opener;  ///< keeps the swarm open until the client's reader comes
  std::optional<content::Piece> piece;  ///< once it is stored
  std::vector<std::function<void(bool)>> watchers;  ///< are told whether it was
  bool is_ended = false;
  bool was_idle = false;  ///< at the last sweep
};

/// All calls on the executor's thread.
class SegmentFetches {
 public:
  /// All must outlive the object.
  struct Deps {
    content::BlobStore& store;
    content::BlobWriters& writers;
    content::BlobWriters& dataset_writers;  ///< see ObjectSource::is_dataset
    content::RecordCache& records;
    content::SharedLookups& lookups;
    content::OriginControl& control;
    content::SegmentCopies& copies;
  };

  SegmentFetches(boost::asio::any_io_executor executor, Deps deps);
  SegmentFetches(const SegmentFetches&) = delete;
  SegmentFetches& operator=(const SegmentFetches&) = delete;

  /// The segment's blob, if a live node holds it. Does no I/O.
  [[nodiscard]] std::optional<content::Piece> held(const SourcedVersion& object,
                                                   std::uint64_t index);
  /// Asks the directory unless held() has the segment. Returns true if held() has it afterwards.
  boost::asio::awaitable<bool> locate(SourcedVersion object, std::uint64_t index);
  /// Makes bytes that this node has from elsewhere a blob.
  boost::asio::awaitable<Result<content::Piece>> store(std::shared_ptr<const ObjectSource> source,
                                                       std::shared_ptr<const Bytes> bytes);
  /// The same for bytes that a client uploads.
  boost::asio::awaitable<Result<UploadedPiece>> store_upload(
      std::shared_ptr<const ObjectSource> source, std::shared_ptr<const Bytes> bytes);
  [[nodiscard]] content::SegmentCopies& copies() const { return deps_.copies; }
  /// That blob of this node is the segment.
  void name(const SourcedVersion& object, std::uint64_t index, const content::Piece& piece);
  /// True if some version of the segment was ever fetched.
  [[nodiscard]] bool is_named(const ObjectSource& source, std::uint64_t index) const;
  /// This node's fetch of the segment, or null.
  [[nodiscard]] std::shared_ptr<SegmentFetch> running(const SourcedVersion& object,
                                                      std::uint64_t index) const;
  /// Returns the running fetch, or a new one. Null if the store has no provisional blobs.
  [[nodiscard]] std::shared_ptr<SegmentFetch> fetch(const SourcedVersion& object,
                                                    std::uint64_t index);
  /// Opens a range of the segment. @param reach  see segment_origin()
  [[nodiscard]] std::unique_ptr<PieceReader> read(SegmentFetch& fetch, const SourcedVersion& object,
                                                  BlobOwner owner, const ByteRange& range,
                                                  std::uint64_t reach);
  /// Fetches a range that a client is about to ask for, unless its segment is held or under way.
  void begin_early(const SourcedVersion& object, const ByteRange& range);
  /// Hands a response that has begun to the swarm of its first segment.
  void adopt(const SourcedVersion& object, ByteRange range,
             std::unique_ptr<UpstreamRequest> response);
  [[nodiscard]] const ParkedResponses& parked() const { return *parked_; }

  /// True if the last few objects that were opened at the source's server were small.
  [[nodiscard]] bool expects_small(const ObjectSource& source) const;
  void note_size(const ObjectSource& source, bool is_small);

  /// False for a few seconds after the cache has refused a segment, and while the node is paused.
  [[nodiscard]] bool has_room() const;
  /// Ends those seconds early.
  void forget_refusal() { full_until_ = {}; }
  /// For all readers of this node, those of local buckets too.
  [[nodiscard]] ReadAheadQuota& read_ahead() { return read_ahead_; }

 private:
  /// Gives the fetch a reader of this range of the object, until a client's reader comes.
  void keep_open(SegmentFetch& fetch, const ByteRange& range);
  /// Names the blob if this node has stored one, and forgets the fetch.
  void conclude(const std::shared_ptr<SegmentFetch>& fetch, const Result<Digest>& digest);
  /// Ends the fetches that have no reader and make no progress, for as long as there are any.
  void sweep_later();
  [[nodiscard]] content::BlobWriters& writers_of(const ObjectSource& source) const;

  boost::asio::any_io_executor executor_;
  Deps deps_;
  std::shared_ptr<ParkedResponses> parked_ = std::make_shared<ParkedResponses>(executor_);
  std::map<std::string, std::shared_ptr<SegmentFetch>> fetches_;  ///< by version and index
  boost::asio::steady_timer sweep_{executor_};
  content::WholeWrites writes_{executor_, deps_.store};
  ReadAheadQuota read_ahead_;
  TimePoint full_until_{};
  std::map<std::string, unsigned> small_runs_;  ///< by server: small objects in a row
};

}  // namespace waggle::mirror
