// A layer's size is kept under its name, so that no later read has to ask the origin for it.
#include "node/blobs/layer_ranges_driver.hpp"

#include "base/container_reads.hpp"
#include "base/io/async_driver.hpp"
#include "node/blobs/origin_reader_driver.hpp"
#include "node/blobs/spliced_request_driver.hpp"
#include "node/system/log_driver.hpp"

#include <utility>

namespace waggle::node {
namespace {

using mirror::MirrorError;

/// Then the swarm takes over, which repeats a request that hangs.
constexpr Duration probe_time_max = std::chrono::seconds(3);
/// A layer is not prefetched at the cost of what was used within this time, such as its own ranges.
constexpr Duration recent_use = std::chrono::hours(1);
constexpr Duration room_check_period = std::chrono::seconds(10);
/// Prefetched layers leave a quarter of the room to range records, and at most this much.
constexpr std::uint64_t records_reserve_max = limits::GiB;

/// No proof may ever follow, so records serve only the callers of the place that delivered them.
std::string layer_name(const content::BlobRef& blob) {
  return "layer:" + blob.digest.to_string() + " " + blob.origin->supply().place.key() +
         (blob.is_approved ? " approved" : "");
}

class ProbeReader final : public content::WrappingReader {
 public:
  using Next = std::function<std::unique_ptr<BlobReader>(std::optional<std::uint64_t> size)>;

  ProbeReader(std::unique_ptr<BlobReader> first_byte, Next next) : next_(std::move(next)) {
    inner_ = std::move(first_byte);
  }
  content::Async<content::BlobInfo> open(content::Deadline deadline) override {
    if (next_) {
      const content::Deadline probed_by =
          std::min(deadline, std::chrono::steady_clock::now() + probe_time_max);
      const auto info = co_await inner_->open(probed_by);
      if (info.error() == MirrorError::canceled || info.error() == MirrorError::no_credential ||
          info.error() == MirrorError::not_found)
        co_return info;
      const bool has_size = info && info->size > 0 && info->size <= limits::blob_bytes_max;
      if (has_size) {  // frees the connection
        const auto part = co_await inner_->next({0, 0}, probed_by);
        if (part.error() == MirrorError::canceled) co_return part.error();
      }
      inner_ = std::exchange(next_, nullptr)(has_size ? std::optional(info->size) : std::nullopt);
    }
    co_return co_await inner_->open(deadline);
  }

 private:
  Next next_;
};

class AccompaniedReader final : public content::WrappingReader {
 public:
  AccompaniedReader(std::unique_ptr<BlobReader> inner, std::unique_ptr<BlobReader> beside)
      : beside_(std::move(beside)) {
    inner_ = std::move(inner);
  }
  content::Async<content::BlobInfo> open(content::Deadline deadline) override {
    return inner_->open(deadline);
  }

