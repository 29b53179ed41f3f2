// The rule for which cached answer of a store may be served: objects, absences and listings alike.
// Sans-IO. The design is in docs/internals/consistency.md.
#pragma once

#include "base/time.hpp"
#include "content/versions/subject.hpp"

#include <boost/unordered/unordered_flat_map.hpp>

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <utility>

namespace waggle::content {

/// The times of a cached answer, on this node's clock.
struct Evidence {
  TimePoint confirmed{};  ///< when the store was asked
  TimePoint checked{};    ///< it reflects all writes that this node learned of before then
};

/// How long answers about a subject hold, if no write through a node changes it.
struct CachePolicy {
  Subject subject;
  std::optional<Duration> revalidate;  ///< nullopt: for good
  Duration stale_if_error{};           ///< how much longer, while the store fails

  /// An answer that was confirmed at this time or earlier is not even a fallback.
  [[nodiscard]] TimePoint usable_after(TimePoint now) const {
    return revalidate ? now - *revalidate - stale_if_error : TimePoint::min();
  }
  /// True if a later confirmation of a record should go to disk. A restart then takes at most a
  /// sixteenth from `stale_if_error`.
  [[nodiscard]] bool is_worth_renewing(const Evidence& stored, TimePoint confirmed) const {
    return stale_if_error > Duration::zero() && confirmed - stored.confirmed > stale_if_error / 16;
  }
};

/// What a node sends with an answer that no write known to it has outdated.
struct Voucher {
  std::uint64_t fingerprint = 0;  ///< of the subject's writes that it knows; 0: none
  bool is_certain = false;        ///< it cannot have missed a write since the answer
};

/// Whether this node knows all acknowledged writes.
struct Coverage {
  enum class State : std::uint8_t {
    current,     ///< it does
    recovering,  ///< it is about to find out
    partial,     ///< members do not answer, and may be writing behind a partition
  };
  State state = State::partial;
  TimePoint until = TimePoint::max();  ///< from then on the state is `recovering`
  TimePoint recovering_since{};
  bool has_older_members = false;  ///< they report their writes only to the directory
  /// In a gap, this node can then have missed only writes that a minority made on its own.
  bool has_asked_majority = false;
  bool is_idle = false;    ///< nothing has been read for a while, so no lease is renewed
  bool is_waking = false;  ///< the recovery only takes the leases of a node that was idle
};

class Freshness {
 public:
  /// A read waits so long after a recovery began; then it asks the store.
  static constexpr Duration recovery_wait_max = std::chrono::seconds(1);
  /// The same after a pause, when the node needs only one round trip unless a member is silent.
  static constexpr Duration waking_wait_max = std::chrono::milliseconds(250);
  /// The same if the store has failed; then the read fails.
  static constexpr Duration outage_wait_max = std::chrono::seconds(4);
  /// After this time a write has reached every connected node, and older shared answers are gone.
  static constexpr Duration settling_time = std::chrono::seconds(70);

  enum class Verdict : std::uint8_t {
    unusable,
    fallback,  ///< may be served if the store fails
    fresh,
  };

  // Inputs from the log of writes. Times come from mark_time().
  /// A whole millisecond that no earlier stamp exceeds.
  [[nodiscard]] TimePoint mark_time(TimePoint now) const;
  /// This node has learned of a write. @param change  of the subject's fingerprint, by XOR
  void add_write(SubjectId id, std::uint64_t change, TimePoint at);
  /// The log has dropped a write. With a subject's last one, its time moves to the scope's floor.
  void drop_write(SubjectId id, std::uint64_t change);
  /// Outdates all earlier answers in the scope; nullopt: in all scopes.
  void raise_floor(std::optional<std::uint16_t> scope, TimePoint at);
  /// This node may have missed writes before that time; nullopt: it has caught up.
  void set_gap(std::optional<TimePoint> end) { gap_end_ = end; }
  void set_coverage(const Coverage& coverage) { coverage_ = coverage; }
  /// Names who is told of the first read of an idle node. It may call the inputs above.
  void on_wake(std::function<void(TimePoint)> listener) { on_wake_ = std::move(listener); }

