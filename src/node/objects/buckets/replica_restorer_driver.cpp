// Nodes lend bytes unchecked, because the borrower checks each chunk against the blob's midstates.
// Chunks that lead from the initial state to the digest prove the whole blob.
#include "node/objects/buckets/replica_restorer_driver.hpp"

#include "base/io/async_driver.hpp"
#include "cache/io/damaged_blob_driver.hpp"
#include "cache/io/new_blob_driver.hpp"
#include "http/callback_gate_driver.hpp"
#include "node/blobs/local_blobs_driver.hpp"
#include "node/core/core_loop_driver.hpp"
#include "node/system/log_driver.hpp"
#include "transfer/verify/link_hashes.hpp"

#include <algorithm>
#include <chrono>
#include <cstring>
#include <utility>

namespace waggle::node {
namespace {

constexpr Duration restore_reply_timeout = std::chrono::seconds(5);
constexpr Duration restore_wait_interval = std::chrono::milliseconds(20);
/// Further requests for blocks are refused.
constexpr std::size_t lent_blocks_max = 128;
constexpr std::uint64_t lent_block_bytes = objects::Message::block_bytes_max;

/// Blocking. `done` with the bytes, `unknown` without a file, or `copy_failed`.
objects::Answer read_lent_block(const PayloadDriver& payload, const objects::Message& request,
                                Bytes& out) {
  const Digest& digest = request.pieces.front().digest;
  auto file = payload.open_anywhere(digest);
  if (!file) file = payload.disks().of_damaged(digest).open_set_aside(digest);
  if (!file) return objects::Answer::unknown;
  out.resize(std::min(request.value(1), lent_block_bytes));
  if ((*file)->read(request.value(0), out)) return objects::Answer::done;
  out.clear();
  return objects::Answer::copy_failed;
}

Bytes midstates_to_wire(const std::vector<Midstate>& midstates) {
  Bytes bytes;
  for (const Midstate& state : midstates) append(bytes, state.bytes);
  return bytes;
}

}  // namespace

/// Shared with the worker that runs the present step.
struct ReplicaRestorer::Job {
  content::Piece piece;
  std::vector<NodeId> sources;
  std::shared_ptr<cache::DamagedBlob> file{};
  std::vector<Midstate> midstates{};
  Bytes fetched{};
  cache::DiskId disk = cache::home_disk;

