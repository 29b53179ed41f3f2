// Requests and answers for definitions: the digest and size behind an announced id. The exchange
// has no state; repair rounds repeat requests that go unanswered.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "gossip/announce/announcement_wire.hpp"
#include "gossip/announce/outbox.hpp"
#include "gossip/index/content_index.hpp"

#include <span>
#include <vector>

namespace waggle::gossip {

/// Sends at most one datagram, for the lowest limits::definitions_per_message_max distinct ids.
/// Later repair rounds request the rest.
void request_definitions(Outbox& outbox, const NodeId& peer, std::vector<Id64> ids);
/// Requests all `ids`, in as many bulk frames as needed.
void request_definitions_bulk(Outbox& outbox, const NodeId& peer, std::span<const Id64> ids);

/// Answers a datagram with the definitions that `index` has, within the reply rate.
void serve_definitions(TimePoint now, const ContentIndex& index, Outbox& outbox, const NodeId& peer,
                       const DefinitionPull& request);
/// Answers a bulk frame with the definitions that `index` has.
void serve_definitions_bulk(const ContentIndex& index, Outbox& outbox, const NodeId& peer,
                            const DefinitionPull& request);

}  // namespace waggle::gossip
