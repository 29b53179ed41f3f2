// The ClusterWrites of a node: runs WriteSync over APP datagrams, and keeps its journal.
#pragma once

#include "content/versions/cluster_writes_driver.hpp"
#include "node/system/append_file_driver.hpp"
#include "node/writes/write_sync.hpp"

#include <boost/asio/any_io_executor.hpp>

#include <functional>
#include <map>
#include <memory>
#include <string>

namespace waggle::node {

class CoreLoop;

/// An entry is in the file before it is acknowledged, and a worker syncs the file once a second.
/// All calls on the executor's thread.
class WriteSyncDriver final : public content::ClusterWrites {
 public:
  /// @param core  must outlive the object
  WriteSyncDriver(boost::asio::any_io_executor executor, boost::asio::any_io_executor workers,
                  CoreLoop& core, const std::string& path);
  ~WriteSyncDriver() override;
  WriteSyncDriver(const WriteSyncDriver&) = delete;
  WriteSyncDriver& operator=(const WriteSyncDriver&) = delete;

  void activate() override;
  [[nodiscard]] content::Freshness& freshness() override { return sync_->freshness(); }
  boost::asio::awaitable<void> announce(std::vector<content::SubjectId> ids) override;
  void on_notice(std::function<void(content::SubjectId)> listener) override {
    on_notice_ = std::move(listener);
  }

  // As in WriteSync.
  [[nodiscard]] std::uint64_t to_disk(std::optional<TimePoint> time);
  [[nodiscard]] std::optional<TimePoint> from_disk(std::uint64_t node_ms);

 private:
  void drain();
  void store_frames();
  void rewrite();
  void log_coverage();
  boost::asio::awaitable<void> await_passed(std::uint64_t count);
  boost::asio::awaitable<void> tick();
  boost::asio::awaitable<void> maintain_file();

  boost::asio::any_io_executor executor_;
  boost::asio::any_io_executor workers_;
  CoreLoop& core_;
  AppendFile file_;
  std::unique_ptr<WriteSync> sync_;
  std::size_t rewritten_bytes_ = 0;
  bool needs_sync_ = false;
  bool has_failed_ = false;
  bool is_partial_ = false;  ///< as last logged
  std::multimap<std::uint64_t, std::function<void(Result<void>)>> waiting_;
  std::function<void(content::SubjectId)> on_notice_;
};

}  // namespace waggle::node
