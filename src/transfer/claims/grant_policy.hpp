// Decides which waiting node fetches which extent of a blob next. It only reads the tables;
// ClaimTable carries its decisions out.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/claims/claim_rates.hpp"
#include "transfer/claims/claims_tuning.hpp"
#include "transfer/claims/extent_claims.hpp"
#include "transfer/claims/wanter_table.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>

namespace waggle::transfer {

/// A node that fetches gets as many extents as it asks for. The policy limits the number of such
/// nodes, because each has its own ConcurrencyLimit.
class GrantPolicy {
 public:
  struct Grant {
    NodeId node;
    ExtentIndex extent{};
  };

  /// All arguments must outlive the policy.
  GrantPolicy(const GrantTuning& tuning, const ExtentClaims& claims, const WanterTable& wanters,
              const ClaimRates& rates)
      : tuning_(tuning), claims_(claims), wanters_(wanters), rates_(rates) {}

  void note_grant(TimePoint now) { first_grant_at_ = first_grant_at_.value_or(now); }

  /// Returns the best waiting node, with the lowest extent that it may fetch. O(wanters + claims).
  [[nodiscard]] std::optional<Grant> choose(TimePoint now) const;
  /// Moves the lowest claim to another fetcher if it blocks readers. A connection that started on a
  /// full link may never get a fair share of it.
  [[nodiscard]] std::optional<Grant> take_over_blocking_claim(TimePoint now) const;
  /// True if the node is slow and a fit node holds a claim; the node then gets no claim.
  [[nodiscard]] bool must_yield(TimePoint now, const NodeId& node) const;

 private:
  using Fetchers = std::map<NodeId, std::size_t>;

  /// False if the node is slow or has lost a claim.
  [[nodiscard]] bool is_fit(TimePoint now, const NodeId& node) const;
  /// The fit nodes with claims, and the number of each.
  [[nodiscard]] Fetchers fit_fetchers(TimePoint now) const;
  [[nodiscard]] bool needs_another(TimePoint now, const Fetchers& fetchers) const;
  [[nodiscard]] std::optional<ExtentIndex> lowest_free(bool ignore_holders) const;
  /// True if more wanters receive the blob from holders than report that the holders failed them.
  [[nodiscard]] bool do_holders_serve() const;

  const GrantTuning& tuning_;
  const ExtentClaims& claims_;
  const WanterTable& wanters_;
  const ClaimRates& rates_;
  std::optional<TimePoint> first_grant_at_;
};

}  // namespace waggle::transfer
