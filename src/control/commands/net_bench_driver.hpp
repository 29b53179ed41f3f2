// The sending side of `waggle bench net`: writes a test blob, has the selected members fetch it one
// after the other, and deletes it.
#pragma once

#include "base/limits.hpp"
#include "base/time.hpp"
#include "content/blob_writer.hpp"
#include "control/commands/operator_deps.hpp"
#include "ops/commands.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace waggle::node {

class NodeSelector;

struct NetBenchRun {
  struct Target {
    ops::NodeProgress node;
    std::string zone;
    std::size_t connections = 0;  ///< that were used; set with `limit` once the node is done
    std::string_view limit{};
  };
  std::uint64_t id = 0;
  std::uint64_t size = 0;
  std::uint64_t prepared_bytes = 0;                ///< of the test blob
  std::optional<double> disk_rate = std::nullopt;  ///< of writes to this node's data directory
  bool has_ended = false;
  std::string problem{};          ///< of the run as a whole
  std::vector<Target> targets{};  ///< without those whose labels did not match
};

/// One run at a time. All calls on the executor's thread.
class NetBench {
 public:
  static constexpr std::uint64_t default_bytes = 256 * limits::MiB;
  static constexpr std::uint64_t bytes_min = limits::MiB;
  static constexpr std::uint64_t bytes_max = 64 * limits::GiB;
  static constexpr std::size_t default_target_count = 3;
  /// A run that nobody polls for this long has lost its operator, and is canceled.
  static constexpr Duration unpolled_time_max = std::chrono::seconds(3);

  NetBench(boost::asio::any_io_executor executor, const OperatorDeps& deps);

  /// @param selector  nullopt: a few members, from different zones if possible
  /// @pre bytes_min <= size <= bytes_max
  [[nodiscard]] ops::CommandStart start(std::uint64_t size,
                                        const std::optional<NodeSelector>& selector);
  /// The latest run; null if there was none. Keeps it from being canceled.
  [[nodiscard]] const NetBenchRun* poll();

 private:
  /// The bytes that fit into the cache without an eviction.
  [[nodiscard]] std::uint64_t room_bytes() const;
  /// Why no run can start or continue; empty if one can.
  [[nodiscard]] std::string obstacle() const;
  /// Sets the run's problem if it must end.
  [[nodiscard]] bool must_end();
  boost::asio::awaitable<void> run(std::string label_terms);
  boost::asio::awaitable<void> measure_disk();
  boost::asio::awaitable<bool> write_blob();
  boost::asio::awaitable<void> measure(NetBenchRun::Target* target, ops::NodeCommand command);

  boost::asio::any_io_executor executor_;
  OperatorDeps deps_;
  std::optional<NetBenchRun> run_;
  TimePoint polled_at_{};
  /// Keeps the blob from eviction. Owned here, because a coroutine may outlive the cache.
  std::unique_ptr<content::BlobWriter> writer_;
};

}  // namespace waggle::node
