// Decides which waiting node fetches which extent of a blob next, within the concurrency limit. It
// only reads the tables; ClaimTable carries its decisions out.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/claims/claim_pace.hpp"
#include "transfer/claims/claim_rates.hpp"
#include "transfer/claims/claims_tuning.hpp"
#include "transfer/claims/extent_claims.hpp"
#include "transfer/claims/wanter_table.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <tuple>
#include <vector>

namespace waggle::transfer {

/// The concurrency limit (ClaimPace) is a number of slots. A probe is the extra claim with which
/// the limit tests whether one more connection raises the total rate.
class GrantPolicy {
 public:
  struct Grant {
    NodeId node;
    ExtentIndex extent{};
    bool is_queued = false;  ///< see ExtentClaims::Claim
    bool is_probe = false;
  };
  struct Choice {
    std::optional<Grant> grant;
    /// A slot is free but no waiting node can use it: revoking a slow claim would free an extent.
    bool has_idle_slot = false;
  };
  /// The inputs of ClaimPace::update().
  struct Load {
    std::size_t slots_taken = 0;
    bool is_full = false;     ///< all slots are taken, and a node waits
    bool links_full = false;  ///< most waiting nodes report that their link is saturated
  };

  /// All arguments must outlive the policy.
  GrantPolicy(const GrantTuning& tuning, const ExtentClaims& claims, const WanterTable& wanters,
              const ClaimPace& pace, const ClaimRates& rates)
      : tuning_(tuning), claims_(claims), wanters_(wanters), pace_(pace), rates_(rates) {}

  /// A node asked for an extent. The first request starts GrantTuning::first_grant_delay.
  void note_request(TimePoint now);
  /// Returns whether that delay has passed, so that extents may be granted.
  [[nodiscard]] bool open(TimePoint now);
  /// When the delay ends; unset before the first request and after open() has returned true.
  [[nodiscard]] std::optional<TimePoint> opens_at() const;
  /// Must precede each round of decisions.
  [[nodiscard]] Load measure_load(TimePoint now);
  /// The grant was carried out as `attempt`.
  void note_grant(const Grant& grant, std::uint32_t attempt);

  /// Returns the next regular grant. Cost O(wanters x claims).
  [[nodiscard]] Choice choose(TimePoint now) const;
  /// Moves the lowest claim to a fast fetcher if it blocks readers. A connection that started on a
  /// full link may never get a fair share of it.
  [[nodiscard]] std::optional<Grant> take_over_blocking_claim(TimePoint now) const;
  /// Moves a failed probe's extent to another fetcher before the probe has won a full share of the
  /// link, which the other connections would need time to fill again.
  [[nodiscard]] std::optional<Grant> take_over_failed_probe(TimePoint now) const;
  /// True if the node is slow and a healthy node holds a claim; the node then gets no claim.
  [[nodiscard]] bool must_yield(TimePoint now, const NodeId& node) const;
  /// True if a claim that completes now was so brief that extents should overlap from now on.
  [[nodiscard]] bool should_overlap(TimePoint now, const ExtentClaims::Claim& completed) const;

 private:
  using Wanter = WanterTable::Wanter;
  /// A nearly done claim needs no slot, but its node reserves one if it waits for the next extent.
  struct Slots {
    std::size_t busy = 0;
    std::vector<NodeId> reserved;
    [[nodiscard]] std::size_t taken() const { return busy + reserved.size(); }
    [[nodiscard]] bool is_reserved_by(const NodeId& node) const;
  };
  struct Probe {
    std::uint32_t number = 0;  ///< ClaimPace::trials() when it was granted
    ExtentIndex extent{};
    std::uint32_t attempt = 0;
  };
  /// The lowest rank is served first.
  using Rank = std::tuple<std::uint32_t, bool, bool, bool, std::uint64_t>;

  [[nodiscard]] Slots count_slots(TimePoint now) const;
  [[nodiscard]] bool has_slot(const Slots& slots, const NodeId& node) const;
  [[nodiscard]] Rank rank(TimePoint now, const Slots& slots, const NodeId& node,
                          const Wanter& wanter) const;
  /// Returns the best waiting node, with the lowest extent that it may fetch.
  [[nodiscard]] std::optional<Grant> best_candidate(TimePoint now, const Slots& slots) const;
  [[nodiscard]] std::optional<ExtentIndex> lowest_free(bool ignore_holders) const;
  /// True if more wanters receive the blob from holders than report that the holders failed them.
  [[nodiscard]] bool do_holders_serve() const;
  /// True if one of the node's claims is nearly done, so its warm connection is about to be free.
  [[nodiscard]] bool is_finishing(const NodeId& node) const;
  /// True if the node waits for an extent and is not slow.
  [[nodiscard]] bool wants_more(TimePoint now, const NodeId& node) const;
  /// True if one more extent would put the node a whole rotation ahead of a node that could fetch
  /// as well without a login.
  [[nodiscard]] bool is_rotation_due(TimePoint now, const NodeId& node) const;
  /// Returns a fetcher other than `node` that wants more.
  [[nodiscard]] std::optional<NodeId> successor_of(TimePoint now, const NodeId& node) const;
  [[nodiscard]] bool is_probe(ExtentIndex extent, const ExtentClaims::Claim& claim) const;
  /// True if `requests` extra requests stay within GrantTuning::requests_per_extra, together with
  /// the logins of `nodes` further nodes if `wanter` had to log in.
  [[nodiscard]] bool can_afford(const Wanter& wanter, std::uint64_t requests,
                                std::uint64_t nodes) const;

  const GrantTuning& tuning_;
  const ExtentClaims& claims_;
  const WanterTable& wanters_;
  const ClaimPace& pace_;
  const ClaimRates& rates_;
  std::optional<TimePoint> first_grant_at_;
  bool is_open_ = false;
  bool has_granted_ = false;  ///< this registrar has made a grant, not only confirmed one
  bool links_full_ = false;
  Probe probe_;  ///< the latest one
};

}  // namespace waggle::transfer
