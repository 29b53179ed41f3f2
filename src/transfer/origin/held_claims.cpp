// HeldClaims: the extent claims that this node holds for one blob, and the reports about them to
// the registrars.
#include "transfer/origin/held_claims.hpp"

#include "base/assert.hpp"
#include "base/bitfield.hpp"
#include "transfer/swarm/scope.hpp"

#include <utility>
#include <vector>

namespace waggle::transfer {

HeldClaims::HeldClaims(const BlobState& blob, const FetchTable& fetches,
                       const UpstreamStatus& upstream, PendingWork& work, Claims& claims,
                       SwarmRoutes& routes, const LocalNode& node, Prng& prng)
    : blob_(blob),
      fetches_(fetches),
      upstream_(upstream),
      work_(work),
      claims_(claims),
      routes_(routes),
      node_(node),
      prng_(prng),
      key_(blob.key()),
      tag_(blob.tag()) {
  routes_.add_claimant(tag_, blob_.id());
}

HeldClaims::~HeldClaims() {
  withdraw(blob_.ended_at(), false);
  routes_.remove_claimant(tag_);
}

std::optional<ExtentIndex> HeldClaims::next_missing(std::size_t from) const {
  const Bitfield& done = blob_.extents_done();
  for (auto i = done.find(false, from); i; i = done.find(false, *i + 1)) {
    const ExtentIndex extent{static_cast<std::uint32_t>(*i)};
    if (!to_fetch_.contains(extent) && !fetches_.is_fetching(extent)) return extent;
  }
  return std::nullopt;
}

void HeldClaims::take_unclaimed() {
  if (blob_.is_recovering()) return own_whole();
  std::vector<ExtentIndex> missing;
  for (auto extent = next_missing();
       extent && missing.size() < node_.tuning().extents.unclaimed_choices;
       extent = next_missing(to_value(*extent) + 1))
    missing.push_back(*extent);
  if (blob_.size() && missing.empty()) return;
  to_fetch_.insert(blob_.size() ? missing[prng_.below(missing.size())] : ExtentIndex{0});
  work_.claims_changed();
}

void HeldClaims::want(TimePoint now, const WantState& state) {
  const bool is_unchanged =
      want_ && state.size == want_->size && state.extents_done == want_->extents_done &&
      state.demand == want_->demand && state.holders_failed == want_->holders_failed &&
      state.banned == want_->banned && state.is_partial == want_->is_partial &&
      state.upstream_bytes / limits::extent_bytes == want_->upstream_bytes / limits::extent_bytes;
  if (!std::exchange(is_want_stale_, false) && is_unchanged) return;
  want_ = state;
  if (state.demand > 0) awaits_grant_ = true;
  claims_.want(now, key_, state);
}

void HeldClaims::withdraw(TimePoint now, bool completed) {
  if (want_) claims_.unwant(now, tag_, completed);
  want_.reset();
}

void HeldClaims::forget(ExtentIndex extent) {
  owned_.erase(extent);
  to_fetch_.erase(extent);
  if (blob_.is_recovering() && extent == whole_blob_claim) owns_whole_ = false;
}

void HeldClaims::release(TimePoint now, ExtentIndex extent) {
  to_fetch_.erase(extent);
  if (owned_.erase(extent) == 0) return;
  claims_.release(now, tag_, extent);
  work_.claims_changed();
}

void HeldClaims::release_whole(TimePoint now) {
  if (!std::exchange(owns_whole_, false)) return;
  claims_.release(now, tag_, whole_blob_claim);
  work_.claims_changed();
}

void HeldClaims::release_all(TimePoint now) {
  release_whole(now);
  while (!to_fetch_.empty()) release(now, *to_fetch_.begin());
}

void HeldClaims::offer_all(TimePoint now) {
  for (const ExtentIndex extent : std::exchange(owned_, {})) claims_.release(now, tag_, extent);
  work_.claims_changed();
}

void HeldClaims::release_idle(TimePoint now) {
  for (const ExtentIndex extent : std::set(to_fetch_)) {
    if (!fetches_.is_fetching(extent) && !blob_.is_proven()) release(now, extent);
  }
}

void HeldClaims::release_beyond_end(TimePoint now) {
  for (const ExtentIndex extent : std::set(owned_)) {
    if (to_value(extent) >= blob_.layout().extent_count()) release(now, extent);
  }
}

void HeldClaims::extent_completed(TimePoint now, ExtentIndex extent) {
  work_.claims_changed();
  // A node that streams the whole blob keeps its one claim to the end, so that no other starts.
  if (upstream_.lacks_ranges()) return;
  to_fetch_.erase(extent);
  if (owned_.erase(extent) > 0) report_done(now, extent);
}

void HeldClaims::use_recovery_key() {
  mode_ = SwarmMode::recovery;
  change_key();
}

void HeldClaims::set_scope(TimePoint now, std::uint64_t scope) {
  if (std::exchange(scope_, scope) == scope) return;
  release_all(now);
  withdraw(now, false);
  change_key();
  work_.claims_changed();
}

void HeldClaims::change_key() {
  routes_.remove_claimant(tag_);
  key_.origin = with_mode(blob_.key().origin, mode_);
  if (scope_ != 0) key_.origin += " zone:" + std::to_string(scope_);
  tag_ = key_.tag();
  routes_.add_claimant(tag_, blob_.id());
}

void HeldClaims::check_invariants() const {
  if (!blob_.size() || upstream_.lacks_ranges()) return;
  for (const ExtentIndex extent : owned_)
    WAGGLE_ASSERT(!blob_.extents_done().test(to_value(extent)));
}

}  // namespace waggle::transfer
