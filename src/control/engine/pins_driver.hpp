// Keeps the pin table, the catalog's pinned blobs and the files under pins/ in agreement.
#pragma once

#include "base/digest.hpp"
#include "base/error.hpp"
#include "cache/io/disk_set_driver.hpp"
#include "cache/pin_table.hpp"

#include <boost/asio/any_io_executor.hpp>

#include <functional>
#include <memory>
#include <set>
#include <vector>

namespace waggle::node {

/// All calls and callbacks on `executor`; files are written on `disk`, in the order of the changes.
class PinsDriver {
 public:
  using SetPinned = std::function<void(const Digest&, bool pinned)>;
  using Saved = std::function<void(Result<void>)>;

  /// @param disks  outlives `disk`'s jobs
  /// @param set_pinned  tells eviction
  PinsDriver(boost::asio::any_io_executor executor, const boost::asio::any_io_executor& disk,
             const cache::DiskSet& disks, SetPinned set_pinned);
  ~PinsDriver() { *alive_ = false; }
  PinsDriver(const PinsDriver&) = delete;
  PinsDriver& operator=(const PinsDriver&) = delete;

  /// Reads the pin files found at the start, and groups those that name no image. Blocks.
  void load(const std::vector<Digest>& pinned);
  [[nodiscard]] const cache::PinTable& table() const { return table_; }
  /// Runs `edit` on the table. Eviction obeys the result at once; save() makes it durable.
  void change(const std::function<void(cache::PinTable&)>& edit);
  /// Writes the changes so far, then calls `done` if it is set. What failed is tried again later.
  void save(Saved done = {});
  /// Upkeep: saves, and writes the pin files again that another program changed or deleted.
  void restore();

 private:
  boost::asio::any_io_executor executor_;
  boost::asio::any_io_executor disk_;
  const cache::DiskSet& disks_;
  cache::StoreDriver& store_;  ///< of the data directory
  SetPinned set_pinned_;
  cache::PinTable table_;
  std::set<Digest> unsaved_;
  bool is_restoring_ = false;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace waggle::node
