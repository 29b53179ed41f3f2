// Upstream fetches for the exchange: one coroutine per StartFetch, run by run from the TLS
// buffer to the store.
#pragma once

#include "base/ids.hpp"
#include "base/prng.hpp"
#include "base/rate_limit.hpp"
#include "content/origin_driver.hpp"
#include "http/client/trouble_log.hpp"
#include "http/client/upstream_driver.hpp"
#include "http/error.hpp"
#include "mirror/overlaybd/storage_names.hpp"
#include "node/blobs/fetch/chunk_budget.hpp"
#include "node/blobs/fetch/chunk_buffers_driver.hpp"
#include "node/blobs/fetch/open_response_driver.hpp"
#include "node/blobs/fetch/read_batching.hpp"
#include "node/blobs/fetch/segment_control_driver.hpp"
#include "node/blobs/payload_driver.hpp"
#include "ops/metrics.hpp"
#include "transfer/exchange.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

namespace waggle::node {

/// One origin of a swarm's blob, as a client named it.
struct FetchTarget {
  std::shared_ptr<const content::Origin> origin;  ///< null: every origin was denied
  std::optional<std::uint64_t> expected_size;
  ops::Protocol protocol = ops::Protocol::oci;
  /// May be empty. Returns a request for whole chunks that spares what is cached otherwise, or
  /// null.
  std::function<std::unique_ptr<mirror::UpstreamRequest>(const mirror::ByteRange&)> splice{};
  /// @pre both have an origin
  [[nodiscard]] bool same_way(const FetchTarget& other) const {
    return origin->is_same(*other.origin);
  }
};

/// Why upstream did not deliver, for the clients that wait.
struct FetchFailure {
  boost::system::error_code error;
  std::string refused;  ///< host:port, when the error is more exact than the swarm's
};

/// Counts the request that `head` answers; a pause kept by this node was none.
void count_answer(ops::Metrics& metrics, const Result<mirror::UpstreamHead>& head);

/// What has come of a run of chunks, while it fills: bytes of the blob from `offset` on.
using FreshBytes = std::function<void(SwarmId, std::uint64_t offset, ByteView bytes)>;

/// All calls on the strand. Every started fetch ends in exactly one fetch_ended, canceled ones too.
class FetchDriver {
 public:
  FetchDriver(boost::asio::any_io_executor strand, PayloadDriver& payload, ops::Metrics& metrics,
              std::shared_ptr<const RateLimit> download, CoreInput input,
              const transfer::MemoryScale& memory);

  /// Told after each read, and inside it: the bytes are there for the call only.
  void tell_fresh_bytes(FreshBytes told) { fresh_ = std::move(told); }
  using FailureListener = std::function<void(SwarmId, std::string cause)>;
  /// Is told why a request failed, and an empty cause when one succeeds.
  void on_failure(FailureListener listener) { on_failure_ = std::move(listener); }
  /// One more way to the swarm's blob, tried before the older ones; one that upstream denies is
  /// dropped. At most limits::fetch_targets_max are kept.
  /// @return true when it is new and the ways before it had failed: the core may try again
  bool add_target(SwarmId swarm, FetchTarget target);
  [[nodiscard]] FetchFailure failure(SwarmId swarm) const;
  [[nodiscard]] bool is_at_download_limit() const;
  [[nodiscard]] Holdings holdings() const {
    return {{"fetches", fetches_.size()}, {"fetch_buffer_bytes", budget_.total_bytes()}};
  }
  [[nodiscard]] content::OriginControl& segments() { return segments_; }
  void start(const transfer::StartFetch& command);
  void cancel(const transfer::CancelFetch& command);
  /// The swarm's file is open: a fetch that waited for the size may go on.
  void blob_opened(SwarmId swarm);
  /// @param names  learns where proven layers came from; must outlive all fetches
  void name_storage_in(mirror::StorageNames& names) { storage_names_ = &names; }
  void swarm_proven(SwarmId swarm, const content::Piece& blob);
  /// The swarm starts over.
  void chunks_discarded(SwarmId swarm);
  void swarm_closed(SwarmId swarm) { ways_.erase(swarm); }
  void stop();
  /// Upstream's bytes did not have their digest: said in the log.
  void note_wrong_bytes(SwarmId swarm);

