// Notices from the pieces that leave this node that its uplink is much slower than its stated rate.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"

#include <optional>
#include <utility>

namespace waggle::transfer {

/// A link test can be old, and does not see an uplink that collapses in mid-download. Peers would
/// go on waiting for this node, and their pieces would all time out.
class UplinkWatch {
 public:
  /// @param length  of the piece at the stated rate
  /// @param wait  from its TAKE until it left
  /// @param is_witness  false if the taker is known to be slow, which would explain the wait
  void piece_left(TimePoint now, SessionId session, Duration length, Duration wait,
                  bool is_witness);
  /// The share of its stated rate that the uplink has carried, once after it has collapsed.
  [[nodiscard]] std::optional<double> take_share() { return std::exchange(share_, std::nullopt); }

 private:
  /// A time in which every piece was late.
  struct Period {
    TimePoint began{}, last{};
    Duration sent{};
    std::optional<SessionId> witness{};
    bool has_second_witness = false;
  };

  std::optional<Period> period_;
  std::optional<double> share_;
};

}  // namespace waggle::transfer
