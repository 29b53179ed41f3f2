// Chooses the reader for a blob.
#include "node/content_driver.hpp"

#include "base/io/async_driver.hpp"
#include "content/origin_driver.hpp"
#include "http/error.hpp"
#include "node/access/deferred_reader.hpp"
#include "node/activity/activity.hpp"
#include "node/blobs/checked_reader.hpp"
#include "node/blobs/fetch/bench_origin.hpp"
#include "node/blobs/local_reader_driver.hpp"
#include "node/blobs/mending_reader.hpp"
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
/// In a larger cluster a node is unlikely to be the first fetcher, so it does not connect ahead.
constexpr std::size_t ahead_members_max = 16;
/// A transient swarm serves nobody, so it needs so many holders, and one in so many members.
constexpr std::size_t transient_holders_min = 3;
/// A stream ends when its holders have been silent for a second. After so many, the origin is read.
constexpr unsigned streams_per_read_max = 4;
/// How long content without a working server waits for the memory of a stream.
constexpr Duration stream_wait_max = std::chrono::seconds(60);
/// Well below the 10 s that huggingface_hub waits for the next byte.
constexpr Duration trickle_interval_max = std::chrono::seconds(2);

constexpr std::string_view no_room_cause = "the cache has no room for it, or its disk fails";
constexpr std::string_view paused_cause = "this node is paused";

content::ContentLabel label_of(const content::BlobRef& blob) {
  std::string name = blob.origin->name();
  if (!blob.tag.empty()) name.append(":").append(blob.tag);
  return {std::move(name), blob.policy.protocol, blob.digest, blob.size};
}

