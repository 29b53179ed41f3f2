// The chunks on their way from peers: which blocks were asked, which came, until when to wait.
// Used by the swarm; knows nothing of messages or proofs.
#pragma once

#include "base/bitfield.hpp"
#include "base/ids.hpp"
#include "base/limits.hpp"
#include "base/tally.hpp"
#include "base/time.hpp"
#include "transfer/exchange.hpp"
#include "transfer/verify/proof.hpp"

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <ranges>
#include <vector>

namespace waggle::transfer {

struct BlockRequest {
  ChunkIndex chunk{};
  std::uint32_t offset = 0;
  std::uint32_t length = 0;
};

/// One chunk from one session.
struct Download {
  enum class State : std::uint8_t {
    active,     ///< blocks are being asked and awaited
    late,       ///< given up on (timeout, BUSY); what still comes is taken
    verifying,  ///< all blocks came, the driver hashes
  } state = State::active;
  bool submitted =
      false;  ///< verifying, and the driver was asked (else the proof is still awaited)
  NodeId node;
  std::uint32_t size = 0;
  std::uint32_t unit = block_bytes;  ///< of requests, or a cell; called a block here
  Bitfield received;                 ///< per block
  std::uint32_t next_block = 0;      ///< first block not asked yet
  Tally::Share slots;                ///< of its session: one for each block that is awaited
  TimePoint started{};
  TimePoint deadline{};
  ChunkProof proof;  ///< what it was handed to the driver with
  // What its sender says of it: bytes that fail the sender's own word convict it.
  bool from_complete = false;                             ///< it said that it has the whole blob
  std::optional<Crec> crec;                               ///< valid; sent with the chunk
  std::optional<std::array<std::byte, 32>> vouched_list;  ///< verified there under this list

  /// Forgets which blocks have come.
  void set_unit(std::uint32_t bytes) {
    unit = bytes;
    received = Bitfield((size + unit - 1) / unit);
  }
  [[nodiscard]] std::uint32_t block_length(std::uint32_t block) const {
    return std::min(unit, size - block * unit);
  }
};

/// Sources of a chunk are keyed by session: a swarm speaks with a node on one session at a time.
class Downloads {
 public:
  enum class Block : std::uint8_t { unwanted, stored, complete };
  using Key = std::pair<SessionId, ChunkIndex>;

  /// @param memory  counts the bytes of the buffers; must outlive the object
  explicit Downloads(Tally& memory) : memory_(memory) {}

  /// @pre no download of the chunk from this session exists; size > 0
  void start(SessionId session, const NodeId& node, ChunkIndex chunk, std::uint32_t size,
             TimePoint now, TimePoint deadline);
  /// Bytes moved on this session: every active download on it may take until `deadline`, if that is
  /// later.
  void extend(SessionId session, TimePoint deadline);
  /// The next block to ask of this session, lowest chunk number first of those begun; nullopt: all
  /// asked.
  [[nodiscard]] std::optional<BlockRequest> next_request(SessionId session);
  /// A block came, and frees its slot. `complete`: the last one; the state is then verifying.
  Block block(SessionId session, ChunkIndex chunk, std::uint32_t offset, std::uint32_t length);
  /// Gives up on an active download, and frees its request slots.
  void make_late(SessionId session, ChunkIndex chunk);
  /// Removes and returns it, without its slots. @pre it exists
  Download remove(SessionId session, ChunkIndex chunk);

  [[nodiscard]] Download* find(SessionId session, ChunkIndex chunk);
  /// Chunks of this session, ascending, in any state.
  [[nodiscard]] std::vector<ChunkIndex> chunks_of(SessionId session) const;
  [[nodiscard]] std::size_t active_of(SessionId session) const;
  /// Bytes of chunks begun on this session, in any state.
  [[nodiscard]] std::uint64_t bytes_of(SessionId session) const;
  /// Sessions the chunk comes from, ascending, in any state.
  [[nodiscard]] std::vector<SessionId> sources_of(ChunkIndex chunk) const;
  /// Sources that are active or verifying.
  [[nodiscard]] std::size_t live_sources_of(ChunkIndex chunk) const;
  /// Those of them whose blocks are still awaited.
  [[nodiscard]] std::size_t active_sources_of(ChunkIndex chunk) const;
  /// Downloads not handed to the driver whose deadline has passed.
  [[nodiscard]] std::vector<Key> overdue(TimePoint now) const;
  /// Bytes of all chunks begun.
  [[nodiscard]] std::uint64_t bytes() const { return bytes_.count(); }
  /// The same of all swarms of the node.
  [[nodiscard]] std::uint64_t node_bytes() const { return memory_.count(); }
  [[nodiscard]] bool empty() const { return downloads_.empty(); }
  [[nodiscard]] const std::map<Key, Download>& all() const { return downloads_; }
  /// All but those from piece_source.
  [[nodiscard]] auto requested() const {
    return std::ranges::subrange(downloads_.upper_bound({piece_source, ChunkIndex{UINT32_MAX}}),
                                 downloads_.end());
  }
  void check_invariants() const;

 private:
  Tally& memory_;
  std::map<Key, Download> downloads_;
  std::map<ChunkIndex, std::vector<SessionId>> by_chunk_;
  Tally::Share bytes_;
};

}  // namespace waggle::transfer
