// The rows of sim_swarm: each makes its own world of `nodes` real exchanges, lets them have a blob,
// and prints the last one's time over what the links allow.
#pragma once

#include "sim/row.hpp"

#include <cstddef>

namespace waggle::bench {

/// All begin at one moment; the origin's link is as fast as a node's.
void flash_row(const SimOptions& options, std::size_t nodes);
/// The same without relays: chunks by request alone.
void pull_row(const SimOptions& options, std::size_t nodes);
/// They begin within 5 s.
void spread_row(const SimOptions& options, std::size_t nodes);
/// The same with nodes twice as fast as the origin.
void late_row(const SimOptions& options, std::size_t nodes);
void staggered_row(const SimOptions& options, std::size_t nodes);
/// A tenth is killed at half the bound: the survivors' times.
void killed_row(const SimOptions& options, std::size_t nodes);
/// A tenth stands still from half the bound on, with its sessions open: the others' times.
void stalled_row(const SimOptions& options, std::size_t nodes);
/// A tenth has a tenth of the rate, and nobody was told: the others' times.
void slow_row(const SimOptions& options, std::size_t nodes);
/// One sends wrong bytes only: the others' times.
void lying_row(const SimOptions& options, std::size_t nodes);
/// TCP waits for lost segments now and then: one of 1,200 frames is followed by 0.2 to 6.4 s in
/// which its connection carries nothing.
void lossy_row(const SimOptions& options, std::size_t nodes);
/// One node has the blob, and there is no upstream.
void warm_row(const SimOptions& options, std::size_t nodes);
/// The origin has a quarter of a node's rate.
void limited_row(const SimOptions& options, std::size_t nodes);
/// The same bytes in eight files at once, the origin at 50 Mb/s and nodes at twice that.
void files_row(const SimOptions& options, std::size_t nodes);
/// The origin wants a token of each node that fetches.
void private_row(const SimOptions& options, std::size_t nodes);
/// The same, and every second node gets none.
void keyless_row(const SimOptions& options, std::size_t nodes);
/// Links of 10 Gb/s, or --mbit, and a blob whose bound is 3 s.
void fast_row(const SimOptions& options, std::size_t nodes);
/// Links of 1 Gb/s, and an origin that gives each request a twentieth of that.
void capped_row(const SimOptions& options, std::size_t nodes);
/// A model of 32 shards of 256 MiB, all at once, on links of 25 Gb/s or --mbit.
void shards_row(const SimOptions& options, std::size_t nodes);
/// A model of several files, all at once, scaled down.
void model_row(const SimOptions& options, std::size_t nodes);

}  // namespace waggle::bench
