// A source that finds out only after a wait that it cannot begin gives a reader that fails, so all
// fallbacks pass through after_failure().
#include "node/read_runner_driver.hpp"

#include "base/io/async_driver.hpp"
#include "content/origin_driver.hpp"
#include "node/access/deferred_reader.hpp"
#include "node/activity/activity.hpp"
#include "node/blobs/checked_reader.hpp"
#include "node/blobs/local_reader_driver.hpp"
#include "node/blobs/mending_reader.hpp"
#include "node/blobs/origin_reader_driver.hpp"
#include "node/objects/segments/small_copies_driver.hpp"
#include "transfer/swarm/scope.hpp"
#include "transfer/swarm/transient.hpp"

#include <algorithm>
#include <utility>

namespace waggle::node {
namespace {

using content::FixedReader;
using mirror::MirrorError;

/// In a larger cluster a node is unlikely to be the first fetcher, so it does not connect ahead.
constexpr std::size_t ahead_members_max = 16;
/// A transient swarm serves nobody, so it needs so many holders, and one in so many members.
constexpr std::size_t transient_holders_min = 3;
/// How long content without a working server waits for the memory of a stream.
constexpr Duration stream_wait_max = std::chrono::seconds(60);
/// Well below the 10 s that huggingface_hub waits for the next byte.
constexpr Duration trickle_interval_max = std::chrono::seconds(2);

ReadRequest::Extent extent_of(const ReadRunner::Range& range, std::optional<std::uint64_t> size) {
  using Extent = ReadRequest::Extent;
  if (!range || (range->kind == mirror::RangeSpec::Kind::open && range->first == 0))
    return Extent::all;
  const auto part = size ? mirror::resolve_range(*range, *size) : std::nullopt;
  if (part && part->size() == *size) return Extent::all;
  return range->is_within(limits::extent_bytes) ? Extent::short_range : Extent::long_range;
}

ReadRequest::Subject subject_of(const content::Origin& origin) {
  using Subject = ReadRequest::Subject;
  if (origin.is_server()) return Subject::served;
  return origin.is_part() ? Subject::piece : Subject::named;
}

ReadFailure failure_of(const boost::system::error_code& error) {
  if (error == MirrorError::rotten) return ReadFailure::damaged;
  return error == MirrorError::not_stored ? ReadFailure::no_room : ReadFailure::other;
}

boost::system::error_code error_for(ReadReason reason, const content::Origin& origin) {
  if (reason == ReadReason::not_allowed) return MirrorError::no_credential;
  if (reason == ReadReason::paused || reason == ReadReason::on_miss) return MirrorError::not_found;
  if (reason != ReadReason::origin_closed) return MirrorError::unavailable;
  if (const auto known = origin.known_failure()) return known;
  const auto id = origin.id();
  return id ? make_error_code(MirrorError::unavailable) : id.error();
}

}  // namespace

struct ReadRunner::Read {
  content::BlobRef blob;  ///< its kind is that of the step
  Range range;
  Grant grant = Grant::refused;
  ReadRequest request{};
  ReadTrail trail{};
  ReadStep step{};
  std::string origin_id{};  ///< in the key of the swarm
  LayerRanges::Choice layer{};
  std::optional<ReadFailure> setback{};  ///< in place of what the reader's error would mean

