// One registrar's soft state of one cold swarm: who wants it, who is fetching which extent. Rebuilt
// from WANTs.
#pragma once

#include "base/blob_layout.hpp"
#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/claims/claim_pace.hpp"
#include "transfer/claims/claim_wire.hpp"

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

namespace waggle::transfer {

inline constexpr Duration claim_grace =
    std::chrono::seconds(2);  ///< from grant to the first PROGRESS
inline constexpr Duration progress_interval = std::chrono::milliseconds(250);
inline constexpr Duration progress_missed = std::chrono::milliseconds(750);  ///< three in a row
inline constexpr Duration stall_limit = std::chrono::seconds(5);  ///< PROGRESS without a new byte
inline constexpr Duration claim_time_max =
    std::chrono::seconds(60);  ///< of an extent: then others may have it, however it grows, but
                               ///< for a link that is slow for all: twice a fair share's time
inline constexpr Duration slow_claim_time_max = 4 * claim_time_max;  ///< then even so
inline constexpr Duration slow_after =
    std::chrono::seconds(1);  ///< a claim's rate says nothing before, nor before a fair share of
                              ///< upstream has brought judged_bytes: a slow link is shared unevenly
inline constexpr Duration slow_after_max = std::chrono::seconds(8);  ///< then even so
inline constexpr std::uint64_t judged_bytes = 4 * limits::MiB;
inline constexpr Duration young_claim =
    std::chrono::seconds(4);  ///< does not end for being slow: a busy machine is slow to begin, and
                              ///< what is under way to a claimant, some MiB, comes twice
inline constexpr Duration narrow_after =
    std::chrono::seconds(2);  ///< ends it, when its node gets the whole blob slowly
inline constexpr Duration lately_max = std::chrono::seconds(4);  ///< then it is measured anew
inline constexpr Duration slow_margin = std::chrono::seconds(4);
inline constexpr double slow_factor = 4.0;  ///< times what the rest takes at a fair share of the
                                            ///< best rate seen, plus slow_margin: others that wait
                                            ///< may have it
inline constexpr Duration nearly_done =
    std::chrono::seconds(2);  ///< what a claim still takes, and a quarter of it at most: the next
                              ///< may begin
/// One that is done sooner is seldom seen nearly done: the next is granted only then, and upstream
/// would be idle until its answer begins. So two are under way from then on.
inline constexpr Duration brief_claim = 2 * progress_interval;
/// Who goes on fetches no more than this beyond another that waits, or that part of a large blob.
/// docs/decisions/D-195-turns.md
inline constexpr std::uint64_t turn_bytes = 3 * limits::extent_bytes;
inline constexpr std::uint64_t turns_max = 8;
inline constexpr std::uint64_t growth_min =
    limits::block_bytes;  ///< per stall_limit; less is no growth
inline constexpr Duration wanter_ttl = std::chrono::seconds(5);  ///< without a WANT: gone
inline constexpr Duration pace_window =
    std::chrono::milliseconds(500);  ///< between two WANTs, or more: then they tell a pace
inline constexpr Duration first_bytes_max =
    std::chrono::milliseconds(1500);  ///< who gets nothing for so long is slow
inline constexpr Duration pace_lives =
    std::chrono::milliseconds(2500);             ///< who is not heard of for so long is slow
inline constexpr std::size_t paces_min = 3;      ///< of fewer nobody can tell who is slow
inline constexpr double slow_pace_share = 0.5;   ///< of the median pace
inline constexpr double young_pace_share = 0.5;  ///< of that, in a node's first window,
inline constexpr Duration young_for = std::chrono::seconds(1);  ///< if that is shorter
inline constexpr std::ptrdiff_t accusers_min = 2;  ///< that banned a node: one alone may lie
inline constexpr std::uint64_t requests_per_extra =
    5;  ///< the takeover of a vain trial is one more to upstream, and a fifth more is the promise
/// For each chunk of the first claim: then readers, who stand there, are worth one more request.
inline constexpr Duration chunk_time_max = std::chrono::seconds(2);
/// Were fetched before a node came: it has to catch up, and no room on its link for upstream.
inline constexpr std::uint64_t latecomer_bytes = 2 * limits::MiB;
inline constexpr std::uint64_t login_requests = 2;  ///< of each node that fetches: a 401, a token
inline constexpr Duration elsewhere_time =
    std::chrono::seconds(1);  ///< an extent that other registrars refused
inline constexpr Duration first_assignment_delay =
    std::chrono::milliseconds(3);  ///< collects simultaneous askers

/// Invariants: an extent has at most one claim; nobody waits while something it may have is free.
/// Cost: O(wanters + claims) per assignment, O(log) otherwise.
class ClaimTable {
 public:
  /// A grant to be told to `to`, in answer to its `request`.
  struct Granted {
    NodeId to;
    std::uint64_t request = 0;
    std::vector<ExtentClaim> grants;
  };

