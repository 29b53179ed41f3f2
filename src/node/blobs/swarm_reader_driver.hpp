// Reads a blob while its swarm downloads it.
#pragma once

#include "cache/io/store_driver.hpp"
#include "content/blob_store.hpp"
#include "node/blobs/fetch_driver.hpp"
#include "node/blobs/payload_driver.hpp"
#include "node/blobs/read_activity.hpp"
#include "node/blobs/read_cursor.hpp"
#include "node/blobs/swarm_table_driver.hpp"
#include "node/blobs/trickle_driver.hpp"
#include "ops/metrics.hpp"

#include <memory>
#include <optional>
#include <string>

namespace waggle::node {

/// Waits until its ReadCursor allows bytes, then serves them from the swarm's file. It keeps the
/// exchange informed of its position, which decides what is fetched first.
class SwarmReader final : public content::BlobReader, private SwarmListener {
 public:
  /// All must outlive the reader.
  struct Deps {
    SwarmTable& swarms;
    ReadActivity& activity;
    PayloadDriver& payload;
    const FetchDriver& fetches;
    ops::Metrics& metrics;
    const CoreInput& input;
  };

  /// @param trickle  if given, chunks of other nodes are withheld until the blob is proven
  SwarmReader(const Deps& deps, SwarmId swarm, const content::BlobRef& blob,
              const std::optional<mirror::RangeSpec>& range,
              std::unique_ptr<Trickle> trickle = nullptr);
  ~SwarmReader() override;

  void async_open(content::Callback<content::BlobInfo> done) override;
  void async_read(std::uint64_t offset, MutableByteView buffer,
                  content::Callback<std::size_t> done) override;
  [[nodiscard]] bool is_in_file() const override { return !cursor_.has_first(); }
  void async_locate(std::uint64_t offset, std::uint64_t size_max,
                    content::Callback<content::FileSpan> done) override;
  [[nodiscard]] std::string refused() const override;
  [[nodiscard]] boost::system::error_code upstream_error() const override;

 private:
  /// The client's operation: at most one of the callbacks is set.
  struct Pending {
    content::Callback<content::BlobInfo> open;
    content::Callback<std::size_t> read;
    MutableByteView read_buffer;
    content::Callback<content::FileSpan> locate;
    std::uint64_t locate_bytes_max = 0;
  };

  // SwarmListener
  void advance() override;
  void fail(SwarmFailure failure) override;
  bool offer_first(const SwarmProgress& progress, std::uint64_t offset, ByteView bytes,
                   content::Source source) override;
  void discarded() override;

  /// Applies a sparse read's policy. @return the `end` for Exchange::add_reader
  std::uint64_t plan_range(const content::BlobRef& blob, const mirror::RangeSpec& spec);
  void fail_with(boost::system::error_code error);
  void answer_error(boost::system::error_code error);
  void seek(std::uint64_t offset);
  void report_position(std::uint64_t offset);
  void finish_open(const SwarmProgress& progress);
  void serve_first();
  void keep_client_alive(const SwarmProgress& progress);
  /// Takes the swarm's current file. Keeps the previous one if the swarm has ended.
  void hold_partial();
  void start_read(std::uint64_t bytes);
  void start_locate(std::uint64_t bytes);
  void finish_locate(Result<void> checked, std::uint64_t bytes);
  void note_served(std::uint64_t bytes);

  Deps deps_;
  ReadActivity::Reading reading_;
  SwarmId swarm_;
  ReaderId id_;
  /// Set if the blob was already proven when this reader came. The blob is then only waiting for
  /// its commit, and its bytes count as local under this label.
  std::optional<ops::Protocol> local_hit_;
  std::unique_ptr<Trickle> trickle_;
  ReadCursor cursor_;
  std::uint64_t reported_offset_;  ///< this reader's position in the exchange
  Pending pending_;
  std::optional<SwarmFailure> failure_;
  cache::PartialHandle partial_;   ///< kept because the swarm may close before the reader is done
  cache::PartialHandle located_;   ///< keeps the descriptor of the last FileSpan open
  bool is_range_pending_ = false;  ///< the exchange learns a sparse suffix once the size is known
  bool is_busy_ = false;           ///< a worker is reading or checking the file
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace waggle::node
