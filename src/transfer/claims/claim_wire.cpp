// msgpack codec of the claim messages: [kind, tag, fields...].
#include "transfer/claims/claim_wire.hpp"

#include "base/msg.hpp"

#include <algorithm>
#include <type_traits>
#include <utility>

namespace waggle::transfer {
namespace {

enum class ClaimKind : std::uint8_t {
  want = 1,
  claim = 2,
  confirm = 3,
  progress = 4,
  release = 5,
  unwant = 6,
  news = 7,
  grant = 8,
  vote = 9,
  permit_ask = 10,
  permit_answer = 11,
  permit_hold = 12,
};

constexpr MsgLimits claim_limits{.depth = 4, .elements = 64, .str_bytes = 0, .bin_bytes = 1024};
constexpr std::uint64_t extents_max =
    limits::blob_bytes_max / limits::extent_bytes + 2;  // the last are shorter

void put_size(MsgWriter& out, const std::optional<std::uint64_t>& size) {
  if (size) {
    out.uint(*size);
  } else {
    out.nil();
  }
}

std::optional<std::uint64_t> get_wanted_size(MsgReader& in) {
  if (in.next_is_nil()) return std::nullopt;
  return in.uint(limits::blob_bytes_max);
}

void put_claims(MsgWriter& out, const std::vector<ExtentClaim>& claims) {
  out.array(claims.size());
  for (const auto& claim : claims) out.array(2).uint(to_value(claim.extent)).uint(claim.attempt);
}

ExtentIndex get_extent(MsgReader& in) {
  return ExtentIndex{static_cast<std::uint32_t>(in.uint(extents_max))};
}

ExtentClaim get_claim(MsgReader& in) {
  ExtentClaim claim;
  claim.extent = get_extent(in);
  claim.attempt = static_cast<std::uint32_t>(in.uint(UINT32_MAX));
  return claim;
}

/// Reads an array of at most `count_max` arrays, each through `read`.
template <typename Item, typename Read>
std::vector<Item> get_items(MsgReader& in, Read read,
                            std::size_t count_max = claims_per_message_max) {
  std::vector<Item> items;
  MsgReader list = in.array();
  if (list.remaining() > count_max) list.fail(BaseError::limit_exceeded);
  while (list.ok() && list.remaining() > 0) {
    MsgReader entry = list.array();
    items.push_back(read(entry));
    if (!entry.done()) list.fail(entry.error());
  }
  in.merge(list);
  return items;
}

void put_nodes(MsgWriter& out, const std::vector<NodeId>& nodes) {
  Bytes joined;
  for (const auto& node : nodes) append(joined, node.bytes);
  out.bin(joined);
}

void put_names(MsgWriter& out, const std::vector<ShortName>& names) {
  Bytes joined(names.size() * sizeof(ShortName));
  for (std::size_t i = 0; i < names.size(); ++i)
    store_le(std::span(joined).subspan(i * sizeof(ShortName)), names[i]);
  out.bin(joined);
}

/// As many as lie joined in a bin, each through `read`.
template <typename Item, typename Read>
std::vector<Item> get_joined(MsgReader& in, std::size_t count_max, Read read) {
  const ByteView joined = in.bin();
  const std::size_t count = joined.size() / sizeof(Item);
  if (joined.size() % sizeof(Item) != 0) in.fail(BaseError::malformed);
  if (count > count_max) in.fail(BaseError::limit_exceeded);
  std::vector<Item> items;
  for (std::size_t i = 0; in.ok() && i < count; ++i)
    items.push_back(read(joined.subspan(i * sizeof(Item), sizeof(Item))));
  return items;
}

std::vector<ShortName> get_names(MsgReader& in, std::size_t count_max) {
  return get_joined<ShortName>(in, count_max, load_le<ShortName>);
}

std::vector<NodeId> get_nodes(MsgReader& in, std::size_t count_max) {
  return get_joined<NodeId>(in, count_max, [](ByteView id) {
    NodeId node;
    std::copy(id.begin(), id.end(), node.bytes.begin());
    return node;
  });
}

PermitId get_permit(MsgReader& in) {
  PermitId permit;
  permit.blob.bytes = in.bin_array<16>();
  permit.extent = get_extent(in);
  return permit;
}

void put_pauses(MsgWriter& out, const std::vector<HostPause>& pauses) {
  out.array(pauses.size());
  for (const auto& pause : pauses) {
    const auto left = std::chrono::duration_cast<std::chrono::milliseconds>(pause.remaining);
    out.array(2).uint(pause.credential).uint(static_cast<std::uint64_t>(left.count()));
  }
}

std::vector<HostPause> get_pauses(MsgReader& in) {
  constexpr std::uint64_t pause_ms_max = limits::upstream_pause_max / std::chrono::milliseconds(1);
  return get_items<HostPause>(
      in,
      [](MsgReader& entry) {
        const std::uint64_t credential = entry.uint();
        return HostPause{credential, std::chrono::milliseconds(entry.uint(pause_ms_max))};
      },
      pauses_per_message_max);
}

struct ClaimEncoder {
  MsgWriter out;
  const SwarmTag& tag;

