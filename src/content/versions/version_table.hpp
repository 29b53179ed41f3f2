// Finds the version that a read gets: from memory, from a record, from another node's request or
// from the server. Sans-IO. The design is in docs/internals/consistency.md.
#pragma once

#include "content/versions/freshness.hpp"
#include "content/versions/resolution.hpp"

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <unordered_map>

namespace waggle::mirror {

struct VersionQuery {
  Digest name;  ///< ObjectSource::name()
  content::CachePolicy policy;
  std::string server;
  bool has_record = false;    ///< the cluster keeps records of such objects
  bool needs_server = false;  ///< a cached answer will do only if the server fails
  bool is_head = false;
};

/// Reads that memory cannot answer share a *flight*. Its driver calls next(), does that step,
/// reports the result, and repeats this until the step is `land`.
class VersionTable {
 public:
  /// Beyond this the oldest entry is dropped, and its object is looked up again.
  static constexpr std::size_t entries_max = 32'768;
  /// A request that has had no answer for this time has hung.
  static constexpr Duration hang_time_min = std::chrono::seconds(2);
  /// The length of Step::wait.
  static constexpr Duration wait_period = std::chrono::milliseconds(5);

  struct FlightId {
    Digest name;
    std::uint64_t number = 0;
    auto operator<=>(const FlightId&) const = default;
  };
  enum class Step : std::uint8_t {
    wait,
    find_record,  ///< with record_query(); then handle_record()
    ask_cluster,  ///< a shared lookup under sharing_key(); then handle_shared()
    ask_server,   ///< then handle_server()
    land,
  };
  /// What the driver does with an answer, before the next step.
  struct Effects {
    std::shared_ptr<KnownVersion> known;
    TimePoint confirmed{};
    bool stores_record = false;    ///< a new record of `known`
    bool renews_record = false;    ///< the stored record of `known` gets the later time
    bool confirms = false;         ///< `known`, at the directory
    bool removes_record = false;   ///< here, and at the directory
    bool finishes_lookup = false;  ///< with `shared`
    std::optional<content::SharedAnswer> shared{};
  };
  struct Landing {
    Resolution resolution;
    std::optional<FlightId> follow_up;  ///< a flight without readers, for the driver to run
  };
  /// Logs a change that was made past the cluster as a write of this node, before it returns.
  using ChangeListener = std::function<void(const FlightId&)>;

  /// @param freshness  must outlive the object
  VersionTable(content::Freshness& freshness, ChangeListener on_change)
      : freshness_(freshness), on_change_(std::move(on_change)) {}

  /// The answer from memory, if it may be served.
  [[nodiscard]] std::optional<Resolution> find(TimePoint now, const VersionQuery& query) const;
  /// A running flight whose result will be right for a read that begins now, or else a new one.
  [[nodiscard]] FlightId join(TimePoint now, const VersionQuery& query);

  [[nodiscard]] Step next(TimePoint now, const FlightId& id);
  [[nodiscard]] content::RecordQuery record_query(TimePoint now, const FlightId& id) const;
  /// True if a stale version answers in case the server fails.
  [[nodiscard]] bool has_fallback(TimePoint now, const FlightId& id) const;
  [[nodiscard]] std::uint64_t sharing_key(const FlightId& id) const;
  /// The last version that the flight knows of, even if it is outdated; may be null.
  [[nodiscard]] std::shared_ptr<KnownVersion> last_version(const FlightId& id) const;
  /// @param version  version_in() the record
  [[nodiscard]] Effects handle_record(TimePoint now, const FlightId& id,
                                      const content::RecordSearch& search,
                                      const std::optional<ObjectVersion>& version);
  /// @param answer  nullopt: it is this node's turn
  [[nodiscard]] Effects handle_shared(TimePoint now, const FlightId& id,
                                      const std::optional<content::SharedAnswer>& answer);
  /// @param sent  when the request that gave this answer was sent
  [[nodiscard]] Effects handle_server(TimePoint now, const FlightId& id, Resolution resolution,
                                      TimePoint sent);
  /// Ends the flight.
  [[nodiscard]] Landing land(const FlightId& id);