 private:
  struct Fetch;
  struct Run;
  struct Ways {
    std::deque<FetchTarget> targets;            ///< newest first
    FetchFailure failure;                       ///< of the last one that failed
    std::map<FetchId, OpenResponse> responses;  ///< by the fetch that left each open
    mirror::Deliveries deliveries;
  };
  /// What upstream said of a client's URL a moment ago; nullopt: it may be tried.
  [[nodiscard]] std::optional<FetchFailure> denial_of(const FetchTarget& target);
  [[nodiscard]] bool is_final(const Fetch& fetch, const Result<mirror::UpstreamHead>& head) const;
  [[nodiscard]] bool next_way(Fetch& fetch, const FetchFailure& failure);
  boost::asio::awaitable<void> run(std::shared_ptr<Fetch> fetch);
  boost::asio::awaitable<Result<mirror::UpstreamHead>> ask(std::shared_ptr<Fetch> fetch,
                                                           mirror::ByteRange range);
  boost::asio::awaitable<Result<mirror::UpstreamHead>> ask_all_ways(std::shared_ptr<Fetch> fetch,
                                                                    mirror::ByteRange range);
  /// Continues the fetch's open response if that has `range` next; otherwise sends a request.
  boost::asio::awaitable<Result<mirror::UpstreamHead>> begin_response(std::shared_ptr<Fetch> fetch,
                                                                      mirror::ByteRange range);
  boost::asio::awaitable<std::optional<transfer::FetchEnd>> open_body(std::shared_ptr<Fetch> fetch);
  boost::asio::awaitable<std::optional<transfer::FetchEnd>> resume(std::shared_ptr<Fetch> fetch,
                                                                   std::uint64_t next,
                                                                   boost::system::error_code why);
  boost::asio::awaitable<void> wait_until(std::shared_ptr<Fetch> fetch, TimePoint due);
  boost::asio::awaitable<Result<std::size_t>> read(std::shared_ptr<Fetch> fetch,
                                                   MutableByteView room);
  [[nodiscard]] transfer::FetchEnd end_of_status(const Fetch& fetch,
                                                 const mirror::UpstreamHead& head);
  [[nodiscard]] transfer::FetchEnd end_of_error(const Fetch& fetch,
                                                const boost::system::error_code& error);
  /// Notes which stored object the response is of.
  void note_object(Fetch& fetch, const mirror::UpstreamHead& head) const;
  void report_answer(const Fetch& fetch, const Result<mirror::UpstreamHead>& head) const;
  void note(const FetchTarget& target, std::string what, std::string about, std::string remedy);
  boost::asio::awaitable<transfer::FetchEnd> transfer_body(std::shared_ptr<Fetch> fetch);
  /// Chunks that came out of order get no links, nor do their successors while the running hash is
  /// behind. A blob's only fetch pauses to let it catch up: every node then hashes each byte once.
  [[nodiscard]] bool awaits_hash(const Fetch& fetch) const;
  boost::asio::awaitable<void> wait_for_hash(std::shared_ptr<Fetch> fetch);
  /// The bytes of the fetch's next run: one chunk, or those that will be here in a moment.
  [[nodiscard]] std::uint64_t run_bytes(const Fetch& fetch) const;
  /// Waits until the budget has room for a chunk. @return false if the fetch has to end
  boost::asio::awaitable<bool> reserve(std::shared_ptr<Fetch> fetch, std::uint64_t bytes);
  [[nodiscard]] bool try_reserve(Fetch& fetch, std::uint64_t bytes);
  void admit_waiting();
  /// Reads the run, and delivers its chunks as they become complete. nullopt: it is complete.
  boost::asio::awaitable<std::optional<transfer::FetchEnd>> fill_run(std::shared_ptr<Fetch> fetch,
                                                                     Run* run);
  /// The last `count` bytes of what is filled have just come.
  /// @return true if the fetch is paused
  [[nodiscard]] bool note_received(Fetch& fetch, const Run& run, std::size_t count);
  [[nodiscard]] bool is_paused(Fetch& fetch);
  boost::asio::awaitable<void> wait_out_pause(std::shared_ptr<Fetch> fetch);
  boost::asio::awaitable<bool> wait(std::shared_ptr<Fetch> fetch, std::function<bool()> ready);
  /// Gives the run's complete chunks to the workers.
  void deliver_chunks(const std::shared_ptr<Fetch>& fetch, Run& run);
  void report_chunks(Fetch& fetch, ChunkIndex first, const std::shared_ptr<const Bytes>& buffer,
                     const std::vector<FetchedChunk>& chunks);

  boost::asio::any_io_executor strand_;
  PayloadDriver& payload_;
  ops::Metrics& metrics_;
  std::shared_ptr<const RateLimit> download_;  ///< the upstream client charges it
  CoreInput input_;
  SegmentControl segments_{strand_, input_};
  FreshBytes fresh_;
  mirror::StorageNames* storage_names_ = nullptr;
  FailureListener on_failure_ = [](SwarmId, const std::string&) {};
  ReadBatching batching_;
  ChunkBuffers buffers_;
  ChunkBudget budget_;
  std::deque<std::shared_ptr<Fetch>> waiting_;  ///< for budget_, oldest first
  std::map<SwarmId, Ways> ways_;
  std::map<FetchId, std::shared_ptr<Fetch>> fetches_;
  struct Denied {
    TimePoint at;
    FetchTarget target;
    FetchFailure why;
  };
  std::deque<Denied> denied_;  ///< clients' URLs, lately, by upstream; newest last
  mirror::TroubleLog troubles_;
};

}  // namespace waggle::node
