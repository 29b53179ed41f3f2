// Tells all members of this node's writes to backed buckets, and decides whether this node knows
// all of theirs. Sans-IO. The design is in docs/internals/consistency.md.
#pragma once

#include "node/objects/writes/read_leases.hpp"
#include "node/objects/writes/write_barrier.hpp"
#include "node/objects/writes/write_journal.hpp"

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <vector>

namespace waggle::gossip {
class Gossip;
}

namespace waggle::node {

/// The members, as gossip has them.
struct WriteMembers {
  std::vector<NodeId> live;  ///< sorted; the others that speak this protocol
  /// True for a node that has left, or has come back as an older release.
  std::function<bool(const NodeId&)> has_left;
  /// Of a live member.
  std::function<Endpoint(const NodeId&)> address_of;
  bool has_older = false;
  bool is_joining = false;  ///< this node has seeds, and knows no live member

  /// @param gossip  must outlive the result
  [[nodiscard]] static WriteMembers of(const gossip::Gossip& gossip);
};

/// After each input, store journal().take_frames(), then drain the poll functions, then
/// read passed_count(). An active node needs handle_timeout() every tick_period.
class WriteSync {
 public:
  static constexpr Duration tick_period = std::chrono::milliseconds(50);
  /// A node counts as reading, or as writing, for so long after it last did.
  static constexpr Duration linger_time = std::chrono::seconds(20);
  /// After so long without an input, others may have stopped waiting for this node.
  static constexpr Duration stall_time_min = std::chrono::seconds(1);
  /// After a start or a stall, writes wait at most so long for this node to find the members.
  static constexpr Duration rejoin_time_max = std::chrono::seconds(5);
  /// A member that has gone without leaving counts for so long.
  static constexpr Duration missing_time_max = std::chrono::minutes(10);
  /// So many missing members are pinged at their last addresses, in case no seed leads to them.
  static constexpr std::size_t contacts_max = 8;
  static constexpr Duration contact_period = std::chrono::milliseconds(500);
  /// The store may still be working on a write whose response was lost, so it is logged again.
  static constexpr Duration attempt_repeat_delay = std::chrono::seconds(10);
  static constexpr std::size_t repeated_attempts_max = 65'536;  ///< more are logged only once

  struct Config {
    NodeId self;
    WriterId writer = 0;
    std::size_t payload_bytes_max = 0;
    std::function<WriteMembers()> members;
    std::size_t entries_max = WriteLog::usual_entries_max;
    /// False if a disk may have failed to take entries that the node acknowledged.
    bool is_journal_reliable = true;
    /// True if a run may have come and gone since the journal was last written.
    bool may_miss_a_run = false;
    /// Changes whenever `members` would. Without it, they are read at each input.
    std::function<std::uint64_t()> members_version{};
    Duration period_per_member = LeaseTimes::usual_period_per_member;  ///< see LeaseTimes
  };

  /// @param file  the journal; nullopt if the node has never written one
  WriteSync(Config config, TimePoint now, std::uint64_t unix_ms, std::optional<ByteView> file);
  WriteSync(const WriteSync&) = delete;
  WriteSync& operator=(const WriteSync&) = delete;

  /// Until then the node only answers, and no cached answer is usable.
  void activate(TimePoint now);
  /// The write may be acknowledged when passed_count() has reached the result. @pre is_active()
  std::uint64_t write(TimePoint now, std::span<const content::SubjectId> ids);
  /// Due when Freshness::on_wake() reports a read.
  void wake(TimePoint now);
  void handle_message(TimePoint now, const NodeId& from, const WriteMessage& message);
  void handle_timeout(TimePoint now);

  [[nodiscard]] std::optional<WriteSend> poll_send();
  [[nodiscard]] std::optional<content::SubjectId> poll_notice();
  /// For Gossip::contact().
  [[nodiscard]] std::optional<Endpoint> poll_contact();
  [[nodiscard]] std::uint64_t passed_count() const { return barrier_.passed_count(); }

