// The one decision about access: which copies of a blob may serve a caller, or a peer's swarm.
// Every read of the BlobStore passes here. Design: docs/internals/security.md.
#pragma once

#include "content/blob_store.hpp"
#include "node/access/grant.hpp"
#include "node/access/holder_queries_driver.hpp"
#include "node/access/provenance_store_driver.hpp"

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

namespace waggle::mirror {
class AccessDriver;
}

namespace waggle::node {

/// All calls on the executor's thread.
class AccessGate {
 public:
  /// @param core, store, registries  must outlive the object
  AccessGate(const boost::asio::any_io_executor& executor, CoreLoop& core, ProvenanceStore& store,
             mirror::AccessDriver& registries);
  ~AccessGate();
  AccessGate(const AccessGate&) = delete;
  AccessGate& operator=(const AccessGate&) = delete;

  /// What the records on this node allow. Does no I/O.
  [[nodiscard]] Grant decide(const content::BlobRef& blob) const;
  /// True if holders or suppliers may know better than decide(), which returned `grant`.
  [[nodiscard]] bool should_inquire(const content::BlobRef& blob, Grant grant,
                                    const std::optional<mirror::RangeSpec>& range) const;
  /// Asks them, for 4 s at most. `done` runs once, on the executor's thread.
  void inquire(content::BlobRef blob, std::function<void(Grant)> done);

  /// The origin in the key of the swarm that serves the read. @param server  the origin's id()
  [[nodiscard]] std::string swarm_origin(const content::BlobRef& blob, Grant grant,
                                         const std::string& server) const;

  // What becomes of downloads, from which provenance is recorded.
  void swarm_joined(SwarmId swarm, const content::BlobRef& blob, std::string_view origin);
  void chunk_arrived(SwarmId swarm, content::Source source);
  /// @param has_origin_failed  this node's last request to the origin
  void swarm_proven(SwarmId swarm, bool has_origin_failed);
  void swarm_ended(SwarmId swarm) { downloads_.erase(swarm); }
  /// The place is known to have delivered all of the blob. Does nothing if it has no name.
  void delivered(const Digest& digest, content::Supply supply);
  /// A blob without a server is read: its place delivered it to some node, at some time.
  void read_by_name(const content::BlobRef& blob);

 private:
  struct Download {
    Digest digest;
    content::Supply supply;
    std::weak_ptr<const content::Origin> origin;  ///< must not keep a caller's credential alive
    bool is_isolated = false;
    bool had_holders = false;
    bool is_all_from_origin = true;
  };

  [[nodiscard]] bool offers(const Digest& digest, std::string_view origin) const;
  [[nodiscard]] bool is_isolated_swarm_running(const content::BlobRef& blob) const;
  /// Copies the holders' record, without holding up the read.
  void fetch_record(const Digest& digest);
  boost::asio::awaitable<void> run_inquiry(content::BlobRef blob, std::function<void(Grant)> done);
  /// True if a repository that has supplied the blob lets the caller, or everybody, read it.
  boost::asio::awaitable<bool> ask_suppliers(content::BlobRef blob,
                                             std::chrono::steady_clock::time_point deadline);

  boost::asio::any_io_executor executor_;
  CoreLoop& core_;
  ProvenanceStore& store_;
  mirror::AccessDriver& registries_;
  HolderQueries holders_;
  std::map<SwarmId, Download> downloads_;
};

}  // namespace waggle::node
