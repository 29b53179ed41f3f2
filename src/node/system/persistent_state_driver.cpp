// Reads and writes the identity, incarnation and journal files.
#include "node/system/persistent_state_driver.hpp"

#include "node/system/error.hpp"
#include "node/system/log_driver.hpp"
#include "node/system/state_files_driver.hpp"

#include <utility>

namespace waggle::node {
namespace {

/// The file is written this far ahead, so that a member that keeps suspecting this node does not
/// cause a write for each refutation.
constexpr std::uint64_t incarnations_ahead = 1024;

}  // namespace

PersistentState::PersistentState(StateWriter& writer, std::string data_dir, RandomSource& random)
    : writer_(writer),
      data_dir_(std::move(data_dir)),
      identity_(load_identity(data_dir_, random)) {}

PersistentState::Run PersistentState::begin_run(const std::string& cluster_name) {
  const std::uint64_t incarnation = next_incarnation(data_dir_, wall_ms());
  return {incarnation, journal_.emplace(writer_, data_dir_, cluster_name).log()};
}

void PersistentState::persist_incarnation(TimePoint now, std::uint64_t incarnation) {
  if (incarnation <= persisted_incarnation_) return;
  persisted_incarnation_ = incarnation + incarnations_ahead;
  const auto save = [data_dir = data_dir_, ahead = persisted_incarnation_] {
    return save_incarnation(data_dir, ahead);
  };
  writer_.run(save, [this, now](const Result<void>& saved) {
    if (saved) return;
    persisted_incarnation_ = 0;
    if (const auto more = log_limiter_.admit(now, LogSite::incarnation)) {
      logger(LogModule::node)
          .warn("cannot write {}/incarnation; check the disk and its free space{}", data_dir_,
                suppressed_note(*more));
    }
  });
}

}  // namespace waggle::node
