// The node's BlobStore: chooses between a local file, a swarm and a direct read from the origin,
// and passes the exchange's events on to the readers.
#pragma once

#include "config/config.hpp"
#include "content/blob_reader_driver.hpp"
#include "content/blob_store.hpp"
#include "content/blob_writer.hpp"
#include "content/shared_lookups.hpp"
#include "node/access/access_gate_driver.hpp"
#include "node/blobs/fetch_driver.hpp"
#include "node/blobs/layer_ranges_driver.hpp"
#include "node/blobs/local_blobs_driver.hpp"
#include "node/blobs/payload_driver.hpp"
#include "node/blobs/read_activity.hpp"
#include "node/blobs/stream_queue_driver.hpp"
#include "node/blobs/swarm_reader_driver.hpp"
#include "node/blobs/swarm_table_driver.hpp"
#include "node/core/distributor.hpp"
#include "ops/metrics.hpp"

#include <boost/asio/any_io_executor.hpp>

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace waggle::node {

class Activity;
class ProvisionalSwarm;
class SmallCopies;

[[nodiscard]] content::Source source_of(transfer::ChunkSource source);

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

/// All calls on the strand.
class ContentDriver final : public content::BlobStore {
 public:
  ContentDriver(boost::asio::any_io_executor strand, const Config::Mirror& config,
                ContentDeps deps);
  ~ContentDriver() override;

  // content::BlobStore
  [[nodiscard]] bool ready() const override;
  [[nodiscard]] bool draining() const override { return is_draining_; }
  [[nodiscard]] bool paused() const override;
  [[nodiscard]] bool can_store() const override;
  [[nodiscard]] bool still_serves(const Digest& digest) const override;
  [[nodiscard]] bool is_tainted(const content::BlobRef& blob) const override;
  [[nodiscard]] std::optional<content::BlobInfo> known(const Digest& digest) const override;
  [[nodiscard]] bool is_available(const Digest& digest) const override;
  [[nodiscard]] std::string holder_name() const override;
  void expect_holder(const Digest& digest, std::uint64_t size, std::string_view name) override;
  void note_supplier(const Digest& digest, const content::Supply& supply) override {
    deps_.gate.delivered(digest, supply);
  }
  void put(const content::BlobRef& blob, std::shared_ptr<const std::string> bytes,
           std::function<void()> done) override;
  [[nodiscard]] std::unique_ptr<content::BlobReader> open(
      const content::BlobRef& blob, const std::optional<mirror::RangeSpec>& range) override;
  [[nodiscard]] std::shared_ptr<content::ProvisionalBlob> open_provisional(
      const content::Callback<Digest>& on_end) override;
  [[nodiscard]] std::unique_ptr<content::BlobReader> pass_through(
      std::shared_ptr<const content::Origin> origin, content::Protocol protocol,
      const std::optional<mirror::RangeSpec>& range) override;

  // Events of the exchange.
  void swarm_size(SwarmId swarm, std::uint64_t size) { swarms_.set_size(swarm, size); }
  void chunk_ready(SwarmId swarm, ChunkIndex chunk, transfer::ChunkSource from);
  void head_ready(SwarmId swarm, Bytes head) { swarms_.set_head(swarm, std::move(head)); }
  void swarm_proven(SwarmId swarm);
  /// A provisional swarm has found its digest. Returns false if it must not be committed.
  [[nodiscard]] bool swarm_named(SwarmId swarm, const Digest& digest);
  void swarm_committed(SwarmId swarm);
  void swarm_tainted(const transfer::SwarmTainted& tainted);
  void swarm_failed(SwarmId swarm, transfer::SwarmError error);
  /// @param discard  the bytes were wrong: readers that have served some fail, the others wait
  void swarm_closed(SwarmId swarm, bool discard);

  /// Containers' reads may use these records, which must outlive all readers and fetches.
  void keep_ranges_in(mirror::RangeRecords& records);
  void set_draining() { is_draining_ = true; }
  /// The number of clients that are reading from the cache or from a swarm.
  [[nodiscard]] std::size_t open_readers() const { return activity_.reader_count(); }
  /// "host/collection" of the origin that a client last named for the blob; empty if unknown.
  [[nodiscard]] std::string place_of(const Digest& digest) const;

 private:
  using Range = std::optional<mirror::RangeSpec>;
  using Reader = std::unique_ptr<content::BlobReader>;

  /// What one read has tried since the disk refused its blob.
  struct Detours {
    unsigned stream_count = 0;
    bool has_left_queue = false;     ///< for the origin, because no memory came in time
    bool has_origin_failed = false;  ///< after that
  };

  [[nodiscard]] Reader open_granted(const content::BlobRef& blob, const Range& range, Grant grant);
  /// One attempt. A MendingReader makes another if the disk fails.
  [[nodiscard]] Reader open_once(const content::BlobRef& blob, const Range& range, Grant grant);
  [[nodiscard]] Reader open_miss(const content::BlobRef& blob, const Range& range, Grant grant);
  [[nodiscard]] Reader open_shared(const content::BlobRef& blob, const Range& range,
                                   const std::string& origin_id);
  /// True for a container's read that LayerRanges may serve.
  [[nodiscard]] bool may_use_records(const content::BlobRef& blob, const Range& range) const;
  /// Such a read of a layer without holders.
  [[nodiscard]] Reader open_for_container(content::BlobRef blob, const mirror::RangeSpec& range,
                                          const std::string& origin_id);
  /// Takes a small blob that has no server from one holder, or else from its swarm.
  [[nodiscard]] Reader open_small(const content::BlobRef& blob, const Range& range,
                                  const std::string& origin_id);
  boost::asio::awaitable<void> copy_small(content::BlobRef blob,
                                          std::function<void(std::optional<std::string>)> done);
  /// Takes the blob from its holders without storing it. Null unless containerd will share it and
  /// enough nodes hold it.
  [[nodiscard]] Reader open_transient(const content::BlobRef& blob, const Range& range,
                                      Grant grant);
  /// For a blob that the disk does not take: from its holders, or else from the origin.
  [[nodiscard]] Reader open_unstored(const content::BlobRef& blob, const Range& range, Grant grant,
                                     const std::shared_ptr<Detours>& detours);
  /// A reader of a transient swarm. Null if this caller cannot have one.
  [[nodiscard]] Reader open_in_memory(const content::BlobRef& blob, const Range& range, Grant grant,
                                      std::uint64_t size, bool is_narrow);
  [[nodiscard]] Reader open_local(const content::BlobRef& blob, const Range& range, Grant grant);
  /// Bypasses cache and cluster. @param cause  why, for the log
  [[nodiscard]] Reader open_unshared(const content::BlobRef& blob, const Range& range,
                                     std::string_view cause);
  /// The same without checking the digest. @param beside  see OriginReader
  [[nodiscard]] Reader open_direct(const content::BlobRef& blob, const Range& range,
                                   std::string_view cause, Reader beside = nullptr);
  /// nullopt when too many swarms are open.
  [[nodiscard]] std::optional<SwarmId> join_swarm(const content::BlobRef& blob,
                                                  const std::string& origin_id);
  /// Content without a server has only its holders' word for its digest, so a proof adds nothing.
  [[nodiscard]] bool withholds_peer_bytes(const content::BlobRef& blob) const;
  /// The cache will get a copy that other nodes have too.
  void expect_copy(const content::BlobRef& blob);
  [[nodiscard]] SwarmReader::Deps reader_deps();
  void note_place(const content::BlobRef& blob);

  boost::asio::any_io_executor strand_;
  ContentDeps deps_;
  bool fetches_on_miss_;           ///< mirror.on_miss
  bool lazy_reads_from_upstream_;  ///< mirror.lazy_reads
  Duration first_byte_;            ///< mirror.first_byte
  ReadActivity activity_;
  SwarmTable swarms_;
  std::map<SwarmId, ProvisionalSwarm*> provisional_;
  std::map<Digest, std::string> places_;
  StreamQueue streams_;
  std::unique_ptr<LayerRanges> layers_;  ///< may be null
  std::optional<SwarmId> bench_swarm_;   ///< of the latest `waggle bench net`
  std::uint64_t transient_count_ = 0;
  bool is_draining_ = false;
};

}  // namespace waggle::node
