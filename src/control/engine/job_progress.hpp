// How far a warm, unpin or rm is on this node. The job writes it; the API and other nodes read it,
// also after the job is gone.
#pragma once

#include "base/failure_cause.hpp"
#include "base/time.hpp"
#include "ops/commands.hpp"

#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace waggle::node {

class JobProgress {
 public:
  /// The rate of a running job is that of about so long a time.
  static constexpr Duration rate_window = std::chrono::seconds(5);

  /// @param what  as the operator wrote it
  JobProgress(TimePoint now, std::string what) : what_(std::move(what)), began_(now) {}

  void begin_fetching() {
    if (!has_ended()) progress_.state = ops::CommandState::fetching;
  }
  /// Shows the bytes of that job, for which this one waits. Null ends that.
  void follow(std::shared_ptr<const JobProgress> other) { followed_ = std::move(other); }
  void set_commit(std::string commit) { progress_.commit = std::move(commit); }
  void set_volume(std::string id) { progress_.volume = std::move(id); }
  /// The job runs once more.
  void start_again() {
    progress_ = {ops::CommandState::resolving};
    not_cached_.clear();
  }
  void add_size(std::uint64_t bytes) { progress_.size += bytes; }
  void correct_size(std::uint64_t added, std::uint64_t right) { progress_.size += right - added; }
  /// Bytes that took no download. They do not count for the rate.
  void add_present(std::uint64_t bytes) { progress_.have_bytes += bytes; }
  void add_fetched(TimePoint now, std::uint64_t bytes);
  /// Takes back bytes that will be counted again.
  void take_back(std::uint64_t bytes) { progress_.have_bytes -= bytes; }
  void note_not_cached(std::string digest) { not_cached_.push_back(std::move(digest)); }
  /// The first problem is kept. The job goes on until end(). @param subject  may be empty
  void fail(const std::string& subject, const std::string& problem,
            FailureCause cause = FailureCause::other);
  /// The failure is that the origin does not have the name.
  void note_not_found() { progress_.is_not_found = true; }
  /// The origin has not confirmed that the job's version is the current one.
  void note_unconfirmed() { is_unconfirmed_ = true; }
  void warn(const std::string& text);
  void end(TimePoint now);
  /// Replaces the one listener, which end() calls.
  void on_end(std::function<void()> listener) const { on_end_ = std::move(listener); }

  [[nodiscard]] bool has_failed() const { return !progress_.problem.empty(); }
  /// @pre has_failed()
  [[nodiscard]] FailureCause cause() const {
    return progress_.is_not_found ? FailureCause::not_found : cause_;
  }
  [[nodiscard]] bool is_unconfirmed() const { return is_unconfirmed_; }
  [[nodiscard]] bool has_ended() const { return progress_.has_ended(); }
  [[nodiscard]] std::uint64_t fetched_bytes() const { return fetched_bytes_; }
  [[nodiscard]] const std::string& what() const { return what_; }
  [[nodiscard]] const std::vector<std::string>& not_cached() const { return not_cached_; }
  [[nodiscard]] ops::CommandProgress at(TimePoint now) const;

 private:
  [[nodiscard]] ops::CommandProgress own_at(TimePoint now) const;

  std::string what_;
  mutable std::function<void()> on_end_;
  TimePoint began_;
  ops::CommandProgress progress_{ops::CommandState::resolving};
  std::shared_ptr<const JobProgress> followed_;
  std::vector<std::string> not_cached_;
  FailureCause cause_ = FailureCause::other;
  bool is_unconfirmed_ = false;
  std::uint64_t fetched_bytes_ = 0;
  /// fetched_bytes_ just before these times, oldest first.
  std::deque<std::pair<TimePoint, std::uint64_t>> samples_;
};

}  // namespace waggle::node
