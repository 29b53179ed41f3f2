// Readers are woken through the executor, because events arrive while the exchange is being drained
// and a woken reader may give it new input.
#include "node/blobs/swarm_table_driver.hpp"
#include "base/io/async_driver.hpp"

#include <utility>

namespace waggle::node {
namespace {

constexpr std::size_t swarms_between_sweeps_min = 16;

}  // namespace

SwarmTable::SwarmTable(boost::asio::any_io_executor executor) : executor_(std::move(executor)) {}

SwarmTable::~SwarmTable() { *alive_ = false; }

template <typename Action>
void SwarmTable::post(ReaderId reader, Action action) {
  post_task(executor_, [this, alive = alive_, reader, action = std::move(action)] {
    if (!*alive) return;
    const auto listener = listeners_.find(reader);
    if (listener != listeners_.end()) action(*listener->second);
  });
}

void SwarmTable::wake(const Entry& entry) {
  for (const ReaderId reader : entry.readers) {
    if (!woken_.insert(reader).second) continue;
    post(reader, [this, reader](SwarmListener& listener) {
      woken_.erase(reader);
      listener.advance();
    });
  }
}

void SwarmTable::open(SwarmId swarm, content::Protocol protocol) {
  const auto [entry, is_new] = swarms_.try_emplace(swarm);
  if (is_new) entry->second.protocol = protocol;
}

ReaderId SwarmTable::add_reader(SwarmId swarm, SwarmListener& listener) {
  const auto reader = ReaderId{next_reader_++};
  listeners_[reader] = &listener;
  swarms_[swarm].readers.insert(reader);
  return reader;
}

void SwarmTable::remove_reader(SwarmId swarm, ReaderId reader) {
  listeners_.erase(reader);
  woken_.erase(reader);
  const auto entry = swarms_.find(swarm);
  if (entry != swarms_.end()) entry->second.readers.erase(reader);
  erase_if_done(swarm);
}

const SwarmProgress* SwarmTable::find(SwarmId swarm) const {
  const auto entry = swarms_.find(swarm);
  return entry == swarms_.end() ? nullptr : &entry->second.progress;
}

content::Protocol SwarmTable::protocol_of(SwarmId swarm) const {
  return swarms_.at(swarm).protocol;
}

void SwarmTable::set_size(SwarmId swarm, std::uint64_t size) {
  Entry& entry = swarms_[swarm];
  entry.is_closed = false;  // after a digest mismatch the same swarm starts over
  entry.progress.set_size(size);
  wake(entry);
}

std::uint64_t SwarmTable::add_chunk(SwarmId swarm, ChunkIndex chunk, content::Source source) {
  Entry& entry = swarms_[swarm];
  const std::uint64_t added = entry.progress.add_chunk(chunk, source);
  if (added > 0 && source == content::Source::local)
    entry.tail_guard.add_resumed(*entry.progress.layout(), chunk);
  wake(entry);
  return added;
}

void SwarmTable::set_head(SwarmId swarm, Bytes head) {
  const auto entry = swarms_.find(swarm);
  if (entry == swarms_.end()) return;
  entry->second.progress.set_head(std::move(head));
  offer_first(swarm, 0, entry->second.progress.head(), content::Source::peer);
}

void SwarmTable::set_proven(SwarmId swarm) {
  Entry& entry = swarms_[swarm];
  entry.progress.set_proven();
  wake(entry);
}

void SwarmTable::set_tainted(SwarmId swarm) { swarms_[swarm].progress.set_tainted(); }

void SwarmTable::offer_first(SwarmId swarm, std::uint64_t offset, ByteView bytes,
                             content::Source source) {
  const auto entry = swarms_.find(swarm);
  if (entry == swarms_.end()) return;
  for (const ReaderId reader : entry->second.readers) {
    if (listeners_.at(reader)->offer_first(entry->second.progress, offset, bytes, source))
      post(reader, [](SwarmListener& listener) { listener.advance(); });
  }
}

bool SwarmTable::fail(SwarmId swarm, const SwarmFailure& failure) {
  const auto entry = swarms_.find(swarm);
  if (entry == swarms_.end()) return false;
  for (const ReaderId reader : entry->second.readers)
    post(reader, [failure](SwarmListener& listener) { listener.fail(failure); });
  // The exchange sends no close for a swarm whose file was never opened.
  close(swarm, false);
  return true;
}

void SwarmTable::close(SwarmId swarm, bool discard) {
  const auto entry = swarms_.find(swarm);
  if (entry == swarms_.end()) return;
  if (discard) {
    entry->second.progress.discard();
    for (const ReaderId reader : entry->second.readers) listeners_.at(reader)->discarded();
  }
  entry->second.is_closed = true;
  erase_if_done(swarm);
}

std::vector<SwarmId> SwarmTable::sweep(const std::function<bool(SwarmId)>& is_running) {
  std::vector<SwarmId> ended;
  if (swarms_.size() < sweep_at_size_) return ended;
  for (const auto& [swarm, entry] : swarms_) {
    if (entry.readers.empty() && !is_running(swarm)) ended.push_back(swarm);
  }
  for (const SwarmId swarm : ended) swarms_.erase(swarm);
  sweep_at_size_ = 2 * swarms_.size() + swarms_between_sweeps_min;
  return ended;
}

void SwarmTable::erase_if_done(SwarmId swarm) {
  const auto entry = swarms_.find(swarm);
  if (entry != swarms_.end() && entry->second.is_closed && entry->second.readers.empty())
    swarms_.erase(entry);
}

}  // namespace waggle::node
