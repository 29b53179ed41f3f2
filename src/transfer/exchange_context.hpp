// The services that all swarms of a node share. The exchange owns them; swarm_layers.hpp hands each
// part of a swarm the ones that it needs.
#pragma once

#include "base/prng.hpp"
#include "transfer/claims/claims.hpp"
#include "transfer/exchange.hpp"
#include "transfer/links/link_keeper.hpp"
#include "transfer/multicast/multicast_group.hpp"
#include "transfer/offers/offer_sender.hpp"
#include "transfer/offers/take_window.hpp"
#include "transfer/origin/origin_ledger.hpp"
#include "transfer/origin/swarm_routes.hpp"
#include "transfer/output_queue.hpp"
#include "transfer/permits/leases.hpp"
#include "transfer/permits/peer_paces.hpp"
#include "transfer/precedence/origin_link.hpp"
#include "transfer/session/session_table.hpp"
#include "transfer/swarm/local_node.hpp"
#include "transfer/verify/blame_ledger.hpp"
#include "transfer/verify/peer_bans.hpp"
#include "transfer/verify/tainted.hpp"

#include <algorithm>
#include <cstdint>
#include <map>
#include "transfer/precedence/downlink.hpp"

namespace waggle::transfer {

/// Outlives every swarm. The constructor's references must outlive it.
struct ExchangeContext {
  ExchangeContext(const ExchangeConfig& config, const Identity& identity, ClusterView& view,
                  Claims& claims_core, Leases& chunk_leases, Prng generator)
      : node(config, identity, view),
        claims(claims_core),
        leases(chunk_leases),
        prng(generator),
        sessions(config.tuning.uplink),
        out(sessions, config.reports_sent_blocks),
        bans(config.tuning.swarm.bans),
        origins(config.tuning.swarm.give_up.origin_down_for, config.tuning.concurrency,
                std::max(1U, config.in_flight_per_host)) {}

  const LocalNode node;
  Claims& claims;
  Leases& leases;
  Prng prng;
  SessionTable sessions;
  OutputQueue out;
  PeerBans bans;
  OriginLedger origins;
  PeerPaces paces{origins, out};
  Downlink downlink{node.config().tuning.precedence, node.tuning().slow_holders};
  OriginLink origin_link{node, out};
  StatusBoard board{node, out};
  LinkKeeper link{node, board, out};
  OfferSender offers{node, board, out};
  TakeWindow takes;
  MulticastGroup group{out};
  SwarmRoutes routes;
  TaintedDigests tainted;
  DisputeArchive archive;
  std::map<Digest, std::uint64_t> complete;  ///< the blobs that this node can serve, with sizes
  Tally buffered_bytes;                      ///< of the chunks that all swarms have begun
};

}  // namespace waggle::transfer
