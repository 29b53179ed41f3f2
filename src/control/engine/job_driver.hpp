// What all jobs have in common: their interface, and the parts of the node that they use.
#pragma once

#include "base/digest.hpp"
#include "cache/pin_table.hpp"
#include "content/blob_store.hpp"
#include "content/blob_writer.hpp"
#include "content/name_service.hpp"
#include "content/shared_lookups.hpp"
#include "control/engine/job_table.hpp"
#include "control/engine/trouble.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>

#include <functional>
#include <memory>
#include <set>

namespace waggle::cache {
class DiskSet;
}

namespace waggle::node {

class CoreLoop;
class LocalBlobs;
class Mounts;
class NameDoubts;
class NameTable;
class ProvenanceStore;
class PinsDriver;
class Snapshots;

/// The last resort for one read or commit. A download that has no source fails by itself earlier.
inline constexpr Duration warm_stall_time_max = std::chrono::minutes(5);
inline constexpr std::string_view paused_refusal =
    "this node is paused; run `waggle resume` on it first";
inline constexpr std::string_view unpinned_problem =
    "--offline finds no pinned copy that this caller may read; run `waggle warm --pin` with the "
    "same name, token, --include and --exclude while the origin is up";

inline constexpr const char* caller_gone_problem = "canceled, because its caller is gone";

using JobStep = boost::asio::awaitable<JobOutcome>;

enum class BlobStorage : std::uint8_t { absent, committing, complete };

/// What is referred to must live as long as the event loop runs.
struct JobDeps {
  boost::asio::any_io_executor executor;
  CoreLoop& core;
  content::BlobStore& store;
  content::SharedLookups& lookups;
  NameTable& names;
  NameDoubts& doubts;
  LocalBlobs& local;
  content::BlobWriters& writers;
  PinsDriver& pins;
  Snapshots& snapshots;
  Mounts& mounts;
  JobTable& table;
  boost::asio::any_io_executor workers;  ///< may read the cache's files
  const cache::DiskSet& disks;
  /// For the user: why a blob of this size was downloaded and is not in the cache.
  std::function<std::string(std::uint64_t)> why_not_kept;
  ProvenanceStore& provenance;
  /// Calls CacheJob::give_way() of all jobs, and returns the sum.
  std::function<std::uint64_t()> make_copies_give_way;

  /// See content::last_pin_of().
  [[nodiscard]] std::optional<content::NamedBlob> last_pin_of(const std::string& name) const;
  [[nodiscard]] BlobStorage storage_of(const Digest& digest) const;
  [[nodiscard]] bool is_here(const Digest& digest) const {
    return storage_of(digest) == BlobStorage::complete;
  }
};

/// Its coroutines keep it alive. When waggled stops, they are neither resumed nor unwound.
class CacheJob {
 public:
  virtual ~CacheJob() = default;
  virtual void start() = 0;
  /// Fails the job with this problem, and ends its downloads and holds. Returns false if it is too
  /// late for that, or the job downloads nothing.
  virtual bool stop(const std::string& /*problem*/) { return false; }
  /// Stops the job if its version has been withdrawn from its caller.
  virtual void recheck() {}
  /// See JobCore::give_way().
  virtual std::uint64_t give_way() { return 0; }
  /// See Inventory::on_blob_changed().
  virtual void blob_changed(const Digest& /*digest*/) {}
};

/// Ends a job once its changes of pins are on disk.
void end_when_pins_are_saved(PinsDriver& pins, std::shared_ptr<JobProgress> progress);
/// @return the blobs that have lost their last pin; nullopt if no pin matches
[[nodiscard]] std::optional<std::set<Digest>> remove_pins(PinsDriver& pins,
                                                          const cache::PinTable::Filter& matches,
                                                          const std::string& owner = {});
/// The owners that pin a matching image.
[[nodiscard]] std::set<std::string> owners_matching(const PinsDriver& pins,
                                                    const cache::PinTable::Filter& matches);
/// Ends `progress`, whose size is that of these blobs, which have lost their last pin.
void end_unpinning(const JobDeps& deps, std::set<Digest> released,
                   std::shared_ptr<JobProgress> progress);

}  // namespace waggle::node
