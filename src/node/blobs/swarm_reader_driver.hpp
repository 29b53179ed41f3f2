// Reads a blob while its swarm downloads it.
#pragma once

#include "cache/io/store_driver.hpp"
#include "content/blob_reader_driver.hpp"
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

  content::Async<content::BlobInfo> open(content::Deadline deadline) override;
  content::Async<content::BodyPart> next(mirror::ByteRange rest,
                                         content::Deadline deadline) override;
  [[nodiscard]] std::string refused() const override;
  [[nodiscard]] boost::system::error_code upstream_error() const override;
  [[nodiscard]] bool is_at_download_limit() const override;
  [[nodiscard]] bool waits_for_others() const override;
  void client_arrived() override;

 private:
  // SwarmListener
  void advance() override;
  void fail(SwarmFailure failure) override;
  bool offer_first(const SwarmProgress& progress, std::uint64_t offset, ByteView bytes,
                   content::Source source) override;
  void discarded() override;

  /// Applies a sparse read's policy. @return the `end` for Exchange::add_reader
  std::uint64_t plan_range(const content::BlobRef& blob, const mirror::RangeSpec& spec);
  /// Asks the TailGuard again, which knows the chunks of an earlier download once the file is open.
  void replan_range(std::uint64_t size);
  /// Null while the size is unknown. Offers the blob's head to the cursor.
  [[nodiscard]] Result<const SwarmProgress*> current_progress();
  void report_position(std::uint64_t offset);
  /// nullopt: the answer cannot begin yet.
  [[nodiscard]] std::optional<content::BlobInfo> try_open(const SwarmProgress& progress);
  void keep_client_alive(const SwarmProgress& progress);
  /// Takes the swarm's current file. Keeps the previous one if the swarm has ended.
  void hold_partial();
  /// Gives out so many bytes at the cursor.
  content::Async<content::BodyPart> serve_file(std::uint64_t bytes, content::Deadline deadline);
  /// Fails this reader, and also the swarm if `error` shows that a segment's file is damaged.
  void file_failed(const boost::system::error_code& error);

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
  bool needs_copy_;
  bool is_ahead_;
  bool is_segment_;      ///< its caller must not complete discarded bytes from another source
  bool may_be_patient_;  ///< see transfer::Exchange::set_patient()
  std::shared_ptr<Bytes> copy_;  ///< the last part, if in memory; a worker may be filling it
  std::optional<SwarmFailure> failure_;
  cache::PartialHandle partial_;  ///< kept because the swarm may close before the reader is done
  cache::PartialHandle located_;  ///< keeps the descriptor of the last part open
  std::optional<mirror::ByteRange> unheld_;  ///< a range that awaits replan_range()
  bool is_range_pending_ = false;  ///< the exchange learns a sparse suffix once the size is known
  bool is_busy_ = false;           ///< a worker is reading or checking the file
};

}  // namespace waggle::node
