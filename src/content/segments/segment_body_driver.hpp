// Reads a range of an object segment by segment: from its blob, from its provisional swarm, or
// straight from the server.
#pragma once

#include "content/segments/piece_reader_driver.hpp"
#include "content/segments/segment_fetches_driver.hpp"

#include <deque>
#include <functional>
#include <memory>

namespace waggle::mirror {

class SegmentBody final : public content::BlobReader {
 public:
  /// Some clients give up after 3 s without a byte, even while their other ranges fill the link.
  /// After this time they get a few bytes from the server.
  static constexpr Duration silence_max = std::chrono::seconds(2);
  static constexpr std::uint64_t keep_alive_bytes = limits::KiB;
  /// Segments that are open at once. Their swarms decide when each is fetched.
  static constexpr std::size_t window_max = 32;
  static constexpr std::size_t held_window_max = 16;   ///< of segments that nodes hold
  static constexpr std::size_t memory_window_max = 3;  ///< the same if they cannot be stored
  /// With ObjectSource::always_shares, a scan fetches all of a segment that takes no longer.
  static constexpr Duration unasked_time_max = std::chrono::milliseconds(500);

  /// @param is_refuted  the server's bytes have failed the digest that the version had
  using OnChange = std::function<void(bool is_refuted)>;

  /// @param fetches  null: everything is read from the server. Otherwise it outlives the body.
  /// @param on_piece  may be empty
  SegmentBody(const boost::asio::any_io_executor& executor, content::BlobStore& store,
              SegmentFetches* fetches, SourcedVersion object, const ByteRange& range,
              std::function<void(const content::Piece&)> on_piece, OnChange on_change,
              content::ReadReport report);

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
    std::unique_ptr<PieceReader> reader;  ///< without one it is read directly
    bool is_locating = false;             ///< it waits for the directory, or for earlier slots
    bool is_located = false;              ///< the directory has answered
    bool is_ahead = false;                ///< as its reader was told
    bool has_tried_holders = false;
    unsigned fetches_left = 0;
    bool streams_on = false;      ///< its response may go on into the next segment
    ReadAheadQuota::Share share;  ///< unless it is the first slot

    [[nodiscard]] std::uint64_t index() const { return part.first / segment_bytes; }
    [[nodiscard]] std::uint64_t begin() const { return index() * segment_bytes; }
  };

  /// Drops the slots that are read, and opens further ones.
  void slide_window();
  /// True if a slot at this offset may be opened before the client gets there.
  [[nodiscard]] bool may_read_ahead(std::uint64_t first);
  /// @param first  from there to the range's end is still to be fetched
  [[nodiscard]] content::OriginAdvice advise(std::uint64_t first) const;
  void open_slot(Slot& slot);
  void open_located();
  /// Opens the best source that has not failed yet, if any.
  void open_reader(Slot& slot);
  /// The slot's unread part and what is read ahead of it, as a range of the object.
  [[nodiscard]] ByteRange wanted_of(const Slot& slot) const;
  /// nullopt: the reader is silent, or has failed and was replaced.
  boost::asio::awaitable<std::optional<Result<BodyPart>>> read_piece(content::Deadline deadline);
  /// Waits for the digest of a slot that is read, because `on_piece_` is to learn it.
  boost::asio::awaitable<void> await_piece();
  /// nullopt if the server is no quicker.
  boost::asio::awaitable<std::optional<Result<BodyPart>>> keep_alive();
  /// The last byte before the next segment that a node is known to hold.
  [[nodiscard]] std::uint64_t last_unheld(const Slot& slot) const;
  void begin_direct(std::uint64_t last);
  boost::asio::awaitable<Result<BodyPart>> read_direct();

  boost::asio::any_io_executor executor_;
  content::BlobStore& store_;
  SegmentFetches* fetches_;
  SourcedVersion object_;
  ByteRange rest_;
  std::function<void(const content::Piece&)> on_piece_;
  OnChange on_change_;
  content::ReadReport report_;
  const ReadPattern::Plan plan_;
  bool is_prefetch_ = false;
  const ByteRange range_;
  content::SegmentCopies::Lease lease_;
  std::deque<Slot> slots_;  ///< may be empty while `direct_` spans segments
  Bytes buffer_;
  std::shared_ptr<RangeStream> direct_;
  std::uint64_t first_ = rest_.first;
};

}  // namespace waggle::mirror
