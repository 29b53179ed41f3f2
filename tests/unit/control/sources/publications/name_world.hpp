// Nodes that run the commands for names without I/O. The records, their replication and all rules
// are the daemon's cores. The content index is exact within a side of a partition, and its cache of
// names loses everything in a flood.
#pragma once

#include "control/sources/publications/handover_plan.hpp"
#include "control/sources/publications/publication_rules.hpp"
#include "node/names/known_members.hpp"
#include "node/names/pin_records.hpp"
#include "trees/tree_guard.hpp"
#include "unit/table/object_world.hpp"

namespace waggle::node::test {

/// By path. A file whose path begins with "large" is a blob of its own.
using Files = std::map<std::string, std::string>;

struct PublishOptions {
  bool is_public = false;
  std::size_t keep = 2;
  std::uint64_t ttl_ms = 0;
  std::uint64_t modified_seconds = 0;
};

/// What a name means to a command.
struct Resolved {
  PublishedVersion version;
  mirror::TreeGuard guard{};
  bool warns = false;
};

class NameWorld {
 public:
  /// What a machine has besides its table.
  struct Machine {
    std::map<std::string, SnapshotPtr> snapshots;
    cache::PinTable pins;
    std::set<Digest> blobs;
    std::set<std::string> mounted;  ///< ids of snapshots
    PinRecords::Pins tags;
    std::map<std::string, PublishedVersion> indexed;
    std::string members_file;
    // A crash loses these.
    std::map<std::string, std::set<Digest>> open_blobs;
    std::optional<KnownMembers> members;
    std::optional<PinRecords> tag_records;
    std::uint64_t epoch = 0;
  };

  explicit NameWorld(std::uint64_t seed, std::size_t nodes = 3)
      : world({.nodes = nodes, .seed = seed, .table = NameRecords::configure({})}) {}

  objects::test::World world;
  std::map<std::size_t, Machine> machines;

  [[nodiscard]] bool is_ready(std::size_t at) {
    return world.node(at).is_up() && world.node(at).core().is_synced();
  }
  /// The running nodes on its side, with itself.
  [[nodiscard]] std::vector<std::size_t> side_of(std::size_t at);
  [[nodiscard]] bool is_held(std::size_t at, const Digest& blob);
  [[nodiscard]] NameRecords records(std::size_t at) {
    return NameRecords(world.node(at).core().table());
  }
  [[nodiscard]] PublicationHistory history(std::size_t at, const std::string& name);
  [[nodiscard]] LocalVersions local(std::size_t at, const std::string& name);
  [[nodiscard]] std::uint64_t now_ms(std::size_t at);
  [[nodiscard]] const std::string& content_of(const Digest& blob) const { return blobs_.at(blob); }
  [[nodiscard]] bool is_complete(std::size_t at, const Snapshot& snapshot);
  /// What `get` is sent of each blob.
  [[nodiscard]] std::string stream_of(const PublishedVersion& version) const;
  /// From that stream.
  [[nodiscard]] Files files_of(const PublishedVersion& version) const;

  void write(std::size_t at, const NameChanges& changes);
  /// nullopt if it is refused.
  std::optional<PublishedVersion> publish(std::size_t at, const std::string& name,
                                          std::uint32_t user, const Files& files,
                                          const PublishOptions& options = {});
  /// nullopt unless live nodes have all of a version. @param prefix  of the version
  [[nodiscard]] std::optional<Resolved> resolve(std::size_t at, const std::string& name,
                                                const std::string& prefix = {});
  /// As the end of a job. @return the snapshot's id
  std::string fetch(std::size_t at, const std::string& name, const PublishedVersion& version,
                    Pinner pinner);
  void unpin(std::size_t at, const std::string& name, bool is_everywhere);
  /// As `rm` on one node.
  void remove_here(std::size_t at, const std::string& name, const std::string& version);
  /// As `rm --all`.
  void remove(std::size_t at, const std::string& name, const std::string& version);
  /// True if the node may be removed.
  bool drain(std::size_t at);
  /// Deletes each blob that is neither pinned nor mounted with this chance.
  void evict(std::size_t at, double chance);

  [[nodiscard]] Digest new_digest() { return sha256_of(as_bytes(std::to_string(++digest_count_))); }
  void pin_tag(std::size_t at, const Digest& root);
  [[nodiscard]] std::optional<Digest> resolve_tag(std::size_t at);

  void upkeep(std::size_t at);
  void crash(std::size_t at);

 private:
  [[nodiscard]] PinRecords& tag_records(std::size_t at);
  [[nodiscard]] std::function<bool(const NodeId&)> is_live(std::size_t at);
  [[nodiscard]] mirror::TreeManifest build(std::size_t at, const std::string& name,
                                           const Files& files, const PublishOptions& options);
  content::Piece store(std::size_t at, const std::string& bytes);
  void add(std::size_t at, Snapshot snapshot, Pinner pinner,
           const cache::PinTable::Filter& replaced);
  void delete_copies(std::size_t at, const std::string& name, const std::string& version);
  void follow_members(std::size_t at);

  std::map<Digest, std::string> blobs_;
  std::map<Digest, std::shared_ptr<const mirror::TreeManifest>> manifests_;
  std::uint64_t digest_count_ = 0;
};

}  // namespace waggle::node::test
