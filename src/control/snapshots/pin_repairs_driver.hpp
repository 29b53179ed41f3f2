// Fetches the pinned blobs again that were lost with a disk. Design: docs/internals/disks.md.
#pragma once

#include "base/backoff.hpp"
#include "cache/pin_table.hpp"
#include "control/snapshots/refetch_driver.hpp"

#include <boost/asio/awaitable.hpp>

#include <utility>
#include <vector>

namespace waggle::node {

class Snapshots;

/// All calls on the node's thread.
class PinRepairs {
 public:
  /// All must outlive the object.
  PinRepairs(CoreLoop& core, content::BlobStore& store, const cache::PinTable& pins,
             const Snapshots& snapshots)
      : core_(core), store_(store), pins_(pins), snapshots_(snapshots) {}

  /// Names who is asked for what no node holds.
  void on_refetch(Refetch refetch) { refetch_ = std::move(refetch); }
  /// The next repair() does not wait for the pause after failed ones.
  void disks_changed();
  /// Does nothing while another call runs.
  boost::asio::awaitable<void> repair();

 private:
  static constexpr BackoffPolicy pauses{std::chrono::seconds(5), std::chrono::hours(1)};

  [[nodiscard]] std::vector<Digest> missing_blobs() const;
  void refetch();

  CoreLoop& core_;
  content::BlobStore& store_;
  const cache::PinTable& pins_;
  const Snapshots& snapshots_;
  Refetch refetch_;
  Backoff backoff_{pauses};
  TimePoint next_repair_{};
  std::size_t missing_count_ = 0;  ///< before the last repair
  bool is_running_ = false;
};

}  // namespace waggle::node
