// The pieces are hashed where they lie, one block of each chunk at a time.
#include "node/blobs/fetch/link_queue_driver.hpp"

#include "base/crypto/sha256_lanes.hpp"
#include "base/limits.hpp"

#include <algorithm>
#include <utility>

namespace waggle::node {
namespace {

/// All lanes together cost about as much as three chunks one by one.
constexpr std::size_t side_by_side_min = 4;

}  // namespace

void LinkQueue::add(Chunk chunk) {
  const std::lock_guard lock(mutex_);
  waiting_.push_back(std::move(chunk));
}

std::vector<LinkQueue::Chunk> LinkQueue::take() {
  std::vector<Chunk> taken;
  const std::lock_guard lock(mutex_);
  if (waiting_.empty()) return taken;
  const std::uint64_t size = waiting_.front().size;
  const auto alike = static_cast<std::size_t>(std::ranges::count(waiting_, size, &Chunk::size));
  const std::size_t count = alike < side_by_side_min ? 1 : std::min(alike, lanes_);
  for (auto chunk = waiting_.begin(); taken.size() < count; chunk = waiting_.erase(chunk)) {
    while (chunk->size != size) ++chunk;
    taken.push_back(std::move(*chunk));
  }
  return taken;
}

void LinkQueue::run() {
  const std::vector<Chunk> chunks = take();
  if (chunks.empty()) return;
  if (chunks.size() == 1) return chunks.front().then(std::nullopt);
  std::vector<Sha256Lane> lanes(chunks.size());
  for (std::size_t i = 0; i < chunks.size(); ++i) lanes[i].state = chunks[i].begin;
  const auto [memory, room] = transfer::SharedBytes::allocate(chunks.size() * limits::block_bytes);
  for (std::uint64_t offset = 0; offset < chunks.front().size; offset += limits::block_bytes) {
    for (std::size_t i = 0; i < chunks.size(); ++i) {
      lanes[i].bytes = chunks[i].pieces->join(
          room.subspan(i * limits::block_bytes, limits::block_bytes), offset);
    }
    sha256_side_by_side(lanes);
  }
  for (std::size_t i = 0; i < chunks.size(); ++i) chunks[i].then(lanes[i].state);
}

}  // namespace waggle::node
