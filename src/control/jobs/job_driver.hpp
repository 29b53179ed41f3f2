// What the jobs of `waggle warm`, `unpin` and `rm` have in common: their interface, what they use,
// and reading blobs into the cache.
#pragma once

#include "base/digest.hpp"
#include "cache/catalog.hpp"
#include "cache/pin_table.hpp"
#include "content/blob_reader_driver.hpp"
#include "content/blob_store.hpp"
#include "content/shared_lookups.hpp"
#include "control/jobs/job_table.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>

#include <chrono>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>

namespace waggle::node {

class CoreLoop;
class Mounts;
class PinsDriver;
class Snapshots;

/// The last resort for one read or commit. A download that has no source fails by itself earlier.
inline constexpr Duration warm_stall_time_max = std::chrono::minutes(5);

inline constexpr std::string_view paused_refusal =
    "this node is paused; run `waggle resume` on it first";

inline constexpr std::string_view unpinned_problem =
    "--offline finds no pinned copy that this caller may read; run `waggle warm --pin` with the "
    "same name, token, --include and --exclude while the origin is up";

/// For the user, when `size` more bytes do not fit into the quota.
[[nodiscard]] std::string full_cache_problem(const cache::Catalog& catalog, std::uint64_t size);

enum class BlobStorage : std::uint8_t { absent, committing, complete };

/// What is referred to must outlive the jobs' cancel().
struct JobDeps {
  boost::asio::any_io_executor executor;
  CoreLoop& core;
  content::BlobStore& store;
  content::SharedLookups& lookups;
  PinsDriver& pins;
  Snapshots& snapshots;
  Mounts& mounts;
  JobTable& table;
  std::function<BlobStorage(const Digest&)> storage_of;
  /// For the user: why a blob of this size was downloaded and is not in the cache.
  std::function<std::string(std::uint64_t)> why_not_kept;
  /// True if the place is known to have delivered all bytes of the blob.
  std::function<bool(const content::Place&, const Digest&)> has_delivered;
};

/// Its coroutines keep it alive. After cancel() they no longer use the dependencies.
class CacheJob {
 public:
  virtual ~CacheJob() = default;
  virtual void start() = 0;
  virtual void cancel() = 0;
  /// Fails the job with this problem, and ends its downloads and holds. Returns false if it is too
  /// late for that, or the job downloads nothing.
  virtual bool stop(const std::string& /*problem*/) { return false; }
};

/// Ends a job once its changes of pins are on disk.
void end_when_pins_are_saved(PinsDriver& pins, std::shared_ptr<JobProgress> progress);

/// @return the blobs that have lost their last pin; nullopt if no pin matches
[[nodiscard]] std::optional<std::set<Digest>> remove_pins(PinsDriver& pins,
                                                          const cache::PinTable::Filter& matches);

/// Removes the pins and ends `progress`, whose size is that of the blobs that lost their last pin.
void unpin_matching(const JobDeps& deps, const cache::PinTable::Filter& matches,
                    std::shared_ptr<JobProgress> progress);

/// Reads blobs from the BlobStore like any client, so they are shared, verified and counted as
/// usual. Several reads may run at once.
class BlobPrefetcher {
 public:
  /// Whether read() adds each blob's size to the progress, or the job knows the sizes beforehand.
  enum class Sizes : std::uint8_t { added_on_open, known };

  /// @param progress  must outlive the object
  /// @param is_awaited  a mount waits, so the job does not give way to other readers
  BlobPrefetcher(JobDeps deps, JobProgress& progress, Sizes sizes, bool is_awaited)
      : deps_(std::move(deps)), progress_(progress), sizes_(sizes), is_awaited_(is_awaited) {}

  /// From now on, a blob that no node holds fails with MirrorError::not_found.
  void avoid_origins() { avoids_origins_ = true; }
  /// Takes each part of a blob. @return false to end the read
  using Sink = std::function<boost::asio::awaitable<bool>(content::BodyPart)>;
  /// Reads the blob to its end. A read that fails takes its bytes out of the progress again.
  /// @param text_bytes_max  set: the blob is returned, and fails if it is larger
  [[nodiscard]] boost::asio::awaitable<Result<std::string>> read(
      content::BlobRef blob, std::optional<std::uint64_t> text_bytes_max, Sink sink = {});
  /// Fails unless the blob's origin has delivered these very bytes, earlier or else now. A server
  /// can claim any digest, so only that shows that it has the blob. @pre the digest is a sha256
  [[nodiscard]] boost::asio::awaitable<boost::system::error_code> prove_origin(
      content::BlobRef blob, std::uint64_t size);
  /// Waits for the commit of a blob that was read. @return whether it is in the cache
  [[nodiscard]] boost::asio::awaitable<bool> wait_stored(Digest digest);
  /// The blobs for which wait_stored() was true.
  [[nodiscard]] const std::set<Digest>& stored() const { return stored_; }
  /// Fails the job if one of stored() was dropped, as a damaged blob is.
  /// @param whole  such as "image"
  void fail_if_lost(std::string_view whole);

  /// Ends the reads under way with MirrorError::canceled.
  void interrupt();
  void cancel();
  [[nodiscard]] bool is_canceled() const { return is_canceled_; }

  /// Keeps the reader for as long as the result lives, or until cancel().
  [[nodiscard]] std::shared_ptr<content::BlobReader> keep_open(
      std::unique_ptr<content::BlobReader> reader);

 private:
  boost::asio::awaitable<Result<std::string>> read_to_end(
      content::BlobRef blob, std::optional<std::uint64_t> text_bytes_max, Sink sink);

  JobDeps deps_;
  JobProgress& progress_;
  Sizes sizes_;
  bool is_awaited_;
  bool avoids_origins_ = false;
  std::set<Digest> stored_;
  /// Owned here and not by the coroutines, which may outlive the BlobStore.
  std::list<std::unique_ptr<content::BlobReader>> readers_;
  bool is_canceled_ = false;
};

}  // namespace waggle::node
