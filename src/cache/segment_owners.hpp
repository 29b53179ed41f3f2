// Which objects of stores each cached segment belongs to, and when a segment is of no more use.
// A core: it touches no disk. The design is in docs/internals/objects.md.
#pragma once

#include "base/digest.hpp"
#include "base/time.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <utility>
#include <vector>

namespace waggle::cache {

/// Objects with equal bytes share their blobs, so a blob goes only with its last owner. Calls cost
/// O(log links) for each blob unless they say otherwise.
class SegmentOwners {
 public:
  using Owner = std::uint64_t;  ///< a hash of the object's name
  /// Keeps blobs that have no owner, for as long as it has a copy.
  using Lease = std::shared_ptr<void>;
  using Links = std::set<std::pair<Owner, Digest>>;

  /// Beyond this, link() is refused, and only eviction removes the blob.
  static constexpr std::size_t links_max = 524'288;
  /// After a delete, a holder waits this long for a sign that another node is reading the object.
  static constexpr Duration notice_wait = std::chrono::seconds(2);
  /// After each such sign, it waits this long for the next request.
  static constexpr Duration peer_grace = std::chrono::minutes(1);

  /// True if the link is new.
  bool link(Owner owner, const Digest& blob);
  /// Removes the owner's links. Returns their blobs, for take_if_unused().
  std::vector<Digest> unlink(Owner owner);
  /// For a read: it covers the blobs that unlink() takes from the owner.
  [[nodiscard]] Lease lease_object(Owner owner);
  /// False if the owner was unlinked after lease_object() returned this lease.
  [[nodiscard]] bool is_current(Owner owner, const Lease& lease) const;
  [[nodiscard]] bool is_being_read(Owner owner) const;
  /// Makes the lease cover the blob too.
  void extend(const Lease& lease, const Digest& blob) { candidates_[blob].emplace_back(lease); }
  [[nodiscard]] Lease lease_blob(const Digest& blob);

  /// Leases the blobs of a deleted object for notice_wait, or longer if a peer reads it.
  void lease_to_peers(TimePoint now, Owner owner, const std::vector<Digest>& blobs);
  void expect_peer_reads(TimePoint now, Owner owner) { lease_until(owner, now + peer_grace); }
  void note_peer_read(TimePoint now, const Digest& blob);
  /// Costs O(blobs that are leased to peers).
  void expire_peer_leases(TimePoint now);
  /// True if the blob is leased to peers and has no owner.
  [[nodiscard]] bool is_kept_for_peers(const Digest& blob) const;

  /// True, once, if a blob that was unlinked or leased has neither an owner nor a lease.
  [[nodiscard]] bool take_if_unused(const Digest& blob);
  /// All such blobs. Costs O(leases).
  [[nodiscard]] std::vector<Digest> take_unused();
  /// Removes one link, whose blob has left the cache.
  void forget(Owner owner, const Digest& blob);

  [[nodiscard]] bool is_owned(const Digest& blob) const { return owner_counts_.contains(blob); }
  [[nodiscard]] const Links& links() const { return links_; }

 private:
  Links::iterator erase(Links::iterator link);
  std::shared_ptr<TimePoint> lease_until(Owner owner, TimePoint end);

  Links links_;
  std::map<Digest, std::size_t> owner_counts_;
  std::map<Owner, std::weak_ptr<void>> reads_;
  std::map<Digest, std::vector<std::weak_ptr<void>>> candidates_;  ///< with their leases
  /// The blobs of one object share a lease, whose value is its end.
  std::map<Digest, std::shared_ptr<TimePoint>> peer_leases_;
  std::map<Owner, std::shared_ptr<TimePoint>> peer_leases_by_owner_;
};

}  // namespace waggle::cache
