// Hashes and stores chunks on worker threads. Chunks that are ready together make one job, and its
// results make one input of the core: a hand-over between threads costs more than a decision.
#pragma once

#include "base/io/async_driver.hpp"
#include "base/limits.hpp"
#include "cache/io/store_driver.hpp"
#include "node/blobs/fetch/link_queue_driver.hpp"
#include "transfer/exchange.hpp"
#include "transfer/io/chunk_pieces.hpp"
#include "transfer/verify/proof.hpp"

#include <boost/asio/any_io_executor.hpp>

#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <vector>

namespace waggle::node {

/// Runs a function that feeds several inputs to the core: see CoreLoop::batch.
using CoreBatch = std::function<void(const std::function<void()>&)>;

/// Adjacent whole chunks that came from the origin.
struct FetchedRun {
  cache::PartialHandle partial;  ///< for which they were fetched: the swarm may have another by now
  ChunkIndex first{};
  transfer::SharedBytes bytes;
  std::optional<Midstate> before;  ///< the state of SHA-256 at `first`, if the core knows it
  std::optional<transfer::CrecSigner> signer;
};

struct FetchedChunk {
  transfer::ChunkVerdict verdict = transfer::ChunkVerdict::store_failed;
  std::vector<transfer::ChunkHash> blocks;
  std::optional<transfer::LinkProof> link;
  std::optional<Signature> signature;  ///< of the CREC
};

/// All calls and callbacks on the strand; no callback runs inside a call or after destruction.
class ChunkWorkers {
 public:
  /// A job has at most so many bytes, or one chunk.
  static constexpr std::uint64_t run_bytes_max = 4 * limits::MiB;

  /// The threads must be joined before the object is destroyed.
  struct Executors {
    boost::asio::any_io_executor strand;
    boost::asio::any_io_executor writers;
    boost::asio::any_io_executor calculators;  ///< never wait for the disk
    boost::asio::any_io_executor committers;
  };
  using Pieces = std::shared_ptr<transfer::ChunkPieces>;

  /// @param store  must outlive the object
  ChunkWorkers(Executors executors, cache::StoreDriver& store, CoreBatch batch);
  ~ChunkWorkers();
  ChunkWorkers(const ChunkWorkers&) = delete;
  ChunkWorkers& operator=(const ChunkWorkers&) = delete;

  /// Checks the pieces and stores them if they are right; they are then emptied.
  void verify(cache::PartialHandle partial, transfer::VerifyChunk command, Pieces pieces,
              std::function<void(transfer::CheckedChunk)> done);
  /// Hashes, signs and stores the chunks. They get links if the state before them is known, from
  /// the core or from the run that ended there.
  void store(FetchedRun run, std::function<void(std::vector<FetchedChunk>)> done);

 private:
  class Results;
  struct Chain;

  /// Gives the waiting jobs to the workers, in runs.
  void flush();
  /// Null if the state before the run is unknown.
  [[nodiscard]] std::shared_ptr<Chain> extend_chain(const FetchedRun& run);
  /// On a worker that has written to the partial: queues `report`. If the disk is behind, a
  /// committer waits for it first, which holds back the download but no worker.
  void report_after_write_back(const cache::PartialHandle& partial,
                               std::function<void(bool is_written)> report);

  Executors executors_;
  cache::StoreDriver& store_;
  std::shared_ptr<Results> results_;
  LinkQueue links_;
  std::vector<std::pair<std::uint64_t, Task>> waiting_;  ///< jobs, with their bytes
  std::list<std::shared_ptr<Chain>> chains_;             ///< one for each blob at most
};

}  // namespace waggle::node
