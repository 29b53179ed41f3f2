// A frozen file system still reads, so each direction has a probe of its own.
#include "node/core/disk_health.hpp"

#include "base/assert.hpp"

#include <utility>

namespace waggle::node {

std::string_view to_text(DiskState state) {
  constexpr auto names = std::to_array<std::string_view>(
      {"healthy", "full", "read-only", "hung", "failed", "missing"});
  return names.at(static_cast<std::size_t>(state));
}

bool DiskHealth::Prober::begin_if_due() {
  if (is_running || ticks < probe_period_ticks) return false;
  is_running = true;
  ticks = 0;
  return true;
}

void DiskHealth::handle_tick(bool has_synced) {
  for (Prober* prober : {&writes_, &reads_}) {
    // A disk that hangs stays so until its probe ends.
    if (prober->ticks >= hung_after_ticks) continue;
    prober->ticks = has_synced && prober->is_running ? 0 : prober->ticks + 1;
  }
}

void DiskHealth::handle_result(Probe probe, std::optional<DiskState> result, std::string problem) {
  Prober& prober = probe == Probe::write ? writes_ : reads_;
  WAGGLE_ASSERT(prober.is_running && result != DiskState::hung);
  prober = {result.value_or(prober.result), 0, false};
  if (result && probe == Probe::write) problem_ = std::move(problem);
}

std::optional<DiskHealth::Probe> DiskHealth::poll_probe() {
  if (writes_.begin_if_due()) return Probe::write;
  const bool is_in_doubt = !status().is_writable() || (writes_.is_running && writes_.ticks > 1);
  if (is_in_doubt && reads_.begin_if_due()) return Probe::read;
  return std::nullopt;
}

DiskStatus DiskHealth::status() const {
  DiskStatus status{writes_.state(), reads_.state(), problem_};
  if (writes_.result == DiskState::missing) return {writes_.result, writes_.result, problem_};
  if (status.state == DiskState::hung) status.problem.clear();
  if (!status.is_readable() && status.state != DiskState::hung) status.state = status.reads;
  return status;
}

}  // namespace waggle::node