  /// @param creator  whose message made it
  /// @param extents  under way at first
  ClaimTable(TimePoint now, const NodeId& creator, std::uint32_t extents = ClaimPace::first)
      : created_(now), last_use_(now), creator_(creator), pace_(extents) {}

  void want(TimePoint now, const NodeId& from, const WantMessage& message,
            std::vector<ExtentClaim>& denied);
  /// Asks for extents. The answer is in `granted` (also for others, if their turn came), or the
  /// asker waits. A count of 0 takes an earlier question back.
  /// @return true when the asker waits
  bool claim(TimePoint now, const NodeId& from, const ClaimMessage& message,
             std::vector<Granted>& granted);
  [[nodiscard]] std::vector<VoteMessage::Vote> confirm(TimePoint now, const NodeId& from,
                                                       const ConfirmMessage& message);
  /// @param denied  claims of the sender that another node holds by now
  void progress(TimePoint now, const NodeId& from, const ProgressMessage& message,
                std::vector<ExtentClaim>& denied);
  void release(TimePoint now, const NodeId& from, const ReleaseMessage& message);
  void unwant(TimePoint now, const NodeId& from, const UnwantMessage& message);
  void node_gone(TimePoint now, const NodeId& node);
  /// This process was late itself: PROGRESS may be waiting unread, so no claim ends before
  /// pause_allowance passed.
  void excuse(TimePoint now);

  /// Frees what expired and serves those who wait. Call when next_deadline() is due and after any
  /// change.
  [[nodiscard]] std::vector<Granted> assign(TimePoint now);
  [[nodiscard]] std::optional<TimePoint> next_deadline() const;

  [[nodiscard]] std::optional<std::uint64_t> size() const { return size_; }
  /// Others that want it, ascending by id; holders alike.
  [[nodiscard]] std::vector<NodeId> wanters() const;
  [[nodiscard]] std::vector<NodeId> holders() const { return {holders_.begin(), holders_.end()}; }
  /// Gets the blob at less than half of the median's pace: its links are narrow, or it is gone. Or
  /// others banned it: what it passes on they do not take.
  [[nodiscard]] bool is_slow(TimePoint now, const NodeId& node) const;
  /// It has asked for an extent, and got none yet.
  [[nodiscard]] bool waits(const NodeId& node) const {
    const auto wanter = wanters_.find(node);
    return wanter != wanters_.end() && wanter->second.waiting;
  }
  [[nodiscard]] TimePoint last_use() const { return last_use_; }
  [[nodiscard]] const NodeId& creator() const { return creator_; }
  [[nodiscard]] std::size_t claim_count() const { return claims_.size(); }
  /// What it keeps in memory, in entries of about 200 B.
  [[nodiscard]] std::size_t entry_count() const {
    return wanters_.size() + claims_.size() + attempts_.size() + elsewhere_.size() +
           interrupted_.size();
  }
  /// entry_count() as of the last recount(), which returns by how much it moved.
  [[nodiscard]] std::size_t counted_entries() const { return counted_entries_; }
  [[nodiscard]] std::int64_t recount() {
    const std::size_t before = std::exchange(counted_entries_, entry_count());
    return static_cast<std::int64_t>(counted_entries_) - static_cast<std::int64_t>(before);
  }
  [[nodiscard]] std::uint64_t takeovers() const { return takeovers_; }
  void check_invariants() const;

