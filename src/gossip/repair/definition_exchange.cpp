// Builds DEFINITION_PULL and DEFINITIONS messages within their size limits.
#include "gossip/repair/definition_exchange.hpp"

#include "base/limits.hpp"

#include <algorithm>
#include <utility>

namespace waggle::gossip {
namespace {

/// Approximate size of one definition in a reply, for the reply rate [bytes].
constexpr std::size_t definition_reply_bytes = 44;

std::vector<Definition> known_definitions(const ContentIndex& index, std::span<const Id64> ids) {
  std::vector<Definition> known;
  for (const Id64 id : ids) {
    if (const auto definition = index.definition(id)) known.push_back(*definition);
  }
  return known;
}

}  // namespace

void request_definitions(Outbox& outbox, const NodeId& peer, std::vector<Id64> ids) {
  if (ids.empty()) return;
  std::sort(ids.begin(), ids.end());
  ids.erase(std::unique(ids.begin(), ids.end()), ids.end());
  ids.resize(std::min(ids.size(), limits::definitions_per_message_max));
  outbox.reply(peer, encode(DefinitionPull{std::move(ids)}));
}

void request_definitions_bulk(Outbox& outbox, const NodeId& peer, std::span<const Id64> ids) {
  while (!ids.empty()) {
    const auto frame = ids.first(std::min(ids.size(), limits::definitions_per_frame_max));
    outbox.send_bulk(peer, encode_bulk(DefinitionPull{{frame.begin(), frame.end()}}));
    ids = ids.subspan(frame.size());
  }
}

void serve_definitions(TimePoint now, const ContentIndex& index, Outbox& outbox, const NodeId& peer,
                       const DefinitionPull& request) {
  if (!outbox.admit_reply(now, request.ids.size() * definition_reply_bytes)) return;
  outbox.reply(peer,
               pack_definitions(known_definitions(index, request.ids), outbox.message_bytes_max()));
}

void serve_definitions_bulk(const ContentIndex& index, Outbox& outbox, const NodeId& peer,
                            const DefinitionPull& request) {
  auto known = known_definitions(index, request.ids);
  if (!known.empty()) outbox.send_bulk(peer, encode_bulk(Definitions{std::move(known)}));
}

}  // namespace waggle::gossip
