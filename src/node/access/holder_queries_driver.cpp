// Questions and answers are single datagrams. Each round asks other holders, or the silent again.
#include "node/access/holder_queries_driver.hpp"

#include "base/io/async_driver.hpp"
#include "node/access/provenance_store_driver.hpp"
#include "node/core/core_loop_driver.hpp"

#include <algorithm>
#include <set>
#include <span>
#include <utility>

namespace waggle::node {
namespace {

constexpr unsigned query_rounds_max = 5;
constexpr std::size_t holders_per_round = 4;
/// Doubles with each round while no holder has answered.
constexpr Duration first_round_time = std::chrono::milliseconds(50);

}  // namespace

struct HolderQueries::Query {
  ProvenanceMessage question;
  boost::asio::steady_timer timer;  ///< canceled by each answer
  std::set<NodeId> answered{};
};

HolderQueries::HolderQueries(boost::asio::any_io_executor executor, CoreLoop& core,
                             ProvenanceStore& store)
    : executor_(std::move(executor)),
      core_(core),
      store_(store),
      prng_(core.distributor().self().prefix()) {
  core_.on_app(AppKind::provenance, [this](const NodeId& from, ByteView payload) {
    auto message = ProvenanceMessage::decode(payload);
    if (!message) return;
    if (message->kind == ProvenanceMessage::Kind::answer) return take_answer(from, *message);
    answer(from, *std::move(message));
  });
}

boost::asio::awaitable<void> HolderQueries::ask(Digest digest, std::string place_key,
                                                std::function<bool()> is_enough) {
  const auto query = std::make_shared<Query>(
      Query{{ProvenanceMessage::Kind::question, digest, std::move(place_key)},
            boost::asio::steady_timer(executor_)});
  const auto entry = queries_.emplace(digest, query);
  const auto is_over = [&] { return !query->answered.empty() && is_enough(); };
  for (unsigned round = 0; round < query_rounds_max && !is_over(); ++round) {
    const std::size_t before = query->answered.size();
    const std::size_t awaited = before + ask_next_holders(*query);
    query->timer.expires_after(first_round_time * (before == 0 ? 1U << round : 1U));
    while (query->answered.size() < awaited && !is_over() &&
           std::chrono::steady_clock::now() < query->timer.expiry())
      co_await query->timer.async_wait(no_throw);
  }
  queries_.erase(entry);
}

std::size_t HolderQueries::ask_next_holders(const Query& query) {
  std::vector<NodeId> holders = core_.distributor().holders_of(query.question.digest);
  std::erase_if(holders, [&](const NodeId& node) {
    const gossip::Member* member = core_.distributor().gossip().find(node);
    return member == nullptr || member->version_max < provenance_version ||
           query.answered.contains(node);
  });
  prng_.shuffle(std::span(holders));
  holders.resize(std::min(holders.size(), holders_per_round));
  for (const NodeId& holder : holders) send(holder, query.question);
  return holders.size();
}

void HolderQueries::answer(const NodeId& to, ProvenanceMessage question) {
  ProvenanceMessage reply = std::move(question);
  reply.kind = ProvenanceMessage::Kind::answer;
  reply.suppliers = store_.suppliers_to_tell(reply.digest);
  // If not all fit, those that decide the asker's read must.
  std::ranges::stable_partition(reply.suppliers, [&](const Supplier& supplier) {
    return supplier.audience != Audience::place || supplier.place.key() == reply.place_key;
  });
  send(to, reply);
}

void HolderQueries::take_answer(const NodeId& from, const ProvenanceMessage& answer) {
  const auto [first, end] = queries_.equal_range(answer.digest);
  if (first == end) return;
  for (const Supplier& supplier : answer.suppliers) store_.add_told(answer.digest, supplier);
  for (auto entry = first; entry != end; ++entry) {
    Query& query = *entry->second;
    if (query.question.place_key != answer.place_key) continue;
    query.answered.insert(from);
    query.timer.cancel();
  }
}

void HolderQueries::send(const NodeId& to, const ProvenanceMessage& message) {
  const std::size_t bytes_max = core_.distributor().gossip().app_payload_bytes_max();
  core_.send_app(to, AppKind::provenance, message.encode(bytes_max));
}

}  // namespace waggle::node
