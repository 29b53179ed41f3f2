// What a swarm keeps about fresh chunks on their way through it: stripes that each node
// passes on while they arrive, down chains of those that want the blob. Design:
// docs/design/relay.md; messages: docs/reference/wire-session.md.
#pragma once

#include "base/bytes.hpp"
#include "base/crypto/sha256.hpp"
#include "base/ids.hpp"
#include "base/limits.hpp"
#include "base/tally.hpp"
#include "base/time.hpp"
#include "transfer/relay/hop_name.hpp"
#include "transfer/swarm/swarm_tuning.hpp"

#include <boost/container/flat_set.hpp>

#include <algorithm>
#include <array>
#include <cstdint>
#include <functional>
#include <iterator>
#include <optional>
#include <set>
#include <span>
#include <utility>
#include <vector>

namespace waggle::transfer {

/// The least unit of a pull request and of a stripe, in the width that messages carry.
inline constexpr std::uint32_t block_bytes = static_cast<std::uint32_t>(limits::block_bytes);
/// By multicast and on slow links a stripe travels in frames of this size, each passed on as soon
/// as it is here.
inline constexpr std::uint32_t frame_bytes = static_cast<std::uint32_t>(limits::relay_frame_bytes);

/// One bit for each block of a stripe, as in RELAY_VOUCH.
[[nodiscard]] constexpr std::uint64_t block_bits(std::uint32_t offset, std::uint32_t length) {
  static_assert(limits::chunk_bytes_max / block_bytes <= 64);
  const std::uint32_t count = (length + block_bytes - 1) / block_bytes;
  return ((std::uint64_t{1} << count) - 1) << (offset / block_bytes);
}

/// How often a node whose turn it is sends a stripe on, and how many turns there are. On full links
/// a hop takes as long as its copies do: hops times copies is least with three.
inline constexpr std::size_t relay_fan = 3;
/// Ways of one stripe out of a node: who comes one by one gets one each.
inline constexpr std::size_t stripe_branches_max = 16;

/// Sources of a chunk's bytes that are no session: put together from relayed stripes, coming from
/// upstream to this node, and in the store.
inline constexpr SessionId relay_source{0};
inline constexpr SessionId fetch_source{UINT64_MAX};
inline constexpr SessionId stored_source{UINT64_MAX - 1};
/// The cluster's multicast group, as if it were one session: what is sent on it reaches all, and
/// who sends what comes on it is not proven.
inline constexpr SessionId group_session{UINT64_MAX - 2};

/// What sha256 makes of a chunk: from midstate `begin`; the last chunk ends in the digest.
struct LinkProof {
  Midstate begin;
  Midstate end;  ///< unused when `is_last`
  bool is_last = false;
  bool operator==(const LinkProof&) const = default;
};
/// BLAKE3 of a block's bytes, or of the hashes of a chunk's blocks.
using ChunkHash = std::array<std::byte, 32>;
/// Its first eight bytes, little-endian: names a chunk's hash, or that of its link, in vouches. 0:
/// none.
using HashMark = std::uint64_t;
[[nodiscard]] inline HashMark hash_mark(const ChunkHash& hash) {
  return load_le<std::uint64_t>(hash);
}

/// SipHash of (id, what) keyed by the swarm's tag: the same order of the nodes that want a blob on
/// each of them, another for each `what`.
[[nodiscard]] std::uint64_t swarm_order(const SwarmTag& tag, const NodeId& node, ByteView what);

/// One way of a stripe out of this node.
struct RelayBranch {
  std::vector<HopName> rest;    ///< who is to get it after `to`, in order
  std::optional<SessionId> to;  ///< the next hop; none yet while nobody can be reached
  std::uint32_t sent = 0;       ///< bytes of the stripe handed to `to`
  bool is_vouched = false;      ///< `to` has this node's word for them
  bool by_group = false;        ///< `to` is group_session, and nobody passes anything on
};

/// A list of hops begins with those that pass the stripe on, `relay_fan` times each, and as many as
/// that takes; the others only get it. So many of `hops` others that come after a node are of the
/// first kind: it sends the stripe three times itself.
[[nodiscard]] std::size_t inner_hops(std::size_t hops);
/// Such a list in up to three, one for each next hop, alike in length: the last of a thousand nodes
/// is six hops away. Neighbours in the list stay together. O(hops)
[[nodiscard]] std::vector<RelayBranch> split_hops(const std::vector<HopName>& hops);

struct RelayStripe {
  struct Feeder {
    SessionId session{};
    NodeId node;
    std::uint32_t serial = 0;
  };
  std::uint32_t received = 0;    ///< bytes from its begin on, without a gap
  std::uint32_t ahead = 0;       ///< frames behind a gap: bit i is the one at i * frame_bytes
  std::uint32_t lost_until = 0;  ///< what lacks before that the group lost
  std::vector<Feeder> feeders;   ///< who announced it, at most two: a later one takes the place
                                 ///< of one that is gone
  std::vector<RelayBranch> branches;
  std::optional<TimePoint> cast_at;          ///< it began here, and left for all at once
  boost::container::flat_set<HopName> told;  ///< where it begins: all that stood in its chains
  std::uint64_t told_row = 0;                ///< RelayRow::version() of which they are all
  /// Who sent all of it, and its serial.
  std::optional<NodeId> sender;
  std::uint32_t serial = 0;
  bool is_mixed = false;              ///< parts came from several, or by request
  std::optional<NodeId> repaired_by;  ///< who sent it by request
  bool is_overdue = false;            ///< nobody will send it unasked
  HashMark vouched = 0;               ///< the sender verified these bytes, in a chunk of this mark

