// The machine is asked once, so that all pools and buffers agree.
#include "node/settings/transfer_resources_driver.hpp"

#include "base/io/process_limits_driver.hpp"
#include "base/limits.hpp"

#include <algorithm>

namespace waggle::node {

std::size_t transfer_workers(const Config::Transfer& transfer) {
  constexpr std::size_t least = 2;  // workers also wait for the disk
  constexpr std::size_t most = 32;  // enough to hash and store 100 Gb/s
  static const std::size_t cpus = usable_cpu_count();
  return transfer.threads != 0 ? transfer.threads : std::clamp(cpus, least, most);
}

std::uint64_t transfer_memory_bytes(const Config::Transfer& transfer) {
  constexpr std::uint64_t bytes_per_worker = 96 * limits::MiB;
  static const std::uint64_t most =
      std::min(usable_memory_bytes() / 4, usable_cpu_count() * bytes_per_worker);
  if (transfer.max_memory != 0) return transfer.max_memory;
  const std::uint64_t useful = transfer_workers(transfer) * bytes_per_worker;
  return std::max(limits::transfer_memory_bytes_min, std::min(useful, most));
}

}  // namespace waggle::node
