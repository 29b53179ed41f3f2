// The parts of a swarm, in six layers. A part holds references only to parts that are declared
// before it, const where it only reads, and returns results to its caller. The layers do nothing
// but construct their parts; no part sees a layer, the ExchangeContext or the Swarm. What a part
// takes from the node returns in its destructor, or with a Tally::Share that it keeps.
#pragma once

#include "transfer/exchange_context.hpp"
#include "transfer/offers/swarm_offers.hpp"
#include "transfer/origin/claim_demand.hpp"
#include "transfer/origin/extent_fetcher.hpp"
#include "transfer/origin/fetch_handler.hpp"
#include "transfer/origin/fetch_table.hpp"
#include "transfer/origin/fetch_yield.hpp"
#include "transfer/origin/held_claims.hpp"
#include "transfer/origin/link_probe.hpp"
#include "transfer/origin/origin_requests.hpp"
#include "transfer/origin/reader_bypass.hpp"
#include "transfer/origin/segment_start.hpp"
#include "transfer/origin/slow_holders.hpp"
#include "transfer/origin/upstream_status.hpp"
#include "transfer/peers/candidate_set.hpp"
#include "transfer/peers/chunk_sources.hpp"
#include "transfer/peers/have_batcher.hpp"
#include "transfer/peers/peer_connector.hpp"
#include "transfer/peers/peer_set.hpp"
#include "transfer/peers/peer_tracker.hpp"
#include "transfer/precedence/layer_prefetch.hpp"
#include "transfer/precedence/prefetch_pause.hpp"
#include "transfer/pull/chunk_assembler.hpp"
#include "transfer/pull/chunk_selector.hpp"
#include "transfer/pull/pull_scheduler.hpp"
#include "transfer/pull/request_server.hpp"
#include "transfer/pull/response_handler.hpp"
#include "transfer/swarm/blob_lifecycle.hpp"
#include "transfer/swarm/blob_state.hpp"
#include "transfer/swarm/chunk_intake.hpp"
#include "transfer/swarm/failure_detector.hpp"
#include "transfer/swarm/pending_work.hpp"
#include "transfer/swarm/reader_set.hpp"
#include "transfer/swarm/transfer_progress.hpp"
#include "transfer/verify/blame_ledger.hpp"
#include "transfer/verify/blob_prover.hpp"
#include "transfer/verify/chunk_verifier.hpp"
#include "transfer/verify/head_attestation.hpp"
#include "transfer/verify/midstate_list.hpp"
#include "transfer/verify/mismatch_handler.hpp"
#include "transfer/verify/proof_supervisor.hpp"

namespace waggle::transfer {

/// The records that the higher layers share: blob, readers, peers, fetches and chunks under way.
struct StateLayer {
  StateLayer(ExchangeContext& context, SwarmId id, SwarmKey key, TimePoint now);

  PendingWork work;
  BlobState blob;
  ReaderSet readers;
  CandidateSet candidates;
  PeerSet peers;
  PeerCells peer_cells;
  FetchTable fetches;
  UpstreamStatus upstream;
  HeldClaims held;
  ChunkAssembler assembler;
  TransferProgress progress;
  ArrivingChunks arriving;
  PrefetchPause pause;
  LayerPrefetch prefetch;
};

/// Verification of chunks and of the whole blob, and blame.
struct ProofLayer {
  ProofLayer(ExchangeContext& context, StateLayer& state);

  BlameLedger blame;
  MidstateList list;
  BlobProver prover;
  ChunkVerifier verifier;
};

/// The pieces that peers offer and take, and what else they can supply.
struct PieceLayer {
  PieceLayer(ExchangeContext& context, StateLayer& state, ProofLayer& proof);

  ChunkSources sources;
  SwarmOffers offers;
};

/// Fetching from the origin.
struct OriginLayer {
  OriginLayer(ExchangeContext& context, StateLayer& state, PieceLayer& pieces);

  OriginRequests requests;
  ExtentFetcher extents;
  ReaderBypass bypass;
  SlowHolders slow_holders;
  ClaimDemand demand;
  FetchYield yield;
  LinkProbe link_probe;
};

/// Peers, and requests to and from them.
struct PullLayer {
  PullLayer(ExchangeContext& context, StateLayer& state, ProofLayer& proof, PieceLayer& pieces);

  HaveBatcher haves;
  PeerConnector connector;
  PeerTracker tracker;
  ChunkSelector selector;
  PullScheduler pulls;
  ResponseHandler responses;
  RequestServer server;
};

/// Handlers of the inputs whose effects reach across the lower layers.
struct ControlLayer {
  ControlLayer(ExchangeContext& context, StateLayer& state, ProofLayer& proof, PieceLayer& pieces,
               OriginLayer& origin, PullLayer& pull);

  MismatchHandler mismatches;
  BlobLifecycle lifecycle;
  SegmentStart segment;
  ProofSupervisor proofs;
  ChunkIntake intake;
  FetchHandler fetch_handler;
  FailureDetector failures;
};

}  // namespace waggle::transfer
