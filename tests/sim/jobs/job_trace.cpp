// Fields are found by their names, so a new message appears in the trace without a change here.
#include "sim/jobs/job_trace.hpp"

#include "transfer/claims/claim_wire.hpp"
#include "transfer/links/node_status.hpp"
#include "transfer/permits/lease_wire.hpp"
#include "transfer/session/session_message.hpp"

#include <fmt/format.h>
#include <boost/core/demangle.hpp>

#include <typeinfo>

namespace waggle::sim {
namespace {

template <typename Item>
std::string describe_item(const Item& item) {
  std::string text = boost::core::demangle(typeid(Item).name());
  text.erase(0, text.rfind(':') + 1);
  const auto add = [&](const char* name, auto value) {
    text += fmt::format(" {}={}", name, static_cast<std::uint64_t>(value));
  };
  if constexpr (requires { item.tag; }) add("tag", item.tag.bytes[0]);
  if constexpr (requires { item.fetch; }) add("fetch", item.fetch);
  if constexpr (requires { ChunkIndex{item.chunk}; }) add("chunk", item.chunk);
  if constexpr (requires { item.offset; }) add("offset", item.offset);
  if constexpr (requires { item.length; }) add("length", item.length);
  if constexpr (requires { item.relayed; }) add("relayed", item.relayed);
  if constexpr (requires { item.wanters.size(); }) add("wanters", item.wanters.size());
  if constexpr (requires { static_cast<int>(item.reason); }) add("reason", item.reason);
  if constexpr (requires { ChunkIndex{item.chunks.front()}; }) {
    for (const ChunkIndex chunk : item.chunks) add("chunk", chunk);
  }
  if constexpr (requires { item.piece.first; }) add("first", item.piece.first);
  if constexpr (requires { item.piece.first; }) add("cells", item.piece.size());
  if constexpr (requires { item.is_full; }) add("full", item.is_full);
  if constexpr (requires { item.need; }) add("need", item.need.count());
  if constexpr (requires { item.overdue; }) add("overdue", item.overdue.count());
  if constexpr (requires { item.rarest; }) add("first", item.rarest.front().cells.first);
  if constexpr (requires { item.rarest; }) add("generation", item.rarest.front().generation);
  if constexpr (requires { item.grants; }) {
    for (const auto& grant : item.grants) add("extent", grant.extent);
  }
  return text;
}

template <typename... Items>
std::string describe_variant(const std::variant<Items...>& any) {
  return std::visit([](const auto& item) { return describe_item(item); }, any);
}

std::string describe_datagram(ByteView payload) {
  if (const auto claim = transfer::decode_claim(payload)) return describe_variant(claim->body);
  if (const auto lease = transfer::decode_lease(payload)) {
    return fmt::format("LeaseMessage kind={} chunks=[{},{})", static_cast<int>(lease->kind),
                       lease->run.first, lease->run.end);
  }
  if (const auto status = transfer::NodeStatus::decode(payload)) {
    return fmt::format("NodeStatus rate={} slow={}", status->rate, status->is_slow);
  }
  return fmt::format("Datagram bytes={}", payload.size());
}

}  // namespace

std::string describe_output(const transfer::ExchangeOutput& output) {
  if (const auto* claim = std::get_if<transfer::SendClaim>(&output))
    return describe_datagram(claim->payload);
  if (const auto* control = std::get_if<transfer::SendControl>(&output)) {
    if (const auto message = transfer::decode_session_message(control->message))
      return describe_variant(*message);
  }
  const bool is_routine = std::holds_alternative<transfer::VerifyChunk>(output) ||
                          std::holds_alternative<transfer::HashLink>(output);
  return is_routine ? std::string() : describe_variant(output);
}

}  // namespace waggle::sim
