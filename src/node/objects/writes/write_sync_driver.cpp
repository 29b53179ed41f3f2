// A journal that cannot be written is emptied, which tells the next run that it has lost entries.
// On a read-only disk that fails too, so the node also leaves a mark in memory.
#include "node/objects/writes/write_sync_driver.hpp"

#include "base/io/async_driver.hpp"
#include "base/io/descriptor_driver.hpp"
#include "http/callback_gate_driver.hpp"
#include "node/core/core_loop_driver.hpp"
#include "node/system/log_driver.hpp"

#include <ctime>
#include <random>
#include <utility>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

namespace waggle::node {
namespace {

constexpr std::size_t write_journal_bytes_max = 128 * limits::MiB;
constexpr Duration write_journal_wait_max = std::chrono::milliseconds(500);

constexpr const char* volatile_directory = "/dev/shm";

std::string unwritten_mark_of(const NodeId& node) {
  return std::string(volatile_directory) + "/waggle-unwritten-" + node.to_string();
}

/// The mark is lost in a reboot, and with a container.
bool may_miss_a_run(const std::string& journal, const NodeId& node) {
  struct stat status {};
  timespec uptime{};
  if (::stat(journal.c_str(), &status) != 0 || ::clock_gettime(CLOCK_BOOTTIME, &uptime) != 0)
    return false;
  struct statx directory {};
  const bool is_newer = ::statx(AT_FDCWD, volatile_directory, 0, STATX_BTIME, &directory) == 0 &&
                        (directory.stx_mask & STATX_BTIME) != 0 &&
                        directory.stx_btime.tv_sec > status.st_mtime;
  return is_newer || std::cmp_less(status.st_mtime + uptime.tv_sec, unix_now_ms() / 1000) ||
         ::access(volatile_directory, W_OK) != 0 ||
         ::access(unwritten_mark_of(node).c_str(), F_OK) == 0;
}

std::unique_ptr<WriteSync> open_write_sync(const Distributor& distributor, Journal& journal) {
  const gossip::Gossip& gossip = distributor.gossip();
  std::random_device random;
  WriteSync::Config config{
      distributor.self(),
      make_writer_id(unix_now_ms(), std::uniform_int_distribution<std::uint64_t>()(random)),
      gossip.app_payload_bytes_max(), [&gossip] { return WriteMembers::of(gossip); }};
  config.members_version = [&gossip] { return gossip.members_version(); };
  config.is_journal_reliable = false;
  config.may_miss_a_run = may_miss_a_run(journal.path(), distributor.self());
  std::unique_ptr<WriteSync> sync;
  const auto open = [&](std::optional<ByteView> file) {
    sync = std::make_unique<WriteSync>(config, steady_now(), unix_now_ms(), file);
    return false;  // activate() rewrites it
  };
  const auto loaded = journal.load(open);
  if (!sync) open(loaded ? std::nullopt : std::optional(ByteView()));
  return sync;
}

}  // namespace

WriteSyncDriver::WriteSyncDriver(StateWriter& writer, boost::asio::any_io_executor workers,
                                 CoreLoop& core, const std::string& path)
    : executor_(writer.executor()),
      workers_(std::move(workers)),
      core_(core),
      journal_(writer, path,
               {.header = std::string(WriteJournal::header),
                .file_bytes_max = write_journal_bytes_max,
                .loss = "checks each cached object at its store",
                .is_all_or_nothing = true},
               [this] { return snapshot(); }),
      sync_(open_write_sync(core.distributor(), journal_)) {
  core_.on_app(AppKind::writes, [this](const NodeId& from, ByteView payload) {
    if (const auto message = decode_write_message(payload))
      sync_->handle_message(steady_now(), from, *message);
    drain();
  });
  sync_->freshness().on_wake([this](TimePoint) {
    sync_->wake(steady_now());
    drain();
  });
  // A member that has returned may have written, so reads must wait for its lease from now on.
  core_.on_members([this] {
    if (!sync_->is_active()) return;
    sync_->handle_timeout(steady_now());
    drain();
  });
}

WriteSyncDriver::~WriteSyncDriver() {
  core_.on_members(nullptr);
  core_.on_app(AppKind::writes, [](const NodeId&, ByteView) {});
}

void WriteSyncDriver::activate() {
  if (sync_->is_active()) return;
  journal_.rewrite();
  sync_->activate(steady_now());
  spawn(executor_, tick());
  spawn(executor_, maintain_file());
}

boost::asio::awaitable<void> WriteSyncDriver::announce(std::vector<content::SubjectId> ids) {
  const std::uint64_t count = sync_->write(steady_now(), ids);
  drain();
  return await_passed(count);
}

boost::asio::awaitable<void> WriteSyncDriver::await_passed(std::uint64_t count) {
  co_await journal_.await_written(write_journal_wait_max);
  if (journal_.is_failing()) {
    const Descriptor mark(::open(unwritten_mark_of(core_.distributor().self()).c_str(),
                                 O_RDONLY | O_CREAT | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC, 0600));
  }
  if (sync_->passed_count() >= count) co_return;
  mirror::CallbackGate<void> gate(executor_);
  waiting_.emplace(count, gate.callback());
  static_cast<void>(co_await gate.wait(std::chrono::steady_clock::time_point::max()));
}

std::uint64_t WriteSyncDriver::to_disk(std::optional<TimePoint> time) {
  const std::uint64_t node_ms = sync_->to_disk(steady_now(), unix_now_ms(), time);
  store_frames();
  return node_ms;
}

std::optional<TimePoint> WriteSyncDriver::from_disk(std::uint64_t node_ms) {
  return sync_->from_disk(steady_now(), node_ms);
}

void WriteSyncDriver::drain() {
  store_frames();
  while (const auto send = sync_->poll_send())
    core_.send_app(send->to, AppKind::writes, encode_write_message(send->message));
  while (const auto address = sync_->poll_contact()) {
    core_.distributor().contact(core_.now(), *address);
    core_.pump();
  }
  while (const auto id = sync_->poll_notice()) {
    // The listener changes the cache, which it must not do from inside an output of the core.
    post_task(executor_, [this, id = *id] {
      if (on_notice_) on_notice_(id);
    });
  }
  while (!waiting_.empty() && waiting_.begin()->first <= sync_->passed_count())
    waiting_.extract(waiting_.begin()).mapped()({});
}

void WriteSyncDriver::store_frames() {
  const Bytes frames = sync_->journal().take_frames();
  if (frames.empty() || !sync_->is_active() || is_closed_) return;
  needs_sync_ = true;
  journal_.append(frames);
}

void WriteSyncDriver::close() {
  sync_->journal().add_end();
  store_frames();
  is_closed_ = true;
  if (sync_->is_active() && !journal_.is_failing() && !sync_->may_lack_entries())
    ::unlink(unwritten_mark_of(core_.distributor().self()).c_str());
}

JournalSnapshot WriteSyncDriver::snapshot() {
  return [this](Bytes& out) {
    const Bytes file = sync_->snapshot();
    append(out, ByteView(file).subspan(WriteJournal::header.size()));
    if (is_closed_) sync_->journal().add_end();
    append(out, sync_->journal().take_frames());
    return false;
  };
}

void WriteSyncDriver::log_coverage() {
  using State = content::Coverage::State;
  const State state = freshness().state(steady_now());
  if (state == State::recovering || is_partial_ == (state == State::partial)) return;
  is_partial_ = !is_partial_;
  logger(LogModule::objects)
      .info("{}", is_partial_ ? "members do not answer, so each read of a backed bucket checks its "
                                "version at the store; see `waggle members`"
                              : "reads of backed buckets use cached versions again");
}

boost::asio::awaitable<void> WriteSyncDriver::tick() {
  for (;;) {
    sync_->handle_timeout(steady_now());
    drain();
    log_coverage();
    co_await sleep_for(WriteSync::tick_period);
  }
}

boost::asio::awaitable<void> WriteSyncDriver::maintain_file() {
  const std::function<bool()> sync_file = [path = journal_.path()] {
    const Descriptor file(::open(path.c_str(), O_WRONLY | O_CLOEXEC));
    return file.is_open() && ::fdatasync(file.get()) == 0;
  };
  for (;;) {
    co_await sleep_for(std::chrono::seconds(1));
    if (!std::exchange(needs_sync_, false)) continue;
    const bool is_synced = co_await run_blocking(workers_, sync_file);
    if (!is_synced) journal_.rewrite();
  }
}

}  // namespace waggle::node
