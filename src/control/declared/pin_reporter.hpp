// What one member does for all: it resolves each Pin, writes its record, and writes its status from
// the members' reports. A core. Design: docs/internals/pins.md.
#pragma once

#include "control/declared/pin_census.hpp"
#include "control/declared/pin_keeper.hpp"

namespace waggle::node {

/// One term as the reporter. Contract: call advance() every second or so, and carry out what it
/// returns. Each resolution, round and status write ends in one call of its handler.
class PinReporter {
 public:
  static constexpr std::size_t pins_max = 2048;
  static constexpr std::size_t namespace_pins_max = 256;
  static constexpr std::size_t resolutions_max = 8;
  static constexpr std::size_t namespace_resolutions_max = 2;
  static constexpr std::size_t open_writes_max = 32;
  /// Between two writes of a Pin's status, by any reporter. So a minute has at most six.
  static constexpr Duration write_gap = std::chrono::milliseconds(10'100);
  /// A new spec gets this long before a status says that it is not ready. A small one is then ready
  /// with the first write.
  static constexpr Duration first_write_delay = std::chrono::seconds(4);
  static constexpr Duration idle_round_gap = std::chrono::minutes(1);
  /// A reporter that reaches a minority stays silent for this long, and for good if another writes.
  static constexpr Duration minority_silence = std::chrono::minutes(2);

  struct Resolved {
    std::string version;
    std::uint64_t bytes = 0;
    bool is_confirmed = true;  ///< false: the origin is down, and this is the last known version
  };
  struct StatusWrite {
    PinKey key;
    std::string patch;  ///< fails if the Pin has changed meanwhile
  };
  struct Actions {
    std::vector<std::pair<PinKey, PinContent>> resolve{};
    std::vector<std::pair<PinKey, PinRecordPtr>> records{};  ///< null: a tombstone
    bool asks_members = false;
    std::vector<StatusWrite> statuses{};
  };

  /// All that the API has. Nothing happens before the Pins, the Nodes and the records are known.
  void set_pins(TimePoint now, const std::map<std::string, DeclaredPin>& pins);
  void set_nodes(TimePoint now, PinCensus::Nodes nodes);
  /// As the table has them, with the writes that advance() has asked for.
  void set_records(TimePoint now, WantedPins records);
  /// A member has come, gone or restarted.
  void note_members_changed(TimePoint now) { note_change(now); }
  void handle_resolved(TimePoint now, const PinKey& key, const Resolved& resolved);
  void handle_unresolved(TimePoint now, const PinKey& key, PinProblem problem);
  void handle_round(TimePoint now, std::vector<MemberPins> members);
  void handle_written(const PinKey& key);

  /// O(Pins), and bounded work for those that have changed. @param clock  RFC 3339
  [[nodiscard]] Actions advance(TimePoint now, const std::string& clock);

 private:
  struct Entry {
    DeclaredPin pin;
    std::string refusal{};   ///< the spec is invalid, or beyond a limit
    TimePoint changed_at{};  ///< of the spec
    /// The outcome of the latest resolution, until it is in the record.
    std::optional<Resolved> resolved{};
    std::optional<PinProblem> problem{};
    std::uint64_t tried_generation = 0;
    Backoff backoff{pin_retry_policy};
    TimePoint resolved_at{};
    TimePoint resolve_due = TimePoint::max();
    bool is_stale = true;  ///< its record and status must be worked out again
    bool is_fetching = false;
    TimePoint write_due{};
    std::optional<PinStatus> sent{};  ///< last by this reporter
    std::optional<PinStatus> unsent{};
  };

  void note_change(TimePoint now);
  void mark_all_stale();
  void refuse_beyond_limits();
  /// Null unless the record has the spec's content.
  [[nodiscard]] const PinRecord* current_record(const Entry& entry) const;
  /// The entry of a resolution that has ended; null if its spec has changed since.
  [[nodiscard]] Entry* end_resolution(TimePoint now, const PinKey& key);
  void start_resolutions(TimePoint now, Actions& actions);
  void start_round(TimePoint now, Actions& actions);
  void work_out(TimePoint now, Entry& entry, const std::string& clock, Actions& actions);
  void write_record(TimePoint now, PinRecord record, Actions& actions);
  [[nodiscard]] bool may_write(TimePoint now, const Entry& entry) const;
  void write_statuses(TimePoint now, Actions& actions);

  std::map<PinKey, Entry> entries_;
  bool knows_pins_ = false;
  std::optional<WantedPins> records_;
  PinCensus census_;
  std::map<PinKey, std::uint64_t> resolving_;  ///< with the Pin's generation
  std::set<PinKey> writing_;
  PinKey worked_out_;  ///< the last one, so that all get their turn
  TimePoint changed_at_{};
  std::optional<TimePoint> round_at_;  ///< the end of the latest
  bool is_asking_ = false;
  std::optional<TimePoint> minority_since_;
  bool has_rival_ = false;  ///< another reporter has written since then
};

}  // namespace waggle::node