  /// @param reader  null if the step has not begun
  [[nodiscard]] Reader or_fail(Reader reader, ReadFailure failure = ReadFailure::declined) {
    if (reader) return reader;
    setback = failure;
    return std::make_unique<FixedReader>(MirrorError::unavailable);
  }
};

content::ContentLabel label_of(const content::BlobRef& blob) {
  std::string name = blob.origin->name();
  if (!blob.tag.empty()) name.append(":").append(blob.tag);
  return {std::move(name), blob.policy.protocol, blob.digest, blob.size};
}

ReadFacts::Trust trust_of(const Config::Mirror& config, bool is_own_only) {
  using Trust = ReadFacts::Trust;
  if (is_own_only) return Trust::none;
  return config.lazy_reads == "upstream" ? Trust::no_ranges : Trust::all;
}

ReadRunner::ReadRunner(boost::asio::any_io_executor strand, const Config::Mirror& config,
                       Parts parts)
    : strand_(std::move(strand)),
      parts_(std::move(parts)),
      fetches_on_miss_(config.on_miss != "not_found"),
      trust_(trust_of(config, deps_.is_own_only)),
      first_byte_(config.first_byte) {}

ReadRunner::Reader ReadRunner::open(const content::BlobRef& blob, const Range& range, Grant grant) {
  const auto read = std::make_shared<Read>(Read{blob, range, grant});
  read->request = {blob.policy.kind, blob.policy.client, extent_of(range, blob.size),
                   subject_of(*blob.origin)};
  return std::make_unique<MendingReader>(
      advance(read), [this, read](const auto& error) { return after_failure(read, error); });
}

ReadFacts ReadRunner::gather_facts(Read& read) const {
  const content::BlobRef& blob = read.blob;
  const Inventory& inventory = deps_.distributor.inventory();
  ReadFacts facts{.grant = read.grant};
  if (inventory.size_here(blob.digest)) facts.copy = ReadFacts::Copy::here;
  facts.is_size_known = read.request.kind == content::ReadKind::size && read.grant >= Grant::open &&
                        parts_.store.known(blob.digest);
  // The other facts change nothing for a hit, and would slow it down.
  const ReadSource first = read.trail.next(read.request, facts).source;
  if (first == ReadSource::cache || first == ReadSource::index) return facts;
  if (inventory.being_written().contains(blob.digest)) facts.copy = ReadFacts::Copy::being_written;
  facts.holders = holders_for(blob);
  if (blob.origin->known_failure()) facts.origin = ReadFacts::Origin::failing;
  if (const auto server = blob.origin->id()) {
    read.origin_id = deps_.gate.swarm_origin(blob, read.grant, *server);
  } else {
    facts.origin = ReadFacts::Origin::forbidden;
  }
  facts.trust = trust_;
  facts.is_small = blob.size.value_or(UINT64_MAX) <= SmallCopies::bytes_max;
  facts.is_shareable = blob.digest.algorithm() == DigestAlgorithm::sha256 &&
                       read.origin_id.size() <= limits::origin_bytes_max;
  facts.is_tainted = parts_.store.is_tainted(blob);
  facts.is_paused = parts_.store.paused();
  facts.fetches_on_miss = fetches_on_miss_;
  facts.is_disk_writable = inventory.disk().is_writable();
  // Asking for that fact counts as a read of the layer, so it is asked only if it matters.
  facts.records = ReadFacts::Records::suited;
  const bool do_records_matter = read.trail.next(read.request, facts).source == ReadSource::records;
  if (do_records_matter) {
    facts.records = records_for(read);
  } else if (read.layer.has_room) {
    facts.records = ReadFacts::Records::unsuited;
  } else {
    facts.records = ReadFacts::Records::without_room;
  }
  return facts;
}

ReadFacts::Holders ReadRunner::holders_for(const content::BlobRef& blob) const {
  using Holders = ReadFacts::Holders;
  if (!deps_.distributor.has_holder(blob.digest)) return Holders::none;
  if (blob.policy.client != content::ReadClient::containerd || !deps_.containerd_keeps_after ||
      parts_.store.still_serves(blob.digest) || !parts_.store.can_store())
    return Holders::some;
  const gossip::Gossip& gossip = deps_.distributor.gossip();
  const std::size_t count = deps_.distributor.holders_of(blob.digest).size();
  const auto size = gossip.content_size(blob.digest);
  const bool are_enough =
      count >= transient_holders_min && count * transient_holders_min >= gossip.live().size();
  return are_enough && size && *size <= limits::blob_bytes_max &&
                 parts_.streams.has_room(blob.digest, *size, false) &&
                 deps_.distributor.inventory().does_other_store_keep(deps_.now(),
                                                                     *deps_.containerd_keeps_after)
             ? Holders::spare_the_disk
             : Holders::some;
}

ReadFacts::Records ReadRunner::records_for(Read& read) const {
  using Records = ReadFacts::Records;
  content::BlobRef& blob = read.blob;
  if (!read.range || !parts_.layers || !parts_.layers->takes(blob, read.range))
    return Records::unsuited;
  if (read.trail.lacks_room()) {
    read.layer = {.has_room = false};
    return Records::without_room;
  }
  const LayerRanges::Choice choice =
      parts_.layers->choose(deps_.now(), blob, *read.range, read.origin_id);
  if (choice.needs_probe) return Records::needs_size;
  // The server may have told this caller another size, and so mean other bytes.
  if (blob.size && blob.size != choice.size) return Records::unsuited;
  blob.size = choice.size;
  if (!choice.uses_records) return Records::unsuited;
  read.layer = choice;
  return choice.has_room ? Records::suited : Records::without_room;
}

ReadRunner::Reader ReadRunner::advance(const ReadPtr& read) {
  for (;;) {
    read->blob.policy.kind = read->request.kind;
    read->step = read->trail.next(read->request, gather_facts(*read));
    read->blob.policy.kind = read->step.kind;
    if (Reader reader = run_step(read)) return reader;
    read->trail.note(read->step, ReadFailure::declined);
  }
}

ReadRunner::Reader ReadRunner::after_failure(const ReadPtr& read,
                                             const boost::system::error_code& error) {
  if (read->trail.is_exhausted()) return nullptr;
  ReadFailure failure = std::exchange(read->setback, {}).value_or(failure_of(error));
  // A job is there to store the blob, so it tries another disk before it reads past the cache.
  const Inventory& inventory = deps_.distributor.inventory();
  if (failure == ReadFailure::no_room && read->step.source == ReadSource::swarm &&
      read->blob.policy.client == content::ReadClient::job && inventory.disks().count() > 1 &&
      inventory.disk().is_writable())
    failure = ReadFailure::damaged;
  read->trail.note(read->step, failure);
  if (read->trail.is_exhausted()) return nullptr;
  // A protected copy may have arrived since.
  if (read->grant == Grant::open) read->grant = deps_.gate.decide(read->blob);
  if (!read->blob.size) {
    const auto size = deps_.distributor.announced_size(read->blob.digest);
    read->request.extent = extent_of(read->range, size);
  }
  return advance(read);
}

ReadRunner::Reader ReadRunner::run_step(const ReadPtr& read) {
  const content::BlobRef& blob = read->blob;
  switch (read->step.source) {
    case ReadSource::none:
      break;
    case ReadSource::index:
      return std::make_unique<FixedReader>(
          parts_.store.known(blob.digest).value_or(content::BlobInfo()));
    case ReadSource::cache:
      return from_cache(read);
    case ReadSource::write_buffer: {
      const ByteView bytes = deps_.small_copies().unwritten(blob.digest);
      return std::make_unique<FixedReader>(content::BlobInfo{bytes.size(), content::Source::local},
                                           std::string(as_text(bytes)));
    }
    case ReadSource::one_holder:
      return from_one_holder(read);
    case ReadSource::stream:
      return from_stream(read);
    case ReadSource::swarm:
      return from_swarm(blob, read->range, read->origin_id);
    case ReadSource::size_probe:
      return parts_.layers->probe(blob, [read] { return read->or_fail(nullptr); });
    case ReadSource::records:
      return from_records(*read);
    case ReadSource::origin_size:
      return std::make_unique<SizeReader>(strand_, deps_.metrics, blob.origin);
    case ReadSource::origin:
      return from_origin(*read, nullptr);
    case ReadSource::origin_beside_swarm: {
      Reader beside = from_swarm(blob, read->range, read->origin_id);
      return beside ? from_origin(*read, std::move(beside)) : nullptr;
    }
  }
  return std::make_unique<FixedReader>(error_for(read->step.reason, *blob.origin));
}

ReadRunner::Reader ReadRunner::from_cache(const ReadPtr& read) {
  const auto open_file = [this, read]() -> Reader {
    auto file = deps_.local.open(read->blob.digest);
    if (!file) return nullptr;
    const LocalReader::Deps deps{parts_.readers.activity, deps_.distributor.inventory(),
                                 deps_.payload,           deps_.local,
                                 deps_.metrics,           deps_.now};
    return std::make_unique<LocalReader>(deps, std::move(file), read->blob, read->range);
  };
  if (deps_.local.can_open(read->blob.digest)) return open_file();
  return std::make_unique<DeferredReader>([this, read, open_file](DeferredReader::Choice choose) {
    deps_.local.prepare_open(read->blob.digest, [read, open_file, choose = std::move(choose)] {
      choose([&] { return read->or_fail(open_file()); });
    });
  });
}

ReadRunner::Reader ReadRunner::from_one_holder(const ReadPtr& read) {
  return std::make_unique<DeferredReader>([this, read](DeferredReader::Choice choose) {
    auto done = [read, choose = std::move(choose)](std::optional<std::string> bytes) {
      choose([&]() -> Reader {
        if (!bytes) return read->or_fail(nullptr);
        const content::BlobInfo info{bytes->size(), content::Source::peer};
        return std::make_unique<FixedReader>(info, *std::move(bytes));
      });
    };
    spawn(strand_, copy_small(read->blob, std::move(done)));
  });
}

boost::asio::awaitable<void> ReadRunner::copy_small(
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

ReadRunner::Reader ReadRunner::from_stream(const ReadPtr& read) {
  const content::BlobRef& blob = read->blob;
  const auto size = blob.size && !blob.origin->is_server()
                        ? blob.size
                        : deps_.distributor.announced_size(blob.digest);
  if (!size || *size > limits::blob_bytes_max) return nullptr;
  if (read->step.reason == ReadReason::containerd_keeps ||
      parts_.streams.has_room(blob.digest, *size, true))
    return join_stream(*read, *size);
  const bool has_origin = blob.origin->may_deliver() && !read->trail.has_origin_failed();
  const Duration time_max = has_origin ? first_byte_ / 2 : stream_wait_max;
  return std::make_unique<DeferredReader>(
      [this, read, time_max, size = *size](DeferredReader::Choice choose) {
        auto done = [this, read, size, choose = std::move(choose)](bool has_memory) {
          choose([&] {
            return has_memory ? read->or_fail(join_stream(*read, size))
                              : read->or_fail(nullptr, ReadFailure::no_memory);
          });
        };
        parts_.streams.wait(read->blob.digest, size, time_max, std::move(done));
      });
}

ReadRunner::Reader ReadRunner::join_stream(const Read& read, std::uint64_t size) {
  StreamMemory& memory = parts_.streams.memory();
  content::BlobRef blob = read.blob;
  const bool avoids_disk = read.step.reason == ReadReason::no_room;
  const bool is_narrow = avoids_disk && memory.prefers_narrow();
  if (!memory.fits(size, is_narrow)) return nullptr;
  if (avoids_disk) {
    blob.size = size;
    blob.policy.delivery = content::Delivery::memory;  // a thread that sends files may hang
  }
  // The window follows one reader, so each reader has a swarm of its own.
  const std::string origin =
      transfer::with_mode(read.origin_id + " " + std::to_string(++stream_count_) +
                              std::string(is_narrow ? transfer::narrow_mark : ""),
                          transfer::SwarmMode::transient);
  if (origin.size() > limits::origin_bytes_max || transfer::is_isolated(origin)) return nullptr;
  const auto swarm = parts_.join(blob, origin);
  if (!swarm) return nullptr;
  memory.add(*swarm, blob.digest, size, is_narrow);
  return std::make_unique<SwarmReader>(parts_.readers, *swarm, blob, read.range);
}

ReadRunner::Reader ReadRunner::from_records(const Read& read) {
  // A reader of nothing keeps the node in the swarm, which completes the layer.
  constexpr mirror::RangeSpec nothing{mirror::RangeSpec::Kind::closed, limits::blob_bytes_max,
                                      limits::blob_bytes_max, 0};
  Reader beside = read.layer.has_room ? from_swarm(read.blob, nothing, read.origin_id) : nullptr;
  return parts_.layers->read(read.blob, read.range.value_or(nothing), read.layer,
                             std::move(beside));
}

ReadRunner::Reader ReadRunner::from_swarm(const content::BlobRef& blob, const Range& range,
                                          const std::string& origin_id) {
  const gossip::Gossip& gossip = deps_.distributor.gossip();
  SwarmTable& swarms = parts_.readers.swarms;
  deps_.distributor.inventory().expect_kind(blob.digest, blob.origin->is_dataset()
                                                             ? cache::CopyKind::duplicate_segment
                                                             : cache::CopyKind::ordinary);
  if (!gossip.content_size(blob.digest) && gossip.live().size() <= ahead_members_max)
    blob.origin->connect_ahead();
  replace_unproven(blob, origin_id);
  const bool is_suspect = parts_.layers && parts_.layers->has_suspect_chunks(blob, origin_id);
  const auto swarm = parts_.join(blob, origin_id);
  if (!swarm) return nullptr;
  // If the size is known and the cache has no room, the swarm fails before it has a reader.
  if (swarms.find(*swarm) == nullptr) return std::make_unique<FixedReader>(MirrorError::not_stored);
  if (is_suspect || deps_.distributor.exchange().is_tainted(deps_.now(), blob.digest, origin_id))
    swarms.set_tainted(*swarm);
  std::unique_ptr<Trickle> trickle;
  if (deps_.is_own_only && blob.origin->is_server()) {
    const Duration interval = std::min<Duration>(first_byte_ / 4, trickle_interval_max);
    trickle = std::make_unique<Trickle>(strand_, deps_.payload, deps_.metrics, blob, interval);
  }
  return std::make_unique<SwarmReader>(parts_.readers, *swarm, blob, range, std::move(trickle));
}

void ReadRunner::replace_unproven(const content::BlobRef& blob, const std::string& origin_id) {
  if (!blob.origin->is_server()) return;
  Inventory& inventory = deps_.distributor.inventory();
  const auto has_partial = [&] {
    return inventory.catalog().find_partial(blob.digest, origin_id) != nullptr;
  };
  const bool has_holder = deps_.distributor.is_available(blob.digest);
  if (has_partial() && !inventory.size_here(blob.digest) &&
      partials_.should_replace(blob.digest, blob.policy.kind, has_holder))
    static_cast<void>(inventory.remove(deps_.now(), blob.digest));  // unless its swarm is open
  if (!has_partial()) partials_.note_begun(blob.digest, has_holder);
}

ReadRunner::Reader ReadRunner::from_origin(const Read& read, Reader beside) {
  const content::BlobRef& blob = read.blob;
  // Without a server the read fails, and its caller turns elsewhere.
  auto report = blob.origin->is_server()
                    ? deps_.activity.direct_read(label_of(blob), words_for(read.step.reason))
                    : content::ReadReport();
  const Range asked = blob.origin->serves_ranges() ? read.range : std::nullopt;
  auto direct =
      std::make_unique<OriginReader>(strand_, deps_.metrics, blob.origin, blob.policy.protocol,
                                     asked, std::move(beside), std::move(report));
  direct->allow_resume();
  if (read.step.proof == ReadProof::none) return direct;
  auto checked = std::make_unique<CheckedReader>(std::move(direct), blob.digest);
  // A copy that is here may serve this place's callers from now on.
  if (deps_.distributor.inventory().size_here(blob.digest))
    checked->on_proven([this, blob] { deps_.gate.delivered(blob.digest, blob.origin->supply()); });
  return parts_.layers ? parts_.layers->proofs().watch(blob.digest, std::move(checked))
                       : std::move(checked);
}

}  // namespace waggle::node