  /// Somebody is still to get what is here of it: nobody could be reached yet, or a part has left.
  [[nodiscard]] bool waits() const {
    return std::any_of(branches.begin(), branches.end(), [&](const RelayBranch& branch) {
      return branch.to ? branch.sent < received : branch.by_group || !branch.rest.empty();
    });
  }
  /// True if none of its trees has a first hop yet, so that it can begin with another list.
  [[nodiscard]] bool is_unsent() const {
    return !cast_at && std::ranges::none_of(branches, [](const RelayBranch& branch) {
      return branch.to || branch.sent > 0;
    });
  }
  /// It is still to leave by the cluster's multicast group.
  [[nodiscard]] bool waits_for_group() const {
    return std::any_of(branches.begin(), branches.end(),
                       [](const RelayBranch& branch) { return branch.by_group && !branch.to; });
  }
  /// If it waits for the group, it is as one that has not begun.
  void leave_group() {
    if (!waits_for_group()) return;
    std::erase_if(branches, [](const RelayBranch& branch) { return branch.by_group; });
    cast_at.reset();
    told.clear();
    told_row = 0;
  }
  /// What went to `session`, or is on its way there, is to go elsewhere.
  /// @param again  to this node first, if it can be reached: its session ended
  /// @return whether anything was
  bool cut(SessionId session, std::optional<HopName> again) {
    bool is_cut = false;
    for (RelayBranch& branch : branches) {
      if (branch.to != session) continue;
      branch.to.reset();
      if (again) branch.rest.insert(branch.rest.begin(), *again);
      is_cut = true;
    }
    return is_cut;
  }
  /// Who comes after `session` gets it down a way of their own, if there is room for one. @return
  /// whether anybody does
  bool relieve(SessionId session) {
    std::vector<RelayBranch> more;
    for (RelayBranch& branch : branches) {
      if (branch.to != session || branch.rest.empty()) continue;
      if (branches.size() + more.size() >= stripe_branches_max) break;
      more.push_back({std::exchange(branch.rest, {}), std::nullopt, 0});
    }
    std::ranges::move(more, std::back_inserter(branches));
    return !more.empty();
  }
  /// All up to there is here, and what had come behind it.
  /// @param length  of the stripe
  void extend(std::uint32_t end, std::uint32_t length) {
    received = end;
    while (received < length && received % frame_bytes == 0 && has_ahead(received))
      received = std::min(received + frame_bytes, length);
  }
  /// Nobody will send what lacks, or a part of it, unasked.
  [[nodiscard]] bool is_missed() const { return is_overdue || received < lost_until; }
  /// Where the bytes that lack after `received` end.
  [[nodiscard]] std::uint32_t gap_end(std::uint32_t length) const {
    std::uint32_t end = (received / frame_bytes + 1) * frame_bytes;
    while (end < length && !has_ahead(end)) end += frame_bytes;
    return std::min(end, length);
  }
  /// A frame that the group brought behind a gap. @return whether it is new
  bool keep_ahead(std::uint32_t at, std::uint32_t bytes, std::uint32_t length) {
    const bool is_whole = at % frame_bytes == 0 && bytes == std::min(frame_bytes, length - at);
    if (!is_whole || ahead_bit(at) == 0 || has_ahead(at)) return false;
    ahead |= ahead_bit(at);
    lost_until = std::max(lost_until, at);
    return true;
  }
  [[nodiscard]] bool has_ahead(std::uint32_t at) const { return (ahead & ahead_bit(at)) != 0; }
  /// 0 beyond the 32 frames that `ahead` covers. A stripe can be longer.
  [[nodiscard]] static std::uint32_t ahead_bit(std::uint32_t at) {
    return at / frame_bytes < 32 ? 1U << (at / frame_bytes) : 0;
  }
  [[nodiscard]] const Feeder* feeder(SessionId session) const {
    for (const Feeder& feeder : feeders) {
      if (feeder.session == session) return &feeder;
    }
    return nullptr;
  }
  /// It was wrong: what replaces it goes where it went, from its begin.
  void restart() {
    received = ahead = lost_until = 0;
    is_mixed = true;
    repaired_by.reset();
    is_overdue = false;
    for (RelayBranch& branch : branches) branch.sent = 0;
  }
  void add_feeder(const Feeder& feeder) {
    std::erase_if(feeders, [&](const Feeder& old) { return old.session == feeder.session; });
    if (feeders.size() == 2) feeders.erase(feeders.begin());
    feeders.push_back(feeder);
  }
  /// Bytes of it came from there; those before them, if any, too, or by request.
  void note_sender(const Feeder& feeder, std::uint32_t before) {
    const bool is_same = sender ? *sender == feeder.node && serial == feeder.serial : before == 0;
    is_mixed = is_mixed || !is_same;
    sender = feeder.node;
    serial = feeder.serial;
  }
};

/// A relayed chunk that was wrong: which stripes were, and who sent them, is told by a true copy.
struct RelayEvidence {
  struct Stripe {
    std::optional<NodeId> sender;  ///< of all its bytes
    std::uint32_t serial = 0;
    HashMark vouched = 0;
    ChunkHash hash{};
  };
  std::vector<Stripe> stripes;
  std::vector<ChunkHash> truth;  ///< of the chunk as it was proven; empty until then
  HashMark link = 0;             ///< of the link by which it was proven
};

struct RelayedChunk {
  std::uint32_t serial = 0;   ///< under which this node passes it on: it vouches for no other bytes
  std::uint32_t attempt = 1;  ///< of the claim by which it is fetched
  std::uint32_t size = 0;
  /// A power of two. On fast links it is several blocks, which then share one state. Repairs,
  /// blame and multicast work on single blocks, and call narrow() first.
  std::uint32_t stripe_bytes = block_bytes;
  std::vector<RelayStripe> stripes;
  RelayStripe proof;                ///< the ways of its CREC
  std::vector<ChunkHash> blocks;    ///< their hashes, as the CREC says; empty until then
  SessionId source = fetch_source;  ///< where its bytes come from
  bool is_own = false;              ///< this node took it from upstream
  TimePoint touched{};              ///< when its last byte came

