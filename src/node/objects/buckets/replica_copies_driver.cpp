// A download is a reader of the whole blob that reads one byte in each MiB, which shows its
// progress.
#include "node/objects/buckets/replica_copies_driver.hpp"

#include "base/io/async_driver.hpp"
#include "base/limits.hpp"
#include "content/small_blobs_driver.hpp"
#include "http/error.hpp"
#include "node/blobs/local_blobs_driver.hpp"
#include "node/core/core_loop_driver.hpp"
#include "node/objects/buckets/replica_restorer_driver.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace waggle::node {
namespace {

constexpr std::uint64_t copy_step_bytes = limits::MiB;
constexpr Duration copy_stall_max = std::chrono::seconds(15);
/// The proof and the sync at the end of a blob get further time, as for a disk of this rate.
constexpr double copy_sync_bytes_per_second = 10e6;
constexpr Duration copy_stall_check_interval = std::chrono::milliseconds(500);
constexpr Duration copy_commit_check_interval = std::chrono::microseconds(500);

bool is_out_of_order(const DiskStatus& disk) {
  return disk.state == DiskState::hung || disk.state == DiskState::failed;
}

boost::asio::awaitable<bool> can_read_piece(LocalBlobs* local, content::Piece piece) {
  const Bytes last = co_await local->read(piece.digest, piece.size - 1, 1);
  co_return !last.empty();
}

}  // namespace

ReplicaCopies::ReplicaCopies(const boost::asio::any_io_executor& executor, CoreLoop& core,
                             content::BlobStore& store, LocalBlobs& local,
                             ReplicaRestorer& restorer, Finished finished)
    : core_(core),
      store_(store),
      local_(local),
      restorer_(restorer),
      finished_(std::move(finished)),
      timer_(executor, boost::asio::steady_timer::time_point::max()) {}

void ReplicaCopies::start(objects::CopyId id, const content::Piece& piece,
                          std::vector<NodeId> sources, bool is_repair, Trust trust) {
  copies_.emplace(id, Copy{piece, std::move(sources), is_repair, trust});
  post(id, [this, id](Copy& copy) { begin(id, copy); });
}

void ReplicaCopies::begin(objects::CopyId id, Copy& copy) {
  if (is_out_of_order(core_.inventory().disk())) return finish(id, objects::CopyResult::no_room);
  if (copy.trust == Trust::replica) return probe(id, copy.piece);
  if (copy.trust == Trust::upload && restorer_.is_verified(copy.piece))
    return finish(id, objects::CopyResult::stored);
  if (!restorer_.has_material(copy.piece.digest)) return open(id, copy);
  spawn(timer_.get_executor(), restorer_.salvage(copy.piece, copy.sources),
        [this, id](bool is_good) {
          post(id, [this, id, is_good](Copy& same) {
            if (is_good) return finish(id, objects::CopyResult::stored);
            open(id, same);
          });
        });
}

void ReplicaCopies::probe(objects::CopyId id, const content::Piece& piece) {
  spawn(timer_.get_executor(), can_read_piece(&local_, piece), [this, id](bool is_read) {
    post(id, [this, id, is_read](Copy& copy) {
      if (is_read && restorer_.is_stored(copy.piece))
        return finish(id, objects::CopyResult::stored);
      copy.trust = Trust::none;
      begin(id, copy);
    });
  });
}

// A reader's destructor feeds the core loop.
void ReplicaCopies::cancel(objects::CopyId id) {
  post(id, [this, id](Copy&) { (void)copies_.extract(id); });
}

void ReplicaCopies::post(objects::CopyId id, Step step) {
  post_task(timer_.get_executor(),
            [this, alive = std::weak_ptr(alive_), id, step = std::move(step)] {
              if (alive.expired()) return;
              const auto copy = copies_.find(id);
              if (copy != copies_.end()) step(copy->second);
            });
}

