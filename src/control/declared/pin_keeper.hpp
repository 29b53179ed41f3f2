// Makes one node hold the declared pins that select it, and no others. A core.
// Design: docs/internals/pins.md.
#pragma once

#include "base/backoff.hpp"
#include "base/time.hpp"
#include "control/declared/pin_record.hpp"
#include "control/reports/pin_report.hpp"

#include <chrono>
#include <set>

namespace waggle::node {

/// For a job that has failed, and for a request to the API.
inline constexpr BackoffPolicy pin_retry_policy{std::chrono::seconds(2), std::chrono::minutes(2)};

/// What the pin table has for one owner.
struct HeldPin {
  std::string version;
  std::uint64_t bytes = 0;  ///< on the disk
  bool is_whole = false;
  bool operator==(const HeldPin&) const = default;
};
using HeldPins = std::map<std::string, HeldPin>;

/// Contract: call advance() every second or so, and carry out what it returns. Each fetch ends in
/// one handle_job_end(), also a canceled one, and each patch in one handle_label_answer().
class PinKeeper {
 public:
  /// The node's other jobs, such as pods' mounts, must find room in its table.
  static constexpr std::size_t jobs_max = 16;
  static constexpr std::size_t namespace_jobs_max = 4;
  /// For an origin that sends wrong bytes: each attempt costs several downloads of the file.
  static constexpr BackoffPolicy waste_policy{
      .delay_min = std::chrono::minutes(2), .delay_max = std::chrono::hours(1), .growth = 4};

  struct Settings {
    std::string node;
    std::string own_namespace;
    std::uint64_t namespace_bytes_max = 0;  ///< for each tenant
    std::uint64_t tenants_bytes_max = 0;    ///< for all of them together
  };
  struct Actions {
    std::vector<std::string> cancel{};   ///< the jobs of these owners
    std::vector<std::string> release{};  ///< owners
    std::vector<PinRecordPtr> fetch{};
    std::string label_patch{};  ///< a merge patch for the Node
  };
  struct Summary {
    std::size_t ready_count = 0;
    std::size_t fetching_count = 0;
    std::size_t failed_count = 0;
    std::size_t undecided_count = 0;  ///< they may select this node, whose labels are unknown
    std::string preload_problem{};    ///< "NAME: cause", of all entries
  };

  explicit PinKeeper(Settings settings) : settings_(std::move(settings)) {}

  /// All declared pins. Nothing is fetched or released before the first call.
  void set_wanted(const WantedPins& wanted);
  /// The Node's. Until they are known, a pin with a selector stays as it is.
  void set_labels(k8s::Labels labels);
  void set_held(HeldPins held);
  /// @param problem  nullopt: set_held() has already told of the new pin
  /// @return whether the problem is news
  bool handle_job_end(TimePoint now, const std::string& owner, std::optional<PinProblem> problem);
  void handle_label_answer(TimePoint now, std::optional<PinProblem> problem);

  /// O(1) while nothing is due.
  [[nodiscard]] Actions advance(TimePoint now);

  /// As of the last advance(). Without the preload entries.
  [[nodiscard]] const PinReport& report() const { return report_; }
  /// nullopt before the first set_wanted().
  [[nodiscard]] const std::optional<Summary>& summary() const { return summary_; }

 private:
  struct Entry {
    PinRecordPtr record;
    std::string owner;
    std::uint64_t stamp = 0;
    std::uint64_t rank = 0;             ///< of this node
    std::optional<bool> is_selected{};  ///< nullopt: that depends on unknown labels
    std::uint64_t bytes = 0;  ///< the record's, or what the version took here if that is more
    std::optional<PinProblem> problem{};
    bool is_over_quota = false;
    Backoff backoff{pin_retry_policy};
    Backoff waste_backoff{waste_policy};
    TimePoint due{};
  };
  using HeldRange = std::ranges::subrange<HeldPins::const_iterator>;

  [[nodiscard]] HeldRange held_of(const PinKey& key) const;
  [[nodiscard]] bool is_whole(const Entry& entry) const;
  [[nodiscard]] bool needs_job(const Entry& entry) const;
  [[nodiscard]] Entry* entry_of(std::string_view owner);
  void select();
  void release_unwanted(Actions& actions);
  void apply_quota(Actions& actions);
  void run_jobs(TimePoint now, Actions& actions);
  [[nodiscard]] k8s::Labels wanted_labels() const;
  void label_node(TimePoint now, Actions& actions);
  [[nodiscard]] PinReport::Row row_of(const Entry& entry) const;
  void summarize();

  Settings settings_;
  std::map<PinKey, Entry> entries_;
  std::vector<Entry*> by_age_;
  bool knows_wanted_ = false;
  std::optional<k8s::Labels> labels_;
  HeldPins held_;
  std::set<std::string> running_;          ///< owners
  std::set<std::string> canceled_;         ///< those of them that are ending
  std::optional<k8s::Labels> patched_to_;  ///< the pin labels after the open patch
  std::optional<PinProblem> label_problem_;
  Backoff label_backoff_{pin_retry_policy};
  TimePoint label_due_{};
  TimePoint due_{};
  PinReport report_{settings_.node};
  std::optional<Summary> summary_;
};

}  // namespace waggle::node
