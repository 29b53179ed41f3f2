// The scheduler of one exchange, which pulls one blob and has another in its cache. Its peers send
// well-formed messages and frames of any content, and its driver tracks which bytes are where.
#include "../unit/identity_of.hpp"
#include "base/limits.hpp"
#include "target.hpp"
#include "transfer/exchange.hpp"
#include "transfer/offers/link_rates.hpp"
#include "transfer/offers/offer_sender.hpp"
#include "transfer/precedence/precedence_message.hpp"
#include "transfer/session/session_message.hpp"
#include "transfer/verify/proof.hpp"

#include <algorithm>
#include <array>
#include <deque>
#include <map>

namespace waggle::fuzz {
namespace {

using namespace waggle::transfer;
using namespace std::chrono_literals;

constexpr std::size_t steps_max = 256;
constexpr std::size_t outputs_max = 20'000;
constexpr unsigned peer_count = 4;
/// Six chunks, of which the last ends within its third cell.
constexpr std::uint64_t blob_size = 5 * 256 * limits::KiB + 40'000;

/// A step is one of these, a byte that selects the peer and the blob, and two arguments.
enum class Step : std::uint8_t {
  need,
  offer,
  take,
  withdraw,
  crec,
  head,
  cast,
  supply,
  deliver,
  frame,
  group_frames,
  chunk_message,
  swarm_message,
  session,
  verdict,
  fetch,
  drain,
  wait,
  read,
  count,
};

/// Node 0 is the exchange's own.
const Identity& identity(unsigned n) {
  using waggle::testing::identity_of;
  static const std::array all{identity_of(1), identity_of(2), identity_of(3), identity_of(4),
                              identity_of(5)};
  return all.at(n);
}

/// Mostly within the blob, and sometimes beyond its end.
CellRun run_of(unsigned first, unsigned size) { return {first % 96, first % 96 + size % 128}; }

struct View final : ClusterView {
  explicit View(unsigned setup) : has_zones((setup & 8U) != 0), has_old((setup & 16U) != 0) {}
  std::span<const NodeId> registrar_candidates() const override { return {&self, 1}; }
  bool is_live(const NodeId&) const override { return true; }
  std::size_t holders(const Digest&, std::span<NodeId>) override { return 0; }
  std::optional<std::uint64_t> announced_size(const Digest&) const override { return {}; }
  std::uint64_t zone(const NodeId& node) const override {
    return has_zones && node == identity(peer_count).node_id() ? 1 : 0;
  }
  bool index_ready() const override { return true; }
  bool has_relay_members() const override { return has_old; }

  NodeId self = identity(0).node_id();
  bool has_zones, has_old;
};

class World {
 public:
  explicit World(unsigned setup)
      : config_{.upstream_allowed = (setup & 1U) != 0,
                .relays = (setup & 6U) != 6,
                .reports_sent_blocks = true},
        view_(setup),
        exchange_(config_, identity(0), view_, now_) {
    exchange_.blob_available(now_, cached_.digest, blob_size);
    if ((setup & 32U) != 0) exchange_.group_opened(now_);
    read(0, 0);
    for (unsigned n = 1; n <= peer_count; ++n) connect(n, n % 2 == 0, !view_.has_old || n != 3);
  }

  void step(Input& input) {
    const auto kind = static_cast<Step>(input.byte() % static_cast<unsigned>(Step::count));
    const unsigned choice = input.byte();
    const unsigned a = input.byte();
    const unsigned b = input.byte();
    peer_ = 1 + choice % peer_count;
    key_ = choice / 4 % 8 == 7 ? &cached_ : &pulled_;
    flags_ = choice / 32;
    act(kind, a, b);
    pump();
    exchange_.check_invariants();
  }

 private:
  struct Link {
    SessionId session{};
    bool is_wide = false, has_offers = true;
    std::deque<OfferMessage> offers{};  ///< unanswered
    std::deque<BlockFrame> owed{};      ///< taken or requested
  };
  struct Fetch {
    bool has_head = false;
    std::uint64_t next = 0, end = 0, received = 0;
  };

