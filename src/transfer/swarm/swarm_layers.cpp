// Connects each part of a swarm to the parts and services that it uses.
#include "transfer/swarm/swarm_layers.hpp"

#include <utility>

namespace waggle::transfer {

StateLayer::StateLayer(ExchangeContext& context, SwarmId id, SwarmKey key, TimePoint now)
    : work(context.prng),
      blob(context.node, context.out, id, std::move(key), now, work, context.complete),
      readers(context.node, blob, context.prng),
      candidates(context.node, blob, work, context.bans, context.board, context.prng),
      peers(context.node, blob, context.out, work, context.bans),
      peer_cells(context.node, blob, readers, peers, context.board, work),
      fetches(context.node, blob, context.routes),
      upstream(context.node, blob, context.origins, context.prng),
      held(blob, fetches, upstream, work, context.claims, context.routes, context.node,
           context.prng),
      assembler(blob, fetches, work, context.out, context.buffered_bytes),
      progress(context.node, blob, readers, fetches, assembler, now),
      arriving(context.node, blob, assembler),
      pause(blob, readers, candidates, progress, context.downlink, context.origin_link, context.out,
            context.node.config().tuning.precedence),
      prefetch(context.node, blob, readers, candidates, upstream, context.complete,
               context.origin_link) {}

ProofLayer::ProofLayer(ExchangeContext& context, StateLayer& state)
    : blame(context.node, state.blob, context.archive),
      list(context.node, state.blob, state.work, state.peers, state.progress, blame, context.bans,
           context.out),
      prover(context.node, state.blob, state.candidates, state.peers, list, context.tainted,
             context.out),
      verifier(context.node, state.blob, state.assembler, state.arriving, blame, list, prover,
               context.bans, context.out) {}

PieceLayer::PieceLayer(ExchangeContext& context, StateLayer& state, ProofLayer& proof)
    : sources(state.candidates, state.peers, state.peer_cells, state.assembler, state.progress,
              state.arriving, proof.blame, proof.list, context.node.tuning().sources),
      offers(context, state, proof) {}

OriginLayer::OriginLayer(ExchangeContext& context, StateLayer& state, PieceLayer& pieces)
    : requests(state.blob, state.peers, pieces.sources, state.fetches, state.upstream,
               state.assembler, state.arriving, context.origins.window(state.blob.server()),
               context.claims, context.leases, context.out, context.node.tuning().slices),
      extents(context.node, state.blob, state.work, state.readers, state.fetches, state.upstream,
              state.held, pieces.sources, requests, context.link),
      bypass(state.blob, state.readers, state.fetches, state.upstream, state.held, state.progress,
             pieces.sources, requests, context.out, context.node.tuning().bypass),
      slow_holders(state.blob, state.readers, state.candidates, state.upstream, pieces.sources,
                   requests, context.paces, context.node.tuning().slow_holders),
      demand(state.blob, state.readers, state.fetches, state.upstream, state.held, state.progress,
             pieces.sources, context.bans, context.origins, context.node.view(),
             context.node.tuning().extents),
      yield(state.blob, state.fetches, state.upstream, state.peer_cells, state.held, requests,
            state.work),
      link_probe(state.blob, state.readers, state.fetches, state.arriving, state.upstream,
                 pieces.sources, requests, context.link) {}

PullLayer::PullLayer(ExchangeContext& context, StateLayer& state, ProofLayer& proof,
                     PieceLayer& pieces)
    : haves(state.blob, state.peers, context.out, context.prng, context.node.tuning().haves),
      connector(context.node, state.blob, state.work, state.candidates, state.peers,
                state.assembler, proof.list, context.out),
      tracker(state.blob, state.work, state.candidates, state.peers, state.assembler,
              state.progress),
      selector(context.node, state.blob, state.readers, state.peers, state.fetches, state.assembler,
               state.arriving, pieces.offers, pieces.sources, context.prng),
      pulls(state.work, state.peers, state.assembler, state.progress, proof.list, selector),
      responses(context.node, state.blob, state.peers, state.assembler, state.progress, proof.list,
                proof.verifier, connector),
      server(context.node, state.blob, state.peers, proof.list, proof.prover, proof.verifier,
             context.out) {}

ControlLayer::ControlLayer(ExchangeContext& context, StateLayer& state, ProofLayer& proof,
                           PieceLayer& pieces, OriginLayer& origin, PullLayer& pull)
    : mismatches(state.blob, state.work, state.assembler, state.progress, proof.verifier,
                 context.out),
      lifecycle(state.blob, state.readers, state.peers, state.held, state.assembler, proof.verifier,
                origin.requests, pull.haves, pieces.offers),
      segment(state.blob, state.work, state.readers, state.peers, state.fetches, state.upstream,
              state.held, origin.requests.window(), lifecycle),
      proofs(context.node, state.blob, state.held, state.progress, proof.blame, proof.list,
             proof.prover, proof.verifier, lifecycle, context.tainted),
      intake(state.blob, state.held, state.assembler, state.progress, proof.verifier, pull.haves,
             pieces.offers, proofs, context.out),
      fetch_handler(state.blob, state.work, state.fetches, state.upstream, state.held,
                    state.progress, origin.requests, lifecycle, intake),
      failures(state.blob, state.readers, state.candidates, state.peers, state.peer_cells,
               state.fetches, state.held, state.upstream, state.assembler, state.progress,
               context.origins, context.node.tuning().give_up) {}

}  // namespace waggle::transfer
