// A layer's size is kept under its name, so that no later read has to ask the origin for it.
#include "node/blobs/layer_ranges_driver.hpp"

#include "node/blobs/fetch/spliced_request_driver.hpp"
#include "node/blobs/origin_reader_driver.hpp"

#include <utility>

namespace waggle::node {
namespace {

/// No proof may ever follow, so records serve only the callers of the place that delivered them.
std::string layer_name(const content::BlobRef& blob) {
  return "layer:" + blob.digest.to_string() + " " + blob.origin->supply().place.key() +
         (blob.is_approved ? " approved" : "");
}

class ProbeReader final : public content::WrappingReader {
 public:
  ProbeReader(std::unique_ptr<BlobReader> inner, std::function<void(std::uint64_t)> on_size)
      : on_size_(std::move(on_size)) {
    inner_ = std::move(inner);
  }
  content::Async<content::BlobInfo> open(content::Deadline deadline) override {
    const auto info = co_await inner_->open(deadline);
    if (!info) co_return info;
    // A small blob is served only once it is proven, because it may be a proxy's error page.
    if (info->size < limits::single_chunk_below || info->size > limits::blob_bytes_max)
      co_return mirror::MirrorError::rejected;
    on_size_(info->size);
    co_return info;
  }

 private:
  std::function<void(std::uint64_t)> on_size_;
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
  return blob.policy.prefetches && blob.origin->is_server() && range &&
         range->kind == mirror::RangeSpec::Kind::closed &&
         range->first < blob.size.value_or(UINT64_MAX) &&
         deps_.records.takes({range->first, range->last});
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
  if (!choice.size) choice.size = blob.size ? blob.size : layer.probed_size;
  choice.needs_probe = !choice.size && !swarm && range.last == 0;
  const auto part = choice.size ? mirror::resolve_range(range, *choice.size) : std::nullopt;
  if (!part) return choice;
  const BlobLayout layout(*choice.size);
  const bool is_sequential = layer.runs.add(part->first, part->last + 1) >= layout.chunk_bytes();
  const bool has_small_chunks =
      layout.chunk_bytes() <= mirror::RangeRecords::record_bytes || layout.chunk_count() == 1;
  bool is_near = true;
  for (auto i = to_value(layout.chunk_at(part->first)); i <= to_value(layout.chunk_at(part->last));
       ++i) {
    is_near = is_near && ((partial != nullptr && partial->held.test(i)) ||
                          (swarm && exchange.is_chunk_near(now, *swarm, ChunkIndex{i})));
  }
  choice.has_room = swarm || *choice.size <= inventory.room_bytes();
  choice.uses_records = !choice.has_room || deps_.records.has(name, *part) ||
                        (!is_sequential && !has_small_chunks && !is_near);
  return choice;
}

std::unique_ptr<content::BlobReader> LayerRanges::read(
    const content::BlobRef& blob, const mirror::RangeSpec& range,
    std::unique_ptr<content::BlobReader> beside) {
  const mirror::ByteRange part{range.first,
                               std::min(range.last, blob.size.value_or(UINT64_MAX) - 1)};
  const std::uint64_t run = layer_of(blob).runs.add(part.first, part.last + 1);
  // A swarm reads ahead by itself.
  auto reader = deps_.records.read(source_of(blob), part, run, beside ? 0 : blob.size.value_or(0));
  return std::make_unique<AccompaniedReader>(std::move(reader), std::move(beside));
}

std::unique_ptr<content::BlobReader> LayerRanges::probe(const content::BlobRef& blob) {
  return std::make_unique<ProbeReader>(
      source_of(blob).fetch({0, 0}),
      [this, blob](std::uint64_t size) { layer_of(blob).probed_size = size; });
}

std::unique_ptr<mirror::UpstreamRequest> LayerRanges::splice(
    const content::BlobRef& blob, const mirror::ByteRange& chunks) const {
  constexpr std::uint64_t step = mirror::RangeRecords::record_bytes;
  mirror::RangeSource source = source_of(blob);
  const auto size = source.label.size = recorded_size(source.name);
  const std::uint64_t end = chunks.last + 1;
  if (!size || end > *size || chunks.size() > limits::extent_bytes || chunks.first % step != 0 ||
      (end % step != 0 && end != *size))
    return nullptr;
  return std::make_unique<SplicedRequest>(blob.origin, chunks, deps_.records, std::move(source),
                                          deps_.metrics);
}

void LayerRanges::remove(const Digest& digest) {
  for (auto layer = layers_.lower_bound({digest, ""});
       layer != layers_.end() && layer->first.first == digest; layer = layers_.erase(layer)) {
    const std::string& name = layer->first.second;
    if (const auto size = recorded_size(name)) deps_.records.remove(name, *size);
  }
}

mirror::RangeSource LayerRanges::source_of(const content::BlobRef& blob) const {
  const content::ContentLabel label{blob.origin->name(), blob.policy.protocol, blob.digest,
                                    blob.size};
  mirror::RangeSource source{layer_name(blob), label, blob.origin->supply(), {}};
  source.fetch = [this, origin = blob.origin,
                  protocol = label.protocol](const mirror::ByteRange& part) {
    const mirror::RangeSpec spec{mirror::RangeSpec::Kind::closed, part.first, part.last, 0};
    return std::make_unique<OriginReader>(executor_, deps_.metrics, origin, protocol, spec, nullptr,
                                          content::ReadReport());
  };
  source.on_fetched = [this, label, name = source.name, digest = blob.digest](std::uint64_t size,
                                                                              std::uint64_t bytes) {
    if (size <= limits::blob_bytes_max)
      deps_.lookups.keep(name, {digest, size, {}}, content::SharedLookups::Reach::cluster);
    if (const auto observer = deps_.observer.lock()) observer->upstream_bytes(label, bytes);
  };
  return source;
}

std::optional<std::uint64_t> LayerRanges::recorded_size(const std::string& name) const {
  const auto named = deps_.lookups.last(name);
  return named ? std::optional(named->size) : std::nullopt;
}

LayerRanges::Layer& LayerRanges::layer_of(const content::BlobRef& blob) {
  if (layers_.size() >= layers_max) layers_.clear();
  return layers_[{blob.digest, layer_name(blob)}];
}

}  // namespace waggle::node