  void act(Step kind, unsigned a, unsigned b) {
    const SwarmTag tag = key_->tag();
    const CellSet cells(run_of(a, b));
    switch (kind) {
      case Step::need:
        return need(cells, a ^ b);
      case Step::offer:
        return offer(cells, a + b / 4);
      case Step::take:
        return take(a, b);
      case Step::withdraw:
        return tell(WithdrawMessage{tag, run_of(a, 1 + b % piece_cells_max)});
      case Step::crec:
        return attest(ChunkIndex{a % layout_.chunk_count()}, false, b);
      case Step::head:
        return attest(ChunkIndex{0}, true, b);
      case Step::cast:
        return hear(CastMessage{tag, flags_ == 7 ? blob_size + 1 : blob_size, cells});
      case Step::supply:
        return supply(ChunkIndex{a % layout_.chunk_count()}, b);
      case Step::deliver:
        return deliver(a % 8 + 1);
      case Step::frame:
        return receive(flags_ == 7 ? group_session : link().session,
                       {tag, ChunkIndex{a % 8}, a / 8 * cell_bytes + (flags_ == 6 ? 1 : 0),
                        b % 2 == 0 ? (1 + b / 2 % 8) * cell_bytes : b, flags_ != 5});
      case Step::group_frames:
        return cast_cells(run_of(a, b % 32));
      case Step::chunk_message:
        return chunk_message(ChunkIndex{a % 7}, b);
      case Step::swarm_message:
        return swarm_message(a, b);
      case Step::session:
        return change_session(a);
      case Step::verdict:
        return answer(a);
      case Step::fetch:
        return fetch_goes_on(a, b);
      case Step::drain:
        return drain(a % 32 + 1);
      case Step::wait:
        now_ += a % 4 == 0 ? b * 8ms : b * 100us;
        return exchange_.handle_timeout(now_);
      default:
        return read(a, b);
    }
  }

  // The peers.

  Link& link() { return links_[peer_]; }
  Link* link_on(SessionId session) {
    for (auto& [n, each] : links_) {
      if (each.session == session) return &each;
    }
    return nullptr;
  }
  void tell(const SessionMessage& message) {
    exchange_.handle_control(now_, link().session, encode(message));
    pump();
  }
  void hear(const SessionMessage& message) {
    exchange_.handle_group(now_, identity(peer_).node_id(), encode(message));
    pump();
  }

  void connect(unsigned n, bool is_wide, bool has_offers) {
    peer_ = n;
    link() = {SessionId{++last_session_}, is_wide, has_offers};
    exchange_.session_opened(now_, link().session, identity(n).node_id(), is_wide, has_offers);
    pump();
    for (const SwarmKey* key : {&pulled_, &cached_})
      tell(OpenMessage{key->tag(), key->digest, key->origin, blob_size, {}});
  }
  void change_session(unsigned choice) {
    const SessionId old = std::exchange(link().session, SessionId{});
    exchange_.session_closed(now_, old);
    pump();
    if (choice % 8 == 0) exchange_.member_gone(now_, identity(peer_).node_id());
    pump();
    if (choice % 8 > 1) connect(peer_, choice % 2 == 0, choice % 8 != 7);
  }

