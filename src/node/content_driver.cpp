// The facts that handlers ask for, and what the events of swarms change.
#include "node/content_driver.hpp"

#include "base/io/async_driver.hpp"
#include "content/origin_driver.hpp"
#include "http/error.hpp"
#include "node/access/deferred_reader.hpp"
#include "node/activity/activity.hpp"
#include "node/blobs/fetch/bench_origin.hpp"
#include "node/blobs/origin_reader_driver.hpp"
#include "node/blobs/provisional_swarm_driver.hpp"
#include "node/objects/segments/small_copies_driver.hpp"
#include "node/system/log_driver.hpp"
#include "transfer/swarm/scope.hpp"
#include "transfer/swarm/transient.hpp"

#include <algorithm>
#include <utility>

namespace waggle::node {
namespace {

using mirror::MirrorError;

constexpr std::size_t places_max = 16384;  ///< beyond this, the table is emptied

Downloads::Role role_of(const content::BlobRef& blob, std::string_view origin_id) {
  if (blob.origin->is_part()) return Downloads::Role::part;
  if (transfer::mode_of(origin_id) == transfer::SwarmMode::transient)
    return Downloads::Role::transient;
  return content::is_lazy(blob.policy.kind) ? Downloads::Role::lazy : Downloads::Role::whole;
}

/// Removes the file of a segment whose swarm has ended, if one of its chunks failed a check.
/// Others may be damaged too, and each would end another swarm. Returns true if it did so.
bool remove_if_damaged(TimePoint now, Inventory& inventory, const cache::PartialHandle& partial) {
  if (!partial || partial->is_in_memory() || partial->take_dropped().empty()) return false;
  // A complete copy that has arrived meanwhile would be removed too. Readers turn to that one.
  if (!inventory.size_here(partial->digest()))
    static_cast<void>(inventory.remove(now, partial->digest()));
  logger(LogModule::cache)
      .warn("a partly cached segment of an object is corrupt on disk; removed it from the cache");
  return true;
}

MirrorError reader_error_of(transfer::SwarmError error) {
  switch (error) {
    case transfer::SwarmError::not_found:
      return MirrorError::not_found;
    case transfer::SwarmError::unauthorized:
      return MirrorError::no_credential;
    case transfer::SwarmError::too_large:
      return MirrorError::too_large;
    case transfer::SwarmError::store_failed:
      return MirrorError::not_stored;
    case transfer::SwarmError::unreachable:
    case transfer::SwarmError::bad_upstream:
    case transfer::SwarmError::unsupported:
      return MirrorError::unavailable;
  }
  return MirrorError::unavailable;
}

/// A client keeps wrong bytes in its partial file for longer than this daemon runs, so the mark is
/// a name on disk.
std::string taint_name(const Digest& digest, std::string_view origin) {
  const std::string_view scope = transfer::isolation_of(origin);
  return ("tainted:" + digest.to_string()).append(scope.empty() ? "" : " ").append(scope);
}

/// The empty blob is served without a file or a fetch.
const Digest& empty_digest() {
  static const Digest digest = sha256_of({});
  return digest;
}

using content::FixedReader;

}  // namespace

content::Source source_of(transfer::ChunkSource source) {
  switch (source) {
    case transfer::ChunkSource::local:
      return content::Source::local;
    case transfer::ChunkSource::peer:
      return content::Source::peer;
    case transfer::ChunkSource::upstream:
      return content::Source::upstream;
  }
  return content::Source::local;
}

ContentDriver::ContentDriver(boost::asio::any_io_executor strand, const Config::Mirror& config,
                             ContentDeps deps)
    : strand_(std::move(strand)),
      deps_(std::move(deps)),
      fetches_on_miss_(config.on_miss != "not_found"),
      activity_(deps_.now),
      swarms_(strand_),
      streams_(strand_, [this](SwarmId swarm) { return swarms_.has_readers(swarm); }),
      runner_(strand_, config,
              {deps_, *this, reader_deps(), streams_, layers_,
               std::bind_front(&ContentDriver::join_swarm, this)}) {
  deps_.fetches.tell_fresh_bytes([this](SwarmId swarm, std::uint64_t offset, ByteView bytes) {
    swarms_.offer_first(swarm, offset, bytes, content::Source::upstream);
  });
}

ContentDriver::~ContentDriver() {
  if (layers_) layers_->proofs().stop();
  deps_.fetches.tell_fresh_bytes({});
}

void ContentDriver::keep_ranges_in(mirror::RangeRecords& records) {
  layers_ = std::make_unique<LayerRanges>(
      strand_, LayerRanges::Deps{records, *this, deps_.distributor, deps_.lookups, deps_.metrics,
                                 deps_.activity.downloads()});
}

void ContentDriver::set_draining() {
  is_draining_ = true;
  if (layers_) layers_->proofs().stop();
}

bool ContentDriver::ready() const { return !is_draining_ && deps_.distributor.ready(deps_.now()); }

bool ContentDriver::paused() const {
  return deps_.distributor.pause_switch().is_paused(deps_.now());
}

bool ContentDriver::can_store() const {
  return deps_.distributor.inventory().disk_state() == DiskState::healthy;
}

bool ContentDriver::still_serves(const Digest& digest) const {
  return deps_.distributor.inventory().size_here(digest) || activity_.is_active(digest);
}

bool ContentDriver::is_tainted(const content::BlobRef& blob) const {
  const auto is_refuted = [&](std::string_view origin) {
    return deps_.lookups.refuted_at(content::Refuted::download, taint_name(blob.digest, origin));
  };
  return is_refuted("") || is_refuted(deps_.gate.swarm_origin(blob, Grant::isolated, ""));
}

void ContentDriver::swarm_tainted(const transfer::SwarmTainted& tainted) {
  deps_.lookups.refute(content::Refuted::download, taint_name(tainted.digest, tainted.origin),
                       {tainted.digest, 0, {}}, unix_now_ms());
  swarms_.set_tainted(tainted.swarm);
  if (layers_) layers_->refute(tainted.digest, tainted.origin);
}

std::optional<content::BlobInfo> ContentDriver::known(const Digest& digest) const {
  if (digest == empty_digest()) return content::BlobInfo{0, content::Source::local};
  const Inventory& inventory = deps_.distributor.inventory();
  if (const auto here = inventory.size_here(digest); here && inventory.disk().is_readable()) {
    return content::BlobInfo{*here, content::Source::local};
  }
  const TimePoint began = deps_.now();
  auto size = deps_.distributor.gossip().content_size(digest);
  if (!size && deps_.distributor.has_holder(digest))
    size = deps_.distributor.announced_size(digest);
  deps_.metrics.count_lookup(size.has_value(), deps_.now() - began);
  if (!size) return std::nullopt;
  return content::BlobInfo{*size, content::Source::peer};
}

bool ContentDriver::is_available(const Digest& digest) const {
  return digest == empty_digest() || deps_.distributor.is_available(digest);
}

std::string ContentDriver::holder_name() const { return deps_.distributor.self().to_string(); }

void ContentDriver::expect_holder(const Digest& digest, std::uint64_t size, std::string_view name) {
  if (const auto holder = NodeId::parse(name))
    deps_.distributor.hint_holders(digest, size, {*holder});
}

void ContentDriver::put(const content::BlobRef& blob, std::shared_ptr<const std::string> bytes,
                        std::function<void()> done) {
  if (!fetches_on_miss_ && !deps_.distributor.has_holder(blob.digest)) return done();
  if (!deps_.distributor.inventory().being_written().contains(blob.digest)) {
    note_place(blob);
    deps_.metrics.add_bytes(blob.policy.protocol, content::Source::upstream, bytes->size());
    content::ReadReport report(deps_.activity.downloads(), label_of(blob));
    report.served(content::Source::upstream, bytes->size());
    report.received_from_upstream(bytes->size());
  }
  deps_.small_copies().keep(blob.digest, std::make_shared<const Bytes>(to_bytes(as_bytes(*bytes))),
                            std::move(done));
}

ContentDriver::Reader ContentDriver::open(const content::BlobRef& blob, const Range& range) {
  if (blob.digest == empty_digest()) return std::make_unique<FixedReader>(content::BlobInfo{});
  if (!blob.origin->is_server()) deps_.gate.read_by_name(blob);
  const Grant grant = deps_.gate.decide(blob);
  const auto run = [this](const content::BlobRef& wanted, const Range& part, Grant granted) {
    const bool may_name = granted >= Grant::open || !deps_.distributor.is_in_cluster(wanted.digest);
    if (may_name && granted != Grant::refused && wanted.policy.kind != content::ReadKind::size)
      note_place(wanted);
    return runner_.open(wanted, part, granted);
  };
  if (!deps_.gate.should_inquire(blob, grant, range)) return run(blob, range, grant);
  return std::make_unique<DeferredReader>([this, run, blob, range](DeferredReader::Choice choose) {
    deps_.gate.inquire(blob, [run, blob, range, choose = std::move(choose)](Grant found) {
      choose([&] { return run(blob, range, found); });
    });
  });
}

SwarmReader::Deps ContentDriver::reader_deps() {
  return {swarms_, activity_, deps_.payload, deps_.fetches, deps_.metrics, deps_.input};
}

std::shared_ptr<content::ProvisionalBlob> ContentDriver::open_provisional(
    const content::Callback<Digest>& on_end) {
  const auto join = [this](const content::BlobRef& blob, const std::string& origin) {
    return join_swarm(blob, origin);
  };
  return std::make_shared<ProvisionalSwarm>(
      ProvisionalSwarm::Deps{reader_deps(), deps_.distributor, deps_.gate, provisional_, join},
      on_end);
}

ContentDriver::Reader ContentDriver::pass_through(std::shared_ptr<const content::Origin> origin,
                                                  content::Protocol protocol, const Range& range) {
  auto report = deps_.activity.direct_read(
      {origin->name(), protocol},
      paused() ? words_for(ReadReason::paused) : "its bytes cannot be verified");
  return std::make_unique<OriginReader>(strand_, deps_.metrics, std::move(origin), protocol, range,
                                        nullptr, std::move(report));
}

std::optional<SwarmId> ContentDriver::join_swarm(const content::BlobRef& blob,
                                                 const std::string& origin_id) {
  std::optional<SwarmId> swarm;
  deps_.input([&](TimePoint now, transfer::Exchange& exchange) {
    // With the size, the first request can be for the reader's range. The Hub and a container's
    // server vouch for it, but any client's manifest may have named a layer's.
    const bool has_size = transfer::is_provisional(origin_id) ||
                          content::is_for_container(blob.policy.kind) ||
                          (content::is_sparse(blob.policy.kind) &&
                           blob.policy.protocol == content::Protocol::huggingface);
    swarm =
        deps_.distributor.open(now, {blob.digest, origin_id}, has_size ? blob.size : std::nullopt);
    if (!swarm) return;
    if (is_bench_origin(origin_id)) {
      bench_swarm_ = swarm;
    } else {
      const bool is_claim =
          transfer::is_isolated(origin_id) && deps_.distributor.is_in_cluster(blob.digest);
      deps_.activity.swarm_joined(*swarm, label_of(blob), role_of(blob, origin_id),
                                  !is_claim && !transfer::is_provisional(origin_id));
    }
    FetchTarget target{blob.origin, blob.size, blob.policy.protocol};
    if (layers_ && content::is_for_container(blob.policy.kind)) {
      layers_->watch(blob, origin_id);
      target.splice = [this, blob](const mirror::ByteRange& chunks) {
        return is_tainted(blob) ? nullptr : layers_->splice(blob, chunks);
      };
    }
    const bool may_retry = deps_.fetches.add_target(*swarm, std::move(target));
    if (may_retry) exchange.retry_upstream(now, *swarm);
    const auto is_running = [&exchange](SwarmId id) { return exchange.status(id).has_value(); };
    for (const SwarmId ended : swarms_.sweep(is_running)) {
      deps_.fetches.swarm_closed(ended);
      deps_.gate.swarm_ended(ended);
    }
    swarms_.open(*swarm, blob.policy.protocol);
    if (blob.origin->is_part()) swarms_.set_segment(*swarm);
    deps_.gate.swarm_joined(*swarm, blob, origin_id);
  });
  return swarm;
}

void ContentDriver::chunk_ready(SwarmId swarm, ChunkIndex chunk, transfer::ChunkSource from) {
  const content::Source source = source_of(from);
  const std::uint64_t added = swarms_.add_chunk(swarm, chunk, source);
  deps_.gate.chunk_arrived(swarm, source);
  streams_.memory().started(swarm);
  // The FetchDriver counts upstream bytes as they arrive, including those that are never stored.
  if (added == 0 || source == content::Source::upstream || swarm == bench_swarm_) return;
  deps_.metrics.add_bytes(swarms_.protocol_of(swarm), source, added);
  if (swarms_.protocol_of(swarm) != ops::Protocol::object) return;
  const auto status = deps_.distributor.exchange().status(swarm);
  if (status && deps_.distributor.inventory().is_piece(status->key.digest))
    deps_.metrics.add_unsaved(added);
}

void ContentDriver::swarm_proven(SwarmId swarm) {
  deps_.gate.swarm_proven(swarm, deps_.fetches.failure(swarm).error.failed());
  if (const auto status = deps_.distributor.exchange().status(swarm))
    deps_.fetches.swarm_proven(swarm, {status->key.digest, status->size.value_or(0)});
  swarms_.set_proven(swarm);
}

// Only the owner knows whose the bytes are.
bool ContentDriver::swarm_named(SwarmId swarm, const Digest& digest) {
  const auto found = provisional_.find(swarm);
  if (found != provisional_.end()) found->second->named(digest);
  return found != provisional_.end();
}

void ContentDriver::swarm_committed(SwarmId swarm) {
  if (const auto found = provisional_.find(swarm); found != provisional_.end())
    found->second->committed();
  const auto status = layers_ ? deps_.distributor.exchange().status(swarm) : std::nullopt;
  if (status) layers_->note_complete(status->key.digest, status->size.value_or(0));
}

void ContentDriver::swarm_closed(SwarmId swarm, bool discard) {
  if (swarms_.is_segment(swarm))
    remove_if_damaged(deps_.now(), deps_.distributor.inventory(), deps_.payload.partial(swarm));
  if (!discard) deps_.gate.swarm_ended(swarm);
  if (discard) deps_.fetches.chunks_discarded(swarm);
  swarms_.close(swarm, discard);
}

void ContentDriver::swarm_failed(SwarmId swarm, transfer::SwarmError error) {
  deps_.gate.swarm_ended(swarm);
  const bool was_damaged =
      swarms_.is_segment(swarm) &&
      remove_if_damaged(deps_.now(), deps_.distributor.inventory(), deps_.payload.partial(swarm));
  if (const auto found = provisional_.find(swarm); found != provisional_.end())
    found->second->failed(was_damaged ? MirrorError::rotten : reader_error_of(error));
  // After this error the reader of a transient swarm continues from another source.
  if (streams_.memory().remove(swarm)) error = transfer::SwarmError::store_failed;
  if (error == transfer::SwarmError::bad_upstream) {
    deps_.metrics.count_verify_failure_upstream();
    deps_.fetches.note_wrong_bytes(swarm);
  }
  const FetchFailure upstream = deps_.fetches.failure(swarm);
  const MirrorError reader_error = was_damaged ? MirrorError::rotten : reader_error_of(error);
  if (swarms_.fail(swarm, {reader_error, upstream.error, upstream.refused}))
    deps_.fetches.swarm_closed(swarm);
}

void ContentDriver::note_place(const content::BlobRef& blob) {
  ContentNames& names = deps_.activity.names();
  if (names.find(blob.digest).empty()) names.set(blob.digest, label_of(blob).name);
  const std::string_view collection = blob.origin->collection();
  if (collection.empty()) return;
  if (places_.size() >= places_max) places_.clear();
  std::string place = blob.origin->host();
  place.append("/").append(collection);
  places_.insert_or_assign(blob.digest, std::move(place));
}

std::string ContentDriver::place_of(const Digest& digest) const {
  const auto found = places_.find(digest);
  return found == places_.end() ? std::string() : found->second;
}

}  // namespace waggle::node
