// The rig's helpers go through the parts' own inputs, so its state is one that a swarm can reach.
#include "unit/transfer/swarm_rig.hpp"

#include "base/crypto/sha256.hpp"

#include <algorithm>
#include <utility>

namespace waggle::transfer::testing {
namespace {

FixedView view_with_members(std::size_t members) {
  FixedView view;
  for (std::size_t n = 1; n <= members; ++n) view.members.push_back(SwarmRig::node(n));
  std::ranges::sort(view.members);
  return view;
}

}  // namespace

SwarmRig::SwarmRig(const RigSetup& setup)
    : config(setup.config),
      key{sha256_of(as_bytes("content")), "https://origin:443"},
      view(view_with_members(setup.members)),
      claims({.self = self.node_id()}),
      leases(
          self.node_id(), [this](const Digest&) { return self.node_id(); },
          [](const NodeId&, const Bytes&) {}),
      context(config, self, view, claims, leases, Prng(1)),
      state(context, SwarmId{1}, key, now),
      proof(context, state),
      pieces(context, state, proof),
      origin(context, state, pieces),
      pull(context, state, proof, pieces),
      control(context, state, proof, pieces, origin, pull) {
  if (!setup.size) return;
  control.lifecycle.hint_size(now, *setup.size);
  state.blob.file_answered(true);
  clear_outputs();
}

std::vector<ChunkHash> SwarmRig::blocks(std::uint8_t variant) {
  std::vector<ChunkHash> hashes(4);
  for (std::size_t i = 0; i < hashes.size(); ++i) {
    hashes[i][0] = static_cast<std::byte>(i + 1);
    hashes[i][1] = std::byte{variant};
  }
  return hashes;
}

void SwarmRig::add_wanter(std::uint64_t n) {
  if (context.sessions.find(SessionId{n}) == nullptr)
    context.sessions.add(now, SessionId{n}, node(n));
  state.candidates.add(node(n), false);
}

const SwarmPeer& SwarmRig::add_peer(std::uint64_t n, const std::vector<std::uint32_t>& chunks) {
  Bitfield have(state.blob.layout().chunk_count());
  for (const std::uint32_t chunk : chunks) have.set(chunk);
  return open_from(n, {false, have});
}

const SwarmPeer& SwarmRig::add_seeder(std::uint64_t n) { return open_from(n, {true, {}}); }

const SwarmPeer& SwarmRig::open_from(std::uint64_t n, const HaveMap& have) {
  add_wanter(n);
  const OpenMessage open{tag, key.digest, key.origin, state.blob.size(), have};
  const SwarmPeer& peer = *pull.connector.on_open(now, SessionId{n}, node(n), open);
  pull.tracker.replace_state(now, peer, open.size, have);
  pull.tracker.count(peer);
  return peer;
}

void SwarmRig::measure(std::uint64_t n, std::uint64_t bytes, Duration time) {
  state.peers.delivered(now + time, SessionId{n}, node(n), bytes, now);
}

void SwarmRig::add_reader(std::uint32_t chunk, bool lazy) {
  if (lazy) origin.requests.note_lazy_reader(false);
  state.readers.add(now, ReaderId{state.readers.all().size() + 1},
                    std::uint64_t{chunk} * chunk_bytes, lazy, 0);
}

void SwarmRig::store(std::uint32_t chunk) {
  proof.verifier.add_fetched(ChunkIndex{chunk}, blocks(), std::nullopt);
  state.blob.add_chunk(ChunkIndex{chunk}, ChunkSource::upstream);
  state.assembler.refresh(ChunkIndex{chunk});
}

MidstatesMessage SwarmRig::list_from(std::uint64_t n, std::uint8_t variant) const {
  Sha256 hash;
  hash.update(Bytes(64, std::byte{variant}));
  const std::vector<Midstate> states(state.blob.layout().chunk_count() - 1, hash.midstate());
  const std::uint64_t size = *state.blob.size();
  const auto signature =
      ListSignature::make(identity_of(n), config.cluster_name, key.digest, size, states);
  return {tag,
          size,
          0,
          static_cast<std::uint32_t>(states.size()),
          states,
          signature.prover,
          signature.signature};
}

void SwarmRig::adopt_list(std::uint64_t n) {
  proof.list.request(now, *state.peers.find(node(n)));
  control.proofs.on_midstates(now, SessionId{n}, node(n), list_from(n));
}

CrecMessage SwarmRig::crec_from(std::uint64_t n, std::uint32_t chunk) const {
  const Crec crec =
      Crec::make(identity_of(n), proof.verifier.subject(ChunkIndex{chunk}), chunk_hash(blocks()));
  return {tag, ChunkIndex{chunk}, *state.blob.size(), crec.hash, crec.signer, crec.signature};
}

void SwarmRig::make_pull_only(std::uint32_t chunk) {
  state.arriving.failed(ChunkIndex{chunk}, ArrivingChunks::Retry::whole);
}

Download& SwarmRig::download_from(std::uint64_t n, std::uint32_t chunk) {
  Download& download =
      state.assembler.start(now, SessionId{n}, node(n), ChunkIndex{chunk}, now + 1s);
  while (download.next_block < download.received.size()) {
    const std::uint32_t offset = download.next_block++ * block_bytes;
    state.assembler.add_block(SessionId{n}, ChunkIndex{chunk}, offset, block_bytes);
  }
  return download;
}

FetchId SwarmRig::fetch(std::uint32_t first, std::uint32_t end) {
  state.held.own(ExtentIndex{0});
  origin.requests.start(now, FetchKind::claimed, ExtentIndex{0}, {first, end});
  return state.fetches.all().rbegin()->first;
}

void SwarmRig::clear_outputs() {
  while (context.out.poll()) {
  }
}

std::vector<SessionMessage> SwarmRig::messages_to(std::optional<std::uint64_t> n) const {
  std::vector<SessionMessage> messages;
  for (const SendControl& control_message : emitted<SendControl>()) {
    if (!n || control_message.session == SessionId{*n})
      messages.push_back(decode_session_message(control_message.message).value());
  }
  return messages;
}

}  // namespace waggle::transfer::testing