 private:
  struct Waiting {
    std::uint64_t request = 0;
    std::uint32_t count = 0;
    bool holders_failed = false;
    bool link_full = false;
  };
  struct Wanter {
    std::uint64_t incarnation = 0;
    std::uint64_t upstream_bytes = 0;
    std::uint32_t lost_claims = 0;  ///< that ended without bytes: others that wait go first
    bool logged_in = false;
    DoneWindow done;
    TimePoint last_seen;
    std::optional<Waiting> waiting;
    std::uint64_t received = 0;  ///< of the blob, as of measured_at
    TimePoint first_want{};      ///< that told `received`
    std::optional<TimePoint> measured_at;
    std::optional<double> pace;          ///< since the WANT before [bytes per second]
    bool is_young = false;               ///< the first one, and short
    std::uint64_t fetched = 0;           ///< by all claimants, when it was measured
    std::uint64_t fetched_before = 0;    ///< and when it came
    bool kept_up = false;                ///< with them in that window, however little they brought
    HopName accuses = 0;                 ///< whom it banned last
    bool is_accused = false;             ///< by accusers_min others
    std::uint64_t answered_request = 0;  ///< for retries: the same answer again
    std::vector<ExtentClaim> answer;

    [[nodiscard]] bool catches_up() const {
      return fetched_before >= latecomer_bytes && !done.test(ExtentIndex{0});
    }
  };
  struct Claim {
    NodeId node;
    std::uint64_t incarnation = 0;
    std::uint32_t attempt = 0;
    TimePoint expires;
    TimePoint since;
    TimePoint grew_at;
    std::uint64_t bytes = 0;
    std::uint64_t before = 0;  ///< of them: what others had brought, or this claim until it expired
    std::optional<std::uint64_t> steady_bytes{};  ///< as of steady_since_
    std::uint64_t lately_bytes = 0;               ///< as of lately_since_
    bool is_queued = false;  ///< its node ends another one first: the same connection goes on
    /// It may take so long, however it grows: as the smallest share allows that it ever had.
    Duration time_max = claim_time_max;
  };

  Wanter* touch(TimePoint now, const NodeId& from, std::uint64_t incarnation);
  /// @param bytes  that it has taken from the blob's host, for whatever blob
  void count_upstream(Wanter& wanter, std::uint64_t bytes);
  void measure(TimePoint now, Wanter& wanter, std::uint64_t received);
  [[nodiscard]] bool is_slow(TimePoint now, const Wanter& wanter) const;
  void learn_size(std::optional<std::uint64_t> size, bool whole_stream);
  /// Takes the claim for `from` unless another node has a live one. @return whether `from` holds it
  /// now
  bool take(TimePoint now, const NodeId& from, std::uint64_t incarnation, const ExtentClaim& claim,
            TimePoint expires);
  void drop_claims_of(const NodeId& node);
  /// Of nodes that have ended all others.
  void begin_queued(TimePoint now);
  void accuse(Wanter& accuser, HopName name);
  [[nodiscard]] bool is_accused(const NodeId& node) const;
  /// What each claim would get of upstream, if all got the same; 0: not known. Bytes per second.
  [[nodiscard]] double fair_rate() const;
  /// What so many bytes take at that rate; 0: not known.
  [[nodiscard]] double fair_seconds(std::uint64_t bytes) const;
  /// So long after a change of the claims their rates tell who is slow.
  [[nodiscard]] Duration judged_after() const;
  [[nodiscard]] TimePoint end_of(const Claim& claim) const;
  [[nodiscard]] std::uint64_t claim_bytes_max(ExtentIndex extent) const;
  [[nodiscard]] std::uint64_t rest_of(ExtentIndex extent, const Claim& claim) const;
  void expire(TimePoint now);
  /// If somebody waits who let none end: ends the claim that would take longest, if it is much
  /// slower than upstream could serve it. @return whether one ended
  /// @param is_early  other extents are free: only that of the first one, where readers stand, and
  ///                  only if its node gets the whole blob slowly
  bool end_slowest(TimePoint now, bool is_early);
  /// The seconds that its rest takes at this rate, if others would need far less.
  [[nodiscard]] std::optional<double> crawls_for(ExtentIndex extent, const Claim& claim,
                                                 double rate) const;
  /// Bytes per second while the claims were the same; nullopt: not long enough.
  [[nodiscard]] std::optional<double> rate_of(TimePoint now, const Claim& claim) const;
  [[nodiscard]] std::uint32_t extent_count() const;
  [[nodiscard]] bool is_available(ExtentIndex extent, bool ignore_holders) const;
  [[nodiscard]] std::optional<ExtentIndex> lowest_free(bool ignore_holders) const;
  /// More get the blob, and not from upstream, than say that its holders failed them.
  [[nodiscard]] bool do_holders_serve() const;
  [[nodiscard]] bool is_nearly_done(ExtentIndex extent, const Claim& claim) const;
  /// One of its claims is nearly done: its connection is fast by now, and free for the next.
  [[nodiscard]] bool goes_on(const NodeId& node) const;
  [[nodiscard]] bool has_claim(const NodeId& node) const;
  /// It waits for an extent, and gets the blob as fast as others.
  [[nodiscard]] bool takes_more(TimePoint now, const NodeId& node) const;
  /// One more extent would take it a whole turn beyond another that could fetch as well, and
  /// without a login. Not on full links while this blob is all that comes from its host.
  [[nodiscard]] bool has_had_turn(TimePoint now, const NodeId& node) const;
  /// It is slow, and one that is not has a claim: it gets none.
  [[nodiscard]] bool stands_back(TimePoint now, const NodeId& node) const;
  /// Places that are taken. What is nearly done needs none, but a node that waits for the next
  /// keeps its own until it has had its turn.
  struct Places {
    std::size_t busy = 0;
    std::vector<NodeId> kept;
    [[nodiscard]] std::size_t taken() const { return busy + kept.size(); }
    [[nodiscard]] bool is_kept(const NodeId& node) const {
      return std::ranges::find(kept, node) != kept.end();
    }
    /// For `node`: of several that keep a place, any may go on.
    [[nodiscard]] std::size_t taken(const NodeId& node) const {
      return is_kept(node) ? busy : taken();
    }
  };
  [[nodiscard]] Places places(TimePoint now) const;
  /// @param is_queued  see Claim::is_queued
  void grant(TimePoint now, const NodeId& node, ExtentIndex extent, bool is_queued,
             std::vector<Granted>& granted);
  [[nodiscard]] bool is_trial(ExtentIndex extent, const Claim& claim) const;
  /// So many requests more than a node alone would make, and logins of so many further nodes, if
  /// `wanter` had to log in, stay within requests_per_extra.
  [[nodiscard]] bool can_spare(const Wanter& wanter, std::uint64_t requests,
                               std::uint64_t nodes) const;
  /// One more connection that brought nothing ends before it has a full share of the link, which
  /// the others would need time to fill again: one of them takes its extent over.
  void end_vain_trial(TimePoint now, std::vector<Granted>& granted);
  /// A connection that began on a full link may get next to nothing of it for good. Where readers
  /// stand, one that is fast takes the extent over.
  void end_crawling_first(TimePoint now, std::vector<Granted>& granted);
  /// Another node than this one that fetches, and waits for more; nullptr: none.
  [[nodiscard]] const NodeId* successor_of(TimePoint now, const NodeId& node) const;
  /// Bytes per second since it was granted; nullopt: too early to tell.
  [[nodiscard]] std::optional<double> mean_rate(TimePoint now, const Claim& claim) const;