  void need(const CellSet& cells, unsigned bits) {
    const auto cells_if = [&](unsigned bit) { return (bits & bit) != 0 ? cells : CellSet(); };
    tell(NeedMessage{key_->tag(), cells, cells, CellSet(run_of(bits, flags_ * 8)), cells_if(1),
                     cells_if(2), cells_if(4), std::min(1U << flags_, piece_cells_max),
                     static_cast<NeedPriority>(bits % 5 % 3), bits % 7 == 1, bits % 3 == 1,
                     (bits & 8U) != 0, (bits & 16U) != 0});
  }
  void offer(const CellSet& cells, unsigned rare) {
    tell(
        OfferMessage{key_->tag(),
                     rare,
                     cells,
                     {{run_of(rare, 1 + rare % 4), static_cast<Generation>(rare % generation_max)}},
                     flags_ % 2 == 1 ? cells : CellSet()});
  }
  /// Mostly answers the oldest offer with the piece that it names.
  void take(unsigned a, unsigned b) {
    TakeMessage message{key_->tag(), a, run_of(a, b % (piece_cells_max + 1)), flags_ == 6,
                        CellSet(run_of(0, b))};
    if (!link().offers.empty() && flags_ != 7) {
      const OfferMessage oldest = link().offers.front();
      link().offers.pop_front();
      message.tag = oldest.tag;
      message.serial = oldest.serial;
      if (flags_ < 5) message.piece = oldest.rarest.front().cells;
      if (flags_ == 6) message.piece = {};
    }
    message.need.remove(message.piece);
    tell(message);
  }
  void attest(ChunkIndex chunk, bool is_head, unsigned choice) {
    std::optional<LinkProof> link_proof;
    if (!is_head && choice / 4 % 2 == 1)
      link_proof = {{}, {}, to_value(chunk) + 1 == layout_.chunk_count()};
    Crec crec =
        Crec::make(identity(1 + choice % peer_count),
                   {config_.cluster_name, key_->origin, key_->digest, blob_size, chunk, is_head},
                   chunk_hash(blocks_of(chunk, choice / 8 % 4 == 3)), link_proof);
    if (choice >= 248) crec.signature = {};
    SessionMessage message = CrecMessage{key_->tag(), chunk,          blob_size, crec.hash,
                                         crec.signer, crec.signature, crec.link};
    if (is_head)
      message = HeadMessage{key_->tag(), blob_size, crec.hash, crec.signer, crec.signature};
    return flags_ == 6 ? hear(message) : tell(message);
  }
  /// Offers and sends a chunk for as long as pieces are taken.
  void supply(ChunkIndex chunk, unsigned attestation) {
    const CellRun cells = cells_of(layout_, chunk);
    for (Cell cell = cells.first; cell < cells.end; ++cell) {
      offer(CellSet(cells), cell);
      if (link().owed.empty()) break;
      deliver(1);
    }
    attest(chunk, false, attestation);
  }
  void deliver(unsigned count) {
    for (; count > 0 && !link().owed.empty(); --count) {
      const BlockFrame frame = link().owed.front();
      link().owed.pop_front();
      receive(link().session, frame);
    }
  }
  [[nodiscard]] BlockFrame frame_for(const SwarmTag& tag, CellRun piece) const {
    const SendBlock block = frame_of({}, tag, {}, layout_, piece);
    return {tag, block.chunk, block.offset, block.length, true};
  }
  void cast_cells(CellRun cells) {
    for (Cell cell = cells.first; cell < std::min(cells.end, all_cells_.end); ++cell)
      receive(group_session, frame_for(key_->tag(), {cell, cell + 1}));
  }
  void receive(SessionId session, const BlockFrame& frame) {
    if (const auto place = exchange_.block_received(now_, session, frame)) {
      const CellRun cells = cells_in(frame.chunk, frame.offset, frame.length);
      CellSet& buffer = buffers_[{frame.chunk, place->source}];
      buffer.add(cells);
    }
    pump();
  }
  void chunk_message(ChunkIndex chunk, unsigned choice) {
    const SwarmTag tag = key_->tag();
    if (choice % 8 < 5) return tell(HaveMessage{tag, {chunk}});
    if (choice % 8 == 5) return tell(RejectMessage{tag, chunk, RejectReason::not_found});
    tell(RequestMessage{tag, chunk, choice / 8 % 4 * block_bytes, block_bytes, choice % 8 == 6});
  }
  void swarm_message(unsigned choice, unsigned value) {
    const SwarmTag tag = key_->tag();
    const NodeId node = identity(peer_).node_id();
    const std::vector<Midstate> list(layout_.chunk_count() - 1);
    switch (choice % 6) {
      case 0:
        return tell(CloseMessage{tag});
      case 1:
        return tell(OpenMessage{tag, key_->digest, key_->origin, blob_size, {value % 2 == 0, {}}});
      case 2:
        return tell(StateMessage{tag, blob_size, {value % 2 == 0, {}}});
      case 3:
        return exchange_.handle_claim(now_, node, PrecedenceMessage{}.encode());
      case 4:
        return tell(RetiredMessage{tag});
      default:
        const auto signature = ListSignature::make(identity(peer_), config_.cluster_name,
                                                   key_->digest, blob_size, list);
        return tell(MidstatesMessage{tag, blob_size, 0, layout_.chunk_count() - 1, list,
                                     signature.prover, signature.signature});
    }
  }