void ReplicaCopies::open(objects::CopyId id, Copy& copy) {
  const content::Piece& piece = copy.piece;
  if (restorer_.is_verified(piece)) return finish(id, objects::CopyResult::stored);
  const bool is_here = core_.inventory().size_here(piece.digest).has_value();
  const bool has_room = (!is_here && store_.still_serves(piece.digest)) ||
                        core_.inventory().make_room(core_.now(), piece.size);
  core_.pump();
  if (!has_room) return finish(id, objects::CopyResult::no_room);
  // A reader would get the file that could not be verified or copied.
  if (is_here) return finish(id, objects::CopyResult::failed);
  copy.has_joined = core_.inventory().catalog().is_being_downloaded(piece.digest);
  core_.distributor().hint_holders(piece.digest, piece.size, copy.sources);
  copy.deadline = core_.now() + copy_stall_max;
  copy.reader =
      store_.open(mirror::blob_of_holders(piece.digest, piece.size,
                                          {.urgency = content::urgency_of(copy.is_repair, false)}),
                  std::nullopt);
  copy.reader->start<void>(timer_.get_executor(), download(&copy), [this, id](Result<void> result) {
    post(id, [this, id, result](Copy& same) { download_ended(id, same, result.error()); });
  });
  check_within(copy_stall_check_interval);
}

// The copy owns the reader, so it exists for as long as the operations succeed.
content::Async<void> ReplicaCopies::download(Copy* copy) {
  const std::uint64_t size = copy->piece.size;
  const auto info = co_await copy->reader->open(content::no_deadline);
  if (!info) co_return info.error();
  if (info->size != size) co_return mirror::MirrorError::rejected;
  while (copy->arrived_bytes < size) {
    copy->arrived_bytes = std::min(size, copy->arrived_bytes + copy_step_bytes);
    copy->deadline = core_.now() + copy_stall_max;
    if (copy->arrived_bytes == size)
      copy->deadline += from_seconds(static_cast<double>(size) / copy_sync_bytes_per_second);
    const std::uint64_t last = copy->arrived_bytes - 1;
    const auto part = co_await copy->reader->next({last, last}, content::no_deadline);
    if (!part) co_return part.error();
  }
  co_return Result<void>();
}

void ReplicaCopies::download_ended(objects::CopyId id, const Copy& copy,
                                   boost::system::error_code error) {
  if (!copy.reader) return;  // check() has seen the commit first
  if (error) {
    // After a store that failed, the reader reports the failure of its fallback instead.
    const bool has_room = error != mirror::MirrorError::not_stored &&
                          core_.inventory().make_room(core_.now(), copy.piece.size);
    core_.pump();
    return finish(id, has_room ? objects::CopyResult::failed : objects::CopyResult::no_room);
  }
  // A reader that finds no room continues in memory, and stores nothing.
  if (!restorer_.is_stored(copy.piece) &&
      !core_.inventory().catalog().is_being_downloaded(copy.piece.digest))
    return finish(id, objects::CopyResult::no_room);
  check();
}

void ReplicaCopies::finish(objects::CopyId id, objects::CopyResult result) {
  const auto copy = copies_.extract(id);
  if (copy) finished_(id, result);
}

void ReplicaCopies::check() {
  std::vector<std::pair<objects::CopyId, objects::CopyResult>> ended;
  for (const auto& [id, copy] : copies_) {
    if (!copy.reader) continue;
    if (restorer_.is_stored(copy.piece)) {
      ended.emplace_back(id, objects::CopyResult::stored);
    } else if (is_out_of_order(core_.inventory().disk())) {
      ended.emplace_back(id, objects::CopyResult::no_room);
    } else if (core_.now() >= copy.deadline) {
      ended.emplace_back(id, objects::CopyResult::failed);
    } else {
      check_within(copy.arrived_bytes == copy.piece.size ? copy_commit_check_interval
                                                         : copy_stall_check_interval);
    }
  }
  for (const auto& [id, result] : ended) {
    const auto copy = copies_.find(id);
    if (result != objects::CopyResult::stored || copy == copies_.end() ||
        !copy->second.has_joined) {
      finish(id, result);
      continue;
    }
    copy->second.reader.reset();
    copy->second.arrived_bytes = 0;
    begin(id, copy->second);
  }
}

void ReplicaCopies::check_within(Duration delay) {
  const auto wake = std::chrono::steady_clock::now() + delay;
  if (timer_.expiry() <= wake) return;
  timer_.expires_at(wake);
  on_timer(timer_, [this, alive = std::weak_ptr(alive_)](boost::system::error_code cancelled) {
    if (cancelled || alive.expired()) return;
    timer_.expires_at(boost::asio::steady_timer::time_point::max());
    check();
  });
}

}  // namespace waggle::node
