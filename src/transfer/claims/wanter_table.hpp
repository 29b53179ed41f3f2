// A registrar's table of the nodes that want one blob or have completed it: what they have, what
// they ask for, how fast they download and whom they have banned. A part of ClaimTable.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "transfer/claims/claim_wire.hpp"
#include "transfer/claims/claims_tuning.hpp"
#include "transfer/claims/short_name.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

namespace waggle::transfer {

/// Holds at most limits::registrar_wanters_max wanters and news_holders_max holders. A method that
/// records a node's message requires that touch() has accepted the message.
class WanterTable {
 public:
  /// A CLAIM that is not fully answered.
  struct Request {
    std::uint64_t id = 0;
    std::uint32_t count = 0;  ///< extents still to grant
    bool holders_failed = false;
  };
  /// How fast the blob arrives at a wanter, from any source. "Fetched" counts the bytes that all
  /// fetchers together have taken from upstream.
  struct Download {
    TimePoint first_want{};
    std::uint64_t fetched_at_arrival = 0;
    std::optional<TimePoint> measured_at;
    std::uint64_t received = 0;  ///< as of measured_at [bytes]
    std::uint64_t fetched = 0;   ///< as of measured_at [bytes]
    std::optional<double> rate;  ///< in the last window [bytes/s]
    bool is_short_first_window = false;
    bool kept_up = false;  ///< it received at least half of what was fetched in that window
  };
  struct Wanter {
    std::uint64_t incarnation = 0;
    TimePoint last_seen;
    DoneWindow done;
    std::uint64_t upstream_bytes = 0;  ///< taken from the blob's host, for any blob
    std::uint32_t lost_claims = 0;     ///< claims that expired or were revoked
    bool logged_in = false;
    bool is_partial = false;  ///< it has no `download`
    Download download;
    ShortName accuses = 0;  ///< the node that it banned last
    bool is_accused = false;
    std::optional<Request> waiting;
    std::uint64_t answered_request = 0;  ///< a retry of this request gets `answer` again
    std::vector<ExtentClaim> answer;
  };
  enum class Contact : std::uint8_t {
    accepted,
    restarted,  ///< accepted from a new incarnation: the caller drops the node's claims
    rejected,   ///< from an earlier incarnation, or the table is full
  };

  /// @param tuning  must outlive the table
  explicit WanterTable(const WanterTuning& tuning) : tuning_(tuning) {}

  /// Notes a message from `node`, and adds the node if it is new.
  [[nodiscard]] Contact touch(TimePoint now, const NodeId& node, std::uint64_t incarnation);
  /// Returns the nodes that the WANT leaves accused; the caller drops their claims, because the
  /// accusers would not accept their data.
  /// @param fetched  bytes of the blob that all fetchers have reported
  [[nodiscard]] std::vector<NodeId> record_want(TimePoint now, const NodeId& node,
                                                const WantMessage& message, std::uint64_t fetched);
  /// A count of 0 withdraws the request with the same id.
  void record_request(const NodeId& node, const ClaimMessage& message);
  /// Counts one granted extent of `bytes` against the node's request. @pre the node is waiting
  /// @param answer  all grants of the current reply, including this one
  void record_grant(const NodeId& node, std::uint64_t bytes,
                    const std::vector<ExtentClaim>& answer);
  void record_done(const NodeId& node, ExtentIndex extent) { wanters_.at(node).done.set(extent); }
  /// An unknown node is ignored.
  void record_lost_claim(const NodeId& node);
  /// The node stops wanting the blob; if `completed`, it becomes a holder.
  void leave(const NodeId& node, bool completed);
  void remove(const NodeId& node);
  /// No wanter expires before `until`.
  void postpone_expiry(TimePoint until);
  /// Removes and returns the wanters that have been silent for WanterTuning::ttl.
  [[nodiscard]] std::vector<NodeId> expire(TimePoint now);
  [[nodiscard]] std::optional<TimePoint> next_expiry() const;

  [[nodiscard]] const std::map<NodeId, Wanter>& all() const { return wanters_; }
  [[nodiscard]] const Wanter& at(const NodeId& node) const { return wanters_.at(node); }
  [[nodiscard]] const std::set<NodeId>& holders() const { return holders_; }
  [[nodiscard]] bool is_waiting(const NodeId& node) const;
  [[nodiscard]] bool is_anyone_waiting() const;
  /// True if a node that has lost no claim is waiting.
  [[nodiscard]] bool has_reliable_waiter() const;
  /// True if the node downloads far below the median rate, has stopped reporting, or is accused.
  /// False for an unknown node.
  [[nodiscard]] bool is_slow(TimePoint now, const NodeId& node) const;
  [[nodiscard]] bool is_slow(TimePoint now, const Wanter& wanter) const;
  /// True for a late joiner that still lacks the first extent.
  [[nodiscard]] bool is_catching_up(const Wanter& wanter) const;
  /// True if a wanter has the extent or, unless `ignore_holders`, a node has the whole blob.
  [[nodiscard]] bool is_available(ExtentIndex extent, bool ignore_holders) const;
  /// Some wanter has all extents below this one.
  [[nodiscard]] std::uint32_t available_prefix() const;

 private:
  /// Returns false if the window is still too short, in which case nothing is recorded.
  bool measure(TimePoint now, Download& download, std::uint64_t received,
               std::uint64_t fetched) const;
  void update_slow_rate(TimePoint now);
  [[nodiscard]] std::vector<NodeId> accuse(Wanter& accuser, ShortName name);
  [[nodiscard]] bool has_enough_accusers(const NodeId& node) const;

  const WanterTuning& tuning_;
  std::map<NodeId, Wanter> wanters_;
  std::set<NodeId> holders_;
  double slow_rate_ = 0;      ///< a wanter below this rate is slow [bytes/s]
  TimePoint slow_rate_at_{};  ///< when it was computed
};

}  // namespace waggle::transfer
