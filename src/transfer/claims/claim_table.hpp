// One registrar's soft state of one cold blob: which nodes want it and which extents they fetch. It
// applies their messages to its parts, and can be rebuilt from WANTs.
#pragma once

#include "base/blob_layout.hpp"
#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/claims/claim_rates.hpp"
#include "transfer/claims/claim_wire.hpp"
#include "transfer/claims/claims_tuning.hpp"
#include "transfer/claims/extent_claims.hpp"
#include "transfer/claims/grant_policy.hpp"
#include "transfer/claims/wanter_table.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

namespace waggle::transfer {

/// Invariants: an extent has at most one claim; no fetcher waits while an extent it may have is
/// free. Cost: O(wanters + claims) per assignment, O(log) otherwise.
class ClaimTable {
 public:
  /// Grants to send to `to`, in answer to its `request`.
  struct Granted {
    NodeId to;
    std::uint64_t request = 0;
    std::vector<ExtentClaim> grants;
  };

  /// @param creator  the node whose message created the table
  /// @param tuning   must outlive the table
  ClaimTable(TimePoint now, const NodeId& creator,
             const ClaimsTuning& tuning = default_claims_tuning);
  ClaimTable(const ClaimTable&) = delete;  // its parts refer to each other
  ClaimTable& operator=(const ClaimTable&) = delete;

  /// @param denied  receives the sender's claims that another node holds
  void want(TimePoint now, const NodeId& from, const WantMessage& message,
            std::vector<ExtentClaim>& denied);
  /// Asks for extents; a count of 0 withdraws an earlier request. Returns true if the sender must
  /// wait. @param granted  receives the grants, which may include some for other waiting nodes
  bool claim(TimePoint now, const NodeId& from, const ClaimMessage& message,
             std::vector<Granted>& granted);
  /// Votes on grants that another registrar made.
  [[nodiscard]] std::vector<VoteMessage::Vote> confirm(TimePoint now, const NodeId& from,
                                                       const ConfirmMessage& message);
  /// @param denied  receives the sender's claims that another node holds
  void progress(TimePoint now, const NodeId& from, const ProgressMessage& message,
                std::vector<ExtentClaim>& denied);
  void release(TimePoint now, const NodeId& from, const ReleaseMessage& message);
  void unwant(TimePoint now, const NodeId& from, const UnwantMessage& message);
  void node_gone(TimePoint now, const NodeId& node);
  /// This process was paused and messages may be waiting unread, so nothing expires for
  /// ClaimsTuning::pause_allowance.
  void excuse(TimePoint now);

  /// Frees expired claims and serves the waiting nodes. Call it after any change and when
  /// next_deadline() is due.
  [[nodiscard]] std::vector<Granted> assign(TimePoint now);
  [[nodiscard]] std::optional<TimePoint> next_deadline() const;

  [[nodiscard]] std::optional<std::uint64_t> size() const { return claims_.size(); }
  /// Both lists ascend by id.
  [[nodiscard]] std::vector<NodeId> wanters() const;
  [[nodiscard]] std::vector<NodeId> holders() const {
    return {wanters_.holders().begin(), wanters_.holders().end()};
  }
  /// See WanterTable::is_slow().
  [[nodiscard]] bool is_slow(TimePoint now, const NodeId& node) const {
    return wanters_.is_slow(now, node);
  }
  /// True if the node has asked for an extent that is not granted yet.
  [[nodiscard]] bool waits(const NodeId& node) const { return wanters_.is_waiting(node); }
  [[nodiscard]] TimePoint last_use() const { return last_use_; }
  [[nodiscard]] const NodeId& creator() const { return creator_; }
  [[nodiscard]] std::size_t claim_count() const { return claims_.all().size(); }
  /// The table's memory, in entries of about 200 bytes.
  [[nodiscard]] std::size_t entry_count() const {
    return wanters_.all().size() + claims_.entry_count();
  }
  /// entry_count() as of the last recount(), which returns the change.
  [[nodiscard]] std::size_t counted_entries() const { return counted_entries_; }
  [[nodiscard]] std::int64_t recount();
  [[nodiscard]] std::uint64_t takeovers() const { return claims_.takeovers(); }
  /// @pre the node is one of wanters()
  [[nodiscard]] bool is_partial(const NodeId& node) const { return wanters_.at(node).is_partial; }
  void check_invariants() const;

 private:
  /// Returns false if the message must be ignored.
  [[nodiscard]] bool accept(TimePoint now, const NodeId& from, std::uint64_t incarnation);
  void expire(TimePoint now);
  /// Revokes the claims of the node with the slowest one if a reliable node waits, and returns
  /// whether it did.
  /// @param only_first  see ClaimRates::slowest()
  bool revoke_slowest(TimePoint now, bool only_first);
  void carry_out(TimePoint now, const GrantPolicy::Grant& grant, std::vector<Granted>& granted);

  const ClaimsTuning& tuning_;
  NodeId creator_;
  TimePoint last_use_;
  std::size_t counted_entries_ = 0;
  WanterTable wanters_;
  ExtentClaims claims_;
  ClaimRates rates_;
  GrantPolicy policy_;
};

}  // namespace waggle::transfer
