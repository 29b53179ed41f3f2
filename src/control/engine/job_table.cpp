// A job waits only for admitted jobs, and those wait for nobody, so there is no cycle.
#include "control/engine/job_table.hpp"

#include "base/assert.hpp"

#include <algorithm>
#include <utility>

namespace waggle::node {

std::optional<JobId> JobTable::join(TimePoint now, const ops::NodeCommand& command,
                                    const std::string& caller) {
  for (auto& [id, job] : jobs_) {
    if (!job.needs_caller() || !job.is_open() || job.caller != caller || job.command != command)
      continue;
    // An operator who repeats a command wants the version that is current then.
    if (command.replace || (job.progress->has_ended() && !command.as_caller)) continue;
    job.asked_at = now;
    ++job.caller_count;
    ++job.join_count;
    return id;
  }
  return std::nullopt;
}

std::optional<JobId> JobTable::add(TimePoint now, ops::NodeCommand command, std::string caller) {
  for (auto job = jobs_.begin(); job != jobs_.end() && jobs_.size() >= jobs_max;)
    job = job->second.is_open() ? std::next(job) : jobs_.erase(job);
  std::size_t running = 0;
  std::size_t open_count = 0;
  std::size_t own_count = 0;
  for (const auto& [id, job] : jobs_) {
    if (!job.is_open() || job.command.caller.is_user != command.caller.is_user) continue;
    ++open_count;
    running += job.progress->has_ended() ? 0U : 1U;
    own_count += job.command.caller == command.caller ? 1U : 0U;
  }
  if (running >= jobs_max || open_count >= jobs_max + results_max) return std::nullopt;
  if (command.caller.is_user && own_count >= user_jobs_max) return std::nullopt;
  auto progress = std::make_shared<JobProgress>(now, command.shown_what());
  jobs_.emplace(++last_id_, Job{std::move(command), std::move(caller), std::move(progress), now});
  return last_id_;
}

void JobTable::polled(TimePoint now, JobId id) {
  const auto job = jobs_.find(id);
  if (job == jobs_.end()) return;
  job->second.asked_at = now;
  if (job->second.progress->has_ended()) discard(id);
}

bool JobTable::leave(JobId id) {
  Job& job = jobs_.at(id);
  job.caller_count -= std::min<std::size_t>(job.caller_count, 1);
  return job.needs_caller() && job.caller_count == 0;
}

void JobTable::watch_caller(JobId id, int pid) {
  const auto job = jobs_.find(id);
  if (job != jobs_.end() && job->second.caller_pids.size() < job->second.join_count)
    job->second.caller_pids.insert(pid);
}

std::vector<JobId> JobTable::abandoned(TimePoint now,
                                       const std::function<bool(int pid)>& exists) const {
  std::vector<JobId> ids;
  for (const auto& [id, job] : jobs_) {
    if (!job.needs_caller() || !job.is_open()) continue;
    const bool have_ended =
        job.caller_pids.size() == job.join_count && std::ranges::none_of(job.caller_pids, exists);
    if (have_ended || now - job.asked_at >= caller_gap_max) ids.push_back(id);
  }
  return ids;
}

JobTable::Admission JobTable::admit(JobId id, Need need, std::uint64_t room_bytes) {
  Job& job = jobs_.at(id);
  WAGGLE_ASSERT(!job.progress->has_ended());
  job.need.reset();
  job.progress->follow(nullptr);
  job.awaited.clear();
  std::uint64_t reserved = 0;
  std::uint64_t returning = 0;
  std::map<JobId, std::string> admitted;
  for (const auto& [other_id, other] : jobs_) {
    const Need* its = need_of(other_id);
    if (its == nullptr) continue;
    if (its->version == need.version) {
      job.progress->follow(other.progress);
      job.awaited = {{other_id, its->version}};
      return Admission::wait;
    }
    admitted[other_id] = its->version;
    // What it has fetched is held, and so already missing from the room.
    const std::uint64_t fetched =
        std::min(its->bytes, other.progress->fetched_bytes() - other.fetched_before);
    reserved += its->bytes - fetched;
    if (its->is_temporary) returning += its->bytes;
  }
  if (need.bytes - std::min(need.bytes, returning) > room_bytes) return Admission::no_room;
  // The others may fail, or bring some of the same blobs.
  if (need.bytes > 0 && reserved + need.bytes > room_bytes) {
    job.awaited = std::move(admitted);
    return Admission::wait;
  }
  job.need = std::move(need);
  job.fetched_before = job.progress->fetched_bytes();
  return Admission::fetch;
}

bool JobTable::may_retry(JobId id) const {
  const auto& awaited = jobs_.at(id).awaited;
  return awaited.empty() || std::ranges::any_of(awaited, [this](const auto& other) {
           const Need* need = need_of(other.first);
           return need == nullptr || need->version != other.second;
         });
}

bool JobTable::has_turn(JobId id, const std::string& directory) {
  WAGGLE_ASSERT(!directory.empty());
  const auto own = jobs_.find(id);
  if (own == jobs_.end()) return true;
  own->second.directory = directory;
  return std::none_of(jobs_.begin(), own, [&](const auto& earlier) {
    return earlier.second.directory == directory && !earlier.second.progress->has_ended();
  });
}

bool JobTable::may_set(JobId id, const std::string& subject, const std::string& version) {
  const auto oldest = std::ranges::find_if(
      jobs_, [](const auto& entry) { return !entry.second.progress->has_ended(); });
  WAGGLE_ASSERT(oldest != jobs_.end() && oldest->first <= id);
  std::erase_if(settings_, [&](const auto& entry) { return entry.second.first < oldest->first; });
  auto& last = settings_[subject];
  if (last.first <= id) last = {id, version};
  return last.second == version;
}

std::size_t JobTable::running_count() const {
  return static_cast<std::size_t>(std::ranges::count_if(
      jobs_, [](const auto& entry) { return !entry.second.progress->has_ended(); }));
}

const JobTable::Need* JobTable::need_of(JobId id) const {
  const auto found = jobs_.find(id);
  if (found == jobs_.end()) return nullptr;
  const Job& job = found->second;
  return job.need && !job.progress->has_ended() ? &*job.need : nullptr;
}

}  // namespace waggle::node
