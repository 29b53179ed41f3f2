// The ClusterWrites of a node: runs WriteSync over APP datagrams, and keeps its journal.
#pragma once

#include "content/versions/cluster_writes_driver.hpp"
#include "node/objects/writes/write_sync.hpp"
#include "node/system/journal_driver.hpp"

#include <boost/asio/any_io_executor.hpp>

#include <functional>
#include <map>
#include <memory>
#include <string>

namespace waggle::node {

class CoreLoop;

/// A write is acknowledged when its entry is in the file, unless the disk fails or hangs. A worker
/// syncs the file once a second. All calls on the executor's thread.
class WriteSyncDriver final : public content::ClusterWrites {
 public:
  /// @param writer, core  must outlive the object
  WriteSyncDriver(StateWriter& writer, boost::asio::any_io_executor workers, CoreLoop& core,
                  const std::string& path);
  ~WriteSyncDriver() override;
  WriteSyncDriver(const WriteSyncDriver&) = delete;
  WriteSyncDriver& operator=(const WriteSyncDriver&) = delete;

  void activate() override;
  [[nodiscard]] content::Freshness& freshness() override { return sync_->freshness(); }
  boost::asio::awaitable<void> announce(std::vector<content::SubjectId> ids) override;
  void on_notice(std::function<void(content::SubjectId)> listener) override {
    on_notice_ = std::move(listener);
  }

  /// Marks the journal as complete, after the node has left the cluster. Nothing is added later.
  void close();

  // As in WriteSync.
  [[nodiscard]] std::uint64_t to_disk(std::optional<TimePoint> time);
  [[nodiscard]] std::optional<TimePoint> from_disk(std::uint64_t node_ms);

 private:
  void drain();
  void store_frames();
  [[nodiscard]] JournalSnapshot snapshot();
  void log_coverage();
  boost::asio::awaitable<void> await_passed(std::uint64_t count);
  boost::asio::awaitable<void> tick();
  boost::asio::awaitable<void> maintain_file();

  boost::asio::any_io_executor executor_;
  boost::asio::any_io_executor workers_;
  CoreLoop& core_;
  Journal journal_;
  std::unique_ptr<WriteSync> sync_;
  bool needs_sync_ = false;
  bool is_closed_ = false;
  bool is_partial_ = false;  ///< as last logged
  std::multimap<std::uint64_t, std::function<void(Result<void>)>> waiting_;
  std::function<void(content::SubjectId)> on_notice_;
};

}  // namespace waggle::node
