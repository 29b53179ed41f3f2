// Proves the range records of layers that are not completed from them. Whenever all of such a layer
// passes through a node and matches its digest, the node shares the checksums of its records.
// Design: docs/internals/streaming.md.
#pragma once

#include "content/blob_reader_driver.hpp"
#include "content/blob_store.hpp"
#include "content/segments/record_checksums.hpp"
#include "content/shared_lookups.hpp"
#include "ops/metrics.hpp"

#include <map>
#include <memory>
#include <set>

namespace waggle::node {

/// All calls on the executor's thread.
class LayerProofs {
 public:
  using Checksums = std::shared_ptr<const mirror::RecordChecksums>;
  using Reader = std::unique_ptr<content::BlobReader>;

  /// A layer without room is read from its origin after so many reads, like one that is prefetched.
  static constexpr unsigned reads_min = 4;
  /// That read begins when containers have had no miss for this long.
  static constexpr Duration quiet_time = std::chrono::seconds(10);
  /// After it has failed.
  static constexpr Duration rest_time = std::chrono::minutes(10);
  /// The checksums then have 8 MiB. The records of a larger layer only expire.
  static constexpr std::uint64_t layer_bytes_max = 256 * limits::GiB;
  /// Of the layers that wait for a proof, and of those whose checksums are in memory.
  static constexpr std::size_t layers_max = 64;

  /// The references must outlive the object.
  LayerProofs(boost::asio::any_io_executor executor, content::BlobStore& store,
              content::SharedLookups& lookups, ops::Metrics& metrics)
      : executor_(std::move(executor)), store_(store), lookups_(lookups), metrics_(metrics) {}

  /// Containers read the layer in records.
  void note_records(const Digest& layer);
  /// A container has needed the origin.
  void note_miss() { missed_at_ = steady_now(); }
  /// A container has read from the records of a layer that has no room. @pre its size is known
  void note_read(const content::BlobRef& layer);
  /// The cache has the proven layer.
  void note_complete(const Digest& layer, std::uint64_t size);
  /// @param reader  its parts are in memory, and it gives the last one only after the proof
  [[nodiscard]] Reader watch(const Digest& layer, Reader reader);
  /// Null unless some node has proven the layer and still has the result.
  boost::asio::awaitable<Checksums> checksums_of(Digest layer);
  /// Ends the running proofs, and begins no others.
  void stop();

 private:
  struct Proof {
    content::BlobRef blob;
    unsigned read_count = 0;
    TimePoint rests_until{};
    bool is_running = false;
    Reader reader{};
  };

  [[nodiscard]] bool lacks_proof(const Digest& layer) const;
  /// Null if too many layers wait.
  [[nodiscard]] std::shared_ptr<Proof> proof_of(const Digest& layer);
  /// @param weak  the object may be gone once it has expired
  boost::asio::awaitable<void> prove_from_origin(std::weak_ptr<Proof> weak);
  /// Reads all of Proof::reader.
  boost::asio::awaitable<void> drain(std::weak_ptr<Proof> weak);
  /// False if the proof has been stopped.
  boost::asio::awaitable<bool> await_quiet(std::weak_ptr<Proof> weak, Duration time);
  boost::asio::awaitable<void> share(Digest layer, Checksums checksums);

  boost::asio::any_io_executor executor_;
  content::BlobStore& store_;
  content::SharedLookups& lookups_;
  ops::Metrics& metrics_;
  std::map<Digest, std::shared_ptr<Proof>> proofs_;
  std::map<Digest, Checksums> checksums_;
  std::set<Digest> missed_;  ///< blobs of checksums whose announcement is not awaited again
  TimePoint missed_at_{};
  bool is_stopped_ = false;
};

}  // namespace waggle::node
