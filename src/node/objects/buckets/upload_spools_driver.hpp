// Stores the bodies of uploads for other nodes, which have no room for them.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "content/blob_writer.hpp"
#include "node/objects/buckets/peer_calls_driver.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <utility>

namespace waggle::node {

class CacheWriters;
class CoreLoop;

/// A spool is a writer that another node drives. All calls on the executor's thread.
class UploadSpools {
 public:
  /// Further spools are refused.
  static constexpr std::size_t spools_max = 1024;
  /// A spool is dropped after this long without a message, and when its node is gone.
  static constexpr Duration idle_time_max = std::chrono::minutes(15);

  /// All must outlive the object.
  UploadSpools(CoreLoop& core, CacheWriters& writers, PeerCalls& calls)
      : core_(core), writers_(writers), calls_(calls) {}

  /// Takes the spool_ messages.
  void handle(const NodeId& from, objects::Message request);
  void drop_abandoned();

 private:
  using Key = std::pair<NodeId, std::uint64_t>;
  struct Spool {
    std::unique_ptr<content::BlobWriter> writer;
    TimePoint heard;
    bool is_busy = false;  ///< an operation is running, or has ended the writing
  };

  void open(const Key& key, const objects::Message& request);

  CoreLoop& core_;
  CacheWriters& writers_;
  PeerCalls& calls_;
  std::map<Key, Spool> spools_;
};

}  // namespace waggle::node
