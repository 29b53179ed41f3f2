// The node's BlobStore: hands reads to the ReadRunner, joins their swarms, and passes the
// exchange's events on to the readers.
#pragma once

#include "config/config.hpp"
#include "content/blob_reader_driver.hpp"
#include "content/blob_store.hpp"
#include "content/blob_writer.hpp"
#include "node/read_runner_driver.hpp"

#include <boost/asio/any_io_executor.hpp>

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace waggle::node {

class ProvisionalSwarm;

[[nodiscard]] content::Source source_of(transfer::ChunkSource source);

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
  void set_draining();
  /// The number of clients that are reading from the cache or from a swarm.
  [[nodiscard]] std::size_t open_readers() const { return activity_.reader_count(); }
  /// "host/collection" of the origin that a client last named for the blob; empty if unknown.
  [[nodiscard]] std::string place_of(const Digest& digest) const;

 private:
  using Range = std::optional<mirror::RangeSpec>;
  using Reader = std::unique_ptr<content::BlobReader>;

  /// nullopt when too many swarms are open.
  [[nodiscard]] std::optional<SwarmId> join_swarm(const content::BlobRef& blob,
                                                  const std::string& origin_id);
  [[nodiscard]] SwarmReader::Deps reader_deps();
  void note_place(const content::BlobRef& blob);

  boost::asio::any_io_executor strand_;
  ContentDeps deps_;
  bool fetches_on_miss_;  ///< mirror.on_miss
  ReadActivity activity_;
  SwarmTable swarms_;
  std::map<SwarmId, ProvisionalSwarm*> provisional_;
  std::map<Digest, std::string> places_;
  StreamQueue streams_;
  std::unique_ptr<LayerRanges> layers_;  ///< may be null
  std::optional<SwarmId> bench_swarm_;   ///< of the latest `waggle bench net`
  ReadRunner runner_;
  bool is_draining_ = false;
};

}  // namespace waggle::node
