// A probe reads or writes one block past the page cache, so it reaches the device without a sync.
#include "node/store/probed_disk_driver.hpp"

#include "base/io/descriptor_driver.hpp"
#include "base/io/detached_thread_driver.hpp"
#include "base/io/read_file_driver.hpp"
#include "node/system/state_files_driver.hpp"

#include <array>
#include <future>
#include <system_error>
#include <utility>

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <unistd.h>

namespace waggle::node {
namespace {

using Probe = DiskHealth::Probe;

/// A download takes a directory and three files.
constexpr std::uint64_t inodes_min = 4;
constexpr const char* probe_name = "/disk-probe";

Result<void> transfer_block(const std::string& path, bool writes) {
  constexpr std::size_t block_bytes = 4096;
  alignas(block_bytes) std::array<std::byte, block_bytes> block{};
  const int flags = O_CLOEXEC | (writes ? O_WRONLY | O_CREAT : O_RDONLY);
  for (const int mode : {O_DIRECT, 0}) {
    const Descriptor file(::open(path.c_str(), flags | mode, 0600));
    if (file.is_open() && (writes ? ::write(file.get(), block.data(), block.size())
                                  : ::read(file.get(), block.data(), block.size())) >= 0)
      return {};
    if (errno != EINVAL || mode == 0) return last_system_error();
  }
  return {};
}

DiskProbeResult result_of(Probe probe, boost::system::error_code error) {
  if (!error) return {DiskState::healthy};
  if (error.value() == EMFILE || error.value() == ENFILE || error.value() == ENOMEM) return {};
  DiskProbeResult result{DiskState::failed, error.message()};
  if (probe == Probe::read) return result;
  if (is_disk_full(error)) result.state = DiskState::full;
  if (is_read_only(error) || error.value() == EACCES) result.state = DiskState::read_only;
  return result;
}

/// Gives up after the time in which a disk counts as hung, so that a frozen one is still read.
DiskProbeResult try_to_write(const std::string& directory) {
  const auto written = std::make_shared<std::promise<Result<void>>>();
  auto result = written->get_future();
  try {
    run_detached([written, path = directory + probe_name] {
      written->set_value(transfer_block(path, true));
    });
  } catch (const std::system_error& error) {
    return {DiskState::read_only, error.what()};
  }
  if (result.wait_for(DiskHealth::tick_period * DiskHealth::hung_after_ticks) !=
      std::future_status::ready)
    return {DiskState::read_only, "writes do not end"};
  return result_of(Probe::write, result.get().error());
}

DiskProbeResult missing_because(std::string problem, bool is_taken = false) {
  return {.state = DiskState::missing, .problem = std::move(problem), .is_taken = is_taken};
}

}  // namespace

WatchedFileOps& WatchedFileOps::of(cache::DiskId disk) {
  static std::array<WatchedFileOps, cache::disks_max> all;
  return all.at(disk);
}

Result<void> WatchedFileOps::sync(int file) {
  const auto result = PosixFileOps::sync(file);
  ++sync_count_;
  return result;
}

Result<void> WatchedFileOps::write_back(int file, std::uint64_t offset, std::uint64_t size,
                                        bool waits) {
  const auto result = PosixFileOps::write_back(file, offset, size, waits);
  if (waits) ++sync_count_;
  return result;
}

Result<cache::FileStat> WatchedFileOps::stat(const std::string& path) {
  ++stat_count_;
  return PosixFileOps::stat(path);
}

void WatchedFileOps::close(int file) {
  static thread_local const bool is_main_thread = ::syscall(SYS_gettid) == ::getpid();
  struct stat status {};
  if (!is_main_thread || (::fstat(file, &status) == 0 && status.st_nlink > 0))
    return PosixFileOps::close(file);
  try {
    run_detached([file] { ::close(file); });
  } catch (const std::system_error&) {
    PosixFileOps::close(file);
  }
}

std::optional<DiskSize> ProbedDisk::measure() const {
  const auto disk = files_.disk_stats();
  struct stat status {};
  if (!disk || ::stat(path().c_str(), &status) != 0) return std::nullopt;
  return DiskSize{disk->total_bytes, disk->free_bytes, status.st_dev};
}

DiskProbeResult ProbedDisk::probe(Probe probe) {
  if (probe == Probe::read) {
    const auto read =
        transfer_block(is_home() ? path() + "/identity" : files_.paths().marker(), false);
    return result_of(probe,
                     read.error().value() == ENOENT ? boost::system::error_code() : read.error());
  }
  const std::scoped_lock lock(write_probe_mutex_);
  if (!is_in_use_) return take_into_use(false);
  const auto is_there = is_in_place();
  if (!is_there) return {DiskState::failed, is_there.error().message()};
  if (*is_there) return probe_writes();
  is_in_use_ = false;
  files_.detach();
  return missing_because("it was unmounted, emptied or replaced");
}

DiskProbeResult ProbedDisk::open() {
  const std::scoped_lock lock(write_probe_mutex_);
  return take_into_use(true);
}

Result<bool> ProbedDisk::is_in_place() {
  if (is_home()) return true;
  if (const auto size = measure(); size && size->device != device_) return false;
  if (!is_retired()) return files_.is_attached();
  const auto marker = read_file(files_.paths().marker(), limits::MiB, PipeTimeouts{});
  return marker && *marker == known_.marker();
}

DiskProbeResult ProbedDisk::probe_writes() {
  Result<void> written;
  if (!is_retired()) written = transfer_block(path() + probe_name, true);
  if (is_retired() && ::faccessat(AT_FDCWD, path().c_str(), W_OK, AT_EACCESS) != 0)
    written = last_system_error();
  if (written.error().value() == ENOENT && files_.restore_layout())
    written = transfer_block(path() + probe_name, true);
  DiskProbeResult result = result_of(Probe::write, written.error());
  result.size = measure();
  struct statvfs disk {};
  if (written && ::statvfs(path().c_str(), &disk) == 0 && disk.f_files > 0 &&
      disk.f_favail < inodes_min)
    return {DiskState::full, "no inodes are free", result.size};
  return result;
}

DiskProbeResult ProbedDisk::take_into_use(bool may_clean) {
  DiskProbeResult result = is_home() ? probe_writes() : attach();
  if (result.state >= DiskState::failed) return result;
  auto found = files_.recover(may_clean && !is_retired() && result.state <= DiskState::full);
  result.size = measure();
  if (!found || !result.size || !result.state) {
    if (!is_home()) files_.detach();
    return {DiskState::failed, found ? "it does not answer" : found.error().message()};
  }
  if (!is_home())
    known_.set(path(), KnownDisk{is_listed_, known_.site_of(path()), result.size->total_bytes});
  device_ = result.size->device;
  result.found = *std::move(found);
  is_in_use_ = true;
  return result;
}

DiskProbeResult ProbedDisk::attach() {
  files_.detach();
  DiskSighting found{.site = known_.site_of(path()),
                     .exists = ::access(path().c_str(), F_OK) == 0,
                     .unmounted = missing_mount_of(path())};
  if (auto marker = read_file(files_.paths().marker(), limits::MiB, PipeTimeouts{})) {
    found.marker = *std::move(marker);
  } else if (marker.error().value() != ENOENT) {
    return {DiskState::failed, marker.error().message()};
  }
  if (std::string why = why_missing(known_.find(path()), found); !why.empty())
    return missing_because(std::move(why));
  if (const std::string owner = known_.other_owner_of(path(), found.marker.value_or(""));
      !owner.empty())
    return missing_because("it belongs to the node whose node.data_dir is " + owner, true);
  if (known_.has_foreign_blobs(path(), found.marker.value_or(""))) {
    return {.state = DiskState::missing,
            .problem =
                "its content belongs to a lost or unmounted node.data_dir; bring that back, or "
                "delete blobs/ and partial/ here",
            .has_foreign_blobs = true};
  }
  if (is_retired())
    return found.marker == known_.marker() ? probe_writes()
                                           : missing_because("it is no longer this node's");
  if (!found.exists && ::mkdir(path().c_str(), 0755) != 0)
    return missing_because("cannot create the directory: " + last_system_error().message());
  DiskProbeResult writes = try_to_write(path());
  const bool may_write = writes.state <= DiskState::full;
  auto attached = files_.attach(may_write);
  if (attached.error() == cache::CacheError::locked)
    return missing_because("another waggled uses it", true);
  if (attached && may_write && found.marker != known_.marker())
    attached = write_file_atomically(files_.paths().marker(), known_.marker(), 0644);
  if (attached && (may_write || found.marker)) return writes;
  files_.detach();
  return missing_because(writes.problem.empty() ? attached.error().message() : writes.problem);
}

}  // namespace waggle::node