  [[nodiscard]] bool is_active() const { return is_active_; }
  [[nodiscard]] content::Freshness& freshness() { return freshness_; }
  [[nodiscard]] WriteJournal& journal() { return journal_; }
  /// The time of a record on the node clock; 0 for nullopt. It may add a frame to the journal.
  [[nodiscard]] std::uint64_t to_disk(TimePoint now, std::uint64_t unix_ms,
                                      std::optional<TimePoint> time);
  /// nullopt for 0, and for a time in the future, as an older release may have stored.
  [[nodiscard]] std::optional<TimePoint> from_disk(TimePoint now, std::uint64_t node_ms) const;
  /// True until the node has made up for what its journal may lack.
  [[nodiscard]] bool may_lack_entries() const { return may_lack_entries_; }
  /// As WriteJournal::snapshot().
  [[nodiscard]] Bytes snapshot();

 private:
  void handle(TimePoint now, const NodeId& from, const LeaseRequest& request);
  void handle(TimePoint now, const NodeId& from, const LeaseGrant& grant);
  void handle(TimePoint now, const NodeId& from, const WritePush& push);
  void handle(TimePoint now, const NodeId& from, const WriteAck& ack);
  void handle(TimePoint now, const NodeId& from, const CatchUpRequest& request);
  void handle(TimePoint now, const NodeId& from, const CatchUpReply& reply);

  void append(TimePoint now, std::span<const content::SubjectId> ids);
  void learn(TimePoint now, const WritePage& page);
  void notice_stall(TimePoint now);
  void begin_recovery(TimePoint now);
  void refresh_members(TimePoint now);
  void forget(const NodeId& member);
  void forget_missing(TimePoint now);
  void contact_missing(TimePoint now);
  /// True while members may exist that this node has not met since its start or stall.
  [[nodiscard]] bool is_searching(TimePoint now, const ReadLeases::Summary& leases) const;
  /// Updates the coverage, and lets writes begin.
  void settle(TimePoint now);
  [[nodiscard]] bool is_writing(TimePoint now) const { return now < writing_until_; }
  void begin_writing(TimePoint now);
  [[nodiscard]] ReadLeases::Use use_at(TimePoint now) const;
  /// Until then, leases of this node's last run may be in use. They are not on record.
  [[nodiscard]] TimePoint earlier_leases_end() const { return started_at_ + times_.of_quiet(); }

  Config config_;
  std::size_t page_ids_max_;
  content::Freshness freshness_;
  WriteLog log_;
  WriteJournal journal_;
  WriteOutbox outbox_;
  LeaseTimes times_;
  WriteBarrier barrier_;
  ReadLeases leases_;

  WriteMembers members_;
  std::uint64_t members_version_ = 0;
  std::uint64_t view_ = 0;               ///< see LeaseGrant
  std::map<NodeId, TimePoint> missing_;  ///< since when
  WriteJournal::Members addresses_;      ///< of the live and the missing
  std::set<Endpoint> live_addresses_;
  NodeId last_contacted_;
  TimePoint contact_at_{};
  std::deque<Endpoint> contacts_;
  std::uint64_t written_count_ = 0;
  std::deque<std::pair<TimePoint, content::SubjectId>> attempts_;  ///< with the time to repeat
  std::deque<content::SubjectId> notices_;
  TimePoint started_at_;
  TimePoint writing_until_ = TimePoint::min();
  TimePoint last_input_{};
  TimePoint resumed_at_{};   ///< after the start or the last stall
  TimePoint gap_news_at_{};  ///< of the last event that may let a gap close
  content::Coverage coverage_;
  bool is_active_ = false;
  bool has_rejoined_ = false;      ///< since resumed_at_
  bool may_lack_entries_ = false;  ///< of its last run, which no member may have either
  bool has_history_ = false;       ///< its log has been complete before, so it can be a witness
};

}  // namespace waggle::node
