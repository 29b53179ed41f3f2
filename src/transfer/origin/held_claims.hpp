// The extent claims that this node holds for one blob, and the reports about them to the
// registrars.
#pragma once

#include "base/prng.hpp"
#include "base/time.hpp"
#include "transfer/claims/claims.hpp"
#include "transfer/map_helpers.hpp"
#include "transfer/origin/fetch_table.hpp"
#include "transfer/origin/swarm_routes.hpp"
#include "transfer/origin/upstream_status.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/swarm/local_node.hpp"
#include "transfer/swarm/pending_work.hpp"
#include "transfer/swarm/scope.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>

namespace waggle::transfer {

/// The only claim there is during recovery from a digest mismatch: it covers the whole blob.
inline constexpr ExtentIndex whole_blob_claim{0};

class HeldClaims {
 public:
  HeldClaims(const BlobState& blob, const FetchTable& fetches, const UpstreamStatus& upstream,
             PendingWork& work, Claims& claims, SwarmRoutes& routes, const LocalNode& node,
             Prng& prng);
  /// Withdraws the WANT, which releases all claims.
  ~HeldClaims();
  HeldClaims(const HeldClaims&) = delete;
  HeldClaims& operator=(const HeldClaims&) = delete;

  /// The tag under which the swarm claims: the blob's own, or a separate one during recovery.
  [[nodiscard]] const SwarmTag& tag() const { return tag_; }
  [[nodiscard]] bool has_want() const { return want_.has_value(); }
  /// True from a demand until the next grant. If that lasts, other nodes hold the claims.
  [[nodiscard]] bool awaits_grant() const { return awaits_grant_; }
  /// Granted, and neither done nor given back.
  [[nodiscard]] const std::set<ExtentIndex>& owned() const { return owned_; }
  /// These, and extents that the node fetches without a claim.
  [[nodiscard]] const std::set<ExtentIndex>& to_fetch() const { return to_fetch_; }
  /// True if this node is the one that fetches the whole blob during recovery.
  [[nodiscard]] bool owns_whole() const { return owns_whole_; }
  /// The attempt number of this node's latest claim on the extent, or nullptr.
  [[nodiscard]] const std::uint32_t* attempt(ExtentIndex extent) const {
    return find_in(attempts_, extent);
  }
  /// The first extent at or after `from` that is neither done, to be fetched nor being fetched.
  [[nodiscard]] std::optional<ExtentIndex> next_missing(std::size_t from = 0) const;

  /// Sends the WANT if anything in it has changed.
  void want(TimePoint now, const WantState& state);
  /// Withdraws the WANT, if one was sent. See Claims::unwant.
  void withdraw(TimePoint now, bool completed);
  /// A grant has used up a part of the demand, so the next want() states it again.
  void note_grant(ExtentIndex extent, std::uint32_t attempt) {
    attempts_[extent] = attempt;
    is_want_stale_ = true;
    awaits_grant_ = false;
  }
  void own(ExtentIndex extent) {
    owned_.insert(extent);
    to_fetch_.insert(extent);
  }
  /// No registrar answers: fetches without a claim. The extent is random, because other nodes may
  /// be in the same position.
  void take_unclaimed();
  /// Sparse readers want chunks of the extent, for which leases stand in for a claim.
  void take_leased(ExtentIndex extent) { to_fetch_.insert(extent); }
  void own_whole() { owns_whole_ = true; }
  /// Gives back a grant that this node never took up.
  void decline(TimePoint now, ExtentIndex extent) { claims_.release(now, tag_, extent); }
  /// Forgets a claim that a registrar has revoked.
  void forget(ExtentIndex extent);
  void release(TimePoint now, ExtentIndex extent);
  /// See Claims::assume.
  void assume(TimePoint now, ExtentIndex extent) {
    own(extent);
    claims_.assume(now, tag_, extent);
  }
  void release_whole(TimePoint now);
  void release_all(TimePoint now);
  /// Gives the claims back, but goes on fetching their extents.
  void offer_all(TimePoint now);
  /// Releases the extents that are not being fetched: the last reader has left.
  void release_idle(TimePoint now);
  /// A grant from before the size was known may name an extent that does not exist.
  void release_beyond_end(TimePoint now);
  /// All chunks of the extent are here.
  void extent_completed(TimePoint now, ExtentIndex extent);
  /// Claims from here on go by a separate key, which the claims of the failed round do not block.
  void use_recovery_key();
  /// Claims are shared only by nodes with the same ZonePlan::origin_scope. Releases those held.
  void set_scope(TimePoint now, std::uint64_t scope);

  void report_done(TimePoint now, ExtentIndex extent) { claims_.extent_done(now, tag_, extent); }
  /// See Claims::progress.
  void report_progress(ExtentIndex extent, std::uint64_t bytes) {
    claims_.progress(tag_, extent, bytes);
  }
  void report_size(TimePoint now, std::uint64_t size) {
    claims_.size_known(now, tag_, size, upstream_.lacks_ranges());
  }
  /// See Claims::received.
  void report_received(std::uint64_t bytes) { claims_.received(tag_, bytes); }
  void check_invariants() const;

 private:
  void change_key();

  const BlobState& blob_;
  const FetchTable& fetches_;
  const UpstreamStatus& upstream_;
  PendingWork& work_;
  Claims& claims_;
  SwarmRoutes& routes_;
  const LocalNode& node_;
  Prng& prng_;

  SwarmKey key_;
  std::uint64_t scope_ = 0;
  SwarmMode mode_ = SwarmMode::normal;  ///< in addition to that of the blob's key
  SwarmTag tag_;
  std::set<ExtentIndex> owned_;
  std::set<ExtentIndex> to_fetch_;
  std::map<ExtentIndex, std::uint32_t> attempts_;  ///< of every claim that this node ever had
  bool owns_whole_ = false;
  std::optional<WantState> want_;  ///< as last sent
  bool is_want_stale_ = false;
  bool awaits_grant_ = false;
};

}  // namespace waggle::transfer