  /// The server does not have the version that was read, so the next read asks there.
  /// @param tag  KnownVersion::tag
  void refute(const Digest& name, std::string_view tag);
  /// A listing that was asked for at that time has named this version.
  void handle_listed(const Digest& name, const ObjectVersion& version, TimePoint at);
  /// For some minutes reads get no version, so that they pass the object through.
  void mark_unshareable(TimePoint now, const Digest& name);
  /// Forgets the answers in memory.
  void clear();
  /// As clear(). The answers that other nodes have shared until now are not taken either.
  void expire(TimePoint now);

 private:
  struct Answer {
    Resolution resolution;
    std::optional<content::Evidence> evidence;  ///< nullopt: outdated, or there is no answer
  };
  struct Entry {
    Answer answer;  ///< without an excerpt
    content::Subject subject;
    TimePoint landed{};
    TimePoint retry_at = TimePoint::min();  ///< of a server that fails, or tells no version
    bool is_refuted = false;
  };
  enum class Phase : std::uint8_t { begun, recalled, has_turn, failed, searched, answered };
  struct Flight {
    VersionQuery query;
    Phase phase = Phase::begun;
    Answer last{};                              ///< the best cached answer
    Answer result{};                            ///< from Phase::failed on
    std::shared_ptr<KnownVersion> recorded{};   ///< the version of this node's record
    std::optional<content::Evidence> stored{};  ///< of that record on disk
    std::optional<TimePoint> asked{};           ///< the stamp of the request under way
    std::uint64_t sharing_key = 0;
    TimePoint began{};
    TimePoint wait_until{};
    TimePoint answered{};
    bool has_skipped_zones = false;  ///< as in RecordSearch
    bool is_first = false;           ///< other nodes wait for its record
    bool is_refuted = false;         ///< `last` must not be served
    bool is_detached = false;        ///< no reader joins it, and its result is not kept
    bool needs_follow_up = false;
  };
  /// A server that has let a request wait in vain.
  struct Hang {
    TimePoint seen{};
    bool is_being_checked = false;
  };

  [[nodiscard]] content::Freshness::Verdict judge(TimePoint now, const VersionQuery& query,
                                                  const Answer& answer) const;
  [[nodiscard]] bool needs_home(TimePoint now, const VersionQuery& query, const Entry& entry) const;
  [[nodiscard]] bool may_join(TimePoint now, const Flight& flight) const;
  /// True if the check of a URL hangs. Buckets have one check for the whole server instead.
  [[nodiscard]] bool is_overdue(TimePoint now, const VersionQuery& query) const;
  [[nodiscard]] bool is_only_flight(const FlightId& id) const;
  [[nodiscard]] Step choose_source(TimePoint now, const FlightId& id, Flight& flight);
  [[nodiscard]] Step fall_back(TimePoint now, Flight& flight);
  /// Answers with the last version if the rule allows that while the server fails.
  bool serve_stale(TimePoint now, Flight& flight);
  void note_hang(TimePoint now, const Flight& flight);
  /// Makes the answer the flight's result.
  Effects accept(TimePoint now, Flight& flight, Answer answer);
  Entry& entry_of(const Digest& name);

  content::Freshness& freshness_;
  ChangeListener on_change_;
  std::unordered_map<Digest, Entry> entries_;
  std::deque<Digest> by_age_;
  std::map<FlightId, Flight> flights_;
  std::uint64_t flight_count_ = 0;
  std::optional<TimePoint> listed_at_;  ///< of the latest listing through this node
  std::map<std::string, Hang> hangs_;   ///< by server
  TimePoint expired_at_ = TimePoint::min();
};

}  // namespace waggle::mirror
