// The downloads that clients of this node read from: the progress of each, and its readers.
#pragma once

#include "base/ids.hpp"
#include "content/blob_store.hpp"
#include "content/tail_guard.hpp"
#include "node/blobs/swarm_progress.hpp"

#include <boost/asio/any_io_executor.hpp>

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace waggle::node {

struct SwarmFailure {
  boost::system::error_code error;
  boost::system::error_code upstream_error;  ///< see content::BlobReader::upstream_error()
  std::string refused;                       ///< see content::BlobReader::refused()
};

/// A reader as the SwarmTable sees it.
class SwarmListener {
 public:
  virtual ~SwarmListener() = default;

  // Called from the executor, outside any event.
  virtual void advance() = 0;
  virtual void fail(SwarmFailure failure) = 0;

  // Called inside an event. The listener must not call the table or its own client.
  /// See ReadCursor::offer_first(). @return true if the listener wants advance()
  virtual bool offer_first(const SwarmProgress& progress, std::uint64_t offset, ByteView bytes,
                           content::Source source) = 0;
  virtual void discarded() = 0;
};

/// Keeps a swarm until the exchange has closed it and its last reader has left. All calls on the
/// executor's thread.
class SwarmTable {
 public:
  explicit SwarmTable(boost::asio::any_io_executor executor);
  ~SwarmTable();
  SwarmTable(const SwarmTable&) = delete;
  SwarmTable& operator=(const SwarmTable&) = delete;

  /// @param protocol  the swarm's metric label; the first client's counts
  void open(SwarmId swarm, content::Protocol protocol);
  /// @param listener  must stay alive until remove_reader()
  [[nodiscard]] ReaderId add_reader(SwarmId swarm, SwarmListener& listener);
  void remove_reader(SwarmId swarm, ReaderId reader);
  /// Null for an unknown swarm. Valid for as long as the swarm has a reader.
  [[nodiscard]] const SwarmProgress* find(SwarmId swarm) const;
  [[nodiscard]] bool has_earlier_reader(SwarmId swarm, ReaderId reader) const {
    return has_readers(swarm) && *swarms_.at(swarm).readers.begin() < reader;
  }
  [[nodiscard]] bool has_readers(SwarmId swarm) const {
    const auto entry = swarms_.find(swarm);
    return entry != swarms_.end() && !entry->second.readers.empty();
  }
  /// @pre find(swarm)
  [[nodiscard]] content::Protocol protocol_of(SwarmId swarm) const;
  /// The swarm's blob is a part of an object, and so is cheap to fetch again.
  void set_segment(SwarmId swarm) { swarms_[swarm].is_segment = true; }
  [[nodiscard]] bool is_segment(SwarmId swarm) const {
    const auto entry = swarms_.find(swarm);
    return entry != swarms_.end() && entry->second.is_segment;
  }

  // Events of the exchange. SwarmProgress describes their effects.
  void set_size(SwarmId swarm, std::uint64_t size);
  std::uint64_t add_chunk(SwarmId swarm, ChunkIndex chunk, content::Source source);
  void set_head(SwarmId swarm, Bytes head);
  [[nodiscard]] content::TailGuard& tail_guard(SwarmId swarm) { return swarms_[swarm].tail_guard; }
  void set_proven(SwarmId swarm);
  void set_tainted(SwarmId swarm);
  /// Offers bytes that are in no file yet to the swarm's readers.
  void offer_first(SwarmId swarm, std::uint64_t offset, ByteView bytes, content::Source source);
  /// Fails the readers and closes the swarm. @return false for an unknown swarm
  bool fail(SwarmId swarm, const SwarmFailure& failure);
  /// @param discard  the bytes were wrong; the swarm may start over with set_size()
  void close(SwarmId swarm, bool discard);

  /// Removes and returns the swarms that have no reader and are not `is_running`: the exchange
  /// sends no event for a swarm that ends before its size is known. Does nothing until the table
  /// has doubled since the last sweep, so the amortised cost is constant.
  std::vector<SwarmId> sweep(const std::function<bool(SwarmId)>& is_running);

 private:
  struct Entry {
    SwarmProgress progress;
    content::TailGuard tail_guard;
    std::set<ReaderId> readers;
    content::Protocol protocol = content::Protocol::oci;
    bool is_segment = false;
    bool is_closed = false;
  };
  /// Calls `action` with the listener later, unless the reader has been removed by then.
  template <typename Action>
  void post(ReaderId reader, Action action);
  void wake(const Entry& entry);
  void erase_if_done(SwarmId swarm);

  boost::asio::any_io_executor executor_;
  std::map<SwarmId, Entry> swarms_;
  std::map<ReaderId, SwarmListener*> listeners_;
  std::set<ReaderId> woken_;  ///< whose advance() is posted
  std::uint64_t next_reader_ = 1;
  std::size_t sweep_at_size_ = 0;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace waggle::node
