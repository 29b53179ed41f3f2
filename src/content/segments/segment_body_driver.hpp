// Reads a range of an object segment by segment: from the cache, from other nodes, from a fetch
// that is under way, or straight from the server.
#pragma once

#include "content/segments/piece_reader_driver.hpp"
#include "content/segments/segment_fetches_driver.hpp"

#include <deque>
#include <functional>
#include <map>
#include <memory>

namespace waggle::mirror {

class SegmentBody final : public content::BlobReader {
 public:
  /// After so long without a byte, a little is read from the server to keep the client waiting.
  static constexpr Duration silence_max = std::chrono::milliseconds(1200);
  /// So many silences in a row are put down to a busy link, or to the pause of a prefetch.
  static constexpr unsigned excused_silences_max = 8;
  /// Segments that are read ahead, as far as the origin's concurrency limit has room for them.
  static constexpr std::size_t window_max = 32;
  static constexpr std::size_t held_window_max = 16;   ///< of segments that nodes hold
  static constexpr std::size_t memory_window_max = 3;  ///< the same if they cannot be stored
  /// A reader asks the server itself if its segment's stream is this much further away.
  static constexpr Duration stream_wait_max = std::chrono::milliseconds(100);
  /// A segment is fetched if the bytes that nobody asked for take this long, or as long as those
  /// that were asked for.
  static constexpr Duration unasked_time_max = std::chrono::milliseconds(500);

  /// @param is_refuted  the server's bytes have failed the digest that the version had
  using OnChange = std::function<void(bool is_refuted)>;

  /// @param fetches  null: everything is read from the server. Otherwise it outlives the body.
  /// @param on_piece  may be empty
  SegmentBody(const boost::asio::any_io_executor& executor, content::BlobStore& store,
              SegmentFetches* fetches, SourcedVersion object, const ByteRange& range,
              std::function<void(const content::Piece&)> on_piece, OnChange on_change,
              content::ReadReport report);

  /// Cancels the fetches that read ahead for this body alone.
  ~SegmentBody() override;

  content::Async<content::BlobInfo> open(content::Deadline) override {
    co_return content::BlobInfo{object_.known->version.size};
  }
  content::Async<BodyPart> next(ByteRange rest, content::Deadline) override;
  void cancel() override;
  void set_prefetch(bool is_prefetch) override { is_prefetch_ = is_prefetch; }

 private:
  struct Slot {
    ByteRange part;  ///< of the object
    std::optional<content::Piece> piece;
    std::shared_ptr<SegmentFetch> fetch;
    std::unique_ptr<PieceReader> reader;  ///< with neither this nor a fetch, it is read directly
    unsigned retries = 0;
    unsigned silences = 0;
    std::uint64_t seen_filled = 0;  ///< of its fetch, at the last silence
    bool is_hit = false;            ///< its fetch lacked only the commit when this read came
    bool is_located = false;        ///< the directory has been asked for it
    ReadAheadQuota::Share share;    ///< unless it is the first slot

    [[nodiscard]] std::uint64_t index() const { return part.first / segment_bytes; }
    [[nodiscard]] std::uint64_t begin() const { return index() * segment_bytes; }
    /// True if the fetch has passed that position in the object.
    [[nodiscard]] bool has_arrived(std::uint64_t at) const {
      return fetch && begin() + fetch->filled > at;
    }
  };

  /// Drops the slots that are read, and opens further ones.
  void slide_window();
  /// Joins the relay of the segments after the last slot, which another node may be about to fetch.
  void listen_ahead(std::uint64_t window);
  /// @param bytes  as for OriginControl::advise
  [[nodiscard]] content::OriginAdvice advise(std::uint64_t bytes = 0) const {
    return fetches_->advise(*object_.source, bytes, is_prefetch_);
  }
  /// Opens the segments that other nodes have fetched.
  void open_fetched();
  /// Does so after each change of a fetch, also while next() waits for a piece.
  void follow_fetches();
  /// True if this body's request for the slot goes on into the next segment.
  [[nodiscard]] bool streams_on(const Slot& slot) const;
  /// Returns false if the slot would read ahead, and has to wait for room.
  bool open_slot(Slot& slot);
  [[nodiscard]] bool is_worth_fetching(const Slot& slot, const content::OriginAdvice& advice);
  /// True if a read past the cluster would only add to what this node's link has to carry.
  [[nodiscard]] bool is_in_crowd(const content::OriginAdvice& advice) const {
    return advice.is_link_busy || fetches_->is_shared(object_);
  }
  void fetch(Slot& slot, bool is_retry, bool takes_rest);
  std::shared_ptr<SegmentFetch> watch(std::shared_ptr<SegmentFetch> fetch);
  void open_reader(Slot& slot);
  /// Reads from the first slot's reader. nullopt: it is silent, or has failed and was dropped.
  boost::asio::awaitable<std::optional<Result<BodyPart>>> read_piece(content::Deadline deadline);
  /// nullopt: wait, unless a direct read was begun.
  [[nodiscard]] std::optional<Result<BodyPart>> poll(Slot& slot);
  /// nullopt: wait. @pre slot.has_arrived() for the next byte
  [[nodiscard]] std::optional<BodyPart> read_arrived(const Slot& slot);
  void retry(Slot& slot);
  /// How much longer a silence is borne that has lasted until its deadline.
  [[nodiscard]] Duration extra_wait(const Slot& slot, bool is_extended) const;
  void break_silence(Slot& slot);
  /// Without room there is no fetch, which would ask the directory.
  boost::asio::awaitable<void> locate_unstored();
  /// The last byte before the next segment that a node is known to hold.
  [[nodiscard]] std::uint64_t last_unheld(const Slot& slot) const;
  void begin_direct(std::uint64_t last);
  boost::asio::awaitable<Result<BodyPart>> read_direct();

  content::BlobStore& store_;
  SegmentFetches* fetches_;
  SourcedVersion object_;
  ByteRange rest_;
  std::function<void(const content::Piece&)> on_piece_;
  OnChange on_change_;
  content::ReadReport report_;
  bool is_bulk_;
  bool is_following_ = false;
  bool is_prefetch_ = false;
  unsigned excused_silences_ = 0;
  std::uint64_t listened_end_ = 0;  ///< the index after the last segment that it has listened for
  std::shared_ptr<const void> served_file_;  ///< of the last part, which may outlive its fetch
  const ByteRange range_;
  const std::uint64_t reader_;
  std::shared_ptr<RangeStream> carried_;  ///< a long response, between two of its segments
  std::shared_ptr<boost::asio::steady_timer> wake_;
  content::SegmentCopies::Lease lease_;
  std::deque<Slot> slots_;  ///< may be empty while `direct_` spans segments
  std::map<std::uint64_t, std::shared_ptr<SegmentFetch>> listeners_;  ///< beyond the slots
  Bytes buffer_;
  std::unique_ptr<RangeStream> direct_;
  bool is_stopgap_ = false;  ///< `direct_` only breaks a silence, so its failure does not matter
};

}  // namespace waggle::mirror
