// The cache makes room under the stand-in, and lists the blob under its digest.
#include "node/blobs/provisional_swarm_driver.hpp"

#include "content/origin_driver.hpp"

namespace waggle::node {

ProvisionalSwarm::~ProvisionalSwarm() {
  leave_swarm();
  deps_.distributor.inventory().expect_kind(blob_.digest, cache::CopyKind::ordinary);
  // As an input, which wakes the jobs that wait for room.
  deps_.swarm.input([this](TimePoint, transfer::Exchange&) { hold_ = {}; });
}

// A swarm that has nothing closes with its last reader, so the next reader may get another.
std::unique_ptr<content::BlobReader> ProvisionalSwarm::open(
    const content::BlobRef& blob, const std::optional<mirror::RangeSpec>& range) {
  const auto server = blob.origin->id();
  if (!server) return std::make_unique<content::FixedReader>(server.error());
  blob_ = blob;
  if (origin_.empty()) origin_ = deps_.distributor.exchange().provisional_origin(*server);
  // The finished swarm of an earlier owner would never tell this one a digest.
  if (swarm_ == SwarmId{}) {
    deps_.swarm.input([&](TimePoint now, transfer::Exchange& exchange) {
      exchange.close_committed(now, transfer::SwarmKey{blob.digest, origin_}.tag());
    });
  }
  deps_.distributor.inventory().expect_kind(blob.digest, kind());
  const auto swarm =
      origin_.size() <= limits::origin_bytes_max ? deps_.join(blob, origin_) : std::nullopt;
  if (!swarm) return std::make_unique<content::FixedReader>(mirror::MirrorError::unavailable);
  // After a restart, `waggle ls` and `waggle rm` know a partial file by its provenance.
  if (content::is_sparse(blob.policy.kind))
    deps_.gate.delivered(blob.digest, blob.origin->supply());
  leave_swarm();
  swarm_ = *swarm;
  deps_.owners[swarm_] = this;
  return std::make_unique<SwarmReader>(deps_.swarm, swarm_, blob, range);
}

void ProvisionalSwarm::feed(const mirror::ByteRange& chunks) {
  deps_.swarm.input([&](TimePoint now, transfer::Exchange& exchange) {
    exchange.feed(now, swarm_, chunks.first, chunks.last + 1);
  });
}

void ProvisionalSwarm::mark_continued() {
  deps_.swarm.input(
      [&](TimePoint, transfer::Exchange& exchange) { exchange.mark_continued(swarm_); });
}

// The commit on a hung disk has no end.
bool ProvisionalSwarm::is_under_way() const {
  return status().is_under_way && deps_.distributor.inventory().disk_state() != DiskState::hung;
}

void ProvisionalSwarm::named(const Digest& digest) {
  digest_ = digest;
  const SwarmProgress* progress = deps_.swarm.swarms.find(swarm_);
  is_fetched_here_ = progress == nullptr || !progress->is_all_from_peers();
  deps_.gate.delivered(digest, blob_.origin->supply());
  hold_ = deps_.distributor.inventory().keep(digest);
  deps_.distributor.inventory().expect_kind(digest, kind());
}

// Damage before the commit does not end the blob. A reader may open the next swarm before the owner
// has heard of the end, and nobody would then name what that swarm stores.
void ProvisionalSwarm::failed(const boost::system::error_code& error) {
  if (error != mirror::MirrorError::rotten || digest_) on_end_(error);
}

transfer::SwarmStatus ProvisionalSwarm::status() const {
  return deps_.distributor.exchange().status(swarm_).value_or(transfer::SwarmStatus());
}

cache::CopyKind ProvisionalSwarm::kind() const {
  if (!blob_.origin->is_dataset()) return cache::CopyKind::ordinary;
  return is_fetched_here_ ? cache::CopyKind::segment : cache::CopyKind::duplicate_segment;
}

void ProvisionalSwarm::leave_swarm() {
  const auto listed = deps_.owners.find(swarm_);
  if (listed != deps_.owners.end() && listed->second == this) deps_.owners.erase(listed);
}

}  // namespace waggle::node
