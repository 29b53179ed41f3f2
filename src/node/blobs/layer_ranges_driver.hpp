// Serves a container's reads of a layer with a digest from RangeRecords, where a chunk is too much
// for a miss or the layer has no room. Design: docs/internals/streaming.md.
#pragma once

#include "base/read_runs.hpp"
#include "content/segments/range_records_driver.hpp"
#include "content/shared_lookups.hpp"
#include "node/blobs/layer_proofs_driver.hpp"
#include "node/core/distributor.hpp"
#include "ops/metrics.hpp"

#include <map>
#include <memory>
#include <optional>
#include <string>

namespace waggle::node {

/// All calls on the executor's thread.
class LayerRanges {
 public:
  using Range = std::optional<mirror::RangeSpec>;

  /// The references must outlive the object.
  struct Deps {
    mirror::RangeRecords& records;
    content::BlobStore& store;
    Distributor& distributor;
    content::SharedLookups& lookups;
    ops::Metrics& metrics;
    std::weak_ptr<content::ReadObserver> observer;
  };
  struct Choice {
    std::optional<std::uint64_t> size;  ///< of the layer
    bool uses_records = false;
    bool needs_probe = false;
    std::uint64_t ahead_end = 0;  ///< see RangeRecords::read()
    bool has_room = true;         ///< for the layer's swarm
  };

  LayerRanges(boost::asio::any_io_executor executor, Deps deps)
      : executor_(std::move(executor)), deps_(std::move(deps)) {}

  [[nodiscard]] LayerProofs& proofs() { return proofs_; }

  /// True for a container's short range. choose() and read() need that.
  [[nodiscard]] bool takes(const content::BlobRef& blob, const Range& range) const;
  /// @param origin_id  of the swarm that would serve the read
  [[nodiscard]] Choice choose(TimePoint now, const content::BlobRef& blob,
                              const mirror::RangeSpec& range, const std::string& origin_id);
  /// @param beside  may be null; it is not read, and lives as long as the result
  [[nodiscard]] std::unique_ptr<content::BlobReader> read(
      const content::BlobRef& blob, const mirror::RangeSpec& range, const Choice& choice,
      std::unique_ptr<content::BlobReader> beside);
  /// Asks the origin for the size, as overlaybd does to open a layer. Unless the origin refuses,
  /// the result then reads through `next()`.
  [[nodiscard]] std::unique_ptr<content::BlobReader> probe(
      const content::BlobRef& blob, std::function<std::unique_ptr<content::BlobReader>()> next);
  /// The swarm of this origin may take the layer's records, so its failure refutes them.
  void watch(const content::BlobRef& blob, const std::string& origin_id) {
    layer_of(blob).origin_id = origin_id;
  }
  /// See FetchTarget::splice.
  [[nodiscard]] std::unique_ptr<mirror::UpstreamRequest> splice(const content::BlobRef& blob,
                                                                const mirror::ByteRange& chunks);
  /// The cache has the proven layer, so its records are removed.
  void note_complete(const Digest& digest, std::uint64_t size);
  /// That swarm has failed its digest. No node will use the layer's records again.
  void refute(const Digest& digest, const std::string& origin_id);
  /// True if the swarm's chunks on this node may be made of records that another node has refuted.
  [[nodiscard]] bool has_suspect_chunks(const content::BlobRef& blob,
                                        const std::string& origin_id) const;

 private:
  /// Beyond this the layers without a swarm are forgotten. Their records stay until eviction.
  static constexpr std::size_t layers_max = 1024;
  struct Layer {
    ReadRuns runs;
    std::optional<std::uint64_t> probed_size;
    std::string origin_id;  ///< of its latest swarm
    TimePoint lacks_room_until{};
    bool has_records = false;
  };

  /// @param has_room  a swarm can then take over from an origin that ignores ranges
  [[nodiscard]] mirror::RangeSource source_of(const content::BlobRef& blob, bool has_room = true);
  [[nodiscard]] bool is_refuted(const std::string& name) const;
  /// True if the layer would displace nothing that was used lately.
  [[nodiscard]] bool has_idle_room(TimePoint now, Layer& layer, std::uint64_t size) const;
  /// Set once some node has fetched a record of the layer.
  [[nodiscard]] std::optional<std::uint64_t> recorded_size(const std::string& name) const;
  Layer& layer_of(const content::BlobRef& blob);

  boost::asio::any_io_executor executor_;
  Deps deps_;
  LayerProofs proofs_{executor_, deps_.store, deps_.lookups, deps_.metrics};
  Digest warned_about_;
  std::map<std::pair<Digest, std::string>, Layer> layers_;  ///< by digest and RangeSource::name
  std::size_t forget_at_count_ = layers_max;
};

}  // namespace waggle::node