  [[nodiscard]] bool has_midstates() const {
    return midstates.size() + 1 == file->layout().chunk_count();
  }
  [[nodiscard]] bool is_good(ChunkIndex chunk, ByteView bytes) const {
    return transfer::verify_chunk(transfer::link_proof(midstates, file->layout(), chunk),
                                  piece.digest, file->layout(), chunk, bytes);
  }
  /// True if the file is intact. Blocking.
  bool compute_midstates() {
    auto states = transfer::compute_midstates(piece.digest, file->layout(),
                                              [this](std::uint64_t offset, MutableByteView out) {
                                                return file->read(offset, out).has_value();
                                              });
    if (!states) return false;
    midstates = *std::move(states);
    return true;
  }
};

bool ReplicaRestorer::is_stored(const content::Piece& piece) const {
  const cache::CopyEntry* own = deps_.core.inventory().catalog().find_blob(piece.digest);
  return own != nullptr && own->size == piece.size;
}

bool ReplicaRestorer::is_verified(const content::Piece& piece) const {
  if (!is_stored(piece) || !deps_.payload.can_open_at_once(piece.digest)) return false;
  const auto file =
      deps_.payload.open_current(piece.digest, piece.size, cache::BlobFile::Store::own);
  return file && deps_.payload.is_checked(piece.digest, **file, 0, piece.size);
}

bool ReplicaRestorer::has_material(const Digest& digest) const {
  const Inventory& inventory = deps_.core.inventory();
  return inventory.size_here(digest) || inventory.holds().damaged().contains(digest);
}

boost::asio::awaitable<bool> ReplicaRestorer::salvage(content::Piece piece,
                                                      std::vector<NodeId> sources) {
  while (!in_progress_.insert(piece.digest).second) co_await sleep_for(restore_wait_interval);
  const Inventory& inventory = deps_.core.inventory();
  bool is_good = false;
  if (inventory.catalog().find_blob(piece.digest) != nullptr)
    is_good = co_await verify(piece.digest);
  if (!is_good && inventory.holds().damaged().contains(piece.digest)) {
    // The index knows other caches, but does not list every piece.
    const std::vector<NodeId> members = deps_.calls.members(piece.digest.hex());
    for (const auto& more : {deps_.core.distributor().holders_of(piece.digest), members}) {
      for (const NodeId& node : more) {
        if (std::ranges::count(sources, node) == 0) sources.push_back(node);
      }
    }
    std::erase_if(sources, [this](const NodeId& node) { return !deps_.calls.can_call(node); });
    auto job = std::make_shared<Job>(Job{piece, std::move(sources)});
    is_good = co_await restore(std::move(job));
  }
  if (!is_good &&
      (inventory.other_store().contains(piece.digest) || inventory.slices().find(piece.digest)))
    is_good = co_await import(piece);
  in_progress_.erase(piece.digest);
  if (!is_good) co_return false;
  co_return is_stored(piece);
}

boost::asio::awaitable<bool> ReplicaRestorer::verify(Digest digest) {
  const cache::Catalog& catalog = deps_.core.inventory().catalog();
  const BlobLayout layout(catalog.find_blob(digest)->size);
  deps_.payload.forget_blob(digest);  // earlier checks do not count
  for (std::uint32_t i = 0; i < layout.chunk_count(); ++i) {
    mirror::CallbackGate<bool> gate(deps_.calls.executor());
    deps_.local.check_chunk(digest, ChunkIndex{i}, gate.callback());
    const Result<bool> is_sound = co_await gate.wait(std::chrono::steady_clock::time_point::max());
    if (!is_sound || !*is_sound || catalog.find_blob(digest) == nullptr) co_return false;
  }
  co_return true;
}

boost::asio::awaitable<bool> ReplicaRestorer::restore(std::shared_ptr<Job> job) {
  cache::StoreDriver* files = &deps_.payload.disks().of_damaged(job->piece.digest);
  job->disk = files->disk();
  // Another disk can take a whole copy.
  if (deps_.payload.disks().count() > 1 &&
      deps_.payload.disks().access(job->disk) != cache::DiskSet::Access::write)
    co_return false;
  std::function<bool()> step = [job, files] {
    auto file = files->open_damaged(job->piece.digest, job->piece.size);
    if (!file) return false;
    job->file = *std::move(file);
    if (auto list = files->read_midstates(job->piece.digest)) job->midstates = list->midstates;
    return true;
  };
  bool is_good = co_await run_blocking(deps_.payload.ordered_workers(job->disk), step);
  if (is_good && !job->has_midstates()) is_good = co_await find_midstates(job);
  if (!is_good) co_return false;
  std::size_t replaced_count = 0;
  // It goes on after a chunk that nobody has, because the source of another may be gone next time.
  for (std::uint32_t i = 0; i < job->file->layout().chunk_count(); ++i) {
    step = [job, chunk = ChunkIndex{i}] {
      const auto bytes = job->file->read_chunk(chunk);
      return bytes && job->is_good(chunk, *bytes);
    };
    const bool is_intact = co_await run_blocking(deps_.payload.workers(job->disk), step);
    if (is_intact) continue;
    const bool is_replaced = co_await replace_chunk(job, ChunkIndex{i});
    is_good = is_good && is_replaced;
    ++replaced_count;
    if (!is_good && job->sources.empty()) break;
  }
  step = [job] { return job->file->finish().has_value(); };
  if (is_good) is_good = co_await run_blocking(deps_.payload.committers(job->disk), step);
  step = [job, files] {
    return files->restore(*job->file, {job->piece.digest, job->piece.size, job->midstates})
        .has_value();
  };
  if (is_good) is_good = co_await run_blocking(deps_.payload.ordered_workers(job->disk), step);
  if (!is_good) co_return false;
  logger(LogModule::objects)
      .info("replica {} is good again; {} of its {} chunks were replaced",
            job->piece.digest.to_string(), replaced_count, job->file->layout().chunk_count());
  if (!is_stored(job->piece) &&
      deps_.payload.disks().access(job->disk) != cache::DiskSet::Access::none) {
    deps_.payload.disks().place(job->piece.digest, job->disk);
    add_to_catalog(job->piece);
  }
  co_return true;
}

boost::asio::awaitable<bool> ReplicaRestorer::find_midstates(std::shared_ptr<Job> job) {
  const std::function<bool()> compute = [job] { return job->compute_midstates(); };
  const bool is_intact = co_await run_blocking(deps_.payload.workers(job->disk), compute);
  if (is_intact) co_return true;
  const std::size_t count = job->file->layout().chunk_count() - 1;
  objects::Message request{objects::Message::Kind::read_midstates};
  request.pieces.push_back(job->piece);
  for (const NodeId& source : job->sources) {
    const auto reply = co_await deps_.calls.call(source, request, restore_reply_timeout);
    if (!reply || reply->bytes.size() != count * sizeof(Midstate::bytes)) continue;
    job->midstates.resize(count);
    for (std::size_t i = 0; i < count; ++i) {
      auto& bytes = job->midstates[i].bytes;
      std::memcpy(bytes.data(), &reply->bytes[i * bytes.size()], bytes.size());
    }
    co_return true;
  }
  co_return false;
}

boost::asio::awaitable<bool> ReplicaRestorer::replace_chunk(std::shared_ptr<Job> job,
                                                            ChunkIndex chunk) {
  const std::function<bool()> write = [job, chunk] {
    return job->is_good(chunk, job->fetched) && job->file->write_chunk(chunk, job->fetched);
  };
  const std::vector<NodeId> sources = job->sources;
  for (const NodeId& source : sources) {
    bool is_replaced = co_await fetch_chunk(job, source, chunk);
    if (is_replaced) is_replaced = co_await run_blocking(deps_.payload.workers(job->disk), write);
    if (is_replaced) co_return true;
  }
  co_return false;
}

boost::asio::awaitable<bool> ReplicaRestorer::fetch_chunk(std::shared_ptr<Job> job, NodeId source,
                                                          ChunkIndex chunk) {
  const std::uint64_t first = job->file->layout().chunk_offset(chunk);
  const std::uint64_t size = job->file->layout().chunk_size(chunk);
  objects::Message request{objects::Message::Kind::read_block};
  request.pieces.push_back(job->piece);
  job->fetched.clear();
  while (job->fetched.size() < size) {
    const std::uint64_t count = std::min(size - job->fetched.size(), lent_block_bytes);
    request.values = {first + job->fetched.size(), count};
    const auto reply = co_await deps_.calls.call(source, request, restore_reply_timeout);
    if (!reply || reply->answer == objects::Answer::unknown) std::erase(job->sources, source);
    if (!reply || reply->bytes.size() != count) co_return false;
    append(job->fetched, reply->bytes);
  }
  co_return true;
}

// containerd deletes its files when it likes, so they are no replicas.
boost::asio::awaitable<bool> ReplicaRestorer::import(content::Piece piece) {
  const cache::BlobHandle source = co_await deps_.local.open_later(piece.digest);
  const auto disk =
      source ? deps_.core.inventory().find_room(deps_.core.now(), piece.size) : std::nullopt;
  deps_.core.pump();
  if (!disk) co_return false;
  const auto copy = std::make_shared<std::shared_ptr<cache::NewBlob>>();
  const std::function<bool()> write = [source, copy, files = &deps_.payload.disks().at(*disk)] {
    auto blob = files->begin_new();
    if (!blob) return false;
    *copy = *std::move(blob);
    Bytes block;
    for (std::uint64_t at = 0; at < source->size(); at += block.size()) {
      block.resize(std::min<std::uint64_t>(limits::MiB, source->size() - at));
      if (!source->read(at, block) || !(*copy)->append(block)) return false;
      if ((*copy)->needs_write_back() && !(*copy)->write_back()) return false;
    }
    return true;
  };
  const bool is_written = co_await run_blocking(deps_.payload.committers(*disk), write);
  if (!is_written) co_return false;
  if ((*copy)->hash().finish() != piece.digest) {
    deps_.local.report_corrupt(piece.digest, *source);
    co_return false;
  }
  mirror::CallbackGate<bool> gate(deps_.calls.executor());
  deps_.payload.commit_new(*copy, gate.callback());
  const Result<bool> is_committed =
      co_await gate.wait(std::chrono::steady_clock::time_point::max());
  if (!is_committed || !*is_committed) co_return false;
  add_to_catalog(piece);
  co_return true;
}

void ReplicaRestorer::add_to_catalog(const content::Piece& piece) {
  if (is_stored(piece)) return;  // a client's read has fetched it meanwhile
  deps_.payload.forget_blob(piece.digest);
  const TimePoint now = deps_.core.now();
  deps_.core.inventory().content_found(now, piece.digest, piece.size, now, false,
                                       deps_.payload.disk_of(piece.digest));
  deps_.core.pump();
}

void ReplicaRestorer::serve(const NodeId& from, const objects::Message& request) {
  if (request.pieces.size() != 1 || serving_count_ >= lent_blocks_max)
    return deps_.calls.reply(from, request.id, objects::Answer::copy_failed);
  ++serving_count_;
  const auto reply = std::make_shared<objects::Message>();
  const auto send = [this, from, id = request.id, reply] {
    --serving_count_;
    deps_.calls.reply(from, id, reply->answer, *reply);
  };
  if (request.kind == objects::Message::Kind::read_midstates) {
    return deps_.payload.load_midstates(request.pieces.front().digest, [reply, send](auto list) {
      const bool fits = list && list->size() * sizeof(Midstate::bytes) <= lent_block_bytes;
      reply->answer = fits ? objects::Answer::done : objects::Answer::unknown;
      if (fits) reply->bytes = midstates_to_wire(*list);
      send();
    });
  }
  // In order, so that the file is not being renamed.
  const cache::DiskId disk = deps_.payload.disks().of_damaged(request.pieces.front().digest).disk();
  auto read =
      run_blocking(deps_.payload.ordered_workers(disk), [&payload = deps_.payload, request, reply] {
        reply->answer = read_lent_block(payload, request, reply->bytes);
        return true;
      });
  spawn(deps_.calls.executor(), std::move(read), [send](bool /*has_run*/) { send(); });
}

}  // namespace waggle::node
