// A simulated node with one backed bucket. It runs the daemon's cores for writes, versions, records
// and the directory, and stands in for their drivers.
#pragma once

#include "content/versions/version_table.hpp"
#include "node/names/valid_answers.hpp"
#include "node/objects/segments/pack_format.hpp"
#include "node/objects/segments/record_lookup.hpp"
#include "node/objects/writes/write_sync.hpp"
#include "sim/directory_host.hpp"

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

namespace waggle::sim {

/// What the nodes have in common.
struct BucketWorld {
  Prng prng;
  std::optional<Duration> revalidate{};
  std::size_t log_entries_max = node::WriteLog::usual_entries_max;
  Duration period_per_member = node::LeaseTimes::usual_period_per_member;
  std::map<std::string, std::uint64_t> objects{};  ///< the store's versions
  bool is_store_down = false;
  /// Scales the chances of late answers, lost responses and displaced entries.
  double trouble_share = 1;
  /// The registrars of shared lookups. Every node gets every answer, which is the worst case.
  node::ValidAnswers shared{};
};

/// What survives a node's process.
struct BucketDisk {
  std::optional<Bytes> journal;
  std::map<node::DirectoryKey, node::PackedRecord> records;
  Duration wall_error{};
};

struct ReadOutcome {
  enum class Source : std::uint8_t { failed, store, cache, stale };
  Source source = Source::failed;
  std::string json;  ///< a version or null; of a listing, the versions by key
};

/// For one life of the node. Operations that are under way at its end never finish.
class BucketNode {
 public:
  using ReadDone = std::function<void(const ReadOutcome&)>;

  BucketNode(Node& node, BucketWorld& world, BucketDisk& disk);

  void receive(const gossip::AppMessage& message);
  /// @param version  nullopt: a delete
  void write(const std::string& key, std::optional<std::uint64_t> version,
             const std::function<void(bool is_ok)>& done);
  void get(const std::string& key, const ReadDone& done);
  void list(const std::string& prefix, const ReadDone& done);
  /// Stores and publishes a record, as after a read of that key.
  void hold(const std::string& key);

 private:
  using FlightId = mirror::VersionTable::FlightId;
  using SearchDone = std::function<void(const content::RecordSearch&)>;
  struct Flight {
    std::string key;
    std::vector<ReadDone> waiting;
  };
  struct Search;

  [[nodiscard]] TimePoint now() const { return node_.now(); }
  [[nodiscard]] std::uint64_t unix_ms() const;
  void later(Duration delay, const std::function<void()>& action);
  /// `request` runs at the store, whatever happens to the node. Its result runs at the node.
  void ask_store(const std::function<std::function<void()>()>& request);
  void tick();
  void drain();

  void advance(const FlightId& id);
  void ask_server(const FlightId& id);
  void apply(const FlightId& id, const mirror::VersionTable::Effects& effects);
  void land(const FlightId& id);
  [[nodiscard]] std::uint64_t shared_key(const FlightId& id) const;
  void list_at_store(const std::string& prefix, const content::RecordSearch& cached,
                     const ReadDone& done);

  [[nodiscard]] node::DirectoryNode::Holdings holdings();
  [[nodiscard]] std::optional<node::HeldRecord> held(node::DirectoryKey key);
  void store(const content::CachedRecord& record);
  void confirm(const content::Confirmation& confirmation, TimePoint at);
  void find(content::RecordQuery query, SearchDone done);
  void continue_search(const std::shared_ptr<Search>& search);

  Node& node_;
  BucketWorld& world_;
  BucketDisk& disk_;
  node::WriteSync sync_;
  mirror::VersionTable table_;
  DirectoryHost directory_;
  std::map<FlightId, Flight> flights_;
  std::multimap<std::uint64_t, std::function<void()>> writes_;
};

}  // namespace waggle::sim