  /// Due before a read asks for a verdict. Without reads, the state becomes `recovering`.
  void note_read(TimePoint now, const Subject& subject);
  [[nodiscard]] TimePoint last_read() const { return last_read_; }

  /// The time for the answer to a request that is sent from now on. It may be a few ms ahead.
  [[nodiscard]] TimePoint stamp(TimePoint now, const Subject& subject);
  [[nodiscard]] Verdict judge(TimePoint now, const CachePolicy& policy,
                              const std::optional<Evidence>& evidence) const;
  /// True if a write that this node has learned of since `checked` may have changed the subject.
  [[nodiscard]] bool is_outdated(const Subject& subject, TimePoint checked) const;
  /// True if it is not outdated, and this node has missed no write since.
  [[nodiscard]] bool is_certain(const Subject& subject, TimePoint checked) const;
  /// True if a write with an unknown outcome has ended since then.
  [[nodiscard]] bool is_in_doubt(const Subject& subject, TimePoint confirmed) const;
  /// One time for a record on disk, where it stands for both of the evidence.
  [[nodiscard]] TimePoint time_to_store(const Subject& subject, const Evidence& evidence) const;

  /// nullopt if the answer is outdated.
  [[nodiscard]] std::optional<Voucher> vouch(const Subject& subject, TimePoint checked) const;
  /// The evidence for another node's answer; nullopt unless that node knew the same writes.
  /// @param asked  when that node was asked  @param age  of its answer
  [[nodiscard]] std::optional<Evidence> adopt(TimePoint now, const Subject& subject,
                                              TimePoint asked, Duration age,
                                              const Voucher& voucher);
  /// Nodes with equal values may share a request to the store.
  [[nodiscard]] std::uint64_t sharing_key(const Subject& subject) const;
  /// False if an answer that was shared under the sharing key may be too old.
  [[nodiscard]] bool accepts_shared(TimePoint now, const Subject& subject) const;

  [[nodiscard]] Coverage::State state(TimePoint now) const;
  [[nodiscard]] bool is_current(TimePoint now, const Subject& subject) const;
  /// How long a read waits for the present recovery before it asks the store.
  [[nodiscard]] Duration recovery_wait() const {
    return coverage_.is_waking ? waking_wait_max : recovery_wait_max;
  }
  /// True while a recovery that began less than `wait_max` ago may still change a verdict.
  [[nodiscard]] bool should_wait(TimePoint now, const Subject& subject, Duration wait_max) const;
  [[nodiscard]] bool has_older_members() const { return coverage_.has_older_members; }
  [[nodiscard]] bool has_gap() const { return gap_end_.has_value(); }
  using Floors = std::map<std::optional<std::uint16_t>, TimePoint>;
  [[nodiscard]] const Floors& floors() const { return floors_; }

 private:
  struct Mark {
    TimePoint at = TimePoint::min();
    std::uint64_t fingerprint = 0;
  };

  [[nodiscard]] Mark mark_of(std::initializer_list<SubjectId> ids) const;
  [[nodiscard]] Mark writes_of(const Subject& subject) const;
  [[nodiscard]] Mark attempts_of(const Subject& subject) const;
  [[nodiscard]] TimePoint floor_of(const Subject& subject) const;
  /// The earliest time that is certain, also after rounding down to a millisecond.
  [[nodiscard]] TimePoint first_certain(const Subject& subject) const;

  boost::unordered_flat_map<SubjectId, Mark> marks_;
  Floors floors_;
  std::optional<TimePoint> gap_end_;
  Coverage coverage_;
  TimePoint last_stamp_ = TimePoint::min();
  TimePoint last_read_ = TimePoint::min();
  std::function<void(TimePoint)> on_wake_;
};

}  // namespace waggle::content