  [[nodiscard]] bool is_wide() const { return stripe_bytes > block_bytes; }
  [[nodiscard]] std::uint32_t stripe_offset(std::size_t index) const {
    return static_cast<std::uint32_t>(index) * stripe_bytes;
  }
  [[nodiscard]] std::uint32_t stripe_length(std::size_t index) const {
    return std::min(stripe_bytes, size - stripe_offset(index));
  }
  [[nodiscard]] std::uint64_t stripe_bits(std::size_t index) const {
    return block_bits(stripe_offset(index), stripe_length(index));
  }
  /// The bytes of a block that are here, from its begin on.
  [[nodiscard]] std::uint32_t received_of_block(std::size_t block) const;
  /// Makes each block a stripe of its own, with its part of the wide stripe's state.
  void narrow();

  [[nodiscard]] bool waits() const {
    return proof.waits() || std::any_of(stripes.begin(), stripes.end(),
                                        [](const RelayStripe& stripe) { return stripe.waits(); });
  }
  [[nodiscard]] bool waits_for_group() const {
    return std::any_of(stripes.begin(), stripes.end(),
                       [](const RelayStripe& stripe) { return stripe.waits_for_group(); });
  }
  void leave_group(TimePoint now) {
    for (RelayStripe& stripe : stripes) stripe.leave_group();
    proof.leave_group();
    touched = now;
  }
  /// Some of it came by the cluster's multicast group.
  [[nodiscard]] bool is_from_group() const {
    return std::any_of(stripes.begin(), stripes.end(), [](const RelayStripe& stripe) {
      return stripe.feeder(group_session) != nullptr;
    });
  }
  /// Some of it came by request.
  [[nodiscard]] bool is_repaired() const {
    return std::any_of(stripes.begin(), stripes.end(),
                       [](const RelayStripe& stripe) { return stripe.repaired_by.has_value(); });
  }
  [[nodiscard]] bool is_overdue() const {
    return std::any_of(stripes.begin(), stripes.end(),
                       [](const RelayStripe& stripe) { return stripe.is_missed(); });
  }
  /// Every stripe of it is on its way, down all its chains.
  [[nodiscard]] bool has_left() const {
    return std::all_of(stripes.begin(), stripes.end(), [](const RelayStripe& stripe) {
      return !stripe.branches.empty() && !stripe.waits();
    });
  }

