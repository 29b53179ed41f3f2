// The state of a disk, from the results and the delays of probes. Sans-IO. The
// design is in docs/internals/cache.md.
#pragma once

#include "base/time.hpp"

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace waggle::node {

/// Only an entry of cache.disks can be `missing`: its path does not lead to its disk.
enum class DiskState : std::uint8_t { healthy, full, read_only, hung, failed, missing };
/// Those of a node as a whole.
inline constexpr std::array disk_states = {
    DiskState::healthy, DiskState::full, DiskState::read_only, DiskState::hung, DiskState::failed};
[[nodiscard]] std::string_view to_text(DiskState state);

struct DiskStatus {
  DiskState state = DiskState::healthy;
  DiskState reads = DiskState::healthy;  ///< healthy, hung, failed or missing
  std::string problem{};                 ///< the error of a write; may be empty
  bool operator==(const DiskStatus&) const = default;

  /// A full disk still deletes files.
  [[nodiscard]] bool is_writable() const {
    return state == DiskState::healthy || state == DiskState::full;
  }
  [[nodiscard]] bool is_readable() const { return reads == DiskState::healthy; }
};

/// Call handle_tick() every tick_period. After each input, drain poll_probe() and read status().
class DiskHealth {
 public:
  static constexpr Duration tick_period = std::chrono::milliseconds(250);
  /// Times are counted in ticks, so a process that was stopped does not blame its disk.
  static constexpr unsigned probe_period_ticks = 4;
  static constexpr unsigned hung_after_ticks = 12;

  enum class Probe : std::uint8_t { write, read };

  /// @param state, problem  until the first probe has ended
  explicit DiskHealth(DiskState state = DiskState::healthy, std::string problem = {})
      : problem_(std::move(problem)) {
    writes_.result = state;
  }

  /// @param has_synced  a sync or many writes have ended since the last tick, so the disk is at
  /// most busy
  void handle_tick(bool has_synced);
  /// @param result  nullopt if the probe failed for a reason that is not the disk's
  void handle_result(Probe probe, std::optional<DiskState> result, std::string problem);

  /// At most one of each kind runs. Reads are probed only while writes are late or fail.
  [[nodiscard]] std::optional<Probe> poll_probe();
  [[nodiscard]] DiskStatus status() const;
  /// True while a probe runs.
  [[nodiscard]] bool is_waiting() const { return writes_.is_running || reads_.is_running; }

 private:
  struct Prober {
    DiskState result = DiskState::healthy;
    unsigned ticks = probe_period_ticks;  ///< since it began, or since it ended
    bool is_running = false;

    [[nodiscard]] DiskState state() const {
      return is_running && ticks >= hung_after_ticks ? DiskState::hung : result;
    }
    [[nodiscard]] bool begin_if_due();
  };

  Prober writes_;
  Prober reads_;
  std::string problem_;
};

}  // namespace waggle::node