  /// A reader of the whole blob or of a range comes, or the last one leaves.
  void read(unsigned choice, unsigned place) {
    if (choice % 2 == 1) return exchange_.remove_reader(now_, swarm_, ReaderId{last_reader_--});
    if (is_committed_) return;
    swarm_ = exchange_.open(now_, pulled_, blob_size).value();
    pump();
    const bool is_range = choice % 4 == 2;
    const std::uint64_t offset = is_range ? place * 4096 : 0;
    exchange_.add_reader(now_, swarm_, ReaderId{++last_reader_}, offset, is_range,
                         is_range ? offset + 100'000 : 0);
    pump();
  }

  // The driver.

  [[nodiscard]] std::vector<ChunkHash> blocks_of(ChunkIndex chunk, bool is_wrong) const {
    std::vector<ChunkHash> blocks((layout_.chunk_size(chunk) + block_bytes - 1) / block_bytes);
    if (is_wrong) blocks.front().front() = std::byte{1};
    return blocks;
  }
  [[nodiscard]] CellRun cells_in(ChunkIndex chunk, std::uint32_t offset,
                                 std::uint32_t length) const {
    expect(to_value(chunk) < layout_.chunk_count() && length > 0 &&
               std::uint64_t{offset} + length <= layout_.chunk_size(chunk),
           "a frame lies within a chunk");
    const Cell first = cells_of(layout_, chunk).first;
    return {first + offset / cell_bytes, first + (offset + length + cell_bytes - 1) / cell_bytes};
  }

  void pump() {
    std::size_t outputs = 0;
    while (auto output = exchange_.poll_output()) {
      expect(++outputs <= outputs_max, "one input has a bounded outcome");
      std::visit([&](const auto& item) { note(item); }, *output);
    }
  }
  void note(const SendControl& send) {
    const auto message = decode_session_message(send.message);
    expect(message.has_value(), "what is sent decodes");
    if (send.session == group_session) return;
    Link* to = link_on(send.session);
    expect(to != nullptr, "messages go to sessions that are up");
    expect(to->has_offers || !std::holds_alternative<NeedMessage>(*message),
           "old peers get no NEED");
    if (const auto* offered = std::get_if<OfferMessage>(&*message)) to->offers.push_back(*offered);
    if (const auto* asked = std::get_if<RequestMessage>(&*message))
      to->owed.push_back({asked->tag, asked->chunk, asked->offset, asked->length});
    const auto* taken = std::get_if<TakeMessage>(&*message);
    if (taken == nullptr || taken->piece.empty()) return;
    expect(taken->piece.end <= all_cells_.end, "a taken piece lies within the blob");
    expect(!stored_.overlaps(taken->piece), "what is stored is not taken");
    to->owed.push_back(frame_for(taken->tag, taken->piece));
  }
  void note(const SendBlock& block) {
    const CellRun cells = cells_in(block.chunk, block.offset, block.length);
    const Link* to = link_on(block.session);
    expect(to != nullptr || block.session == group_session, "frames go to sessions that are up");
    expect(cells.size() <= (to == nullptr ? 1 : frame_cells_max(to->is_wide)), "a frame fits");
    expect(config_.relays || !block.source, "a node that does not relay sends only from its store");
    const CellSet& place = block.source ? buffers_[{block.chunk, *block.source}] : stored_;
    expect(block.digest == cached_.digest || place.contains(cells), "what is sent is here");
    unsent_.push_back(block);
  }
  void note(const VerifyChunk& verify) {
    const CellSet buffer = std::exchange(buffers_[{verify.chunk, verify.source}], {});
    expect(buffer == CellSet(cells_of(layout_, verify.chunk)), "only whole chunks are verified");
    pending_.emplace_back(verify);
  }
  void note(const DropBuffer& drop) { buffers_.erase({drop.chunk, drop.source}); }
  void note(const HeadReady&) {
    expect(buffers_[{ChunkIndex{0}, piece_source}].contains(0), "the head is in its buffer");
  }
  void note(const ChunkReady& ready) {
    expect(stored_.contains(cells_of(layout_, ready.chunk)), "readers get only stored chunks");
  }
  void note(const StartFetch& start) {
    fetches_[start.fetch] = {false, start.offset, std::min(start.offset + start.length, blob_size)};
  }
  void note(const CloseBlob&) {
    if (!is_committed_) stored_ = {};
    buffers_.clear();
    std::erase_if(pending_, [](const ExchangeOutput& command) {
      return !std::holds_alternative<CancelFetch>(command);
    });
  }
  void note(const CreateBlob& create) { pending_.emplace_front(create); }
  void note(const CancelFetch& cancel) {
    if (fetches_.erase(cancel.fetch) > 0) pending_.emplace_back(cancel);
  }
  void note(const HashLink& hash) { pending_.emplace_back(hash); }
  void note(const CommitBlob& commit) { pending_.emplace_back(commit); }
  void note(const auto&) {}

  /// Carries out the oldest command.
  void answer(unsigned outcome) {
    if (pending_.empty()) return;
    const ExchangeOutput command = std::move(pending_.front());
    pending_.pop_front();
    if (const auto* create = std::get_if<CreateBlob>(&command)) {
      exchange_.blob_opened(now_, create->swarm, std::vector<StoredChunk>());
    } else if (const auto* verify = std::get_if<VerifyChunk>(&command)) {
      ChunkVerdict verdict = outcome % 4 == 3 ? ChunkVerdict::mismatch : ChunkVerdict::ok;
      const auto* proof = std::get_if<CrecProof>(&verify->proof);
      if (outcome % 16 == 2 && proof != nullptr && proof->link)
        verdict = ChunkVerdict::contradiction;
      if (verdict == ChunkVerdict::ok) stored_.add(cells_of(layout_, verify->chunk));
      exchange_.chunk_verified(now_, verify->swarm, verify->chunk, verify->source, verdict,
                               blocks_of(verify->chunk, verdict != ChunkVerdict::ok));
    } else if (const auto* hash = std::get_if<HashLink>(&command)) {
      if (hash->count > 1)
        pending_.emplace_front(
            HashLink{hash->swarm, ChunkIndex{to_value(hash->chunk) + 1}, {}, hash->count - 1});
      const bool is_last = to_value(hash->chunk) + 1 == layout_.chunk_count();
      const Digest digest = outcome % 4 == 3 ? cached_.digest : pulled_.digest;
      exchange_.link_hashed(now_, hash->swarm, hash->chunk,
                            is_last ? std::nullopt : std::optional(Midstate{}),
                            is_last ? std::optional(digest) : std::nullopt);
    } else if (const auto* commit = std::get_if<CommitBlob>(&command)) {
      is_committed_ = true;
      exchange_.blob_committed(now_, commit->swarm, true);
    } else if (const auto* cancel = std::get_if<CancelFetch>(&command)) {
      exchange_.fetch_ended(now_, cancel->fetch, {FetchEnd::Kind::canceled, {}});
    }
  }

  /// A fetch gets its head or more bytes, or ends.
  void fetch_goes_on(unsigned choice, unsigned cells) {
    if (fetches_.empty()) return;
    const auto entry = std::next(fetches_.begin(), static_cast<long>(choice % fetches_.size()));
    const FetchId id = entry->first;
    Fetch& fetch = entry->second;
    if (fetch.next >= fetch.end || choice >= 248) {
      const auto kind = fetch.next >= fetch.end ? FetchEnd::Kind::complete : FetchEnd::Kind::failed;
      fetches_.erase(entry);
      return exchange_.fetch_ended(now_, id, {kind, {}});
    }
    if (!std::exchange(fetch.has_head, true))
      return exchange_.fetch_head(now_, id, {206, blob_size});
    if (!pending_.empty() && std::holds_alternative<CreateBlob>(pending_.front())) return;
    const ChunkIndex chunk = layout_.chunk_at(fetch.next);
    const std::uint64_t before = fetch.next - layout_.chunk_offset(chunk);
    const auto filled = static_cast<std::uint32_t>(
        std::min<std::uint64_t>(before + (1 + cells % 32) * cell_bytes, layout_.chunk_size(chunk)));
    fetch.next += filled - before;
    fetch.received += filled - before;
    buffers_[{chunk, fetch_source}].add(cells_in(chunk, 0, filled));
    exchange_.fetch_progress(now_, id, fetch.received);
    pump();
    if (chunk == ChunkIndex{0}) exchange_.head_hashed(now_, id, {});
    pump();
    exchange_.fetch_bytes(now_, id, chunk, filled);
    pump();
    if (filled < layout_.chunk_size(chunk) || !fetches_.contains(id)) return;
    stored_.add(cells_of(layout_, chunk));
    buffers_.erase({chunk, fetch_source});
    exchange_.fetch_chunk(now_, id, chunk, blocks_of(chunk, false), ChunkVerdict::ok);
  }

  void drain(unsigned count) {
    for (; count > 0 && !unsent_.empty(); --count) {
      const SendBlock block = unsent_.front();
      unsent_.pop_front();
      if (block.relayed) {
        exchange_.piece_sent(now_, block.session, block.length);
      } else {
        exchange_.block_sent(now_, block.session, block.length);
      }
      pump();
    }
  }

  const SwarmKey pulled_{sha256_of(as_bytes("pulled")), "https://r:443"};
  const SwarmKey cached_{sha256_of(as_bytes("cached")), "https://r:443"};
  const BlobLayout layout_{blob_size};
  const CellRun all_cells_ = cells_of(layout_, 0, layout_.chunk_count());
  const ExchangeConfig config_;
  TimePoint now_{1000s};
  View view_;
  Exchange exchange_;
  SwarmId swarm_{};
  std::uint64_t last_session_ = 0, last_reader_ = 0;
  bool is_committed_ = false;
  std::map<unsigned, Link> links_;
  std::deque<ExchangeOutput> pending_;
  std::deque<SendBlock> unsent_;
  std::map<FetchId, Fetch> fetches_;
  CellSet stored_;
  std::map<std::pair<ChunkIndex, SessionId>, CellSet> buffers_;
  // Of the present step.
  unsigned peer_ = 1, flags_ = 0;
  const SwarmKey* key_ = &pulled_;
};

void run(ByteView bytes) {
  Input input(bytes);
  World world(input.byte());
  for (std::size_t step = 0; step < steps_max && !input.empty(); ++step) world.step(input);
}

struct Story {
  explicit Story(std::uint8_t setup) : bytes{std::byte{setup}} { add(Step::verdict); }
  Story& add(Step step, unsigned choice = 0, unsigned a = 0, unsigned b = 0) {
    for (const unsigned value : {static_cast<unsigned>(step), choice, a, b})
      bytes.push_back(static_cast<std::byte>(value));
    return *this;
  }
  Bytes bytes;
};

std::vector<Bytes> seeds() {
  using enum Step;
  constexpr unsigned of_cached = 28;
  constexpr unsigned on_group = 6 * 32;
  constexpr unsigned verified = 32;
  Story relayed(0);
  relayed.add(head).add(need, 1, 0, 96).add(need, 2 + of_cached, 0, 96);
  for (unsigned chunk = 0; chunk < 6; ++chunk) {
    relayed.add(supply, 0, chunk).add(take, 1, 0, 96).add(take, 2, 0, 96).add(drain, 0, 8);
    relayed.add(verdict).add(verdict).add(wait, 0, 1, 10);
  }
  relayed.add(verdict).add(verdict).add(need, 1, 0, 96).add(take, 1).add(session, 1, 2);
  Story wrong(0);
  wrong.add(supply).add(verdict, 0, 3).add(supply, 1 + verified).add(verdict, 0, 3);
  wrong.add(chunk_message, 3).add(crec, 3).add(deliver, 3, 7).add(verdict);
  wrong.add(offer, 3, 16, 16).add(withdraw, 3, 16, 8).add(offer, 3, 16, 16).add(wait, 0, 0, 100);
  Story caster(33);
  caster.add(wait, 0, 0, 20).add(need, 0, 0, 80).add(need, 1, 0, 80);
  for (int i = 0; i < 8; ++i)
    caster.add(fetch, 0, 0, 15)
        .add(drain, 0, 31)
        .add(wait, 0, 0, 8)
        .add(take, 0, 0, 96)
        .add(verdict);
  Story listener(32);
  listener.add(cast, 0, 0, 96).add(head, on_group).add(group_frames, 0, 0, 14).add(crec, on_group);
  listener.add(group_frames, 0, 15, 9).add(wait, 0, 0, 100).add(supply, 1).add(verdict);
  Story old_peer(16);
  old_peer.add(chunk_message, 2).add(wait, 0, 0, 20).add(crec, 2).add(deliver, 2, 7).add(verdict);
  old_peer.add(swarm_message, 2, 4).add(frame, 2, 1).add(chunk_message, 2, 0, 6).add(drain);
  return {relayed.bytes, wrong.bytes, caster.bytes, listener.bytes, old_peer.bytes};
}

const Target target("offers", &run, &seeds);

}  // namespace
}  // namespace waggle::fuzz
