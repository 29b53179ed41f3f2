// The cells that one swarm still needs, and which of them are urgent.
#pragma once

#include "transfer/offers/cell_set.hpp"
#include "transfer/origin/fetch_table.hpp"
#include "transfer/swarm/arriving_chunks.hpp"
#include "transfer/swarm/reader_set.hpp"

#include <optional>
#include <tuple>

namespace waggle::transfer {

/// A cell is *needed* if readers want it, and it is neither here, nor taken from a peer, nor on its
/// way from the origin, by request or by multicast.
class Demand {
 public:
  Demand(const BlobState& blob, const ReaderSet& readers, const FetchTable& fetches,
         const Downloads& downloads, const ArrivingChunks& arriving)
      : blob_(blob),
        readers_(readers),
        fetches_(fetches),
        downloads_(downloads),
        arriving_(arriving) {}

  /// Follows the readers and the fetches. Returns true if peers must be told.
  /// @param is_active  false: nothing is wanted
  bool update(TimePoint now, bool is_active);
  /// Marks the next chunks of readers that have waited for `patience` as overdue.
  /// @param at_peers  overdue cells among these are needed even while they are being fetched
  void mark_overdue(TimePoint now, Duration patience, const CellSet& at_peers);
  /// The cells are here, or taken from a peer.
  void secure(CellRun run);
  /// They are not.
  void lose(CellRun run);
  /// What a multicast is going to bring.
  void set_upcoming(CellSet cells) { upcoming_ = std::move(cells); }
  void reset();

  [[nodiscard]] const CellSet& need() const { return need_; }
  [[nodiscard]] const CellSet& wanted() const { return wanted_; }
  [[nodiscard]] const CellSet& fetching() const { return fetching_; }
  /// Those that are being fetched, requested or multicast.
  [[nodiscard]] const CellSet& coming() const { return coming_; }
  [[nodiscard]] const CellSet& secured() const { return secured_; }
  [[nodiscard]] const CellSet& overdue() const { return overdue_; }
  /// Of the chunks that have failed verification.
  [[nodiscard]] const CellSet& failed() const { return failed_; }
  /// The next chunks of the readers that have waited for so long.
  [[nodiscard]] CellSet awaited_for(TimePoint now, Duration time) const;
  /// The first cell of the next chunk of the reader that has waited longest.
  [[nodiscard]] Cell oldest_wait() const;
  void check_invariants() const;

 private:
  [[nodiscard]] CellSet wanted_by_readers() const;

  const BlobState& blob_;
  const ReaderSet& readers_;
  const FetchTable& fetches_;
  const Downloads& downloads_;
  const ArrivingChunks& arriving_;

  CellSet wanted_, secured_, fetching_, upcoming_, coming_, need_, overdue_, failed_;
  CellSet hedged_;  ///< they are needed although they are coming
  /// What wanted_ was computed from: the readers' version, and whether they were active and sparse.
  std::optional<std::tuple<std::uint64_t, bool, bool>> basis_;
  bool has_news_ = false;
};

}  // namespace waggle::transfer
