// Control messages between the two ends of a transfer session, as msgpack arrays.
// Used by the exchange; format: docs/internals/wire-session.md.
#pragma once

#include "base/bitfield.hpp"
#include "base/bytes.hpp"
#include "base/crypto/identity.hpp"
#include "base/crypto/sha256.hpp"
#include "base/digest.hpp"
#include "base/error.hpp"
#include "base/ids.hpp"
#include "transfer/chunk.hpp"
#include "transfer/offers/offer_messages.hpp"
#include "transfer/permits/lease_wire.hpp"

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

namespace waggle::transfer {

/// Which chunks a node has. A map needs a known size: its length is the chunk count of
/// BlobLayout(size).
struct HaveMap {
  bool all = false;
  Bitfield chunks;  ///< empty: none (or all, when `all`)
  bool operator==(const HaveMap&) const = default;
};

enum class RejectReason : std::uint8_t {
  not_found = 0,   ///< neither the swarm nor the blob (or not this chunk) is here
  overloaded = 1,  ///< limits::swarm_peers_in_max peers are served already
  refused = 2,     ///< the asker is banned here
  no_proof = 3,    ///< the chunk is here, but only linked: ask for the midstates first
  no_list = 4,     ///< no midstate list here
};

/// The first message about a swarm: names it in full and says what the sender has.
struct OpenMessage {
  SwarmTag tag;
  Digest digest;
  std::string origin;
  std::optional<std::uint64_t> size;
  HaveMap have;
};
/// Answers OPEN; sent again whenever the map changes otherwise than by HAVE.
struct StateMessage {
  SwarmTag tag;
  std::optional<std::uint64_t> size;
  HaveMap have;
};
struct HaveMessage {
  SwarmTag tag;
  std::vector<ChunkIndex> chunks;  ///< 1..have_chunks_max
};
struct RequestMessage {
  SwarmTag tag;
  ChunkIndex chunk{};
  std::uint32_t offset = 0;  ///< within the chunk
  std::uint32_t length = 0;  ///< 1..limits::block_bytes, or more on a wide session
  bool crec_wanted = false;  ///< the asker holds no midstate list: CREC first, or REJECT{no_proof}
};
struct CancelMessage {
  SwarmTag tag;
  ChunkIndex chunk{};
};
struct RejectMessage {
  SwarmTag tag;
  std::optional<ChunkIndex> chunk;  ///< nullopt: about the whole swarm
  RejectReason reason{};
};
/// Requests were refused because too many wait; all of the swarm's requests to the sender are void.
struct BusyMessage {
  SwarmTag tag;
  std::uint32_t retry_ms = 0;
};
/// The chunk's hash, vouched for by the node that took it from upstream.
struct CrecMessage {
  SwarmTag tag;
  ChunkIndex chunk{};
  std::uint64_t size = 0;
  ChunkHash hash{};
  NodePublicKey signer;
  Signature signature;
  std::optional<LinkProof> link{};  ///< as in Crec
  bool is_checked = false;          ///< not sent: the driver has found the signature valid
};
struct GetMidstatesMessage {
  SwarmTag tag;
};
/// A part of a midstate list (proof.hpp); every part carries the prover's signature over the whole.
struct MidstatesMessage {
  SwarmTag tag;
  std::uint64_t size = 0;   ///< of the blob
  std::uint32_t first = 0;  ///< position of this part's first entry
  std::uint32_t total = 0;  ///< entries of the whole list
  std::vector<Midstate> part;
  NodePublicKey prover;
  Signature signature;
};
struct CloseMessage {
  SwarmTag tag;
};
/// The sender's word for a chunk that it serves as a link: it verified the chunk under the list
/// with this hash (proof.hpp, list_hash).
struct VouchMessage {
  SwarmTag tag;
  ChunkIndex chunk{};
  std::array<std::byte, 32> list{};
};

/// The hash of the blob's first 16 KiB, vouched for by the node that takes
/// them from upstream: who has them may give them to readers before the first chunk is whole.
struct HeadMessage {
  SwarmTag tag;
  std::uint64_t size = 0;  ///< of the blob, which has more than one chunk
  ChunkHash hash{};
  NodePublicKey signer;
  Signature signature;
};

/// The sender wants to hear of the states that the receiver's running proof has reached and will
/// reach: those after chunk `first`, and after each that follows it.
struct FollowMessage {
  SwarmTag tag;
  std::uint32_t first = 0;  ///< limits::chunks_per_blob_max: no more of them
};

/// States that the sender's running proof has reached, after chunk `first` and those that follow
/// it. Nobody signs them: they say how chunks can be hashed side by side, and prove nothing.
struct ReachedMessage {
  SwarmTag tag;
  std::uint32_t first = 0;
  std::vector<Midstate> part;
};

/// Only on the multicast group: the sender is going to send these cells there.
struct CastMessage {
  SwarmTag tag;
  std::uint64_t size = 0;  ///< of the blob
  CellSet upcoming;
};
/// A message of the push relay of releases up to 0.5.0. It is ignored.
struct RetiredMessage {
  SwarmTag tag;
};

/// The chunks that a node of release 0.5.0 lacks and wants. It replaces the sender's earlier
/// statement.
struct WantRangesMessage {
  static constexpr std::size_t runs_max = 256;

  SwarmTag tag;
  std::optional<std::vector<ChunkRun>> runs;  ///< ascending; nullopt: the whole blob
  bool is_in_order = false;  ///< its ranges so far form one run from the first byte
};

using SessionMessage =
    std::variant<OpenMessage, StateMessage, HaveMessage, RequestMessage, CancelMessage,
                 RejectMessage, BusyMessage, CrecMessage, GetMidstatesMessage, MidstatesMessage,
                 CloseMessage, VouchMessage, HeadMessage, FollowMessage, ReachedMessage,
                 WantRangesMessage, NeedMessage, OfferMessage, TakeMessage, WithdrawMessage,
                 CastMessage, RetiredMessage>;

inline constexpr std::size_t have_chunks_max = 1024;           ///< per HAVE
inline constexpr std::size_t midstates_per_part_max = 16'384;  ///< 512 KiB per MIDSTATES

[[nodiscard]] Bytes encode(const SessionMessage& message);

/// truncated, malformed or limit_exceeded; the sender is authenticated, so each is scored.
/// Checked here: sizes <= limits::blob_bytes_max, chunk numbers, block lengths, map lengths, that
/// OPEN's tag is the
/// tag of its digest and origin. Cost O(bytes).
[[nodiscard]] Result<SessionMessage> decode_session_message(ByteView bytes);
/// Looks at the kind only.
[[nodiscard]] bool is_crec_message(ByteView bytes);
/// True for a request of more than one block.
[[nodiscard]] bool is_wide(const SessionMessage& message);

}  // namespace waggle::transfer
