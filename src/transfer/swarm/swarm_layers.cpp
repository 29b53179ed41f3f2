// Connects each part of a swarm to the parts and services that it uses.
#include "transfer/swarm/swarm_layers.hpp"

#include <utility>

namespace waggle::transfer {

StateLayer::StateLayer(ExchangeContext& context, SwarmId id, SwarmKey key, TimePoint now)
    : work(context.prng),
      blob(context.node, context.out, id, std::move(key), now, work, context.complete),
      readers(context.node, blob, context.prng),
      candidates(context.node, blob, work, context.bans, context.board, context.out, context.prng),
      peers(context.node, blob, context.out, work, context.bans),
      fetches(context.node, blob, context.routes),
      upstream(context.node, blob, context.origins, context.prng),
      held(blob, fetches, upstream, work, context.claims, context.routes, context.node,
           context.prng),
      assembler(blob, fetches, work, context.out, context.buffered_bytes),
      progress(context.node, blob, readers, fetches, assembler, now),
      arriving(context.node, blob, assembler),
      relays(context.node, blob, arriving, context.out, context.prng),
      pause(blob, readers, candidates, peers, assembler.downloads(), progress, context.downlink,
            context.uplink, context.origin_link, context.out,
            context.node.config().tuning.precedence),
      prefetch(context.node, blob, readers, candidates, upstream, context.complete,
               context.origin_link),
      suppliers(blob, candidates, peers, progress, context.waves) {}

ProofLayer::ProofLayer(ExchangeContext& context, StateLayer& state)
    : blame(context.node, state.blob, context.archive),
      evidence(state.relays, context.bans, blame),
      list(context.node, state.blob, state.work, state.peers, state.progress, blame, context.bans,
           context.out),
      prover(context.node, state.blob, state.candidates, state.peers, list, context.tainted,
             context.out),
      verifier(context.node, state.blob, state.assembler, state.relays, blame, evidence, list,
               prover, context.bans, context.out) {}

RelayLayer::RelayLayer(ExchangeContext& context, StateLayer& state, ProofLayer& proof)
    : multicast(context.node, state.blob, state.candidates, state.relays, context.group,
                context.bans, context.out, state.readers),
      timer(context.node, state.blob, state.readers, state.candidates, state.peers, state.progress,
            state.relays, proof.verifier),
      relief(context.node, state.blob, state.candidates, state.peers, state.progress, timer,
             context.sessions),
      border(context.node, state.blob, state.candidates, state.peers, state.upstream,
             state.progress, timer, context.zone_probe),
      sources(state.candidates, state.peers, state.assembler, state.progress, state.arriving,
              proof.blame, proof.list, multicast, timer, relief, border,
              context.node.tuning().sources),
      topology(context.node, state.blob, state.candidates, multicast, context.bans, context.out,
               context.prng),
      head(context.node, state.blob, state.relays, proof.verifier, topology, context.bans,
           context.out),
      vouches(state.blob, state.progress, proof.verifier, context.out),
      forwarder(state.blob, state.readers, state.candidates, state.peers, state.relays,
                proof.verifier, multicast, topology, head, vouches, context.out),
      multicast_receiver(state.blob, state.readers, state.peers, state.fetches, state.relays, timer,
                         sources, context.group, context.out, context.node.tuning().multicast),
      seeding(context.node, state.blob, state.readers, state.candidates, state.peers,
              proof.verifier, timer),
      repairs(context.node, state.peers, state.relays, proof.list, timer, sources,
              multicast_receiver, seeding, context.out, context.prng),
      stripes(state.blob, state.progress, state.relays, proof.verifier, timer, head, forwarder,
              repairs, context.bans, context.out) {}

OriginLayer::OriginLayer(ExchangeContext& context, StateLayer& state, RelayLayer& relay)
    : requests(state.blob, state.peers, relay.sources, state.fetches, state.upstream,
               state.assembler, state.arriving, context.origins.window(state.blob.server()),
               context.claims, context.leases, context.out, context.node.tuning().slices),
      extents(context.node, state.blob, state.work, state.readers, state.fetches, state.upstream,
              state.held, relay.multicast, relay.sources, requests),
      bypass(state.blob, state.readers, state.fetches, state.upstream, state.held, state.progress,
             relay.sources, requests, context.out, context.node.tuning().bypass),
      slow_holders(state.blob, state.readers, state.candidates, state.upstream, relay.sources,
                   requests, context.paces, context.node.tuning().slow_holders),
      probe(context.node, state.blob, state.candidates, state.fetches, state.held, state.progress,
            relay.multicast, requests),
      demand(state.blob, state.readers, state.fetches, state.upstream, state.held, state.progress,
             relay.sources, context.bans, context.origins, context.node.tuning().extents),
      publisher(state.blob, state.candidates, state.fetches, state.held, state.progress,
                state.relays, relay.sources, relay.topology, relay.forwarder, probe),
      handover(state.blob, state.readers, state.candidates, state.upstream, state.held, requests,
               state.progress, context.waves) {}

PullLayer::PullLayer(ExchangeContext& context, StateLayer& state, ProofLayer& proof,
                     RelayLayer& relay)
    : ranges(context.node, state.blob, state.readers, state.candidates, context.out),
      haves(state.blob, state.peers, state.relays, proof.verifier, context.out, context.prng,
            context.node.tuning().haves),
      blocks(state.blob, state.peers, state.progress, state.relays, proof.list, context.out,
             context.node.tuning().seeding),
      connector(context.node, state.blob, state.work, state.candidates, state.peers, state.fetches,
                state.assembler, proof.list, blocks, context.out),
      tracker(state.blob, state.work, state.candidates, state.peers, state.fetches, state.assembler,
              state.progress, state.relays, relay.timer, haves),
      striper(context.node, state.blob, state.readers, state.peers, state.assembler, state.progress,
              state.relays, relay.topology, relay.seeding, blocks, context.leases, state.work,
              context.prng),
      gatherer(context.node, state.blob, state.readers, state.candidates, state.peers,
               state.assembler, state.relays, relay.timer, relay.sources, blocks),
      selector(context.node, state.blob, state.readers, state.peers, state.fetches, state.assembler,
               state.arriving, relay.timer, relay.sources, context.prng),
      pulls(state.work, state.peers, state.assembler, state.progress, proof.list, relay.seeding,
            relay.repairs, striper, gatherer, selector, relay.border),
      responses(context.node, state.blob, state.peers, state.assembler, state.progress,
                state.relays, proof.list, proof.verifier, blocks, connector),
      server(context.node, state.blob, state.candidates, state.peers, state.fetches, state.relays,
             proof.list, proof.prover, proof.verifier, context.bans, context.out) {}

ControlLayer::ControlLayer(ExchangeContext& context, StateLayer& state, ProofLayer& proof,
                           RelayLayer& relay, OriginLayer& origin, PullLayer& pull)
    : relay_handler(state.blob, state.candidates, state.fetches, state.relays, proof.verifier,
                    relay.timer, relay.topology, relay.forwarder, relay.multicast_receiver,
                    origin.probe),
      supervisor(state.blob, state.fetches, state.relays, proof.verifier, relay.timer,
                 relay.sources, relay.vouches, relay.forwarder, relay.repairs, context.out),
      mismatches(state.blob, state.work, state.assembler, state.progress, proof.evidence,
                 proof.verifier, relay.repairs, pull.tracker, supervisor, context.out),
      lifecycle(state.blob, state.readers, state.peers, state.held, state.assembler, proof.verifier,
                origin.requests, pull.haves, pull.blocks, supervisor),
      segment(state.blob, state.work, state.readers, state.peers, state.fetches, state.upstream,
              state.held, origin.requests.window(), lifecycle),
      proofs(context.node, state.blob, state.held, state.progress, proof.blame, proof.list,
             proof.prover, proof.verifier, lifecycle, context.tainted),
      intake(state.blob, state.held, state.assembler, state.progress, proof.verifier,
             origin.publisher, pull.haves, supervisor, proofs, context.out),
      fetch_handler(state.blob, state.work, state.fetches, state.upstream, state.held,
                    state.progress, origin.requests, origin.probe, lifecycle, intake),
      failures(state.blob, state.readers, state.candidates, state.peers, state.fetches, state.held,
               state.upstream, state.assembler, state.progress, context.origins,
               context.node.tuning().give_up) {}

}  // namespace waggle::transfer
