// Carries out the plan of a read: gathers the facts, opens the source that the ReadTrail names, and
// asks it again when that fails. It decides nothing.
#pragma once

#include "config/config.hpp"
#include "content/blob_store.hpp"
#include "content/shared_lookups.hpp"
#include "node/access/access_gate_driver.hpp"
#include "node/blobs/fetch_driver.hpp"
#include "node/blobs/layer_ranges_driver.hpp"
#include "node/blobs/local_blobs_driver.hpp"
#include "node/blobs/payload_driver.hpp"
#include "node/blobs/read_activity.hpp"
#include "node/blobs/read_planner.hpp"
#include "node/blobs/stream_queue_driver.hpp"
#include "node/blobs/swarm_reader_driver.hpp"
#include "node/blobs/swarm_table_driver.hpp"
#include "node/blobs/unproven_partials.hpp"
#include "node/core/distributor.hpp"
#include "ops/metrics.hpp"

#include <functional>
#include <memory>
#include <optional>
#include <string>

namespace waggle::node {

class Activity;
class SmallCopies;

/// All must outlive the ContentDriver.
struct ContentDeps {
  Distributor& distributor;
  PayloadDriver& payload;
  LocalBlobs& local;
  FetchDriver& fetches;
  ops::Metrics& metrics;
  CoreInput input;
  std::function<TimePoint()> now;
  content::SharedLookups& lookups;
  Activity& activity;
  AccessGate& gate;
  /// containerd is seen to keep layers once it has had one for this long. Not set: waggle stores
  /// every layer.
  std::optional<Duration> containerd_keeps_after{};
  bool is_own_only = false;                      ///< transfer.early_bytes is `own`
  std::function<SmallCopies&()> small_copies{};  ///< they are made later than the driver
};

[[nodiscard]] content::ContentLabel label_of(const content::BlobRef& blob);

/// All calls on the strand. The object must outlive its readers.
class ReadRunner {
 public:
  using Range = std::optional<mirror::RangeSpec>;
  using Reader = std::unique_ptr<content::BlobReader>;

  /// Of the ContentDriver. The references must outlive the object.
  struct Parts {
    const ContentDeps& deps;
    const content::BlobStore& store;
    SwarmReader::Deps readers;
    StreamQueue& streams;
    const std::unique_ptr<LayerRanges>& layers;  ///< may be null
    /// Returns nullopt when too many swarms are open.
    std::function<std::optional<SwarmId>(const content::BlobRef&, const std::string& origin)> join;
  };

  ReadRunner(boost::asio::any_io_executor strand, const Config::Mirror& config, Parts parts);

  /// Never null.
  [[nodiscard]] Reader open(const content::BlobRef& blob, const Range& range, Grant grant);

 private:
  struct Read;
  using ReadPtr = std::shared_ptr<Read>;

  [[nodiscard]] ReadFacts gather_facts(Read& read) const;
  [[nodiscard]] ReadFacts::Holders holders_for(const content::BlobRef& blob) const;
  [[nodiscard]] ReadFacts::Records records_for(Read& read) const;
  /// The reader of the next source that can begin.
  [[nodiscard]] Reader advance(const ReadPtr& read);
  /// Null if the read has to end with this error.
  [[nodiscard]] Reader after_failure(const ReadPtr& read, const boost::system::error_code& error);
  /// Null if the source declines. So do the following ones.
  [[nodiscard]] Reader run_step(const ReadPtr& read);
  [[nodiscard]] Reader from_cache(const ReadPtr& read);
  [[nodiscard]] Reader from_one_holder(const ReadPtr& read);
  [[nodiscard]] Reader from_stream(const ReadPtr& read);
  [[nodiscard]] Reader from_records(const Read& read);
  [[nodiscard]] Reader from_swarm(const content::BlobRef& blob, const Range& range,
                                  const std::string& origin_id);
  /// Removes the blob's partial file if UnprovenPartials says so.
  void replace_unproven(const content::BlobRef& blob, const std::string& origin_id);
  /// @param beside  see OriginReader
  [[nodiscard]] Reader from_origin(const Read& read, Reader beside);
  [[nodiscard]] Reader join_stream(const Read& read, std::uint64_t size);
  boost::asio::awaitable<void> copy_small(content::BlobRef blob,
                                          std::function<void(std::optional<std::string>)> done);

  boost::asio::any_io_executor strand_;
  Parts parts_;
  const ContentDeps& deps_ = parts_.deps;
  bool fetches_on_miss_;  ///< mirror.on_miss
  ReadFacts::Trust trust_;
  Duration first_byte_;  ///< mirror.first_byte
  std::uint64_t stream_count_ = 0;
  UnprovenPartials partials_;
};

/// By mirror.lazy_reads and transfer.early_bytes.
[[nodiscard]] ReadFacts::Trust trust_of(const Config::Mirror& config, bool is_own_only);

}  // namespace waggle::node
