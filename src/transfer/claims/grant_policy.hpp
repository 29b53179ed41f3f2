// Decides which waiting node fetches which extent of a blob next. It only reads the tables;
// ClaimTable carries its decisions out.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/claims/claim_rates.hpp"
#include "transfer/claims/claims_tuning.hpp"
#include "transfer/claims/extent_claims.hpp"
#include "transfer/claims/wanter_table.hpp"

#include <cstdint>
#include <optional>

namespace waggle::transfer {

/// One node fetches, and gets as many extents as it asks for. Now and then another node fetches the
/// last free extent, on which no reader waits, to show whether it would be faster.
class GrantPolicy {
 public:
  struct Grant {
    NodeId node;
    ExtentIndex extent{};
    bool is_comparison = false;
  };

  /// All arguments must outlive the policy.
  GrantPolicy(const GrantTuning& tuning, const ExtentClaims& claims, const WanterTable& wanters,
              const ClaimRates& rates)
      : tuning_(tuning), claims_(claims), wanters_(wanters), rates_(rates) {}

  void note_grant(TimePoint now, const Grant& grant);
  /// The claim on the extent is about to complete. Returns the fetcher that its node is to replace.
  [[nodiscard]] std::optional<NodeId> outrun_by(TimePoint now, ExtentIndex extent) const;

  /// Returns the best waiting node, with the lowest extent that it may fetch. O(wanters + claims).
  [[nodiscard]] std::optional<Grant> choose(TimePoint now) const;
  /// True if the node is slow and a fit node holds a claim; the node then gets no claim.
  [[nodiscard]] bool must_yield(TimePoint now, const NodeId& node) const;

 private:
  /// False if the node is slow or has lost a claim.
  [[nodiscard]] bool is_fit(TimePoint now, const NodeId& node) const;
  /// The node that got the last regular grant while it is fit and has a claim. Otherwise the fit
  /// node with the lowest claim, unless that claim is a comparison.
  [[nodiscard]] std::optional<NodeId> fetcher(TimePoint now) const;
  /// True if readers are blocked on the extent until the fetcher has finished a later one.
  [[nodiscard]] bool is_left_behind(ExtentIndex extent, const NodeId& fetcher) const;
  /// The extent for a comparison, if one is due.
  [[nodiscard]] std::optional<ExtentIndex> comparison_extent(TimePoint now) const;
  [[nodiscard]] std::optional<ExtentIndex> lowest_free(bool ignore_holders) const;
  /// True if more wanters receive the blob from holders than report that the holders failed them.
  [[nodiscard]] bool do_holders_serve() const;

  const GrantTuning& tuning_;
  const ExtentClaims& claims_;
  const WanterTable& wanters_;
  const ClaimRates& rates_;
  struct Comparison {
    Grant grant;
    double fetcher_rate = 0;  ///< before it began [bytes/s]
    TimePoint began{};        ///< not the claim's: a late PROGRESS can revive a finished claim
  };
  std::optional<NodeId> last_granted_;
  std::optional<Comparison> comparison_;  ///< the latest
  std::optional<TimePoint>
      next_comparison_at_;  ///< unset if this registrar has only confirmed claims
};

}  // namespace waggle::transfer
