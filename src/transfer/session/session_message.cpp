// Encoding and strict decoding of session messages: one array each, the kind first.
#include "transfer/session/session_message.hpp"

#include "base/blob_layout.hpp"
#include "base/limits.hpp"
#include "base/msg.hpp"
#include "transfer/claims/claims.hpp"
#include "transfer/verify/proof.hpp"

#include <algorithm>
#include <bit>
#include <span>
#include <type_traits>
#include <utility>

namespace waggle::transfer {
namespace {

enum class Kind : std::uint8_t {
  open = 0,
  state = 1,
  have = 2,
  request = 3,
  cancel = 4,
  reject = 5,
  busy = 6,
  crec = 7,
  get_midstates = 8,
  midstates = 9,
  close = 10,
  vouch = 11,
  relay = 12,
  relay_vouch = 13,
  head = 14,
  follow = 15,
  reached = 16,
  hear = 17,
  lost = 18,
  want_ranges = 19,
  need = 20,
  offer = 21,
  take = 22,
  withdraw = 23,
  cast = 24,
};

constexpr MsgLimits message_limits = {.depth = 3,
                                      .elements = have_chunks_max,
                                      .str_bytes = limits::origin_bytes_max,
                                      .bin_bytes = midstates_per_part_max * 32};
constexpr std::uint32_t retry_ms_max = 60'000;

/// Of hashes or states: 32 bytes each.
template <typename Item>
ByteView joined(const std::vector<Item>& items) {
  static_assert(sizeof(Item) == 32 && std::is_trivially_copyable_v<Item>);
  return std::as_bytes(std::span(items));
}

template <typename Item>
std::vector<Item> get_joined(MsgReader& in) {
  const ByteView bytes = in.bin();
  if (bytes.size() % sizeof(Item) != 0) in.fail(BaseError::malformed);
  std::vector<Item> items(bytes.size() / sizeof(Item));
  std::copy_n(bytes.begin(), items.size() * sizeof(Item),
              std::as_writable_bytes(std::span(items)).begin());
  return items;
}

class Encoder {
 public:
  Bytes operator()(const OpenMessage& m) {
    begin(6, Kind::open, m.tag).bin(m.digest.to_wire()).str(m.origin);
    put_map(m.size, m.have);
    return out_.take();
  }
  Bytes operator()(const StateMessage& m) {
    begin(4, Kind::state, m.tag);
    put_map(m.size, m.have);
    return out_.take();
  }
  Bytes operator()(const HaveMessage& m) {
    begin(3, Kind::have, m.tag).array(m.chunks.size());
    for (const ChunkIndex chunk : m.chunks) out_.uint(to_value(chunk));
    return out_.take();
  }
  Bytes operator()(const RequestMessage& m) {
    begin(6, Kind::request, m.tag).uint(to_value(m.chunk)).uint(m.offset).uint(m.length);
    return out_.boolean(m.crec_wanted).take();
  }
  Bytes operator()(const CancelMessage& m) {
    return begin(3, Kind::cancel, m.tag).uint(to_value(m.chunk)).take();
  }
  Bytes operator()(const RejectMessage& m) {
    begin(4, Kind::reject, m.tag);
    if (m.chunk) {
      out_.uint(to_value(*m.chunk));
    } else {
      out_.nil();
    }
    return out_.uint(static_cast<std::uint64_t>(m.reason)).take();
  }
  Bytes operator()(const BusyMessage& m) {
    return begin(3, Kind::busy, m.tag).uint(m.retry_ms).take();
  }
  Bytes operator()(const CrecMessage& m) {
    begin(9, Kind::crec, m.tag).uint(to_value(m.chunk)).uint(m.size).bin(m.hash);
    return out_.bin(m.signer.bytes).bin(m.signature.bytes).bin(link_to_wire(m.link)).nil().take();
  }
  Bytes operator()(const GetMidstatesMessage& m) {
    return begin(2, Kind::get_midstates, m.tag).take();
  }
  Bytes operator()(const MidstatesMessage& m) {
    begin(8, Kind::midstates, m.tag).uint(m.size).uint(m.first).uint(m.total).bin(joined(m.part));
    return out_.bin(m.prover.bytes).bin(m.signature.bytes).take();
  }
  Bytes operator()(const CloseMessage& m) { return begin(2, Kind::close, m.tag).take(); }
  Bytes operator()(const VouchMessage& m) {
    return begin(4, Kind::vouch, m.tag).uint(to_value(m.chunk)).bin(m.list).take();
  }
  Bytes operator()(const FollowMessage& m) {
    return begin(3, Kind::follow, m.tag).uint(m.first).take();
  }
  Bytes operator()(const ReachedMessage& m) {
    begin(4, Kind::reached, m.tag).uint(m.first).bin(joined(m.part));
    return out_.take();
  }
  Bytes operator()(const WantRangesMessage& m) {
    begin(4, Kind::want_ranges, m.tag).boolean(m.is_in_order);
    if (!m.runs) return out_.nil().take();
    out_.array(2 * m.runs->size());
    for (const ChunkRun& run : *m.runs) out_.uint(run.first).uint(run.end);
    return out_.take();
  }
  Bytes operator()(const CastMessage& m) {
    return begin(4, Kind::cast, m.tag).uint(m.size).bin(m.upcoming.to_wire()).take();
  }
  Bytes operator()(const RetiredMessage& m) { return begin(2, Kind::hear, m.tag).take(); }
  Bytes operator()(const HeadMessage& m) {
    begin(7, Kind::head, m.tag).uint(m.size).bin(m.hash);
    return out_.bin(m.signer.bytes).bin(m.signature.bytes).array(0).take();
  }
  Bytes operator()(const NeedMessage& m) {
    begin(15, Kind::need, m.tag)
        .bin(m.need.to_wire())
        .bin(m.wanted.to_wire())
        .bin(m.expected.to_wire())
        .bin(m.importing.to_wire());
    out_.bin(m.overdue.to_wire()).bin(m.verified_only.to_wire()).uint(m.piece_cells);
    out_.uint(std::to_underlying(m.priority)).boolean(m.is_partial).boolean(m.is_in_order);
    return out_.boolean(m.can_fetch).boolean(m.is_listening).uint(m.accused).take();
  }
  Bytes operator()(const OfferMessage& m) {
    begin(6, Kind::offer, m.tag).uint(m.serial).bin(m.cells.to_wire()).array(3 * m.rarest.size());
    for (const OfferedPiece& piece : m.rarest) put_piece(piece.cells).uint(piece.generation);
    return out_.bin(m.verified.to_wire()).take();
  }
  Bytes operator()(const TakeMessage& m) {
    begin(8, Kind::take, m.tag).uint(m.serial);
    return put_piece(m.piece).boolean(m.is_full).bin(m.need.to_wire()).uint(m.load).take();
  }
  Bytes operator()(const WithdrawMessage& m) {
    begin(4, Kind::withdraw, m.tag);
    return put_piece(m.piece).take();
  }