  /// Blocks that did not come are asked of one peer that has the chunk.
  struct Repair {
    SessionId session{};
    TimePoint deadline{};
    Tally::Share slots{};  ///< one for each block that was asked for and has not come
  };
  std::optional<Repair> repair;
  std::multiset<SessionId> awaited;  ///< once for each open request of BlockRequests
  bool is_gathered = false;          ///< the blocks that lack are asked of several peers
  std::set<SessionId> asked;         ///< for repairs, ever: a late answer is as good as any
  bool is_over = false;      ///< the group has brought later ones: nothing more of it comes unasked
  unsigned group_asked = 0;  ///< times, to send again what it lost
  TimePoint group_asked_at{};
  NodeId caster;              ///< in whose name it came by the group
  unsigned late_repairs = 0;  ///< peers that did not answer in time: the next one has longer
};

/// Who passes a stripe on, among the nodes that want a blob. They stand in a row, and stripes take
/// turns: every third node passes on every third stripe, and the rest only get it. So all have as
/// much to send, at any moment. Who knows the same others has the same row, for every blob: so
/// several need the same sessions. Each zone has its own row and tree.
/// @source Castro et al. 2003 (SplitStream): an inner node of one tree is a leaf of all others
class RelayRow {
 public:
  /// Equal numbers for nodes of one zone.
  using ZoneOf = std::function<std::uint64_t(const NodeId&)>;
  using IsSlow = std::function<bool(HopName)>;
  using Filter = std::function<bool(const NodeId&)>;

  RelayRow(
      const SwarmTag& tag, const NodeId& self, ZoneOf zone_of = [](const NodeId&) { return 0; },
      const SwarmTuning::Row& tuning = default_swarm_tuning.row)
      : tag_(tag), self_(self), zone_of_(std::move(zone_of)), tuning_(tuning) {}
  /// The others, sorted. O(others), and a sort where there are zones.
  /// @param is_one_tree  for hops of 0.4.0 or earlier, which split a list without regard to zones
  void set_others(std::vector<NodeId> others, bool is_one_tree = false);
  [[nodiscard]] std::size_t size() const { return others_.size(); }
  /// What one of the others wants has changed.
  void touch() { ++version_; }
  /// Changes whenever the others do, or what they want.
  [[nodiscard]] std::uint64_t version() const { return version_; }
  /// All others, sorted by id.
  [[nodiscard]] std::span<const NodeId> others() const { return others_; }
  /// How many of them have a smaller id than this node.
  [[nodiscard]] std::size_t rank() const {
    return static_cast<std::size_t>(std::ranges::lower_bound(others_, self_) - others_.begin());
  }
  /// To whom the stripe with this number in the blob goes, at most limits::relay_hops_max: the one
  /// that gets it from this node, and then a list for split_hops(). There is one such
  /// part for each zone, this node's first. O(others)
  /// @param is_slow  these come last, and have no turns while the others are enough
  /// @param takes  empty, or true for the nodes that the stripe is for
  [[nodiscard]] std::vector<HopName> hops(
      std::uint64_t stripe, const IsSlow& is_slow = [](HopName) { return false; },
      const Filter& takes = {}) const;
  /// Those that most of this node's stripes come from or go to, at most six.
  [[nodiscard]] std::vector<NodeId> neighbours() const;

 private:
  /// The part of hops() for one zone.
  [[nodiscard]] std::vector<HopName> tree_of(std::uint64_t stripe, std::vector<HopName> fit,
                                             std::vector<HopName> slow, bool is_large) const;

  SwarmTag tag_;
  NodeId self_;
  ZoneOf zone_of_;
  SwarmTuning::Row tuning_;
  std::vector<NodeId> others_;
  std::uint64_t version_ = 0;
  bool is_one_tree_ = false;
  std::vector<NodeId> row_;  ///< the others as they stand in it
  struct ZoneRow {
    std::size_t begin = 0, end = 0;
    bool is_own = false;
  };
  std::vector<ZoneRow> zones_;  ///< parts of `row_`
  std::size_t own_place_ = 0;   ///< how many of them stand before this node
};

}  // namespace waggle::transfer
