// Nodes with the cores of declared pins, in steps of one second. The API, the origin, the jobs,
// membership and the replication of records are models.
#pragma once

#include "base/prng.hpp"
#include "control/declared/pin_reporter.hpp"
#include "control/declared/reporter_role.hpp"
#include "sim/pins/pin_api.hpp"

#include <array>

namespace waggle::sim {

class PinWorld {
 public:
  static constexpr std::uint64_t version_bytes = 1000;
  static constexpr Duration detection_time = std::chrono::seconds(5);

  struct Settings {
    std::size_t node_count = 0;
    std::uint64_t seed = 1;
    Duration job_time_max = std::chrono::seconds(20);
    double lost_report_share = 0;
    std::uint64_t namespace_bytes_max = UINT64_MAX;
  };

  /// All nodes run. Node i has the name "n" and i.
  explicit PinWorld(const Settings& settings);

  [[nodiscard]] PinApi& api() { return api_; }
  /// Gives the source a new version, which it returns. A source without one is not found.
  std::string publish(const std::string& source);
  /// A node keeps its pins on its disk.
  void kill(std::size_t node);
  void start(std::size_t node);
  /// The first `count` nodes reach only each other. With 0, all reach all again.
  void partition(std::size_t count);
  void set_reaches_api(std::size_t node, bool reaches) { nodes_[node].reaches_api = reaches; }
  /// Its jobs fail, with a message whose figures change.
  void set_full(std::size_t node, bool is_full) { nodes_[node].is_full = is_full; }
  void drain(std::size_t node) { nodes_[node].is_draining = true; }
  void run_for(Duration time);

  [[nodiscard]] static std::string name_of(std::size_t node) { return "n" + std::to_string(node); }
  [[nodiscard]] std::vector<std::size_t> reporters() const;
  [[nodiscard]] const node::HeldPins& held(std::size_t node) const { return nodes_[node].held; }
  [[nodiscard]] const std::string& version_of(const std::string& source) const {
    return versions_.at(source);
  }
  [[nodiscard]] std::size_t record_write_count() const { return record_write_count_; }
  [[nodiscard]] std::size_t job_count() const { return job_count_; }
  [[nodiscard]] std::size_t round_count() const { return round_count_; }

 private:
  struct Job {
    TimePoint end;
    node::PinRecordPtr record;
    bool is_canceled = false;
  };
  struct Term {
    node::PinReporter core;
    std::uint64_t pins_version = 0;
    std::uint64_t nodes_version = 0;
    std::uint64_t members_version = 0;
  };
  /// What a restart forgets.
  struct Process {
    node::PinKeeper keeper;
    node::ReporterRole role{};
    std::unique_ptr<Term> term{};
    std::map<std::string, Job> jobs{};
    std::uint64_t records_version = 0;
    std::uint64_t labels_version = 0;
  };
  struct Node {
    NodeId id;
    std::string name;
    std::uint64_t incarnation = 0;
    std::unique_ptr<Process> process{};
    TimePoint killed_at{};
    node::HeldPins held{};
    bool reaches_api = true;
    bool is_full = false;
    bool is_draining = false;
  };
  /// The shared state of the nodes that reach each other. The later write wins.
  struct Side {
    std::map<node::PinKey, std::pair<TimePoint, node::PinRecordPtr>> written;
    node::WantedPins records;
    std::uint64_t version = 1;
    std::pair<TimePoint, node::ReporterRole::Claim> claim;
  };

  [[nodiscard]] Side& side_of(std::size_t node) { return sides_.at(node < cut_ ? 1 : 0); }
  [[nodiscard]] bool looks_live(std::size_t node, std::size_t other) const;
  void write_record(Side& side, const node::PinKey& key, TimePoint time,
                    const node::PinRecordPtr& record);
  void end_jobs(Node& node);
  void keep(std::size_t index);
  void follow_role(std::size_t index);
  void report(std::size_t index, Term& term);
  [[nodiscard]] std::vector<node::MemberPins> ask_members(std::size_t index);

  Settings settings_;
  Prng random_;
  TimePoint now_{std::chrono::hours(1)};
  PinApi api_;
  std::map<std::string, std::string> versions_;
  std::vector<Node> nodes_;
  std::vector<NodeId> ids_;
  std::map<NodeId, std::size_t> indexes_;
  std::array<Side, 2> sides_;
  std::size_t cut_ = 0;
  TimePoint cut_at_{};
  TimePoint members_change_at_{};
  std::uint64_t members_version_ = 0;
  std::uint64_t change_count_ = 1;
  std::size_t record_write_count_ = 0;
  std::size_t job_count_ = 0;
  std::size_t round_count_ = 0;
};

}  // namespace waggle::sim