 private:
  MsgWriter& put_piece(CellRun piece) { return out_.uint(piece.first).uint(piece.size()); }
  MsgWriter& begin(std::size_t size, Kind kind, const SwarmTag& tag) {
    return out_.array(size).uint(static_cast<std::uint64_t>(kind)).bin(tag.bytes);
  }
  void put_map(const std::optional<std::uint64_t>& size, const HaveMap& have) {
    if (size) {
      out_.uint(*size);
    } else {
      out_.nil();
    }
    if (have.all) {
      out_.boolean(true);
    } else if (have.chunks.none()) {
      out_.nil();
    } else {
      out_.bin(have.chunks.to_wire());
    }
  }
  MsgWriter out_;
};

ChunkIndex get_chunk(MsgReader& in) {
  return ChunkIndex{static_cast<std::uint32_t>(in.uint(limits::chunks_per_blob_max - 1))};
}

std::uint32_t get_u32(MsgReader& in, std::uint64_t max) {
  return static_cast<std::uint32_t>(in.uint(max));
}

std::optional<std::uint64_t> get_size(MsgReader& in) {
  if (in.next_is_nil()) return std::nullopt;
  return in.uint(limits::blob_bytes_max);
}

// nil: none; true: all; bin: a map of exactly the chunk count.
HaveMap get_map(MsgReader& in, const std::optional<std::uint64_t>& size) {
  HaveMap have;
  if (in.next_is_nil()) return have;
  if (!in.ok() || !size) {
    in.fail(BaseError::malformed);
    return have;
  }
  MsgReader probe = in;  // a boolean or a bin: the copy finds out without consuming
  have.all = probe.boolean();
  if (probe.ok()) {
    in = probe;
    if (!have.all) in.fail(BaseError::malformed);
    return have;
  }
  auto chunks = Bitfield::from_wire(in.bin(), BlobLayout(*size).chunk_count());
  if (!in.ok()) return have;
  if (!chunks) {
    in.fail(BaseError::malformed);
    return have;
  }
  have.chunks = std::move(*chunks);
  return have;
}

OpenMessage get_open(MsgReader& in, const SwarmTag& tag) {
  OpenMessage m{.tag = tag};
  const auto digest = Digest::from_wire(in.bin());
  m.origin = in.str();
  m.size = get_size(in);
  m.have = get_map(in, m.size);
  if (!digest || SwarmKey{*digest, m.origin}.tag() != tag) {
    in.fail(BaseError::malformed);
  } else {
    m.digest = *digest;
  }
  return m;
}

StateMessage get_state(MsgReader& in, const SwarmTag& tag) {
  StateMessage m{.tag = tag};
  m.size = get_size(in);
  m.have = get_map(in, m.size);
  return m;
}

HaveMessage get_have(MsgReader& in, const SwarmTag& tag) {
  HaveMessage m{.tag = tag};
  MsgReader list = in.array();
  if (list.ok() && list.remaining() == 0) in.fail(BaseError::malformed);
  while (list.ok() && list.remaining() > 0) m.chunks.push_back(get_chunk(list));
  in.merge(list);
  return m;
}

RequestMessage get_request(MsgReader& in, const SwarmTag& tag) {
  RequestMessage m{.tag = tag};
  m.chunk = get_chunk(in);
  m.offset = get_u32(in, limits::chunk_bytes_max - 1);
  m.length = get_u32(in, limits::wide_frame_bytes_max);
  m.crec_wanted = in.boolean();
  if (m.length == 0) in.fail(BaseError::malformed);
  return m;
}

RejectMessage get_reject(MsgReader& in, const SwarmTag& tag) {
  RejectMessage m{.tag = tag};
  if (!in.next_is_nil()) m.chunk = get_chunk(in);
  m.reason = static_cast<RejectReason>(in.uint(static_cast<std::uint64_t>(RejectReason::no_list)));
  return m;
}

CrecMessage get_crec(MsgReader& in, const SwarmTag& tag) {
  CrecMessage m{.tag = tag};
  m.chunk = get_chunk(in);
  m.size = in.uint(limits::blob_bytes_max);
  std::vector<ChunkHash> hashes = get_joined<ChunkHash>(in);
  m.signer.bytes = in.bin_array<32>();
  m.signature.bytes = in.bin_array<64>();
  const auto link = link_from_wire(in.bin());
  // The relay of older releases adds a list of hops, and sends the hashes of the blocks.
  const bool is_relayed = !in.next_is_nil();
  if (is_relayed) static_cast<void>(in.array());
  if (!in.ok()) return m;
  const BlobLayout layout(m.size);
  const bool is_last = to_value(m.chunk) + 1 == layout.chunk_count();
  if (link) m.link = *link;
  if (!link || (m.link && m.link->is_last != is_last) ||
      to_value(m.chunk) >= layout.chunk_count()) {
    in.fail(BaseError::malformed);
    return m;
  }
  const std::uint64_t count =
      is_relayed ? (layout.chunk_size(m.chunk) + block_bytes - 1) / block_bytes : 1;
  if (hashes.size() != count) {
    in.fail(BaseError::malformed);
    return m;
  }
  m.hash = is_relayed ? chunk_hash(hashes) : hashes.front();
  return m;
}

HeadMessage get_head(MsgReader& in, const SwarmTag& tag) {
  HeadMessage m{.tag = tag};
  m.size = in.uint(limits::blob_bytes_max);
  m.hash = in.bin_array<32>();
  m.signer.bytes = in.bin_array<32>();
  m.signature.bytes = in.bin_array<64>();
  static_cast<void>(in.array());  // the hops of older releases
  if (in.ok() && BlobLayout(m.size).chunk_count() == 1) in.fail(BaseError::malformed);
  return m;
}

WantRangesMessage get_want_ranges(MsgReader& in, const SwarmTag& tag) {
  const bool is_in_order = in.boolean();
  if (in.next_is_nil()) return {tag, std::nullopt, is_in_order};
  std::vector<ChunkRun> runs;
  MsgReader bounds = in.array();
  if (bounds.remaining() > 2 * WantRangesMessage::runs_max) bounds.fail(BaseError::limit_exceeded);
  while (bounds.ok() && bounds.remaining() > 0) {
    const ChunkRun run{get_u32(bounds, limits::chunks_per_blob_max),
                       get_u32(bounds, limits::chunks_per_blob_max)};
    if (run.first >= run.end || (!runs.empty() && run.first < runs.back().end))
      bounds.fail(BaseError::malformed);
    runs.push_back(run);
  }
  in.merge(bounds);
  return {tag, std::move(runs), is_in_order};
}

MidstatesMessage get_midstates(MsgReader& in, const SwarmTag& tag) {
  MidstatesMessage m{.tag = tag};
  m.size = in.uint(limits::blob_bytes_max);
  m.first = get_u32(in, limits::chunks_per_blob_max);
  m.total = get_u32(in, limits::chunks_per_blob_max);
  m.part = get_joined<Midstate>(in);
  m.prover.bytes = in.bin_array<32>();
  m.signature.bytes = in.bin_array<64>();
  if (!in.ok()) return m;
  if (m.first + m.part.size() > m.total || m.total + 1 != BlobLayout(m.size).chunk_count()) {
    in.fail(BaseError::malformed);
  }
  return m;
}

CellSet get_cells(MsgReader& in) {
  auto cells = CellSet::from_wire(in.bin());
  if (cells) return std::move(*cells);
  in.fail(BaseError::malformed);
  return {};
}

CellRun get_piece(MsgReader& in) {
  const Cell first = get_u32(in, cells_max - 1);
  return {first, first + get_u32(in, std::min(piece_cells_max, cells_max - first))};
}

NeedPriority get_priority(MsgReader& in) {
  return static_cast<NeedPriority>(in.uint(std::to_underlying(NeedPriority::prefetch)));
}

NeedMessage get_need(MsgReader& in, const SwarmTag& tag) {
  NeedMessage m{tag,
                get_cells(in),
                get_cells(in),
                get_cells(in),
                get_cells(in),
                get_cells(in),
                get_cells(in),
                get_u32(in, piece_cells_max),
                get_priority(in),
                in.boolean(),
                in.boolean(),
                in.boolean(),
                in.boolean(),
                get_u32(in, UINT32_MAX)};
  if (in.ok() && !std::has_single_bit(m.piece_cells)) in.fail(BaseError::malformed);
  return m;
}

OfferMessage get_offer(MsgReader& in, const SwarmTag& tag) {
  OfferMessage m{tag, get_u32(in, UINT32_MAX), get_cells(in), {}};
  MsgReader list = in.array();
  if (list.remaining() > 3 * OfferMessage::rarest_max) list.fail(BaseError::limit_exceeded);
  while (list.ok() && list.remaining() > 0)
    m.rarest.push_back({get_piece(list), static_cast<Generation>(list.uint(generation_max))});
  in.merge(list);
  m.verified = get_cells(in);
  return m;
}

SessionMessage get_message(Kind kind, MsgReader& in, const SwarmTag& tag) {
  switch (kind) {
    case Kind::open:
      return get_open(in, tag);
    case Kind::state:
      return get_state(in, tag);
    case Kind::have:
      return get_have(in, tag);
    case Kind::request:
      return get_request(in, tag);
    case Kind::cancel:
      return CancelMessage{tag, get_chunk(in)};
    case Kind::reject:
      return get_reject(in, tag);
    case Kind::busy:
      return BusyMessage{tag, get_u32(in, retry_ms_max)};
    case Kind::crec:
      return get_crec(in, tag);
    case Kind::get_midstates:
      return GetMidstatesMessage{tag};
    case Kind::midstates:
      return get_midstates(in, tag);
    case Kind::close:
      return CloseMessage{tag};
    case Kind::vouch: {
      const ChunkIndex chunk = get_chunk(in);
      return VouchMessage{tag, chunk, in.bin_array<32>()};
    }
    case Kind::relay:
    case Kind::relay_vouch:
    case Kind::hear:
    case Kind::lost:
      return RetiredMessage{tag};
    case Kind::head:
      return get_head(in, tag);
    case Kind::follow:
      return FollowMessage{tag, get_u32(in, limits::chunks_per_blob_max)};
    case Kind::reached: {
      const std::uint32_t first = get_u32(in, limits::chunks_per_blob_max - 1);
      return ReachedMessage{tag, first, get_joined<Midstate>(in)};
    }
    case Kind::want_ranges:
      return get_want_ranges(in, tag);
    case Kind::cast:
      return CastMessage{tag, in.uint(limits::blob_bytes_max), get_cells(in)};
    case Kind::need:
      return get_need(in, tag);
    case Kind::offer:
      return get_offer(in, tag);
    case Kind::take:
      return TakeMessage{tag,           get_u32(in, UINT32_MAX),
                         get_piece(in), in.boolean(),
                         get_cells(in), static_cast<std::uint8_t>(in.uint(TakeMessage::load_max))};
    case Kind::withdraw:
      return WithdrawMessage{tag, get_piece(in)};
  }
  in.fail(BaseError::malformed);
  return CloseMessage{tag};
}

}  // namespace

Bytes encode(const SessionMessage& message) { return std::visit(Encoder{}, message); }

Result<SessionMessage> decode_session_message(ByteView bytes) {
  if (bytes.size() > limits::control_frame_bytes_max) return BaseError::limit_exceeded;
  MsgReader in = MsgReader::parse(bytes, message_limits);
  const auto kind = static_cast<Kind>(in.uint(static_cast<std::uint64_t>(Kind::cast)));
  const SwarmTag tag{in.bin_array<16>()};
  if (!in.ok()) return in.error();
  SessionMessage message = get_message(kind, in, tag);
  if (!std::holds_alternative<RetiredMessage>(message) && !in.done()) return in.error();
  return message;
}

bool is_crec_message(ByteView bytes) {
  return bytes.size() > 1 && bytes[1] == static_cast<std::byte>(Kind::crec);
}

bool is_wide(const SessionMessage& message) {
  const auto* request = std::get_if<RequestMessage>(&message);
  return request != nullptr && request->length > block_bytes;
}

}  // namespace waggle::transfer