  TimePoint created_;
  TimePoint last_use_;
  NodeId creator_;
  std::optional<TimePoint> first_assignment_;  ///< set by the first asker
  bool opened_ = false;                        ///< it has passed
  bool has_granted_ = false;                   ///< by itself: others' grants are confirmed here
  std::map<NodeId, Wanter> wanters_;
  std::set<NodeId> holders_;
  std::map<ExtentIndex, Claim> claims_;
  std::set<ExtentIndex> interrupted_;              ///< whose claim ended before they were done
  std::map<ExtentIndex, TimePoint> elsewhere_;     ///< not granted until then
  std::map<ExtentIndex, std::uint32_t> attempts_;  ///< highest given or seen
  std::optional<std::uint64_t> size_;
  bool whole_stream_ = false;
  bool is_host_shared_ = false;  ///< wanters have fetched other blobs from it meanwhile
  bool links_full_ = false;      ///< as most of those say who wait
  ClaimPace pace_;
  /// The claim by which pace_ tries one more, last.
  struct Trial {
    std::uint32_t number = 0;  ///< ClaimPace::trials()
    ExtentIndex extent{};
    std::uint32_t attempt = 0;
  };
  Trial trial_;
  std::uint64_t received_ = 0;                              ///< as claimants told
  std::set<std::pair<ExtentIndex, std::uint32_t>> steady_;  ///< the claims, with their attempts
  TimePoint steady_since_{};                                ///< since when they are these
  TimePoint lately_since_{};                                ///< at most lately_max ago
  double slow_pace_ = 0;      ///< who gets less is slow [bytes per second]
  TimePoint slow_pace_at_{};  ///< when that was looked at
  std::uint64_t takeovers_ = 0;
  std::size_t counted_entries_ = 0;
};

}  // namespace waggle::transfer
