// Reads and writes the identity, incarnation and journal files.
#include "node/system/persistent_state_driver.hpp"

#include "node/error.hpp"
#include "node/system/log_driver.hpp"
#include "node/system/state_files_driver.hpp"

#include <utility>

namespace waggle::node {
namespace {

/// The file is written this far ahead, so that a member that keeps suspecting this node does not
/// cause a write for each refutation.
constexpr std::uint64_t incarnations_ahead = 1024;

}  // namespace

PersistentState::PersistentState(std::string data_dir, RandomSource& random)
    : data_dir_(std::move(data_dir)), identity_(load_identity(data_dir_, random)) {}

PersistentState::Run PersistentState::begin_run(const std::string& cluster_name) {
  const std::uint64_t incarnation = next_incarnation(data_dir_, wall_ms());
  auto journal = ToldLogFile::open(data_dir_, cluster_name);
  if (!journal)
    throw StartError(1, "cannot open the announcement journal " + data_dir_ +
                            "/told: " + journal.error().message() +
                            "; check the disk and the file's permissions");
  journal_.emplace(*std::move(journal));
  return {incarnation, journal_->log()};
}

void PersistentState::persist_incarnation(TimePoint now, std::uint64_t incarnation) {
  if (incarnation <= persisted_incarnation_) return;
  const std::uint64_t ahead = incarnation + incarnations_ahead;
  if (save_incarnation(data_dir_, ahead)) {
    persisted_incarnation_ = ahead;
  } else if (const auto more = log_limiter_.admit(now, LogSite::incarnation)) {
    logger(LogModule::node)
        .warn("cannot write {}/incarnation; check the disk and its free space{}", data_dir_,
              suppressed_note(*more));
  }
}

void PersistentState::persist_announcement(TimePoint now, const gossip::LogTold& change) {
  const auto written = journal_->append(change);
  if (written) return;
  if (const auto more = log_limiter_.admit(now, LogSite::incarnation)) {
    logger(LogModule::node)
        .warn(
            "cannot write the announcement journal {}/told: {}; check the disk and its free "
            "space{}",
            data_dir_, written.error().message(), suppressed_note(*more));
  }
}

}  // namespace waggle::node
