// Maintenance of the cache: recovery at start-up, the periodic scrub, and the operator's commands
// rm, gc and verify.
#pragma once

#include "control/engine/pins_driver.hpp"
#include "control/jobs/named_content_driver.hpp"
#include "control/snapshots/mounts_driver.hpp"
#include "control/snapshots/pin_repairs_driver.hpp"
#include "control/snapshots/snapshots_driver.hpp"
#include "node/store/disk_changes_driver.hpp"
#include "node/store/recovery_driver.hpp"
#include "node/store/scrub_driver.hpp"
#include "node/store/verify_driver.hpp"
#include "ops/http_api.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>

#include <string>
#include <string_view>
#include <vector>

namespace waggle::node {

class ContentPath;
class CoreLoop;
class LocalBlobs;

/// The operator's commands behave as documented in ops::ApiSource. All calls on the executor's
/// thread.
class CacheJobs {
 public:
  /// @param core, store, content  must outlive the object  @pre content.open() was called
  CacheJobs(const boost::asio::any_io_executor& executor, CoreLoop& core, DataStore& store,
            ContentPath& content, std::string volume_prefix);

  /// Scans the store and fills the catalog, the pins, the snapshots and the mounts. Blocks. Throws
  /// StartError.
  void recover();
  /// Starts the work that recover() found, and the scrub. The caller pumps the core afterwards.
  /// @param scrub_period  time for one pass over all blobs; zero disables the scrub
  void start(Duration scrub_period);
  /// Periodic work: repairs what other programs changed in the store, and reports the free space.
  void upkeep();

  /// Right after a start nothing can be deleted, because the node does not know its replicas yet.
  /// Waits for that, for 8 s at most, and for a look at which mounts have ended.
  boost::asio::awaitable<void> wait_until_removable();
  [[nodiscard]] ops::CacheChange remove_blob(const Digest& digest);
  [[nodiscard]] ops::CacheChange collect_garbage();
  /// Why no command can change the cache now; empty if the disk takes writes.
  [[nodiscard]] std::string disk_refusal() const;
  [[nodiscard]] std::string start_verify(std::string_view digest);
  /// Releases the blob from all pins.
  void drop_pins(const Digest& digest);

  /// Names who is asked to fetch the lost files of mounts and pins that no node holds.
  void on_refetch(const Refetch& refetch) {
    mounts_.repairs().on_refetch(refetch);
    pin_repairs_.on_refetch(refetch);
  }

  [[nodiscard]] ops::VerifyInfo verify_info() const { return verify_.info(); }
  [[nodiscard]] const cache::PinTable& pins() const { return pins_.table(); }
  [[nodiscard]] PinsDriver& pins_driver() { return pins_; }
  [[nodiscard]] Snapshots& snapshots() { return snapshots_; }
  [[nodiscard]] Mounts& mounts() { return mounts_; }
  [[nodiscard]] NamedContent& named_content() { return named_; }

 private:
  boost::asio::awaitable<void> share_names_when_ready();

  boost::asio::any_io_executor executor_;
  CoreLoop& core_;
  DataStore& store_;
  LocalBlobs& local_;
  RecoveryWork recovery_;  ///< from recover() until start()
  PinsDriver pins_;
  Snapshots snapshots_;
  Mounts mounts_;
  PinRepairs pin_repairs_;
  DiskChanges disks_;
  NamedContent named_;
  VerifyDriver verify_;
  ScrubDriver scrub_;
};

}  // namespace waggle::node
