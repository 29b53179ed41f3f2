// Notices from the pieces that leave this node that its uplink is much slower than its stated rate.
#pragma once

#include "transfer/offers/upload_window.hpp"

#include <optional>
#include <utility>

namespace waggle::transfer {

/// A link test can be old, and does not see an uplink that collapses in mid-download. Peers would
/// go on waiting for this node, and their pieces would all time out.
class UplinkWatch {
 public:
  /// @param is_witness  false if the taker is known to be slow, which would explain a wait
  void piece_left(TimePoint now, const UploadWindow::Piece& piece, bool is_witness);
  /// True if the last piece was late.
  [[nodiscard]] bool is_measuring() const { return period_.has_value(); }
  /// Pieces are also late while this node or its takers are short of CPU time. Only a link that has
  /// been busy throughout can be the cause.
  void link_was_idle() { period_.reset(); }
  /// What the uplink has carried in a time in which every piece was late, once [bytes/s].
  [[nodiscard]] std::optional<double> take_rate() { return std::exchange(rate_, std::nullopt); }
  /// True once if that time had a single taker, whose own link may be the slow one.
  [[nodiscard]] bool take_doubt() { return std::exchange(is_doubted_, false); }
  /// The rate limits have changed. Pieces that already wait say nothing about the link then.
  void restart() { is_restarted_ = true; }

 private:
  /// A time in which every piece was late.
  struct Period {
    TimePoint began{}, last{};
    std::uint64_t bytes = 0;
    std::optional<SessionId> witness{};
    bool has_second_witness = false;
  };

  std::optional<Period> period_;
  std::optional<double> rate_;
  bool is_doubted_ = false;
  bool is_restarted_ = false;
  TimePoint counts_from_{};
};

}  // namespace waggle::transfer
