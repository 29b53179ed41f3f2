// The reader's node decides, and says so in the swarm's scope. Holders check that scope, because a
// protected copy can appear while a swarm is running.
#include "node/access/access_gate_driver.hpp"

#include "base/io/async_driver.hpp"
#include "content/origin_driver.hpp"
#include "http/callback_gate_driver.hpp"
#include "mirror/access_driver.hpp"
#include "node/core/core_loop_driver.hpp"
#include "transfer/swarm/scope.hpp"

#include <algorithm>
#include <utility>
#include <vector>

namespace waggle::node {
namespace {

namespace asio = boost::asio;

constexpr std::string_view approved_scope = "approved";
/// Keeps callers of other ports out of the Hub port's swarms, which have no scope.
constexpr std::string_view open_scope = "open";
/// Keeps callers who merely name a place apart from those whom it has approved.
constexpr std::string_view unapproved_suffix = ":open";

constexpr std::size_t supplier_questions_max = 6;
/// Enough for a login at a distant registry. The caller's own place delivers after that.
constexpr Duration supplier_wait_max = std::chrono::seconds(2);

std::string scoped(const std::string& server, std::string_view scope) {
  return std::string(server).append(transfer::scope_separator).append(scope);
}

std::string isolated_origin(const content::BlobRef& blob, const std::string& server) {
  return scoped(server, transfer::place_scope_prefix)
      .append(blob.origin->supply().place.key())
      .append(blob.is_approved ? "" : unapproved_suffix);
}

}  // namespace

AccessGate::AccessGate(const asio::any_io_executor& executor, CoreLoop& core,
                       ProvenanceStore& store, mirror::AccessDriver& registries)
    : executor_(executor),
      core_(core),
      store_(store),
      registries_(registries),
      holders_(executor, core, store) {
  core_.distributor().set_offer_test(
      [this](const Digest& digest, std::string_view origin) { return offers(digest, origin); });
}

AccessGate::~AccessGate() { core_.distributor().set_offer_test({}); }

Grant AccessGate::decide(const content::BlobRef& blob) const {
  // No caller chose this digest: a node computed it from what the place delivered under a name.
  if (!blob.origin->is_server()) return Grant::approved;
  const content::AccessPolicy& policy = store_.policy();
  const bool is_challenged = policy.challenges(blob.policy.protocol);
  if (is_challenged && !blob.is_approved) return Grant::refused;
  const Provenance& record = store_.of(blob.digest);
  if (record.is_open(policy)) return is_challenged ? Grant::approved : Grant::open;
  if (record.empty())
    return is_challenged || core_.distributor().known_size(blob.digest) ? Grant::isolated
                                                                        : Grant::open;
  if (!blob.is_approved) return Grant::isolated;
  const content::Place place = blob.origin->supply().place;
  if (!record.admits(place, policy)) return Grant::isolated;
  // A caller's credential is no part of a URL's place, and may have selected something else.
  if (place.protocol == content::Protocol::overlaybd && blob.size &&
      core_.distributor().known_size(blob.digest).value_or(*blob.size) != *blob.size)
    return Grant::refused;
  return !is_challenged && record.is_open_at(place.server, policy) &&
                 place.protocol == content::Protocol::huggingface
             ? Grant::open
             : Grant::approved;
}

bool AccessGate::should_inquire(const content::BlobRef& blob, Grant grant,
                                const std::optional<mirror::RangeSpec>& range) const {
  if (grant == Grant::isolated)
    return core_.distributor().known_size(blob.digest) && !is_isolated_swarm_running(blob);
  if (grant != Grant::open || (blob.policy.kind != content::ReadKind::size && !range) ||
      core_.inventory().size_here(blob.digest) || !store_.of(blob.digest).empty())
    return false;
  // The index answers these reads, so no holder could refuse them.
  const auto size = core_.distributor().known_size(blob.digest);
  return size && (blob.policy.kind == content::ReadKind::size ||
                  (range && !mirror::resolve_range(*range, *size)));
}

void AccessGate::inquire(content::BlobRef blob, std::function<void(Grant)> done) {
  spawn(executor_, run_inquiry(std::move(blob), std::move(done)));
}

asio::awaitable<void> AccessGate::run_inquiry(content::BlobRef blob,
                                              std::function<void(Grant)> done) {
  const auto deadline = std::chrono::steady_clock::now() + supplier_wait_max;
  bool is_approved = co_await ask_suppliers(blob, deadline);
  if (!is_approved) {
    const std::function<bool()> is_decided = [&] { return decide(blob) != Grant::isolated; };
    std::string place_key = blob.origin->supply().place.key();
    co_await holders_.ask(blob.digest, std::move(place_key), is_decided);
    if (!is_decided()) is_approved = co_await ask_suppliers(blob, deadline);
  }
  done(is_approved ? Grant::approved : decide(blob));
}

asio::awaitable<bool> AccessGate::ask_suppliers(content::BlobRef blob,
                                                std::chrono::steady_clock::time_point deadline) {
  const content::Place own = blob.origin->supply().place;
  std::vector<Supplier> suppliers = store_.of(blob.digest).suppliers();
  // The newest first: once a public repository has supplied the blob, no other one has to.
  std::ranges::reverse(suppliers);
  std::ranges::stable_sort(suppliers, {}, [&own](const Supplier& supplier) {
    return std::pair(supplier.place != own, supplier.credential);
  });
  std::vector<mirror::AccessQuestion> questions;
  for (const Supplier& supplier : suppliers) {
    if (questions.size() >= supplier_questions_max) break;
    for (auto& question : registries_.questions_for(supplier.place, blob))
      questions.push_back(std::move(question));
  }
  if (questions.empty()) co_return false;
  questions.resize(std::min(questions.size(), supplier_questions_max));
  mirror::CallbackGate<bool> gate(executor_);
  const auto awaited = std::make_shared<std::size_t>(questions.size());
  for (mirror::AccessQuestion& question : questions) {
    question.size = core_.distributor().known_size(blob.digest);
    registries_.async_ask(std::move(question), [awaited, done = gate.callback()](auto verdict) {
      const bool is_allowed = verdict && verdict->allowed;
      if (--*awaited == 0 || is_allowed) done(is_allowed);
    });
  }
  const auto is_allowed = co_await gate.wait(deadline);
  co_return is_allowed && *is_allowed;
}

std::string AccessGate::swarm_origin(const content::BlobRef& blob, Grant grant,
                                     const std::string& server) const {
  if (!blob.origin->is_server())
    return server.starts_with("http") ? scoped(server, approved_scope) : server;
  if (grant == Grant::open) {
    const bool is_guest =
        server == store_.hub_server() && blob.policy.protocol != content::Protocol::huggingface;
    return is_guest ? scoped(server, open_scope) : server;
  }
  // Without holders, the other nodes that want the blob have no record of it.
  if (grant == Grant::approved && core_.distributor().has_holder(blob.digest) &&
      !is_isolated_swarm_running(blob))
    return scoped(server, approved_scope);
  return isolated_origin(blob, server);
}

bool AccessGate::offers(const Digest& digest, std::string_view origin) const {
  const std::string_view scope = transfer::scope_of(origin);
  if (scope == approved_scope || !origin.starts_with("http")) return true;  // see decide()
  const Provenance& record = store_.of(digest);
  if (record.is_open(store_.policy()) && !transfer::is_isolated(origin)) return true;
  if (scope.empty()) return record.is_open_at(origin.substr(0, origin.find(' ')), store_.policy());
  if (!transfer::is_isolated(origin)) return false;
  std::string_view key = scope.substr(transfer::place_scope_prefix.size());
  if (!key.ends_with(unapproved_suffix)) return record.has_key(key);
  key.remove_suffix(unapproved_suffix.size());
  return record.has_key(key) && record.is_open(store_.policy());
}

void AccessGate::swarm_joined(SwarmId swarm, const content::BlobRef& blob,
                              std::string_view origin) {
  if (!blob.origin->is_server() || core_.distributor().exchange().is_proven(swarm)) return;
  const auto [entry, is_new] = downloads_.try_emplace(swarm);
  if (!is_new) return;
  const Download download =
      entry->second = {blob.digest, blob.origin->supply(), blob.origin,
                       transfer::is_isolated(origin), core_.distributor().has_holder(blob.digest)};
  if (download.is_isolated || !store_.of(blob.digest).empty()) return;
  if (download.had_holders) fetch_record(blob.digest);
  // Here a blob without a record would be open, so the record must be on disk before the bytes.
  if (store_.policy().challenges_any() ||
      Supplier::of(download.supply, store_.policy()).audience == Audience::everybody)
    return;
  content::Supply unproven = download.supply;
  unproven.place.name.clear();
  store_.add(blob.digest, std::move(unproven));
}

void AccessGate::chunk_arrived(SwarmId swarm, content::Source source) {
  const auto entry = downloads_.find(swarm);
  if (entry != downloads_.end() && source != content::Source::upstream)
    entry->second.is_all_from_origin = false;
}

void AccessGate::swarm_proven(SwarmId swarm, bool has_origin_failed) {
  auto entry = downloads_.extract(swarm);
  if (entry.empty()) return;
  Download& download = entry.mapped();
  if (download.is_isolated || download.is_all_from_origin ||
      (!download.had_holders && !has_origin_failed)) {
    // By now the origin knows whether it had to log in.
    if (const auto origin = download.origin.lock())
      download.supply.credential = origin->supply().credential;
    store_.add(download.digest, std::move(download.supply));
  } else if (store_.of(download.digest).empty()) {
    fetch_record(download.digest);
  }
}

void AccessGate::delivered(const Digest& digest, content::Supply supply) {
  if (!supply.place.name.empty()) store_.add(digest, std::move(supply));
}

void AccessGate::read_by_name(const content::BlobRef& blob) {
  content::Supply supply = blob.origin->supply();
  // A layer that was found by its storage's URL keeps the places that its holders know.
  if (blob.policy.protocol == content::Protocol::overlaybd && supply.place.name.empty() &&
      store_.of(blob.digest).empty() && !core_.inventory().size_here(blob.digest))
    fetch_record(blob.digest);
  if (supply.place.name.empty() || store_.of(blob.digest).has(supply.place)) return;
  // Only the holders know whether it came in under `challenge`.
  if (Supplier::of(supply, store_.policy()).audience == Audience::everybody &&
      !core_.inventory().size_here(blob.digest))
    return fetch_record(blob.digest);
  store_.add(blob.digest, std::move(supply));
}

void AccessGate::fetch_record(const Digest& digest) {
  spawn(executor_, holders_.ask(digest, "", [] { return true; }));
}

bool AccessGate::is_isolated_swarm_running(const content::BlobRef& blob) const {
  const auto server = blob.origin->id();
  if (!server) return false;
  const transfer::SwarmKey key{blob.digest, isolated_origin(blob, *server)};
  return core_.distributor().exchange().find(key.tag()).has_value();
}

}  // namespace waggle::node
