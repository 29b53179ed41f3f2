// Where the files of volumes lie, and the threads that work on them.
#pragma once

#include "base/io/async_driver.hpp"
#include "control/snapshots/volume_table.hpp"
#include "control/snapshots/volume_tree_driver.hpp"

#include <boost/asio/thread_pool.hpp>

#include <array>
#include <atomic>
#include <memory>

namespace waggle::node {

/// Runs `job` on `threads`. @return its result
template <typename T>
boost::asio::awaitable<T> result_on(boost::asio::any_io_executor threads, std::function<T()> job) {
  const auto result = std::make_shared<T>();
  const std::function<bool()> work = [result, job = std::move(job)] {
    *result = job();
    return true;
  };
  co_await run_blocking(threads, work);
  co_return std::move(*result);
}

class VolumeFolders {
 public:
  /// Long work of one kind does not delay the others. `copies` builds the trees for 0.4.0's `waggle
  /// get`.
  enum class Pool : std::uint8_t { records, trees, copies };
  static constexpr std::size_t id_bytes = 16;

  /// @param disks  must outlive the object
  explicit VolumeFolders(const cache::DiskSet& disks);
  /// Waits for running work.
  ~VolumeFolders();
  VolumeFolders(const VolumeFolders&) = delete;
  VolumeFolders& operator=(const VolumeFolders&) = delete;

  [[nodiscard]] const std::string& directory() const { return directory_; }
  [[nodiscard]] std::string tree_of(const std::string& id) const { return folder_of(id) + "/tree"; }
  [[nodiscard]] VolumeTree open_tree(const std::string& id, const Volume& volume) const;
  /// Other users may enter it only for a link, because every mount table shows a bind mount's id.
  [[nodiscard]] std::string folder_of(const std::string& id) const { return directory_ + "/" + id; }
  [[nodiscard]] std::string record_of(const std::string& id) const {
    return folder_of(id) + ".mount";
  }
  [[nodiscard]] std::string site_file_of(const std::string& id) const {
    return folder_of(id) + "/site";
  }
  /// Marks a previous tree. It has the id of its successor, or else the record that the volume had.
  [[nodiscard]] std::string successor_file_of(const std::string& id) const {
    return folder_of(id) + "/successor";
  }

  /// An empty file that says that the volume's copy of the blob may be wrong.
  [[nodiscard]] std::string mark_of(const std::string& id, const Digest& blob) const {
    return folder_of(id) + "/damaged-" + blob.hex();
  }

  /// Of the volume's folders on all disks. Blocks. @return false if its own cannot be changed
  [[nodiscard]] bool set_folder_mode(const std::string& id, mode_t mode) const;
  /// Deletes the folders on that disk whose volumes have none in the data directory. Blocks.
  static void remove_ended_layers(const cache::DiskSet& disks, cache::DiskId disk);

  /// A pool's threads start with its first use.
  [[nodiscard]] boost::asio::any_io_executor threads(Pool pool);
  /// For the records, which must keep their order.
  [[nodiscard]] boost::asio::any_io_executor ordered();

 private:
  static constexpr std::size_t threads_per_pool = 3;

  const cache::DiskSet& disks_;
  std::string directory_;

  std::atomic<bool> is_stopping_ = false;
  std::array<std::unique_ptr<boost::asio::thread_pool>, 3> pools_;
  boost::asio::any_io_executor ordered_;
};

}  // namespace waggle::node
