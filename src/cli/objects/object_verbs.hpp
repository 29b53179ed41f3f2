// `waggle put`, `objects status`, `drain` and `bench objects`: their options and limits.
#pragma once

#include "base/limits.hpp"
#include "cli/verb.hpp"

#include <cstddef>
#include <cstdint>
#include <string>

namespace waggle::cli {

/// S3's limits for a part, which is also the largest object of one PUT, and for their number.
inline constexpr std::uint64_t put_part_bytes_min = 5 * limits::MiB;
inline constexpr std::uint64_t put_bytes_max = std::uint64_t{5} << 30U;
inline constexpr std::uint64_t put_parts_max = 10'000;
inline constexpr unsigned put_jobs_max = 64;
inline constexpr unsigned bench_workers_max = 256;
inline constexpr std::size_t bench_objects_max = 1'000'000;
inline constexpr double bench_seconds_max = 86'400;

struct PutOptions {
  std::string file;  ///< "-": standard input
  std::string object;
  std::string endpoint;  ///< empty: found by find_local_node
  std::uint64_t part_bytes = 64 * limits::MiB;
  unsigned jobs = 4;
};

struct ObjectLoadOptions {
  std::string endpoint;  ///< empty: found by find_local_node
  std::string bucket;    ///< empty: a new one
  std::string prefix;
  unsigned put_percent = 0;
  std::uint64_t bytes_min = limits::MiB;
  std::uint64_t bytes_max = 0;  ///< 0: bytes_min
  std::size_t objects = 0;      ///< 0: the default
  unsigned workers = 8;
  double seconds = 10;
  bool reads_existing = false;
  bool warms_up = false;
  bool keeps = false;
};

[[nodiscard]] int run_put(const Options& options, const PutOptions& put);
[[nodiscard]] int run_objects_status(const Options& options);
/// Waits for the hand-over. exit_ok means that the node may be removed.
/// @param stays  waggled keeps running afterwards
[[nodiscard]] int run_drain(const Options& options, bool stays);
[[nodiscard]] int run_cancel_drain(const Options& options);
/// exit_failed when a request failed.
[[nodiscard]] int run_bench_objects(const Options& options, const ObjectLoadOptions& load);

}  // namespace waggle::cli
