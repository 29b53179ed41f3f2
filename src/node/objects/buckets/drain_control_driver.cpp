// The daemon outlives the hand-over until its result has been read, so that `waggle drain` can tell
// success from a crash.
#include "node/objects/buckets/drain_control_driver.hpp"

#include "base/io/async_driver.hpp"
#include "base/user_text.hpp"
#include "http/callback_gate_driver.hpp"
#include "node/core/core_loop_driver.hpp"
#include "node/objects/buckets/object_table_driver.hpp"
#include "node/system/log_driver.hpp"
#include "node/system/state_files_driver.hpp"
#include "node/system/state_writer_driver.hpp"
#include "node/tables/journal_file_driver.hpp"

#include <chrono>
#include <filesystem>
#include <system_error>
#include <utility>

namespace waggle::node {
namespace {

using DrainState = objects::HandoverStatus::State;

constexpr Duration drain_follow_interval = std::chrono::milliseconds(100);
constexpr Duration drain_unread_max = std::chrono::seconds(5);
constexpr Duration drain_mark_wait_max = std::chrono::seconds(4);

const char* drain_state_text(DrainState state) {
  switch (state) {
    case DrainState::running:
      return "running";
    case DrainState::done:
      return "done";
    case DrainState::failed:
      return "failed";
    default:
      return "none";
  }
}

Result<void> remove_drained_mark(const std::string& path) {
  cache::FileOps& ops = cache::posix_file_ops();
  const Result<void> removed = ops.unlink(path);
  if (removed) return ops.sync_directory(path.substr(0, path.rfind('/')));
  // A read-only disk refuses also to remove what it does not have.
  std::error_code error;
  return std::filesystem::exists(path, error) || error ? removed : Result<void>();
}

}  // namespace

DrainControl::DrainControl(StateWriter& writer, CoreLoop& core, ObjectTableDriver& table,
                           std::string data_dir, std::function<void()> shut_down)
    : writer_(writer),
      core_(core),
      table_(table),
      data_dir_(std::move(data_dir)),
      shut_down_(std::move(shut_down)),
      timer_(writer.executor()) {}

ops::DrainInfo DrainControl::start(bool stays) {
  stays_ = stays;
  is_cancelled_ = false;
  ++start_count_;
  is_following_ = true;
  ended_at_.reset();
  core_.distributor().drain(core_.now());
  core_.pump();
  if (!std::exchange(is_in_prelude_, true)) spawn(timer_.get_executor(), hand_over());
  return progress();
}

boost::asio::awaitable<void> DrainControl::hand_over() {
  // The node may have taken new pins between a cancel and the next start.
  for (bool is_due = !is_cancelled_; is_due;
       is_due = prelude_status_.is_cancelled && !is_cancelled_) {
    prelude_status_ = {};
    if (prelude_) co_await prelude_(&prelude_status_);
  }
  is_in_prelude_ = false;
  if (is_cancelled_ || !prelude_status_.problem.empty()) co_return;
  const bool was_active = is_active();
  table_.begin_handover();
  if (const std::uint64_t count = table_.handover().objects; count > 0 && !was_active)
    logger(LogModule::objects).info("draining: handing {} objects over to other nodes", count);
}

boost::asio::awaitable<std::string> DrainControl::cancel() {
  constexpr const char* stopping =
      "waggled is stopping; it takes replicas again after its next start";
  if (core_.is_draining()) co_return stopping;
  if (!is_active() && !is_following_) co_return "";
  // The mark goes first, or an uninstaller would delete replicas that only this node has.
  is_following_ = false;
  const std::uint64_t start_count = start_count_;
  const std::string mark = data_dir_ + std::string(JournalFile::drained_name);
  mirror::CallbackGate<void> gate(timer_.get_executor());
  writer_.run([mark] { return remove_drained_mark(mark); }, gate.callback());
  const Result<void> removed =
      co_await gate.wait(std::chrono::steady_clock::now() + drain_mark_wait_max);
  if (core_.is_draining()) co_return stopping;
  if (start_count != start_count_) co_return "another drain has begun meanwhile";
  if (is_cancelled_) co_return "";
  if (!removed) {
    is_following_ = true;
    ended_at_.reset();
    follow(false);
    co_return "cannot remove " + mark + ": " + removed.error().message() +
        "; check the disk with `waggle doctor`";
  }
  is_cancelled_ = prelude_status_.is_cancelled = true;
  ended_at_.reset();
  table_.cancel_handover();
  core_.distributor().drain(core_.now(), false);
  core_.pump();
  logger(LogModule::objects)
      .info("the drain is cancelled; this node takes replicas and pins again");
  co_return "";
}

bool DrainControl::is_done() const { return status().state == DrainState::done; }

objects::HandoverStatus DrainControl::status() const {
  objects::HandoverStatus status = table_.handover();
  if (is_cancelled_) {
    status.problem = "the drain was cancelled";
    return status;
  }
  if (is_in_prelude_ || !prelude_status_.problem.empty()) {
    if (status.state == DrainState::failed) status = {};  // the counts of an earlier attempt
    status.state = is_in_prelude_ ? DrainState::running : DrainState::failed;
    status.problem = is_in_prelude_ ? "" : prelude_status_.problem;
  }
  return status;
}

ops::DrainInfo DrainControl::progress() {
  follow(true);
  const objects::HandoverStatus status = this->status();
  return {drain_state_text(awaits_mark() ? DrainState::running : status.state),
          stays_,
          status.objects,
          status.objects_left,
          status.bytes,
          status.bytes_left,
          status.problem,
          prelude_status_.count,
          prelude_status_.left_count};
}

bool DrainControl::is_active() const {
  const DrainState state = status().state;
  return state == DrainState::running || state == DrainState::done;
}

bool DrainControl::awaits_mark() const {
  return mark_writes_ > 0 && ended_at_ && core_.now() - *ended_at_ < drain_mark_wait_max;
}

void DrainControl::record_end() {
  const objects::HandoverStatus status = this->status();
  const bool is_done = status.state == DrainState::done;
  ended_at_ = core_.now();
  ++mark_writes_;
  // The write fails if the node has no table, and an uninstaller then needs no mark.
  writer_.run(
      [is_done, mark = data_dir_ + std::string(JournalFile::drained_name)] {
        return is_done ? write_file_atomically(mark, "", 0644)
                       : cache::posix_file_ops().unlink(mark);
      },
      [this, is_done](const Result<void>& written) {
        --mark_writes_;
        if (!is_done || written ||
            written.error() == boost::system::errc::no_such_file_or_directory)
          return;
        logger(LogModule::objects)
            .warn("cannot write {}{}: {}; uninstallers will not know that this node is drained",
                  data_dir_, JournalFile::drained_name, written.error().message());
      });
  if (!is_done) {
    logger(LogModule::objects)
        .error("this node cannot be drained and stays a member: {}",
               printable_text(status.problem));
  } else if (status.objects > 0) {
    logger(LogModule::objects).info("all replicas are handed over; this node may be removed");
  }
}

void DrainControl::follow(bool is_watched) {
  if (!is_following_) return;
  const DrainState state = status().state;
  if (state == DrainState::failed) {
    is_following_ = false;
    record_end();
    core_.distributor().drain(core_.now(), core_.is_draining());
    return core_.pump();
  }
  if (state == DrainState::done && !ended_at_) record_end();
  if (ended_at_ && !awaits_mark() &&
      (stays_ || is_watched || core_.now() - *ended_at_ >= drain_unread_max)) {
    is_following_ = false;
    if (!stays_) shut_down_();
    return;
  }
  timer_.expires_after(drain_follow_interval);
  on_timer(timer_, [this](boost::system::error_code cancelled) {
    if (!cancelled) follow(false);
  });
}

}  // namespace waggle::node