  MsgWriter& head(ClaimKind kind, std::size_t fields) {
    return out.array(fields + 2).uint(static_cast<std::uint64_t>(kind)).bin(tag.bytes);
  }
  void operator()(const WantMessage& m) {
    head(ClaimKind::want, m.is_partial ? 10 : 9)
        .uint(m.request)
        .uint(m.incarnation)
        .uint(m.upstream_bytes);
    put_size(out, m.size);
    out.uint(m.done.first()).bin(m.done.bits().none() ? Bytes{} : m.done.bits().to_wire());
    put_claims(out, m.claims);
    out.uint(m.received).uint(m.banned);
    if (m.is_partial) out.boolean(true);
  }
  void operator()(const ClaimMessage& m) {
    const std::size_t flags = m.link_full ? 2 : std::size_t{m.logged_in};
    head(ClaimKind::claim, 5 + flags)
        .uint(m.request)
        .uint(m.incarnation)
        .uint(m.upstream_bytes)
        .uint(m.count);
    out.boolean(m.holders_failed);
    if (flags > 0) out.boolean(m.logged_in);
    if (flags > 1) out.boolean(m.link_full);
  }
  void operator()(const ConfirmMessage& m) {
    head(ClaimKind::confirm, 3).uint(m.request).uint(m.incarnation);
    put_claims(out, m.claims);
  }
  void operator()(const ProgressMessage& m) {
    head(ClaimKind::progress, 4).uint(m.incarnation);
    put_size(out, m.size);
    out.boolean(m.whole_stream).array(m.items.size());
    for (const auto& item : m.items) {
      out.array(3).uint(to_value(item.claim.extent)).uint(item.claim.attempt).uint(item.bytes);
    }
  }
  void operator()(const ReleaseMessage& m) {
    head(ClaimKind::release, 3)
        .uint(m.incarnation)
        .uint(static_cast<std::uint64_t>(m.reason))
        .array(m.extents.size());
    for (const ExtentIndex extent : m.extents) out.array(1).uint(to_value(extent));
  }
  void operator()(const UnwantMessage& m) {
    head(ClaimKind::unwant, 2).uint(m.incarnation).boolean(m.completed);
  }
  void operator()(const NewsMessage& m) {
    head(ClaimKind::news, m.partial > 0 ? 6 : 5).uint(m.request);
    put_size(out, m.size);
    put_names(out, m.wanters);
    put_nodes(out, m.holders);
    out.uint(m.slow);
    if (m.partial > 0) out.uint(m.partial);
  }
  void operator()(const GrantMessage& m) {
    head(ClaimKind::grant, 2).uint(m.request);
    put_claims(out, m.grants);
  }
  void operator()(const VoteMessage& m) {
    head(ClaimKind::vote, 2).uint(m.request).array(m.votes.size());
    for (const auto& vote : m.votes) {
      out.array(3).uint(to_value(vote.claim.extent)).uint(vote.claim.attempt).boolean(vote.yes);
    }
  }
  MsgWriter& permit(const PermitId& id) { return out.bin(id.blob.bytes).uint(to_value(id.extent)); }
  void operator()(const PermitAskMessage& m) {
    head(ClaimKind::permit_ask, 5).uint(m.request).uint(m.incarnation);
    permit(m.permit).boolean(m.reader_waits);
  }
  void operator()(const PermitAnswerMessage& m) {
    head(ClaimKind::permit_answer, 5).uint(m.request);
    permit(m.permit).boolean(m.granted);
    put_pauses(out, m.pauses);
  }
  void operator()(const PermitHoldMessage& m) {
    head(ClaimKind::permit_hold, 4).uint(m.incarnation).uint(m.serial).array(m.items.size());
    for (const auto& item : m.items) {
      out.array(4);
      permit(item.permit).uint(item.bytes).uint(static_cast<std::uint64_t>(item.state));
    }
    put_pauses(out, m.pauses);
  }
};

DoneWindow get_done(MsgReader& in) {
  const auto first = static_cast<std::uint32_t>(in.uint(extents_max));
  const ByteView bits = in.bin();
  if (bits.empty()) return {first, Bitfield(limits::claim_bitmap_bits)};
  auto field = Bitfield::from_wire(bits, limits::claim_bitmap_bits);
  if (!field) {
    in.fail(BaseError::malformed);
    return {};
  }
  return {first, *std::move(field)};
}

PermitHoldMessage get_hold(MsgReader& in) {
  using State = PermitHoldMessage::State;
  PermitHoldMessage m{in.uint(), in.uint(), {}, {}};
  m.items = get_items<PermitHoldMessage::Item>(in, [](MsgReader& entry) {
    PermitHoldMessage::Item item{get_permit(entry), entry.uint(limits::blob_bytes_max), {}};
    item.state = static_cast<State>(entry.uint(static_cast<std::uint64_t>(State::ended)));
    return item;
  });
  m.pauses = get_pauses(in);
  return m;
}

ClaimBody get_body(MsgReader& in, ClaimKind kind) {
  switch (kind) {
    case ClaimKind::permit_ask:
      return PermitAskMessage{in.uint(), in.uint(), get_permit(in), in.boolean()};
    case ClaimKind::permit_answer:
      return PermitAnswerMessage{in.uint(), get_permit(in), in.boolean(), get_pauses(in)};
    case ClaimKind::permit_hold:
      return get_hold(in);
    case ClaimKind::want: {
      WantMessage m{in.uint(), in.uint(), in.uint(), get_wanted_size(in), get_done(in), {}};
      m.claims = get_items<ExtentClaim>(in, get_claim);
      m.received = in.uint();
      m.banned = static_cast<ShortName>(in.uint(UINT32_MAX));
      m.is_partial = in.remaining() > 0 && in.boolean();
      return m;
    }
    case ClaimKind::claim:
      return ClaimMessage{in.uint(),
                          in.uint(),
                          in.uint(),
                          static_cast<std::uint32_t>(in.uint(claims_per_message_max)),
                          in.boolean(),
                          in.remaining() > 0 && in.boolean(),
                          in.remaining() > 0 && in.boolean()};
    case ClaimKind::confirm: {
      ConfirmMessage m{in.uint(), in.uint(), {}};
      m.claims = get_items<ExtentClaim>(in, get_claim);
      return m;
    }
    case ClaimKind::progress: {
      ProgressMessage m{in.uint(), get_wanted_size(in), in.boolean(), {}};
      m.items = get_items<ProgressMessage::Item>(in, [](MsgReader& entry) {
        const ExtentClaim claim = get_claim(entry);
        return ProgressMessage::Item{claim, entry.uint(limits::blob_bytes_max)};
      });
      return m;
    }
    case ClaimKind::release: {
      ReleaseMessage m;
      m.incarnation = in.uint();
      m.reason = static_cast<ReleaseMessage::Reason>(
          in.uint(static_cast<std::uint64_t>(ReleaseMessage::Reason::elsewhere)));
      m.extents = get_items<ExtentIndex>(in, get_extent);
      return m;
    }
    case ClaimKind::unwant:
      return UnwantMessage{in.uint(), in.boolean()};
    case ClaimKind::news: {
      NewsMessage m{in.uint(), get_wanted_size(in), get_names(in, news_wanters_max),
                    get_nodes(in, news_holders_max)};
      m.slow = static_cast<std::uint32_t>(in.uint(m.wanters.size()));
      if (in.remaining() > 0)
        m.partial = static_cast<std::uint32_t>(in.uint(m.wanters.size() - m.slow));
      return m;
    }
    case ClaimKind::grant: {
      GrantMessage m{in.uint(), {}};
      m.grants = get_items<ExtentClaim>(in, get_claim);
      return m;
    }
    case ClaimKind::vote: {
      VoteMessage m{in.uint(), {}};
      m.votes = get_items<VoteMessage::Vote>(in, [](MsgReader& entry) {
        const ExtentClaim claim = get_claim(entry);
        return VoteMessage::Vote{claim, entry.boolean()};
      });
      return m;
    }
  }
  in.fail(BaseError::unsupported);
  return UnwantMessage{};
}

}  // namespace

DoneWindow::DoneWindow(const Bitfield& extents)
    : first_(static_cast<std::uint32_t>(extents.run_length())) {
  for (auto i = extents.find(true, first_); i && *i < first_ + bits_.size();
       i = extents.find(true, *i + 1)) {
    bits_.set(*i - first_);
  }
}

bool DoneWindow::test(ExtentIndex extent) const {
  const std::uint32_t index = to_value(extent);
  if (index < first_) return true;
  return index - first_ < bits_.size() && bits_.test(index - first_);
}

void DoneWindow::set(ExtentIndex extent) {
  const std::uint32_t index = to_value(extent);
  if (index >= first_ && index - first_ < bits_.size()) bits_.set(index - first_);
}

Bytes encode_claim(const ClaimPacket& packet) {
  ClaimEncoder encoder{{}, packet.tag};
  std::visit(encoder, packet.body);
  return encoder.out.take();
}

Result<ClaimPacket> decode_claim(ByteView payload) {
  MsgReader in = MsgReader::parse(payload, claim_limits);
  const auto kind = static_cast<ClaimKind>(in.uint(UINT8_MAX));
  ClaimPacket packet;
  packet.tag.bytes = in.bin_array<16>();
  if (in.ok()) packet.body = get_body(in, kind);
  if (!in.done()) return in.error();
  return packet;
}

}  // namespace waggle::transfer
