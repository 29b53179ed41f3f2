// Fetches each segment of an object once for the cluster, and makes it an ordinary blob.
#pragma once

#include "base/rate_limit.hpp"
#include "content/blob_writer.hpp"
#include "content/segments/object_source_driver.hpp"
#include "content/segments/read_ahead_quota.hpp"
#include "content/segments/record_cache_driver.hpp"
#include "content/segments/segment_copies.hpp"
#include "content/segments/segment_fetch_driver.hpp"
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

/// All calls on the executor's thread.
class SegmentFetches {
 public:
  /// With so many fetches from origins, readers stop reading ahead.
  static constexpr std::size_t busy_count = 48;

  /// All must outlive the object.
  struct Deps {
    content::BlobStore& store;
    content::BlobWriters& writers;
    content::BlobWriters& dataset_writers;  ///< see ObjectSource::is_dataset
    content::RecordCache& records;
    content::SharedLookups& lookups;
    content::OriginControl& control;
    std::shared_ptr<RateLimit> download_limit;
    content::SegmentCopies& copies;
  };

  SegmentFetches(boost::asio::any_io_executor executor, Deps deps);
  ~SegmentFetches();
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
  /// Returns the running fetch, or starts one. It goes on without its readers.
  /// @param stream  begins with the segment
  /// @param is_retry  the holders have failed, so only a fetch that is still running counts
  /// @param has_begun  the stream has its response, so the directory is not asked
  std::shared_ptr<SegmentFetch> fetch(const SourcedVersion& object, std::uint64_t index,
                                      bool is_retry, std::shared_ptr<RangeStream> stream,
                                      bool has_begun = false);
  /// Takes the segment if another node fetches it while the result has a watcher. May be null.
  std::shared_ptr<SegmentFetch> listen(const SourcedVersion& object, std::uint64_t index);
  /// A client waits for the segment, which is otherwise a prefetch.
  void set_awaited(const SegmentFetch& fetch);
  /// True if other nodes want a segment of this version that is under way.
  [[nodiscard]] bool is_shared(const SourcedVersion& object) const;

  /// True if the last few objects that were opened at the source's server were small.
  [[nodiscard]] bool expects_small(const ObjectSource& source) const;
  void note_size(const ObjectSource& source, bool is_small);

  /// For content::SegmentRequest::reader.
  [[nodiscard]] std::uint64_t new_reader() { return ++readers_; }
  /// As OriginControl::advise. Segments that other nodes are fetching take room too, so the node
  /// that leads a read fetches all of it, and one concurrency limit governs it.
  [[nodiscard]] content::OriginAdvice advise(const ObjectSource& source, std::uint64_t bytes,
                                             bool is_prefetch) const;
  /// False for a few seconds after the cache has refused a segment, and while the node is paused.
  [[nodiscard]] bool has_room() const;
  /// For all readers of this node, those of local buckets too.
  [[nodiscard]] ReadAheadQuota& read_ahead() { return read_ahead_; }
  /// True while transfer.max_download holds this node back, so that no source could be faster.
  [[nodiscard]] bool is_at_download_limit() const;

 private:
  struct Flight;

  boost::asio::awaitable<void> run(std::shared_ptr<Flight> flight);
  [[nodiscard]] std::shared_ptr<Flight> find(const SourcedVersion& object,
                                             std::uint64_t index) const;
  /// A listener that is not running yet.
  [[nodiscard]] std::shared_ptr<Flight> prepare(const SourcedVersion& object, std::uint64_t index);
  void launch(const std::shared_ptr<Flight>& flight);
  /// True while there is nothing to do but to wait for the lookup or for the relay.
  [[nodiscard]] bool must_wait(Flight& flight);
  /// Returns true if the lookup has named the segment's holder.
  bool take_answer(Flight& flight);
  /// Names the blob that this node has stored, and ends the lookup.
  void conclude(Flight& flight, const Result<content::Piece>& piece);
  /// Returns true if a node is known to hold the segment.
  bool take_holder(Flight& flight);
  [[nodiscard]] content::BlobWriters& writers_of(const ObjectSource& source) const;
  boost::asio::awaitable<Result<content::Piece>> download(std::shared_ptr<Flight> flight);
  /// The same without the relay.
  boost::asio::awaitable<Result<content::Piece>> write(std::shared_ptr<Flight> flight);

  boost::asio::any_io_executor executor_;
  Deps deps_;
  std::map<std::string, std::shared_ptr<Flight>> flights_;  ///< by the name of the lookup
  content::WholeWrites writes_{executor_, deps_.store};
  std::size_t fetching_ = 0;
  std::uint64_t readers_ = 0;
  ReadAheadQuota read_ahead_;
  TimePoint full_until_{};
  std::map<std::string, unsigned> small_runs_;  ///< by server: small objects in a row
};

}  // namespace waggle::mirror
