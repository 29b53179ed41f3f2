// Pieces are hashed and written where they lie. Only SHA-256 of fetched chunks is serial: it runs
// on a strand of its own for each blob, and hands each run on to the other workers.
#include "node/blobs/chunk_workers_driver.hpp"

#include "base/crypto/sha256_lanes.hpp"

#include <algorithm>
#include <array>
#include <mutex>
#include <thread>
#include <utility>

namespace waggle::node {
namespace {

using transfer::ChunkVerdict;

constexpr auto write_wait = std::chrono::milliseconds(1);
constexpr int write_waits_max = 5000;

/// Two verified copies of one chunk may meet here (endgame): the second waits until the first is on
/// disk, and then finds the chunk held.
ChunkVerdict write_verified(cache::Partial& partial, ChunkIndex chunk, ByteViews parts,
                            cache::ProofKind kind, ByteView record) {
  for (int i = 0; i < write_waits_max; ++i) {
    const auto stored = partial.write_chunk(chunk, parts, kind, record);
    if (stored) return ChunkVerdict::ok;
    if (stored.error() != cache::CacheError::busy) break;
    std::this_thread::sleep_for(write_wait);
  }
  return ChunkVerdict::store_failed;
}

std::vector<transfer::ChunkHash> hashes_of_blocks(const transfer::ChunkPieces& pieces,
                                                  std::size_t size) {
  const auto [memory, room] = transfer::SharedBytes::allocate(limits::block_bytes);
  std::vector<transfer::ChunkHash> hashes;
  for (std::size_t at = 0; at < size; at += room.size())
    hashes.push_back(
        transfer::block_hash(pieces.join(room.first(std::min(room.size(), size - at)), at)));
  return hashes;
}

/// @param end  the state after the chunk, if its link has been hashed
transfer::CheckedChunk check_and_store(cache::Partial& partial,
                                       const transfer::VerifyChunk& command,
                                       const transfer::ChunkPieces& pieces,
                                       const std::optional<Midstate>& end) {
  const BlobLayout& layout = partial.layout();
  const std::size_t size = layout.size() == 0 ? 0 : layout.chunk_size(command.chunk);
  const std::vector<ByteView> parts = pieces.views(size);
  const auto links = [&](const transfer::LinkProof& link) {
    return end ? *end == link.end
               : transfer::verify_chunk(link, partial.digest(), layout, command.chunk, parts);
  };
  auto result = transfer::check_chunk(command.proof, command.want_hashes,
                                      {links, [&] { return hashes_of_blocks(pieces, size); }});
  if (result.verdict != ChunkVerdict::ok) return result;
  const bool by_crec = std::holds_alternative<transfer::CrecProof>(command.proof);
  const auto kind = by_crec ? cache::ProofKind::crec : cache::ProofKind::linked;
  result.verdict = write_verified(partial, command.chunk, parts, kind, command.record);
  return result;
}

/// An empty blob has one chunk too.
std::uint32_t chunk_count_of(const FetchedRun& run) {
  if (!run.partial || run.bytes.view.empty()) return 1;
  return static_cast<std::uint32_t>(
      (run.bytes.view.size() - 1) / run.partial->layout().chunk_bytes() + 1);
}

ByteView bytes_of_chunk(const FetchedRun& run, std::uint32_t number) {
  const std::size_t step = run.partial->layout().chunk_bytes();
  const ByteView rest = run.bytes.view.subspan(number * step);
  return rest.first(std::min(rest.size(), step));
}

/// @return the state after the run; nullopt if the blob ends there, or the bytes do not fit it
std::optional<Midstate> add_links(const FetchedRun& run, std::optional<Midstate> state,
                                  std::span<FetchedChunk> chunks) {
  for (std::uint32_t i = 0; state && i < chunks.size(); ++i) {
    const auto& link = chunks[i].link =
        transfer::make_link(*state, run.partial->digest(), run.partial->layout(),
                            ChunkIndex{to_value(run.first) + i}, bytes_of_chunk(run, i));
    state = link && !link->is_last ? std::optional(link->end) : std::nullopt;
  }
  return state;
}

void sign_and_store(const FetchedRun& run, std::span<FetchedChunk> chunks) {
  for (std::uint32_t i = 0; run.partial && i < chunks.size(); ++i) {
    const ChunkIndex index{to_value(run.first) + i};
    const ByteView bytes = bytes_of_chunk(run, i);
    FetchedChunk& chunk = chunks[i];
    chunk.blocks = transfer::block_hashes(bytes);
    Bytes record;
    if (run.signer) {
      const transfer::Crec crec = run.signer->sign(index, chunk.blocks, chunk.link);
      record = crec.to_record();
      chunk.signature = crec.signature;
    }
    chunk.verdict = write_verified(*run.partial, index, {&bytes, 1}, cache::ProofKind::own, record);
  }
}

}  // namespace

/// What workers have finished, on its way to the strand.
class ChunkWorkers::Results : public std::enable_shared_from_this<Results> {
 public:
  Results(boost::asio::any_io_executor strand, CoreBatch batch)
      : strand_(std::move(strand)), batch_(std::move(batch)) {}

