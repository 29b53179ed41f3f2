// One seeded run of clients and faults on a simulated cluster with a backed bucket.
#pragma once

#include <cstdint>
#include <string>

namespace waggle::sim {

/// One line of JSON: the seed, its settings, the faults, and the `history` in the format of
/// tests/e2e/harness/history/checker.py.
[[nodiscard]] std::string run_history(std::uint64_t seed);

}  // namespace waggle::sim
