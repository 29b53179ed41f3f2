// A SnapshotDirectory for coroutines on the node's thread: its blocking calls run on threads of
// their own, so that neither a slow target nor the wait for another writer delays the cache.
#pragma once

#include "cache/io/store_driver.hpp"
#include "content/blob_reader_driver.hpp"
#include "control/jobs/warm_directory.hpp"
#include "mirror/huggingface/snapshot_directory_driver.hpp"

#include <boost/asio/awaitable.hpp>
#include <boost/asio/thread_pool.hpp>

#include <atomic>
#include <functional>
#include <optional>
#include <vector>

namespace waggle::node {

class SnapshotWriter {
 public:
  /// nullopt: success.
  using Outcome = std::optional<mirror::ModelError>;
  /// A file that is written part by part. Empty if the directory has it already.
  using Stream = std::optional<mirror::SnapshotFile>;

  SnapshotWriter() = default;
  /// Stops the calls under way and waits for them.
  ~SnapshotWriter();
  SnapshotWriter(const SnapshotWriter&) = delete;
  SnapshotWriter& operator=(const SnapshotWriter&) = delete;

  /// The first call; waits while another writer has the directory.
  [[nodiscard]] boost::asio::awaitable<Outcome> open(WarmDirectory directory);
  /// Stages a file unless the directory has it. @param blob  null for an empty file
  [[nodiscard]] boost::asio::awaitable<Outcome> add(mirror::ModelFile file, cache::BlobHandle blob);
  /// The same in steps. What the pointers and `part` refer to must outlive each call.
  [[nodiscard]] boost::asio::awaitable<Outcome> begin(mirror::ModelFile file, Stream* stream);
  [[nodiscard]] boost::asio::awaitable<Outcome> append(Stream* stream, content::BodyPart part);
  [[nodiscard]] boost::asio::awaitable<Outcome> finish(Stream* stream);
  /// The last call. @pre all of `files` were added
  [[nodiscard]] boost::asio::awaitable<Outcome> publish(std::vector<mirror::ModelFile> files);

 private:
  static constexpr std::size_t thread_count = 2;

  boost::asio::awaitable<Outcome> on_worker(std::function<Outcome()> work);

  std::atomic<bool> is_cancelled_ = false;
  std::optional<mirror::SnapshotDirectory> directory_;
  boost::asio::thread_pool threads_{thread_count};
};

}  // namespace waggle::node
