// Tells the core and the workers what the watches of the disks report.
// Design: docs/internals/disks.md.
#pragma once

#include "node/store/data_store_driver.hpp"

#include <functional>

namespace waggle::node {

class CoreLoop;
class LocalBlobs;
class PayloadDriver;

/// All calls on the node's thread.
class DiskChanges {
 public:
  /// All must outlive the object.
  DiskChanges(DataStore& store, CoreLoop& core, PayloadDriver& payload, LocalBlobs& local)
      : store_(store), core_(core), payload_(payload), local_(local) {}

  /// What the disks hold at the start, for restore_catalog(). Throws StartError.
  [[nodiscard]] cache::Recovered recover();
  /// @param changed  is called when a disk has come, gone or changed its state
  void start(std::function<void()> changed);

 private:
  /// Merges the scans, and deletes the copies that are too many.
  [[nodiscard]] cache::Recovered merge(std::vector<cache::Recovered> scans);
  void handle_status(cache::DiskId disk, const DiskStatus& status);
  void handle_return(cache::DiskId disk, cache::Recovered scan);
  void log_status(cache::DiskId disk, const DiskStatus& status, std::size_t lost_count) const;
  void warn_of_unlisted(cache::DiskId disk) const;

  DataStore& store_;
  CoreLoop& core_;
  PayloadDriver& payload_;
  LocalBlobs& local_;
  std::function<void()> changed_;
};

}  // namespace waggle::node
