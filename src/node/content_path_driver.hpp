// Builds and owns everything between a client's request and a blob's bytes: the mirror's server and
// handlers, the content driver, upstream fetches, and the workers that hash and store chunks.
#pragma once

#include "base/crypto/identity.hpp"
#include "base/crypto/keys.hpp"
#include "base/digest.hpp"
#include "base/time.hpp"
#include "http/server/http_server_driver.hpp"
#include "ops/metrics.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>

#include <cstddef>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace waggle {
struct TransferLimits;
}
namespace waggle::content {
class BlobStore;
class BlobWriters;
class NameService;
class RecordCache;

}  // namespace waggle::content
namespace waggle::mirror {
class AccessDriver;
class Registries;
class SharedObjects;
class StorageNames;
class UpstreamDriver;
}  // namespace waggle::mirror

namespace waggle::node {

class AccessGate;
class Activity;
class ActivityDriver;
class CachedSegments;
class CacheWriters;
class ClusterLookups;
class ClusterRecords;
class ContentCommands;
class ContentDriver;
class CoreLoop;
class DataStore;
class FetchDriver;
class HubServer;
class LocalBlobs;
class MemberClients;
class MirrorServer;
class NameDoubts;
class NameTable;
class ObjectServer;
class PayloadDriver;
class ProvenanceStore;
class StateWriter;
struct ConfigResult;
struct DiskStatus;

/// Built in two steps, because the peer network needs the workers and fetches need the network's
/// download limit. Before open(), only the first group of accessors may be used. All calls on the
/// executor's thread.
class ContentPath {
 public:
  /// Starts the workers. @param config, core, store, metrics  must outlive the object
  ContentPath(boost::asio::any_io_executor executor, const ConfigResult& config, CoreLoop& core,
              DataStore& store, ops::Metrics& metrics);
  ~ContentPath();

  [[nodiscard]] PayloadDriver& payload() { return *payload_; }
  [[nodiscard]] StateWriter& state_writer() { return writer_; }
  [[nodiscard]] LocalBlobs& local_blobs() { return *local_; }
  [[nodiscard]] content::BlobWriters& writers();
  [[nodiscard]] Activity& activity() const;
  [[nodiscard]] ActivityDriver& activity_driver() { return *activity_; }
  [[nodiscard]] std::size_t worker_count() const;

  /// Builds the upstream client and the mirror, which does not listen yet. Throws StartError.
  /// @param keys  the current ones; read until stop() has returned
  /// @param livez  answers /livez on the mirror's port, which proves to `waggle doctor` that the
  ///               port belongs to this node
  void open(const TransferLimits& limits, const Identity& identity, const KeyRing& keys,
            mirror::HttpHandler livez);

  /// Call it once, when the inventory has the blobs on disk.
  void recover_records();

  [[nodiscard]] ContentCommands& commands() { return *commands_; }
  [[nodiscard]] content::BlobStore& store();
  [[nodiscard]] content::NameService& name_service() { return *names_; }
  [[nodiscard]] CachedSegments& segments() { return *segments_; }
  [[nodiscard]] ClusterLookups& lookups() { return *lookups_; }
  [[nodiscard]] NameTable& name_table() { return *name_table_; }
  [[nodiscard]] NameDoubts& name_doubts() { return *name_doubts_; }
  [[nodiscard]] content::RecordCache& records();
  [[nodiscard]] ProvenanceStore& provenance() { return *provenance_; }
  [[nodiscard]] mirror::Registries& registries();
  [[nodiscard]] mirror::UpstreamDriver& upstream() { return *upstream_; }
  [[nodiscard]] mirror::HttpServer& server();
  [[nodiscard]] HubServer& hub() { return *hub_; }
  [[nodiscard]] ObjectServer& objects() { return *objects_; }

  /// The known tags of manifests and indexes, as "registry/repository:tag".
  [[nodiscard]] std::map<Digest, std::set<std::string>> names() const;
  /// See ContentDriver::place_of().
  [[nodiscard]] std::string place_of(const Digest& digest) const;

  /// With node.load_balanced, and if another member can serve them, makes remote clients reconnect.
  void shed_balanced_clients();
  void refuse_new_downloads();
  /// The number of clients that are receiving a blob.
  [[nodiscard]] std::size_t open_readers() const;
  /// Those of the drivers; see also Distributor::holdings().
  [[nodiscard]] Holdings holdings() const;
  /// Stops the mirror, giving responses under way `grace` to finish, then cancels all fetches.
  boost::asio::awaitable<void> stop(Duration grace);
  /// The last step of a shutdown. Gives a disk that hangs only a short time.
  boost::asio::awaitable<void> close_journals();

 private:
  void open_upstream();
  void open_access();
  void open_names();
  void allow_members(mirror::HttpServer& server);
  void open_shared_objects(const TransferLimits& limits);

  boost::asio::any_io_executor executor_;
  const ConfigResult& config_;
  CoreLoop& core_;
  StateWriter& writer_;
  ops::Metrics& metrics_;
  // Each member below uses only members above it, and is destroyed before them.
  std::unique_ptr<ActivityDriver> activity_;
  std::unique_ptr<PayloadDriver> payload_;
  std::unique_ptr<LocalBlobs> local_;
  std::unique_ptr<CacheWriters> writers_;
  std::unique_ptr<mirror::UpstreamDriver> upstream_;
  std::unique_ptr<FetchDriver> fetches_;
  std::unique_ptr<NameTable> name_table_;
  std::unique_ptr<ClusterLookups> lookups_;
  std::unique_ptr<mirror::StorageNames> storage_names_;
  std::unique_ptr<ProvenanceStore> provenance_;
  std::unique_ptr<CachedSegments> segments_;
  std::unique_ptr<mirror::AccessDriver> approvals_;
  std::unique_ptr<AccessGate> gate_;
  std::unique_ptr<ContentDriver> content_;
  std::unique_ptr<ContentCommands> commands_;
  std::unique_ptr<content::NameService> names_;
  std::unique_ptr<NameDoubts> name_doubts_;
  std::unique_ptr<ClusterRecords> records_;
  std::unique_ptr<mirror::SharedObjects> shared_;
  std::unique_ptr<MemberClients> member_clients_;  ///< null unless a port allows members
  std::unique_ptr<MirrorServer> mirror_;
  std::unique_ptr<HubServer> hub_;
  std::unique_ptr<ObjectServer> objects_;
};

}  // namespace waggle::node
