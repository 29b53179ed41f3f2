// A node's pump, and the answers to its commands.
#include "sim/worlds/swarm_node.hpp"

#include "base/assert.hpp"
#include "base/crypto/sha256_lanes.hpp"
#include "transfer/links/link_test.hpp"

#include <algorithm>

namespace waggle::sim {
namespace {

using namespace std::chrono_literals;
using transfer::ChunkVerdict;

// As the drivers of a node with a fast disk and two free threads.
constexpr Duration open_time = 50us;
constexpr Duration commit_time = 5ms;
constexpr std::uint32_t sealed_overhead = 48;
/// Headers are left out here. A datagram in fragments has 1.026 of its bytes on an Ethernet, a TCP
/// stream 1.046.
constexpr double datagram_share = 1.026 / 1.046;
constexpr double paced_share = 0.99;  ///< of the uplink: transfer::LinkPace leaves others some room
constexpr auto block_bytes = static_cast<std::uint32_t>(limits::block_bytes);
constexpr auto cell_bytes = static_cast<std::uint32_t>(limits::cell_bytes);
constexpr Variant wrong_bytes = 1;  ///< of all that are corrupt the same

// As the Hub port.
constexpr std::uint64_t lazy_range_bytes_max = 16 * limits::MiB;

/// What a RecallBlocks takes back together; never 0.
std::uint64_t group_of(const SwarmTag& tag, ChunkIndex chunk) {
  return mix_seed(std::hash<SwarmTag>()(tag) + to_value(chunk)) | 1U;
}

bool has_wrong(const std::set<std::uint32_t>& frames, std::uint32_t offset, std::uint32_t length) {
  const auto first = frames.lower_bound(offset / cell_bytes);
  return first != frames.end() && *first * cell_bytes < offset + length;
}

transfer::ExchangeConfig exchange_config(const SwarmWorldConfig& config, NodeIndex index) {
  transfer::ExchangeConfig own;
  own.seed = mix_seed(config.seed * 1000 + index);
  own.relays = config.relays && !config.old_nodes.contains(index);
  own.mesh_members = config.mesh_members;
  own.zones_use_origin = config.zones_use_origin;
  own.hash_lanes = config.has_sha_instructions || index % 2 == 0 ? 1 : sha256_lanes_max;
  own.tuning = transfer::Tuning::for_memory(transfer::MemoryScale(config.memory_bytes));
  own.reports_sent_blocks = true;
  own.sends_status = true;
  own.link_rate = config.tests_links ? 0 : static_cast<std::uint64_t>(config.node.up);
  if (config.stated_rates.contains(index)) own.link_rate = config.stated_rates.at(index);
  return own;
}

}  // namespace

SwarmNode::SwarmNode(SwarmWorld& world, NodeIndex index)
    : world_(world),
      index_(index),
      prng_(mix_seed(world.config_.seed * 77 + index)),
      exchange_(exchange_config(world.config_, index), world.identities_[index], *this,
                world.now()) {
  exchange_.members_changed(now());
  if (world_.config_.group) {
    group_pipe_ = world_.links_.open(index_, world_.group_port());
    exchange_.group_opened(now());
  }
  pump();
}

SwarmNode::~SwarmNode() {
  for (auto& [id, fetch] : fetches_) close_fetch(fetch);
  if (group_pipe_) world_.links_.close(*group_pipe_);
}

TimePoint SwarmNode::now() const { return world_.now(); }

void SwarmNode::after_hashing(SwarmId swarm, Later apply) {
  const auto bytes = static_cast<double>(swarms_.at(swarm).layout().chunk_size(ChunkIndex{0}));
  hashing_until_.erase(hashing_until_.begin(), hashing_until_.upper_bound(now()));
  TimePoint begin = now();
  if (hashing_until_.size() >= world_.config_.hashing_jobs_max)
    begin = hashing_until_.extract(hashing_until_.begin()).value();
  const TimePoint end =
      *hashing_until_.insert(begin + from_seconds(bytes / world_.config_.hash_rate));
  after(end - now(), std::move(apply));
}

template <typename Input>
void SwarmNode::on_core(Input input) {
  if (world_.config_.input_cost > Duration())
    return after(std::max(Duration(), core_free_ - now()), std::move(input));
  input(*this);
  pump();
}

std::optional<SessionId> SwarmNode::session_with(NodeIndex peer) const {
  const auto found = by_peer_.find(peer);
  if (found == by_peer_.end()) return std::nullopt;
  return found->second;
}

// ---- what it sees of the cluster ----

std::span<const NodeId> SwarmNode::registrar_candidates() const { return world_.members_; }

bool SwarmNode::is_live(const NodeId& node) const {
  return std::binary_search(world_.members_.begin(), world_.members_.end(), node);
}

std::size_t SwarmNode::holders(const Digest& digest, std::span<NodeId> out) {
  const auto known = world_.holders_.find(digest);
  if (known == world_.holders_.end()) return 0;
  std::vector<NodeIndex> others = known->second;
  std::erase(others, index_);
  const std::size_t named = std::min(out.size(), others.size());
  for (std::size_t i = 0; i < named; ++i) {
    std::swap(others[i], others[i + prng_.below(others.size() - i)]);
    out[i] = world_.identities_[others[i]].node_id();
  }
  return others.size();
}

std::optional<std::uint64_t> SwarmNode::announced_size(const Digest& digest) const {
  const auto known = world_.holders_.find(digest);
  if (known == world_.holders_.end() || known->second.empty()) return std::nullopt;
  return world_.blobs_.at(digest).size;
}

std::uint64_t SwarmNode::zone(const NodeId& node) const {
  return world_.config_.zones.empty() ? 0 : world_.zones_[world_.indexes_.at(node)];
}

// ---- inputs ----

void SwarmNode::open(const Blob& blob, std::optional<BlobRange> range,
                     std::function<void(const SwarmRead&)> on_over) {
  SwarmRead& read = reads_.emplace_back();
  read.blob = blob;
  read.range = range.value_or(BlobRange{0, blob.size});
  read.position = read.range.begin;
  read.started = read.moved = now();
  read.on_over = std::move(on_over);
  if (proven_.contains(blob.digest)) return finish(read);

  const bool is_lazy = range && (range->size() <= lazy_range_bytes_max ||
                                 !ReadRuns::is_nearly_all(range->size(), blob.size));
  const bool is_segment = world_.stand_ins_.contains(blob.digest);
  transfer::SwarmKey key{blob.digest, "http://registry.test:5000"};
  if (is_segment && !announced_size(blob.digest))
    key = {world_.stand_ins_.at(blob.digest), exchange_.provisional_origin(key.origin)};
  const auto swarm =
      exchange_.open(now(), key, is_lazy || is_segment ? std::optional(blob.size) : std::nullopt);
  WAGGLE_ASSERT(swarm);
  swarms_[*swarm] = blob;
  read.swarm = *swarm;
  read.reader = ReaderId{next_reader_++};
  if (range) plan_range(read, is_lazy);
  if (is_segment) read.needs_proof = false;
  exchange_.set_read_ahead(*swarm,
                           is_segment ? transfer::ReadAhead::none : transfer::ReadAhead::frugal);
  if (range && !is_lazy) exchange_.expect_ranges(*swarm);
  exchange_.add_reader(now(), *swarm, read.reader, read.position, is_lazy,
                       read.is_sparse ? read.range.end : 0);
  if (world_.config_.prefetchers.contains(index_))
    exchange_.set_prefetch(*swarm, read.reader, true);
  pump();
  if (ready_.contains(*swarm)) reader_moves(*swarm);
}

void SwarmNode::hang_up(bool closes) {
  for (SwarmRead& read : reads_) {
    if (read.is_over()) continue;
    read.has_hung_up = true;
    report_over(read);
    exchange_.remove_reader(now(), read.swarm, read.reader);
    pump();
    if (closes) exchange_.close_unread(now(), read.blob.digest);
    pump();
  }
}

void SwarmNode::take(const Blob& blob) {
  if (proven_.insert(blob.digest).second) note_arrived(blob, {0, blob.size});
  exchange_.blob_available(now(), blob.digest, blob.size);
  pump();
}

void SwarmNode::session_opened(SessionId id, const Session& session) {
  dialling_.erase(session.peer);
  sessions_[id] = session;
  by_peer_[session.peer] = id;
  traffic_.sessions_max = std::max(traffic_.sessions_max, sessions_.size());
  const auto& narrow = world_.config_.narrow;
  const auto& old = world_.config_.old_nodes;
  exchange_.session_opened(now(), id, world_.identities_[session.peer].node_id(),
                           !narrow.contains(index_) && !narrow.contains(session.peer),
                           !old.contains(index_) && !old.contains(session.peer));
  pump();
}

void SwarmNode::session_closed(SessionId id) {
  const auto found = sessions_.find(id);
  if (found == sessions_.end()) return;
  world_.links_.close(found->second.pipe);
  by_peer_.erase(found->second.peer);
  sessions_.erase(found);
  exchange_.session_closed(now(), id);
  pump();
}

void SwarmNode::dial_failed(NodeIndex peer) {
  dialling_.erase(peer);
  exchange_.dial_failed(now(), world_.identities_[peer].node_id());
  pump();
}

void SwarmNode::members_changed(const NodeId& gone) {
  exchange_.members_changed(now());
  exchange_.member_gone(now(), gone);
  pump();
}

void SwarmNode::after(Duration delay, Later apply) {
  world_.events_.after(delay, [&world = world_, index = index_, apply = std::move(apply)] {
    if (world.nodes_[index] == nullptr) return;
    apply(*world.nodes_[index]);
    world.nodes_[index]->pump();
  });
}

void SwarmNode::pump() {
  if (pumping_) return;
  pumping_ = true;
  ++traffic_.inputs;
  core_free_ = std::max(core_free_, now()) + world_.config_.input_cost;
  while (auto output = exchange_.poll_output()) {
    if (world_.observer_) world_.observer_(index_, addressee(*output), *output);
    std::visit([this](const auto& item) { run(item); }, *output);
  }
  pumping_ = false;
  set_timer();
}

std::optional<NodeIndex> SwarmNode::addressee(const transfer::ExchangeOutput& output) const {
  if (const auto* claim = std::get_if<transfer::SendClaim>(&output))
    return world_.indexes_.at(claim->to);
  auto session = sessions_.end();
  if (const auto* control = std::get_if<transfer::SendControl>(&output))
    session = sessions_.find(control->session);
  if (const auto* block = std::get_if<transfer::SendBlock>(&output))
    session = sessions_.find(block->session);
  if (session == sessions_.end()) return std::nullopt;
  return session->second.peer;
}

// A wake-up that comes too early looks when the next one is due.
void SwarmNode::set_timer() {
  const auto due = exchange_.poll_timeout();
  if (!due || (timer_ && *timer_ <= *due)) return;
  timer_ = std::max(*due, now());
  world_.events_.at(*timer_, [&world = world_, index = index_, number = ++timer_number_] {
    SwarmNode* node = world.nodes_[index].get();
    if (node == nullptr || node->timer_number_ != number) return;
    node->timer_.reset();
    const auto is_due = node->exchange_.poll_timeout();
    if (is_due && *is_due <= world.now()) node->exchange_.handle_timeout(world.now());
    node->pump();
  });
}

// ---- sessions ----

void SwarmNode::run(const transfer::EnsureSession& dial) {
  const NodeIndex peer = world_.indexes_.at(dial.node);
  if (by_peer_.contains(peer) || !dialling_.insert(peer).second) return;
  world_.open_session(index_, peer);
}

void SwarmNode::heard(const NodeId& sender, const Bytes& message) {
  exchange_.handle_group(now(), sender, message);
  pump();
}

void SwarmNode::heard(const NodeId& sender, const transfer::BlockFrame& frame,
                      std::uint32_t wrong_blocks) {
  count_payload(world_.indexes_.at(sender), frame.length);
  if (exchange_.hears(now(), sender)) received(transfer::group_session, frame, wrong_blocks);
  pump();
}

// The uplink's part; what the switch then does is the world's.
void SwarmNode::send_to_group(std::uint32_t bytes, std::function<void(SwarmNode&)> arrived,
                              std::function<void()> taken) {
  bytes = static_cast<std::uint32_t>(datagram_share * bytes);
  group_free_ =
      std::max(group_free_, now()) + from_seconds(bytes / (paced_share * world_.config_.node.up));
  after(group_free_ - now(),
        [bytes, arrived = std::move(arrived), taken = std::move(taken)](SwarmNode& node) {
          node.world_.links_.send(*node.group_pipe_,
                                  {.bytes = bytes,
                                   .is_control = false,
                                   .arrived = [&world = node.world_, from = node.index_, bytes,
                                               arrived] { world.cast(from, bytes, arrived); },
                                   .taken = taken});
        });
}

void SwarmNode::run(const transfer::SendControl& send) {
  if (send.session == transfer::group_session) {
    const NodeId& sender = world_.identities_[index_].node_id();
    return send_to_group(
        static_cast<std::uint32_t>(send.message.size()) + sealed_overhead,
        [sender, message = send.message](SwarmNode& node) { node.heard(sender, message); });
  }
  const auto found = sessions_.find(send.session);
  if (found == sessions_.end()) return;
  ++traffic_.controls;
  traffic_.control_bytes += send.message.size() + sealed_overhead;
  const Session& session = found->second;
  world_.links_.send(
      session.pipe,
      {.bytes = static_cast<std::uint32_t>(send.message.size()) + sealed_overhead,
       .is_control = true,
       .arrived =
           [&world = world_, to = session.peer, id = session.peer_session, frame = send.message] {
             SwarmNode* peer = world.nodes_[to].get();
             if (peer == nullptr) return;
             peer->on_core([id, frame](SwarmNode& node) {
               if (node.sessions_.contains(id))
                 node.exchange_.handle_control(node.now(), id, frame);
             });
           },
       .taken = nullptr});
}

std::uint32_t SwarmNode::wrong_blocks_of(const transfer::SendBlock& send) const {
  if (world_.corrupt_.contains(index_)) return UINT32_MAX;
  if (!send.swarm || !send.source) return 0;
  const auto wrong = wrong_.find({*send.swarm, send.chunk, *send.source});
  std::uint32_t blocks = 0;
  for (std::uint32_t at = 0; wrong != wrong_.end() && at < send.length; at += block_bytes) {
    if (has_wrong(wrong->second, send.offset + at, std::min(block_bytes, send.length - at)))
      blocks |= 1U << (at / block_bytes);
  }
  return blocks;
}

void SwarmNode::count_payload(NodeIndex sender, std::uint32_t bytes) {
  traffic_.from_peers += bytes;
  if (world_.zones_[sender] != world_.zones_[index_]) traffic_.from_other_zones += bytes;
}

void SwarmNode::note_arrived(const Blob& blob, BlobRange range) {
  std::vector<bool>& frames = arrived_[blob.digest];
  frames.resize(blob.size / cell_bytes + 1);
  for (std::uint64_t at = range.begin / cell_bytes * cell_bytes; at < range.end; at += cell_bytes)
    frames.at(at / cell_bytes) = true;
}

void SwarmNode::received(SessionId session, const transfer::BlockFrame& frame,
                         std::uint32_t wrong_blocks) {
  traffic_.frame_bytes_max = std::max(traffic_.frame_bytes_max, frame.length);
  const auto place = exchange_.block_received(now(), session, frame);
  if (!place) return;
  const Blob& blob = swarms_.at(place->swarm);
  const std::uint64_t begin = blob.layout().chunk_offset(frame.chunk) + frame.offset;
  note_arrived(blob, {begin, begin + frame.length});
  if (world_.corrupt_.empty()) return;
  WrongFrames& wrong = wrong_[{place->swarm, frame.chunk, place->source}];
  for (std::uint32_t at = 0; at < frame.length; at += cell_bytes) {
    const std::uint32_t number = (frame.offset + at) / cell_bytes;
    const std::uint32_t bit = 1U << (at / block_bytes);
    const bool is_wrong = (wrong_blocks & bit) != 0;
    if (is_wrong) {
      wrong.insert(number);
    } else {
      wrong.erase(number);
    }
  }
}

void SwarmNode::run(const transfer::SendBlock& send) {
  const transfer::BlockFrame frame{send.tag, send.chunk, send.offset, send.length, send.relayed};
  if (send.session == transfer::group_session) {
    const NodeId& sender = world_.identities_[index_].node_id();
    return send_to_group(
        send.length + sealed_overhead,
        [sender, frame, wrong = wrong_blocks_of(send)](SwarmNode& node) {
          node.heard(sender, frame, wrong);
        },
        [&world = world_, from = index_, length = send.length] {
          SwarmNode* own = world.nodes_[from].get();
          if (own == nullptr) return;
          own->exchange_.piece_sent(world.now(), transfer::group_session, length);
          own->pump();
        });
  }
  const auto found = sessions_.find(send.session);
  if (found == sessions_.end()) return;
  ++(send.relayed ? traffic_.relayed_blocks : traffic_.blocks);
  const Session& session = found->second;
  world_.links_.send(
      session.pipe,
      {.bytes = send.length + sealed_overhead,
       .is_control = false,
       .group = send.relayed ? SwarmLinks::relayed_group : group_of(send.tag, send.chunk),
       .arrived =
           [&world = world_, from = index_, to = session.peer, id = session.peer_session, frame,
            wrong = wrong_blocks_of(send)] {
             SwarmNode* peer = world.nodes_[to].get();
             if (peer == nullptr) return;
             if (frame.tag != transfer::link_test_tag) peer->count_payload(from, frame.length);
             peer->on_core([id, frame, wrong](SwarmNode& node) {
               if (node.sessions_.contains(id)) node.received(id, frame, wrong);
             });
           },
       .taken =
           [&world = world_, from = index_, id = send.session, length = send.length,
            relayed = send.relayed] {
             SwarmNode* own = world.nodes_[from].get();
             if (own == nullptr || !own->sessions_.contains(id)) return;
             if (relayed) {
               own->exchange_.piece_sent(world.now(), id, length);
             } else {
               own->exchange_.block_sent(world.now(), id, length);
             }
             own->pump();
           }});
}

void SwarmNode::run(const transfer::RecallBlocks& recall) {
  const auto found = sessions_.find(recall.session);
  if (found == sessions_.end()) return;
  const std::uint64_t group = group_of(recall.tag, recall.chunk);
  std::size_t left = world_.links_.recall(found->second.pipe, group);
  for (; left > 0; --left) exchange_.block_sent(now(), recall.session);
}

void SwarmNode::run(const transfer::CloseSession& close) {
  world_.close_session(index_, close.session);
}

void SwarmNode::run(const transfer::SendClaim& send) {
  const NodeIndex to = world_.indexes_.at(send.to);
  if (world_.links_.is_stopped(index_) || world_.links_.is_stopped(to)) return;
  world_.events_.after(
      world_.config_.link.delay, [&world = world_, from = index_, to, payload = send.payload] {
        SwarmNode* peer = world.nodes_[to].get();
        if (peer == nullptr) return;
        peer->exchange_.handle_claim(world.now(), world.identities_[from].node_id(), payload);
        peer->pump();
      });
}

// ---- blobs ----

void SwarmNode::run(const transfer::CreateBlob& create) {
  after(open_time, [swarm = create.swarm](SwarmNode& node) {
    node.exchange_.blob_opened(node.now(), swarm, std::vector<transfer::StoredChunk>{});
  });
}

void SwarmNode::run(const transfer::VerifyChunk& verify) {
  after_hashing(verify.swarm, [verify](SwarmNode& node) {
    const Blob& blob = node.swarms_.at(verify.swarm);
    const BufferKey key{verify.swarm, verify.chunk, verify.source};
    const WrongFrames wrong = node.wrong_[key];
    BlockVariants variants;
    for (const std::uint32_t frame : wrong)
      variants.put(frame / (block_bytes / cell_bytes), wrong_bytes, false);
    const auto checked = check_chunk(verify, blob.digest, blob.layout(), variants);
    if (checked.verdict == ChunkVerdict::ok || verify.source != transfer::piece_source)
      node.wrong_.erase(key);
    node.exchange_.chunk_verified(node.now(), verify.swarm, verify.chunk, verify.source,
                                  checked.verdict, checked.blocks);
  });
}

void SwarmNode::run(const transfer::HashLink& hash) {
  after_hashing(hash.swarm, [hash](SwarmNode& node) {
    const Blob& blob = node.swarms_.at(hash.swarm);
    const transfer::LinkHash end =
        hash_link(blob.digest, blob.layout(), hash.chunk, true_bytes, hash.begin);
    node.exchange_.link_hashed(node.now(), hash.swarm, hash.chunk, end.end, end.digest);
    if (hash.count > 1)
      node.run({hash.swarm, ChunkIndex{to_value(hash.chunk) + 1}, *end.end, hash.count - 1});
  });
}

void SwarmNode::run(const transfer::CommitBlob& commit) {
  after(commit_time, [swarm = commit.swarm](SwarmNode& node) {
    node.exchange_.blob_committed(node.now(), swarm, true);
  });
}

void SwarmNode::run(const transfer::CloseBlob& close) { ready_.erase(close.swarm); }

void SwarmNode::run(const transfer::LoadMidstates& load) {
  after(open_time, [digest = load.digest](SwarmNode& node) {
    node.exchange_.midstates_loaded(node.now(), digest, node.world_.midstates(digest));
  });
}

void SwarmNode::run(const transfer::SwarmCommitted& committed) {
  const Blob blob{committed.digest, committed.size};
  after(Duration{0}, [blob](SwarmNode& node) { node.take(blob); });
  world_.events_.after(world_.config_.news, [&world = world_, index = index_, blob] {
    if (world.nodes_[index]) world.announced(index, blob);
  });
}

// ---- readers ----

void SwarmNode::plan_range(SwarmRead& read, bool is_lazy) {
  const std::uint64_t size = read.blob.size;
  const auto wait = tail_guards_[read.swarm].add(read.range.begin, read.range.end, size, is_lazy);
  read.needs_proof = wait != content::TailGuard::Wait::none ||
                     (!is_lazy && read.range.end + limits::held_tail_bytes > size);
  read.is_sparse = is_lazy && !read.needs_proof;
}

void SwarmNode::run(const transfer::ChunkReady& ready) {
  auto& chunks = ready_[ready.swarm];
  chunks.resize(swarms_.at(ready.swarm).layout().chunk_count());
  chunks[to_value(ready.chunk)] = true;
  if (ready.chunk == ChunkIndex{0}) first_bytes(ready.swarm);
  reader_moves(ready.swarm);
}

void SwarmNode::first_bytes(SwarmId swarm) {
  for (SwarmRead& read : reads_) {
    if (read.swarm == swarm && !read.first_bytes) read.first_bytes = now();
  }
}

void SwarmNode::reader_moves(SwarmId swarm) {
  const auto chunks = ready_.find(swarm);
  for (SwarmRead& read : reads_) {
    if (read.swarm != swarm || read.is_over()) continue;
    const BlobLayout layout = read.blob.layout();
    std::uint64_t position = read.position;
    while (position < read.range.end) {
      const ChunkIndex chunk = layout.chunk_at(position);
      if (!chunks->second[to_value(chunk)]) break;
      position = std::min(read.range.end, layout.chunk_offset(chunk) + layout.chunk_size(chunk));
    }
    if (position == read.position) continue;
    read.worst_gap = std::max(read.worst_gap, now() - read.moved);
    read.position = position;
    read.moved = now();
    if (position == read.range.end && !read.needs_proof) {
      finish(read);
      continue;
    }
    // A range that waits for the proof stays at its withheld end, not at the chunk after it.
    if (position == read.range.end && position < read.blob.size) --position;
    after(Duration{0}, [swarm, reader = read.reader, position](SwarmNode& node) {
      node.exchange_.move_reader(node.now(), swarm, reader, position);
    });
  }
}

void SwarmNode::finish(SwarmRead& read) {
  read.worst_gap = std::max(read.worst_gap, now() - read.moved);
  read.finished = now();
  const std::vector<bool>& frames = arrived_[read.blob.digest];
  std::uint64_t frame = read.range.begin / cell_bytes;
  while (frame < frames.size() && frames[frame]) ++frame;
  read.is_intact = frame * cell_bytes >= read.range.end;
  report_over(read);
  if (read.reader == ReaderId{}) return;  // served from the cache
  after(1ms, [swarm = read.swarm, reader = read.reader](SwarmNode& node) {
    node.exchange_.remove_reader(node.now(), swarm, reader);
  });
}

// The read counts as unfinished until its client has had the chance to send the next request.
void SwarmNode::report_over(const SwarmRead& read) {
  if (!read.on_over) {
    --world_.unfinished_;
    return;
  }
  world_.events_.after(Duration{0}, [&world = world_, read] {
    read.on_over(read);
    --world.unfinished_;
  });
}

void SwarmNode::run(const transfer::SwarmProven& proven) {
  proven_.insert(swarms_.at(proven.swarm).digest);
  for (SwarmRead& read : reads_) {
    if (read.swarm == proven.swarm && !read.is_over()) finish(read);
  }
}

void SwarmNode::run(const transfer::SwarmFailed& failed) {
  for (SwarmRead& read : reads_) {
    if (read.swarm != failed.swarm || read.is_over()) continue;
    read.error = failed.error;
    report_over(read);
  }
}

}  // namespace waggle::sim