  /// On any thread; send() must follow.
  void add(Task report) {
    const std::lock_guard lock(mutex_);
    reports_.push_back(std::move(report));
  }
  /// On any thread.
  void send() {
    if (const std::lock_guard lock(mutex_); reports_.empty() || std::exchange(is_sent_, true))
      return;
    post_task(strand_, [self = shared_from_this()] { self->deliver(); });
  }
  void close() { is_closed_ = true; }
  [[nodiscard]] bool is_closed() const { return is_closed_; }

 private:
  void deliver() {
    std::unique_lock lock(mutex_);
    const std::vector<Task> reports = std::exchange(reports_, {});
    is_sent_ = false;
    lock.unlock();
    if (is_closed_) return;
    batch_([&reports] {
      for (const Task& report : reports) report();
    });
  }

  const boost::asio::any_io_executor strand_;
  const CoreBatch batch_;
  bool is_closed_ = false;  ///< only on the strand
  std::mutex mutex_;        ///< guards all below
  std::vector<Task> reports_;
  bool is_sent_ = false;
};

/// Carries the state of SHA-256 from one run of a blob to the next.
struct ChunkWorkers::Chain {
  std::weak_ptr<cache::Partial> partial;
  std::uint32_t next = 0;  ///< the chunk after the last run that was queued
  boost::asio::any_io_executor hasher;
  std::optional<Midstate> state;  ///< only on `hasher`
};

ChunkWorkers::ChunkWorkers(Executors executors, cache::StoreDriver& store, CoreBatch batch)
    : executors_(std::move(executors)),
      store_(store),
      results_(std::make_shared<Results>(executors_.strand, std::move(batch))),
      links_(sha256_lanes()) {}

ChunkWorkers::~ChunkWorkers() { results_->close(); }

void ChunkWorkers::verify(cache::PartialHandle partial, transfer::VerifyChunk command,
                          Pieces pieces, std::function<void(transfer::CheckedChunk)> done) {
  const std::uint64_t size = partial->layout().chunk_bytes();
  const bool is_in_memory = partial->is_in_memory();
  const auto* link = std::get_if<transfer::LinkProof>(&command.proof);
  const auto lane = link != nullptr && !link->is_last && links_.is_useful() && !is_in_memory
                        ? std::optional(link->begin)
                        : std::nullopt;
  auto job = [this, partial = std::move(partial), command = std::move(command), pieces,
              done = std::move(done)](const std::optional<Midstate>& end) mutable {
    auto checked = check_and_store(*partial, command, *pieces, end);
    if (checked.verdict == ChunkVerdict::ok) *pieces = {};  // freed here, not on the strand
    report_after_write_back(
        partial, [checked = std::move(checked), done = std::move(done)](bool is_written) mutable {
          if (!is_written) checked.verdict = ChunkVerdict::store_failed;
          done(std::move(checked));
        });
  };
  if (is_in_memory) {
    return post_task(executors_.calculators, [this, job = std::move(job)]() mutable {
      job(std::nullopt);
      results_->send();
    });
  }
  if (waiting_.empty()) {
    post_task(executors_.strand, [this, results = results_] {
      if (!results->is_closed()) flush();
    });
  }
  if (lane) {
    links_.add({*lane, size, std::move(pieces), std::move(job)});
    waiting_.emplace_back(size, [this] { links_.run(); });
  } else {
    waiting_.emplace_back(size, [job = std::move(job)]() mutable { job(std::nullopt); });
  }
}

void ChunkWorkers::flush() {
  for (auto next = waiting_.begin(); next != waiting_.end();) {
    std::vector<Task> run;
    for (std::uint64_t bytes = 0;
         next != waiting_.end() && (run.empty() || bytes + next->first <= run_bytes_max); ++next) {
      bytes += next->first;
      run.push_back(std::move(next->second));
    }
    post_task(executors_.writers, [this, run = std::move(run)] {
      for (const Task& job : run) job();
      results_->send();
    });
  }
  waiting_.clear();
}

void ChunkWorkers::store(FetchedRun run, std::function<void(std::vector<FetchedChunk>)> done) {
  const std::shared_ptr<Chain> chain = extend_chain(run);
  const auto shared = std::make_shared<const FetchedRun>(std::move(run));
  auto finish = [this, shared, done = std::move(done)](std::vector<FetchedChunk> chunks) mutable {
    sign_and_store(*shared, chunks);
    report_after_write_back(shared->partial, [chunks = std::move(chunks),
                                              done = std::move(done)](bool is_written) mutable {
      for (FetchedChunk& chunk : chunks)
        chunk.verdict = is_written ? chunk.verdict : ChunkVerdict::store_failed;
      done(std::move(chunks));
    });
    results_->send();
  };
  const bool is_serial = chain != nullptr;
  post_task(is_serial ? chain->hasher : executors_.writers,
            [this, chain, shared, finish = std::move(finish)]() mutable {
              std::vector<FetchedChunk> chunks(chunk_count_of(*shared));
              if (!chain) {
                if (shared->partial) add_links(*shared, shared->before, chunks);
                return finish(std::move(chunks));
              }
              chain->state = add_links(*shared, chain->state, chunks);
              post_task(executors_.writers,
                        [finish = std::move(finish), chunks = std::move(chunks)]() mutable {
                          finish(std::move(chunks));
                        });
            });
}

std::shared_ptr<ChunkWorkers::Chain> ChunkWorkers::extend_chain(const FetchedRun& run) {
  if (!run.partial) return nullptr;
  const std::uint32_t end = to_value(run.first) + chunk_count_of(run);
  const bool is_last = end >= run.partial->layout().chunk_count();
  chains_.remove_if([](const auto& chain) { return chain->partial.expired(); });
  const auto own = std::ranges::find(chains_, run.partial,
                                     [](const auto& chain) { return chain->partial.lock(); });
  std::shared_ptr<Chain> chain;
  if (own != chains_.end() && (*own)->next == to_value(run.first)) {
    chain = *own;
  } else if (run.before && !is_last) {
    chain = std::make_shared<Chain>(
        Chain{run.partial, 0, strand_of(executors_.calculators), run.before});
  } else {
    return nullptr;
  }
  if (own != chains_.end()) chains_.erase(own);
  chain->next = end;
  if (!is_last) chains_.push_back(chain);
  return chain;
}

void ChunkWorkers::report_after_write_back(const cache::PartialHandle& partial,
                                           std::function<void(bool)> report) {
  if (!partial || !partial->needs_write_back())
    return results_->add([report = std::move(report)] { report(true); });
  post_task(executors_.committers, [this, partial, report = std::move(report)]() mutable {
    const bool is_written = partial->write_back().has_value();
    // The page cache no longer tells what is on the disk, so nothing may be resumed.
    if (!is_written) (void)store_.abandon(partial);
    results_->add([report = std::move(report), is_written] { report(is_written); });
    results_->send();
  });
}

}  // namespace waggle::node
