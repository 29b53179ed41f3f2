// A registrar's table of the claims on one blob's extents: which node fetches which extent, how far
// it is, and when its claim expires. A part of ClaimTable.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/claims/claim_wire.hpp"
#include "transfer/claims/claims_tuning.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

namespace waggle::transfer {

/// An extent has at most one claim. An extent whose claim ended before it was complete is called
/// interrupted.
class ExtentClaims {
 public:
  struct Claim {
    NodeId node;
    std::uint64_t incarnation = 0;
    std::uint32_t attempt = 0;
    TimePoint expires;  ///< unless a message renews it
    TimePoint since;
    TimePoint grew_at;
    Duration lifetime{};      ///< from `since`, however it grows; never shortened
    std::uint64_t bytes = 0;  ///< of the extent, as reported
    /// The part of `bytes` that another node fetched, or this claim before it expired.
    std::uint64_t inherited_bytes = 0;
    std::optional<std::uint64_t> steady_bytes{};  ///< `bytes` at steady_since()
    std::uint64_t recent_bytes = 0;               ///< `bytes` at recent_since()
    /// The node has not begun it, because it is busy with other claims.
    bool is_queued = false;
  };

  /// @param tuning  must outlive the table
  explicit ExtentClaims(const ClaimExpiryTuning& tuning) : tuning_(tuning) {}

  /// The first size is kept. @param whole_stream  upstream does not support ranges
  void learn_size(std::optional<std::uint64_t> size, bool whole_stream);

  /// Gives the extent to `node` as a new attempt, replacing any claim on it.
  [[nodiscard]] ExtentClaim grant(TimePoint now, const NodeId& node, std::uint64_t incarnation,
                                  ExtentIndex extent);
  /// Records another registrar's grant. A later attempt means that it decided on a takeover,
  /// which replaces a claim that is at least `takeover_age_min` old.
  /// This and the next two return false if another node has a live claim on the extent.
  [[nodiscard]] bool confirm(TimePoint now, const NodeId& node, std::uint64_t incarnation,
                             const ExtentClaim& claim, Duration takeover_age_min);
  /// Keeps a claim alive; an unknown or expired one is recorded again.
  [[nodiscard]] bool renew(TimePoint now, const NodeId& node, std::uint64_t incarnation,
                           const ExtentClaim& claim);
  /// Renews the claim and records its bytes.
  [[nodiscard]] bool progress(TimePoint now, const NodeId& node, std::uint64_t incarnation,
                              const ProgressMessage::Item& item);
  /// @pre the extent is claimed
  void complete(ExtentIndex extent);
  void interrupt(ExtentIndex extent);
  void interrupt_all_of(const NodeId& node);
  /// The other registrars refused the extent: it is not free for a while.
  void refuse(TimePoint now, ExtentIndex extent);

  /// No claim expires before `until`.
  void postpone_expiry(TimePoint until);
  /// Ends expired claims and refusals, and starts queued claims. Returns the node of each expired
  /// claim. @param fair_rate  per claim [bytes/s]; 0: unknown
  [[nodiscard]] std::vector<NodeId> expire(TimePoint now, double fair_rate);
  /// An extent stops being interrupted once it is claimed again or available in the cluster.
  void prune_interrupted(const std::function<bool(ExtentIndex)>& is_available);
  [[nodiscard]] std::optional<TimePoint> next_expiry() const;
  [[nodiscard]] std::optional<TimePoint> next_refusal_end() const;

  /// Advances the two windows over which claims are compared. Both restart when the set of claims
  /// changes, because each claim then has another share of upstream; the recent one also restarts
  /// after ClaimExpiryTuning::recent_window_max.
  void sample(TimePoint now);
  /// The next sample() restarts both windows.
  void stop_sampling() { sampled_.clear(); }
  [[nodiscard]] TimePoint steady_since() const { return steady_since_; }
  [[nodiscard]] TimePoint recent_since() const { return recent_since_; }

  [[nodiscard]] std::optional<std::uint64_t> size() const { return size_; }
  /// False while one claim covers the whole blob: its size is unknown, or it is streamed whole.
  [[nodiscard]] bool is_split() const { return size_ && !whole_stream_; }
  [[nodiscard]] std::uint32_t extent_count() const;
  /// The most bytes that a claim on the extent can deliver.
  [[nodiscard]] std::uint64_t bytes_max(ExtentIndex extent) const;
  [[nodiscard]] const std::map<ExtentIndex, Claim>& all() const { return claims_; }
  /// The nodes with claims, and the number of each.
  [[nodiscard]] std::map<NodeId, std::size_t> fetchers() const;
  [[nodiscard]] bool has_claim(const NodeId& node) const;
  /// True if the extent is neither claimed nor refused, and no node streams the whole blob.
  [[nodiscard]] bool is_free(ExtentIndex extent) const;
  [[nodiscard]] const std::set<ExtentIndex>& interrupted() const { return interrupted_; }
  /// Bytes that all fetchers together have reported.
  [[nodiscard]] std::uint64_t fetched_bytes() const { return fetched_bytes_; }
  /// Grants of extents that had been attempted before.
  [[nodiscard]] std::uint64_t takeovers() const { return takeovers_; }
  [[nodiscard]] std::size_t entry_count() const;
  void check_invariants() const;

 private:
  [[nodiscard]] bool take(TimePoint now, const NodeId& node, std::uint64_t incarnation,
                          const ExtentClaim& claim, Duration timeout);
  [[nodiscard]] TimePoint end_of(const Claim& claim) const;
  /// Starts one queued claim of each node that has no running claim.
  void start_queued(TimePoint now);
  /// A node that grows one claim may leave its others for later: they are queued, not stalled.
  void queue_idle_claims(TimePoint now, const NodeId& node);

  const ClaimExpiryTuning& tuning_;
  std::optional<std::uint64_t> size_;
  bool whole_stream_ = false;
  bool is_origin_late_ = false;
  std::map<ExtentIndex, Claim> claims_;
  std::set<ExtentIndex> interrupted_;
  std::map<ExtentIndex, TimePoint> refused_until_;
  std::map<ExtentIndex, std::uint32_t> attempts_;  ///< the highest granted or seen
  std::uint64_t fetched_bytes_ = 0;
  std::uint64_t takeovers_ = 0;
  std::set<std::pair<ExtentIndex, std::uint32_t>> sampled_;  ///< extents and attempts
  TimePoint steady_since_{};
  TimePoint recent_since_{};
};

}  // namespace waggle::transfer