Downloads::Role role_of(const content::BlobRef& blob, std::string_view origin_id) {
  if (blob.origin->is_part()) return Downloads::Role::part;
  if (transfer::mode_of(origin_id) == transfer::SwarmMode::transient)
    return Downloads::Role::transient;
  return blob.policy.lazy ? Downloads::Role::lazy : Downloads::Role::whole;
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

/// Turns to the second reader if the first fails.
std::unique_ptr<content::BlobReader> with_fallback(
    std::unique_ptr<content::BlobReader> first,
    std::function<std::unique_ptr<content::BlobReader>()> second) {
  return std::make_unique<MendingReader>(
      std::move(first), [second = std::move(second)](const boost::system::error_code&) mutable {
        return second ? std::exchange(second, nullptr)() : nullptr;
      });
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
      lazy_reads_from_upstream_(config.lazy_reads == "upstream"),
      first_byte_(config.first_byte),
      activity_(deps_.now),
      swarms_(strand_),
      streams_(strand_, [this](SwarmId swarm) { return swarms_.has_readers(swarm); }) {
  deps_.fetches.tell_fresh_bytes([this](SwarmId swarm, std::uint64_t offset, ByteView bytes) {
    swarms_.offer_first(swarm, offset, bytes, content::Source::upstream);
  });
}

ContentDriver::~ContentDriver() { deps_.fetches.tell_fresh_bytes({}); }

void ContentDriver::keep_ranges_in(mirror::RangeRecords& records) {
  layers_ = std::make_unique<LayerRanges>(
      strand_, LayerRanges::Deps{records, deps_.distributor, deps_.lookups, deps_.metrics,
                                 deps_.activity.downloads()});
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
  if (!deps_.gate.should_inquire(blob, grant, range)) return open_granted(blob, range, grant);
  return std::make_unique<DeferredReader>([this, blob, range](DeferredReader::Choice choose) {
    deps_.gate.inquire(blob, [this, blob, range, choose = std::move(choose)](Grant found) {
      choose([&] { return open_granted(blob, range, found); });
    });
  });
}

ContentDriver::Reader ContentDriver::open_granted(const content::BlobRef& blob, const Range& range,
                                                  Grant grant) {
  if (blob.policy.size_only && grant >= Grant::open) {
    if (const auto info = known(blob.digest)) return std::make_unique<FixedReader>(*info);
  }
  Reader first = open_transient(blob, range, grant);
  const bool is_transient = first != nullptr;
  if (!first) first = open_once(blob, range, grant);
  auto reopen = [this, blob, range, grant, was_transient = is_transient,
                 detours = std::shared_ptr<Detours>()](
                    const boost::system::error_code& error) mutable -> Reader {
    const bool is_of_disk = error == MirrorError::rotten || error == MirrorError::not_stored;
    if (!is_of_disk &&
        (!detours || !detours->has_left_queue || std::exchange(detours->has_origin_failed, true)))
      return nullptr;
    // A protected copy may have arrived since.
    if (grant == Grant::open) grant = deps_.gate.decide(blob);
    const bool may_store = std::exchange(was_transient, false) || error == MirrorError::rotten;
    if (may_store) return open_once(blob, range, grant);
    if (!detours) detours = std::make_shared<Detours>();
    return open_unstored(blob, range, grant, detours);
  };
  return std::make_unique<MendingReader>(std::move(first), std::move(reopen));
}

ContentDriver::Reader ContentDriver::open_unstored(const content::BlobRef& blob, const Range& range,
                                                   Grant grant,
                                                   const std::shared_ptr<Detours>& detours) {
  constexpr std::string_view cause = no_room_cause;
  if (range && may_use_records(blob, range) && !deps_.distributor.has_holder(blob.digest))
    return with_fallback(layers_->read(blob, *range, {.has_room = false}, nullptr),
                         [=, this] { return open_unshared(blob, range, cause); });
  const auto size = blob.size && !blob.origin->is_server()
                        ? blob.size
                        : deps_.distributor.announced_size(blob.digest);
  if (++detours->stream_count > streams_per_read_max || !size || *size > limits::blob_bytes_max ||
      !deps_.distributor.has_holder(blob.digest) ||
      blob.digest.algorithm() != DigestAlgorithm::sha256 || is_tainted(blob))
    return open_unshared(blob, range, cause);
  content::BlobRef streamed = blob;
  streamed.size = size;
  // A thread that sends files may hang on the disk.
  streamed.policy.needs_copy = true;
  // The proof would need all chunks, and says nothing about the client's other ranges.
  const auto part = range ? mirror::resolve_range(*range, *size) : std::nullopt;
  streamed.policy.sparse = part && part->size() < *size;
  streamed.policy.hold_tail = blob.policy.hold_tail && !streamed.policy.sparse;
  streamed.policy.lazy = streamed.policy.prefetches = false;
  const auto open = [=, this, size = *size](bool has_memory) {
    detours->has_left_queue = !has_memory;
    const bool is_narrow = streams_.memory().prefers_narrow();
    Reader reader = has_memory ? open_in_memory(streamed, range, grant, size, is_narrow) : nullptr;
    return reader ? std::move(reader) : open_unshared(blob, range, cause);
  };
  if (streams_.has_room(blob.digest, *size, true)) return open(true);
  const bool has_origin = blob.origin->may_deliver() && !detours->has_origin_failed;
  const Duration time_max = has_origin ? first_byte_ / 2 : stream_wait_max;
  return std::make_unique<DeferredReader>(
      [this, open, time_max, digest = blob.digest, size = *size](DeferredReader::Choice choose) {
        streams_.wait(digest, size, time_max, [open, choose = std::move(choose)](bool has_memory) {
          choose([&] { return open(has_memory); });
        });
      });
}

ContentDriver::Reader ContentDriver::open_transient(const content::BlobRef& blob,
                                                    const Range& range, Grant grant) {
  const bool is_whole =
      !range || (range->kind == mirror::RangeSpec::Kind::open && range->first == 0);
  if (!blob.policy.is_containerd || !deps_.containerd_keeps_after || blob.policy.size_only ||
      !is_whole || blob.digest.algorithm() != DigestAlgorithm::sha256 ||
      still_serves(blob.digest) || is_tainted(blob))
    return nullptr;
  const gossip::Gossip& gossip = deps_.distributor.gossip();
  const std::size_t holders = deps_.distributor.holders_of(blob.digest).size();
  const auto size = gossip.content_size(blob.digest);
  if (holders < transient_holders_min || holders * transient_holders_min < gossip.live().size() ||
      !size || !can_store() || *size > limits::blob_bytes_max ||
      !streams_.has_room(blob.digest, *size, false) ||
      !deps_.distributor.inventory().does_other_store_keep(deps_.now(),
                                                           *deps_.containerd_keeps_after))
    return nullptr;
  return open_in_memory(blob, range, grant, *size, false);
}

ContentDriver::Reader ContentDriver::open_in_memory(const content::BlobRef& blob,
                                                    const Range& range, Grant grant,
                                                    std::uint64_t size, bool is_narrow) {
  if (grant < Grant::open || !streams_.memory().fits(size, is_narrow)) return nullptr;
  const auto id = blob.origin->id();
  // The window holds too little for a reader that waits for the proof.
  if (!id || withholds_peer_bytes(blob) || (paused() && blob.origin->is_server())) return nullptr;
  // The window follows one reader, so each reader has a swarm of its own.
  const std::string origin = transfer::with_mode(
      deps_.gate.swarm_origin(blob, grant, *id) + " " + std::to_string(++transient_count_) +
          std::string(is_narrow ? transfer::narrow_mark : ""),
      transfer::SwarmMode::transient);
  if (origin.size() > limits::origin_bytes_max || transfer::is_isolated(origin)) return nullptr;
  const auto swarm = join_swarm(blob, origin);
  if (!swarm) return nullptr;
  streams_.memory().add(*swarm, blob.digest, size, is_narrow);
  note_place(blob);
  return std::make_unique<SwarmReader>(reader_deps(), *swarm, blob, range);
}

SwarmReader::Deps ContentDriver::reader_deps() {
  return {swarms_, activity_, deps_.payload, deps_.fetches, deps_.metrics, deps_.input};
}

void ContentDriver::expect_copy(const content::BlobRef& blob) {
  deps_.distributor.inventory().expect_kind(blob.digest, blob.origin->is_dataset()
                                                             ? cache::CopyKind::duplicate_segment
                                                             : cache::CopyKind::ordinary);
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
      {origin->name(), protocol}, paused() ? paused_cause : "its bytes cannot be verified");
  return std::make_unique<OriginReader>(strand_, deps_.metrics, std::move(origin), protocol, range,
                                        nullptr, std::move(report));
}

ContentDriver::Reader ContentDriver::open_direct(const content::BlobRef& blob, const Range& range,
                                                 std::string_view cause, Reader beside) {
  // Without a server the read fails, and its caller turns elsewhere.
  auto report = blob.origin->is_server() ? deps_.activity.direct_read(label_of(blob), cause)
                                         : content::ReadReport();
  auto reader =
      std::make_unique<OriginReader>(strand_, deps_.metrics, blob.origin, blob.policy.protocol,
                                     range, std::move(beside), std::move(report));
  reader->allow_resume();
  return reader;
}

ContentDriver::Reader ContentDriver::open_once(const content::BlobRef& blob, const Range& range,
                                               Grant grant) {
  if (grant == Grant::refused) return std::make_unique<FixedReader>(MirrorError::no_credential);
  if (grant == Grant::isolated) {
    if (!deps_.distributor.is_in_cluster(blob.digest)) note_place(blob);
    return open_miss(blob, range, grant);
  }
  note_place(blob);
  if (deps_.local.can_open(blob.digest)) return open_local(blob, range, grant);
  return std::make_unique<DeferredReader>([this, blob, range,
                                           grant](DeferredReader::Choice choose) {
    deps_.local.prepare_open(blob.digest, [this, blob, range, grant, choose = std::move(choose)] {
      choose([&] { return open_local(blob, range, grant); });
    });
  });
}

ContentDriver::Reader ContentDriver::open_local(const content::BlobRef& blob, const Range& range,
                                                Grant grant) {
  auto file = deps_.local.open(blob.digest);
  if (!file) return open_miss(blob, range, grant);
  const LocalReader::Deps deps{activity_,     deps_.distributor.inventory(),
                               deps_.payload, deps_.local,
                               deps_.metrics, deps_.now};
  return std::make_unique<LocalReader>(deps, std::move(file), blob,
                                       blob.policy.size_only ? std::nullopt : range);
}

ContentDriver::Reader ContentDriver::open_miss(const content::BlobRef& blob, const Range& range,
                                               Grant grant) {
  const bool is_named_blob = !blob.origin->is_server() && !blob.origin->is_part();
  if (is_named_blob && deps_.distributor.inventory().being_written().contains(blob.digest)) {
    const ByteView bytes = deps_.small_copies().unwritten(blob.digest);
    return std::make_unique<FixedReader>(content::BlobInfo{bytes.size(), content::Source::local},
                                         std::string(as_text(bytes)));
  }
  const auto is_held = [&] {
    return grant != Grant::isolated && deps_.distributor.has_holder(blob.digest);
  };
  const auto failure = blob.origin->known_failure();
  if (failure && !is_held()) return std::make_unique<FixedReader>(failure);
  const auto origin_id = blob.origin->id();
  if (!origin_id) return std::make_unique<FixedReader>(origin_id.error());
  const bool avoids_peers = paused() && blob.origin->is_server();
  if (!fetches_on_miss_ && (avoids_peers || !is_held())) {
    if (blob.policy.can_fall_back) return std::make_unique<FixedReader>(MirrorError::not_found);
    return open_direct(
        blob, range,
        avoids_peers ? paused_cause : "no node holds it and mirror.on_miss is not_found");
  }
  if (blob.policy.size_only)
    return std::make_unique<SizeReader>(strand_, deps_.metrics, blob.origin);
  if (avoids_peers) return open_unshared(blob, range, paused_cause);
  // Chunks are proven by sha256 midstates, so blobs with other digests cannot be shared.
  if (blob.digest.algorithm() != DigestAlgorithm::sha256)
    return open_unshared(blob, range, "only blobs with a sha256 digest can be shared");
  const std::string origin = deps_.gate.swarm_origin(blob, grant, *origin_id);
  if (origin.size() > limits::origin_bytes_max)
    return open_unshared(blob, range, "the name of its server is too long");
  // Parts of objects are reported as one download, and may be replicas, so they keep to swarms.
  if (failure && is_named_blob && blob.size.value_or(UINT64_MAX) <= SmallCopies::bytes_max)
    return open_small(blob, range, origin);
  if (range && may_use_records(blob, range) && !is_held())
    return open_for_container(blob, *range, origin);
  return open_shared(blob, range, origin);
}

bool ContentDriver::may_use_records(const content::BlobRef& blob, const Range& range) const {
  return layers_ && layers_->takes(blob, range) && !is_tainted(blob);
}

ContentDriver::Reader ContentDriver::open_for_container(content::BlobRef blob,
                                                        const mirror::RangeSpec& range,
                                                        const std::string& origin_id) {
  const LayerRanges::Choice choice = layers_->choose(deps_.now(), blob, range, origin_id);
  if (choice.needs_probe) {
    return layers_->probe(blob, [=, this](bool has_size) {
      return has_size ? open_for_container(blob, range, origin_id)
                      : open_shared(blob, range, origin_id);
    });
  }
  // The server may have told this caller another size, and so mean other bytes.
  if (blob.size && blob.size != choice.size) return open_shared(blob, range, origin_id);
  blob.size = choice.size;
  if (!choice.uses_records) return open_shared(blob, range, origin_id);
  // A reader of nothing keeps the node in the swarm, which completes the layer.
  constexpr mirror::RangeSpec nothing{mirror::RangeSpec::Kind::closed, limits::blob_bytes_max,
                                      limits::blob_bytes_max, 0};
  Reader beside = choice.has_room ? open_shared(blob, nothing, origin_id) : nullptr;
  return with_fallback(layers_->read(blob, range, choice, std::move(beside)), [=, this] {
    return choice.has_room ? open_shared(blob, range, origin_id)
                           : open_unshared(blob, range, no_room_cause);
  });
}

ContentDriver::Reader ContentDriver::open_small(const content::BlobRef& blob, const Range& range,
                                                const std::string& origin_id) {
  return std::make_unique<DeferredReader>(
      [this, blob, range, origin_id](DeferredReader::Choice choose) {
        auto done = [this, blob, range, origin_id,
                     choose = std::move(choose)](std::optional<std::string> bytes) {
          choose([&]() -> Reader {
            if (!bytes) return open_shared(blob, range, origin_id);
            const content::BlobInfo info{bytes->size(), content::Source::peer};
            return std::make_unique<FixedReader>(info, *std::move(bytes));
          });
        };
        spawn(strand_, copy_small(blob, std::move(done)));
      });
}

boost::asio::awaitable<void> ContentDriver::copy_small(
    content::BlobRef blob, std::function<void(std::optional<std::string>)> done) {
  const content::Piece piece{blob.digest, blob.size.value_or(0)};
  auto bytes = co_await deps_.small_copies().copy(piece);
  if (bytes) {
    deps_.metrics.add_bytes(blob.policy.protocol, content::Source::peer, piece.size);
    content::ReadReport report(deps_.activity.downloads(), label_of(blob));
    report.served(content::Source::peer, piece.size);
    report.received_from_peer(piece.size);
  }
  done(std::move(bytes));
}

ContentDriver::Reader ContentDriver::open_shared(const content::BlobRef& blob, const Range& range,
                                                 const std::string& origin_id) {
  if (!deps_.distributor.inventory().disk().is_writable())
    return std::make_unique<FixedReader>(MirrorError::not_stored);
  const gossip::Gossip& gossip = deps_.distributor.gossip();
  expect_copy(blob);
  if (!gossip.content_size(blob.digest) && gossip.live().size() <= ahead_members_max)
    blob.origin->connect_ahead();
  const bool is_suspect = layers_ && layers_->has_suspect_chunks(blob, origin_id);
  const auto swarm = join_swarm(blob, origin_id);
  if (!swarm) {
    if (fetches_on_miss_ || !blob.policy.can_fall_back)
      return open_unshared(blob, range, "too many downloads are running");
    return std::make_unique<FixedReader>(MirrorError::unavailable);
  }
  // If the size is known and the cache has no room, the swarm fails before it has a reader.
  if (swarms_.find(*swarm) == nullptr)
    return std::make_unique<FixedReader>(MirrorError::not_stored);
  if (is_suspect || deps_.distributor.exchange().is_tainted(deps_.now(), blob.digest, origin_id))
    swarms_.set_tainted(*swarm);
  std::unique_ptr<Trickle> trickle;
  const bool withholds = withholds_peer_bytes(blob);
  if (withholds) {
    const Duration interval = std::min<Duration>(first_byte_ / 4, trickle_interval_max);
    trickle = std::make_unique<Trickle>(strand_, deps_.payload, deps_.metrics, blob, interval);
  }
  const bool needs_proof = (lazy_reads_from_upstream_ || withholds) && !blob.policy.can_fall_back;
  // A long range would come twice if it were passed through.
  if (needs_proof && blob.policy.sparse && range && !range->is_within(limits::extent_bytes)) {
    content::BlobRef whole = blob;
    whole.policy.lazy = whole.policy.sparse = false;
    return std::make_unique<SwarmReader>(reader_deps(), *swarm, whole, range, std::move(trickle));
  }
  Reader reader =
      std::make_unique<SwarmReader>(reader_deps(), *swarm, blob, range, std::move(trickle));
  if (!blob.policy.lazy || !needs_proof) return reader;
  // The swarm reader is not read. It keeps the download going, so that the blob gets proven.
  const char* cause = withholds ? "transfer.early_bytes is own" : "mirror.lazy_reads is upstream";
  return open_direct(blob, range, cause, std::move(reader));
}

ContentDriver::Reader ContentDriver::open_unshared(const content::BlobRef& blob, const Range& range,
                                                   std::string_view cause) {
  if (blob.policy.lazy && !blob.policy.can_fall_back) return open_direct(blob, range, cause);
  const Range asked = blob.origin->serves_ranges() ? range : std::nullopt;
  // A held tail needs the digest, and so also the bytes that an earlier reader has served.
  auto reader = std::make_unique<CheckedReader>(
      open_direct(blob, asked, cause), blob.digest,
      blob.policy.hold_tail ? CheckedReader::Before::read : CheckedReader::Before::unread);
  // A copy that is here may serve this place's callers from now on.
  if (deps_.distributor.inventory().size_here(blob.digest))
    reader->on_proven([this, blob] { deps_.gate.delivered(blob.digest, blob.origin->supply()); });
  return reader;
}

std::optional<SwarmId> ContentDriver::join_swarm(const content::BlobRef& blob,
                                                 const std::string& origin_id) {
  std::optional<SwarmId> swarm;
  deps_.input([&](TimePoint now, transfer::Exchange& exchange) {
    // With the size, the first request can be for the reader's range. The Hub and a container's
    // server vouch for it, but any client's manifest may have named a layer's.
    const bool has_size =
        transfer::is_provisional(origin_id) || blob.policy.prefetches ||
        (blob.policy.sparse && blob.policy.protocol == content::Protocol::huggingface);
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
    if (layers_ && blob.policy.prefetches) {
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

bool ContentDriver::withholds_peer_bytes(const content::BlobRef& blob) const {
  return deps_.is_own_only && blob.origin->is_server();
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
  if (status) layers_->remove(status->key.digest);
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