 private:
  std::unique_ptr<BlobReader> beside_;
};

}  // namespace

bool LayerRanges::takes(const content::BlobRef& blob, const Range& range) const {
  return content::is_for_container(blob.policy.kind) && blob.origin->is_server() && range &&
         range->kind == mirror::RangeSpec::Kind::closed &&
         range->first < blob.size.value_or(UINT64_MAX) &&
         deps_.records.takes({range->first, range->last}) && !is_refuted(layer_name(blob));
}

LayerRanges::Choice LayerRanges::choose(TimePoint now, const content::BlobRef& blob,
                                        const mirror::RangeSpec& range,
                                        const std::string& origin_id) {
  const transfer::Exchange& exchange = deps_.distributor.exchange();
  const Inventory& inventory = deps_.distributor.inventory();
  const std::string name = layer_name(blob);
  const auto swarm = exchange.find(transfer::SwarmKey{blob.digest, origin_id}.tag());
  const cache::CopyEntry* partial = inventory.catalog().find_partial(blob.digest, origin_id);
  Choice choice{partial != nullptr ? std::optional(partial->size) : recorded_size(name)};
  Layer& layer = layer_of(blob);
  layer.origin_id = origin_id;
  if (!choice.size) choice.size = blob.size ? blob.size : layer.probed_size;
  choice.needs_probe = !choice.size && !swarm && range.last == 0;
  const auto part = choice.size ? mirror::resolve_range(range, *choice.size) : std::nullopt;
  if (!part) return choice;
  const BlobLayout layout(*choice.size);
  const std::uint64_t run = layer.runs.add(part->first, part->last + 1);
  const auto is_near = [&](std::uint64_t offset) {
    const ChunkIndex chunk = layout.chunk_at(offset);
    return (partial != nullptr && partial->held.test(to_value(chunk))) ||
           (swarm && exchange.is_chunk_near(now, *swarm, chunk));
  };
  const bool suits_chunks =
      layout.chunk_bytes() <= std::max(part->size() / 2, mirror::RangeRecords::record_bytes) ||
      layout.chunk_count() == 1 || is_layer_scan(run, part->last + 1) ||
      (is_near(part->first) && is_near(part->last));
  choice.has_room = swarm || layout.chunk_count() == 1 ||
                    (layout.size() <= inventory.blob_room_bytes() &&
                     (partial != nullptr || has_idle_room(now, layer, layout.size())));
  choice.uses_records = !choice.has_room || !suits_chunks || deps_.records.has(name, *part);
  const std::uint64_t ahead_last =
      std::min(part->last + container_ahead_bytes(run), layout.size() - 1);
  if (!choice.has_room || (!suits_chunks && !is_near(ahead_last))) choice.ahead_end = layout.size();
  return choice;
}

bool LayerRanges::has_idle_room(TimePoint now, Layer& layer, std::uint64_t size) const {
  if (now < layer.lacks_room_until) return false;
  const Inventory& inventory = deps_.distributor.inventory();
  std::uint64_t needed = size + std::min(inventory.room_bytes() / 4, records_reserve_max);
  for (const auto& [key, copy] : inventory.catalog().copies()) {
    if (!copy.pinned && !copy.redundant && (copy.users > 0 || now - copy.last_use < recent_use))
      needed += copy.bytes + copy.reserved;
  }
  if (needed > inventory.room_bytes()) layer.lacks_room_until = now + room_check_period;
  return needed <= inventory.room_bytes();
}

std::unique_ptr<content::BlobReader> LayerRanges::read(
    const content::BlobRef& blob, const mirror::RangeSpec& range, const Choice& choice,
    std::unique_ptr<content::BlobReader> beside) {
  const mirror::ByteRange part{range.first,
                               std::min(range.last, blob.size.value_or(UINT64_MAX) - 1)};
  Layer& layer = layer_of(blob);
  const std::uint64_t run = layer.runs.add(part.first, part.last + 1);
  if (!std::exchange(layer.has_records, true)) proofs_.note_records(blob.digest);
  if (!choice.has_room && blob.size) proofs_.note_read(blob);
  auto reader = deps_.records.read(source_of(blob, choice.has_room), part, run, choice.ahead_end);
  return std::make_unique<AccompaniedReader>(std::move(reader), std::move(beside));
}

std::unique_ptr<content::BlobReader> LayerRanges::probe(
    const content::BlobRef& blob, std::function<std::unique_ptr<content::BlobReader>()> next) {
  return std::make_unique<ProbeReader>(
      source_of(blob).fetch({0, 0}),
      [this, blob, next = std::move(next)](std::optional<std::uint64_t> size) {
        layer_of(blob).probed_size = size;
        return next();
      });
}

std::unique_ptr<mirror::UpstreamRequest> LayerRanges::splice(const content::BlobRef& blob,
                                                             const mirror::ByteRange& chunks) {
  constexpr std::uint64_t step = mirror::RangeRecords::record_bytes;
  mirror::RangeSource source = source_of(blob);
  const auto size = source.label.size = recorded_size(source.name);
  const std::uint64_t end = chunks.last + 1;
  if (!size || is_refuted(source.name) || end > *size || chunks.size() > limits::extent_bytes ||
      chunks.first % step != 0 || (end % step != 0 && end != *size))
    return nullptr;
  return std::make_unique<SplicedRequest>(blob.origin, chunks, deps_.records, std::move(source),
                                          deps_.metrics);
}

void LayerRanges::note_complete(const Digest& digest, std::uint64_t size) {
  // The records of a layer that containers have read on this node have gone into it.
  const auto first = layers_.lower_bound({digest, ""});
  if (first == layers_.end() || first->first.first != digest) proofs_.note_complete(digest, size);
  for (auto layer = first; layer != layers_.end() && layer->first.first == digest;
       layer = layers_.erase(layer)) {
    const std::string& name = layer->first.second;
    if (const auto recorded = recorded_size(name)) deps_.records.remove(name, *recorded);
  }
}

void LayerRanges::refute(const Digest& digest, const std::string& origin_id) {
  for (const auto& [key, layer] : layers_) {
    const auto size = key.first == digest && layer.origin_id == origin_id
                          ? recorded_size(key.second)
                          : std::nullopt;
    if (size)
      deps_.lookups.refute(content::Refuted::ranges, key.second, {digest, *size, {}},
                           unix_now_ms());
  }
}

bool LayerRanges::is_refuted(const std::string& name) const {
  return deps_.lookups.refuted_at(content::Refuted::ranges, name).has_value();
}

// A swarm that began empty after the refutation has none.
bool LayerRanges::has_suspect_chunks(const content::BlobRef& blob,
                                     const std::string& origin_id) const {
  if (!content::is_for_container(blob.policy.kind) || !is_refuted(layer_name(blob))) return false;
  return layers_.contains({blob.digest, layer_name(blob)}) ||
         (!deps_.distributor.exchange().find(transfer::SwarmKey{blob.digest, origin_id}.tag()) &&
          deps_.distributor.inventory().catalog().find_partial(blob.digest, origin_id) != nullptr);
}

mirror::RangeSource LayerRanges::source_of(const content::BlobRef& blob, bool has_room) {
  const content::ContentLabel label{blob.origin->name(), blob.policy.protocol, blob.digest,
                                    blob.size};
  mirror::RangeSource source{layer_name(blob), label, blob.origin->supply(), {}};
  source.fetch = [this, has_room, origin = blob.origin,
                  protocol = label.protocol](const mirror::ByteRange& part) {
    const mirror::RangeSpec spec{mirror::RangeSpec::Kind::closed, part.first, part.last, 0};
    auto reader =
        std::make_unique<OriginReader>(executor_, deps_.metrics, origin, protocol, spec, nullptr);
    if (has_room) reader->require_range();
    return reader;
  };
  source.on_fetched = [this, label, name = source.name, digest = blob.digest](std::uint64_t size,
                                                                              std::uint64_t bytes) {
    if (size <= limits::blob_bytes_max && !is_refuted(name))
      deps_.lookups.keep(name, {digest, size, {}}, content::SharedLookups::Reach::cluster);
    proofs_.note_miss();
    if (const auto observer = deps_.observer.lock()) observer->upstream_bytes(label, bytes);
  };
  source.checksums = [this, digest = blob.digest] { return proofs_.checksums_of(digest); };
  source.on_wrong = [this, name = label.name, digest = blob.digest] {
    if (std::exchange(warned_about_, digest) == digest) return;
    deps_.metrics.count_verify_failure_upstream();
    logger(LogModule::upstream)
        .warn(
            "{}: a range of this layer had wrong bytes, and is fetched again; restart the "
            "containers that may have read it",
            name);
  };
  return source;
}

std::optional<std::uint64_t> LayerRanges::recorded_size(const std::string& name) const {
  const auto named = deps_.lookups.last(name);
  return named ? std::optional(named->size) : std::nullopt;
}

LayerRanges::Layer& LayerRanges::layer_of(const content::BlobRef& blob) {
  const std::pair key(blob.digest, layer_name(blob));
  if (layers_.size() >= forget_at_count_ && !layers_.contains(key)) {
    // refute() needs the layers that a swarm is proving.
    std::erase_if(layers_, [this](const auto& entry) {
      return !deps_.distributor.exchange().find(
          transfer::SwarmKey{entry.first.first, entry.second.origin_id}.tag());
    });
    forget_at_count_ = layers_.size() + layers_max;
  }
  return layers_[key];
}

}  // namespace waggle::node
