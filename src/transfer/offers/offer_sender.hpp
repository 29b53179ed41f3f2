// The sending side of the scheduler, for all blobs of a node: it offers pieces while the uplink has
// room, and sends those that are taken. Design: docs/internals/scheduler.md.
#pragma once

#include "transfer/links/status_board.hpp"
#include "transfer/offers/supply.hpp"
#include "transfer/offers/uplink_watch.hpp"
#include "transfer/offers/upload_window.hpp"
#include "transfer/output_queue.hpp"

#include <deque>
#include <map>
#include <optional>
#include <set>

namespace waggle::transfer {

/// The frame of a piece of a complete blob. @pre the piece lies within one chunk
[[nodiscard]] SendBlock frame_of(SessionId session, const SwarmTag& tag, const Digest& digest,
                                 const BlobLayout& layout, CellRun piece);

/// Where the bytes of a blob lie while it has a swarm.
class PieceStore {
 public:
  virtual ~PieceStore() = default;
  /// Fills in the frame's `swarm` and `source`, and sends what must precede it. Returns false if
  /// the piece has to wait until its chunk is verified.
  /// @param is_doubted  the taker wants it from a verified chunk, and gets that chunk's attestation
  virtual bool prepare(SendBlock& frame, CellRun piece, bool is_doubted) = 0;
};

class OfferSender {
 public:
  /// All must outlive the object.
  OfferSender(const LocalNode& node, const StatusBoard& board, OutputQueue& out)
      : node_(node), board_(board), out_(out) {}

  // Blobs.
  /// The blob starts without cells. @param store  must be detached before it is destroyed
  void attach(const SwarmTag& tag, const Digest& digest, const BlobLayout& layout,
              PieceStore& store);
  /// @param is_cached  the blob's takers go on being served, from the cache
  void detach(const SwarmTag& tag, bool is_cached);
  /// Offers a complete blob, unless the tag is known.
  void serve_cached(const SwarmTag& tag, const Digest& digest, std::uint64_t size);
  void blob_gone(const Digest& digest);
  /// For a change of its cells. @pre the tag is attached
  [[nodiscard]] Supply& edit(const SwarmTag& tag);

  // Sessions.
  /// Does nothing for an unknown tag.
  void handle(TimePoint now, SessionId session, const NeedMessage& message);
  void handle(TimePoint now, SessionId session, const TakeMessage& message);
  void taker_left(const SwarmTag& tag, SessionId session);
  void session_closed(SessionId session);
  /// Returns false if no piece was waiting for the session.
  bool piece_sent(TimePoint now, SessionId session);
  [[nodiscard]] UplinkWatch& watch() { return watch_; }
  /// Rates or zones may have changed.
  void members_changed();

  /// Handles what is due, and makes offers.
  void settle(TimePoint now);
  [[nodiscard]] std::optional<TimePoint> poll_timeout() const;
  /// This node's size of a piece.
  [[nodiscard]] std::uint32_t piece_cells(const BlobLayout& layout) const;
  [[nodiscard]] std::size_t open_count() const { return open_.size() + delayed_.size(); }
  void check_invariants() const;

 private:
  struct Blob {
    Digest digest;
    BlobLayout layout;
    PieceStore* store = nullptr;  ///< null: it is in the cache
    Supply supply{};
    TimePoint offered_at{};
    bool is_used = true;  ///< since the last sweep
  };
  struct OpenOffer {
    std::uint32_t serial = 0;
    SessionId session{};
    SwarmTag tag;
    CellRun piece;
    Supply::Copy copy{};
    TimePoint sent{};
    Duration length{};
  };
  struct Taken {
    SessionId session{};
    SwarmTag tag;
    CellRun piece;
  };

  void describe(SessionId session, TakerLink& link) const;
  /// Returns false if the piece has to wait.
  bool send(TimePoint now, const Taken& taken);
  /// @param round_trip  empty unless it says something about this node's link
  void close(const OpenOffer& offer, std::optional<UploadWindow::RoundTrip> round_trip,
             CellRun taken);
  void expire(TimePoint now);
  [[nodiscard]] static bool goes_before(TimePoint now, const Blob& blob,
                                        const Supply::Choice& choice, const Blob& other,
                                        const Supply::Choice& others);
  bool offer_one(TimePoint now);
  void wake_all();

  const LocalNode& node_;
  const StatusBoard& board_;
  OutputQueue& out_;

  std::map<SwarmTag, Blob> blobs_;
  std::set<SwarmTag> awake_;  ///< the blobs that may have something to offer
  std::map<SessionId, TakerLink> links_;
  UploadWindow window_;
  UplinkWatch watch_;
  std::deque<OpenOffer> open_;  ///< oldest first
  std::deque<Taken> delayed_;
  std::uint32_t serial_ = 0;
  TimePoint answered_at_{};                             ///< when an offer was last answered in time
  Duration piece_time_ = std::chrono::milliseconds(1);  ///< of the last offer
  TimePoint ready_at_ = TimePoint::max();  ///< then a blob that sleeps may have a taker again
  TimePoint sweep_at_ = TimePoint::max();
};

}  // namespace waggle::transfer
