// The layer is read by name, like a segment, because the URL itself has delivered these bytes.
#include "mirror/overlaybd/url_body_driver.hpp"

#include <utility>

namespace waggle::mirror {

/// The layer's swarm has no origin. Holders that are silent for so long are passed over until the
/// cluster may have found them dead.
constexpr Duration layer_silence_max = std::chrono::seconds(1);
constexpr Duration layer_rest_time = std::chrono::seconds(10);

UrlBody::UrlBody(const boost::asio::any_io_executor& executor, SharedObjects& shared,
                 SourcedVersion object, const ByteRange& range, const std::optional<Digest>& layer,
                 bool is_server_failing)
    : shared_(shared), object_(std::move(object)) {
  content::BlobStore& store = shared.store();
  if (!layer || !store.is_available(*layer)) return;
  const auto copy = store.known(*layer);
  if (!copy || (copy->source != content::Source::local && store.paused())) return;
  is_impatient_ = copy->source != content::Source::local && !is_server_failing;
  if (is_impatient_ && steady_now() < object_.known->holders_rest_until) return;
  const content::ContentLabel& label = object_.source->label;
  const std::uint64_t size = object_.known->version.size;
  content::BlobRef blob = blob_of_holders(
      *layer, size,
      {.protocol = label.protocol, .name = label.name, .is_sparse = range.size() < size});
  if (range.size() < size) blob.policy.kind = content::ReadKind::container;
  reader_ = std::make_unique<PieceReader>(executor, store, blob, range);
}

content::Async<BodyPart> UrlBody::next(ByteRange rest, content::Deadline) {
  while (!is_canceled()) {
    if (reader_) {
      const bool has_deadline = way_ == Way::layer && is_impatient_;
      const content::Deadline deadline = has_deadline
                                             ? std::chrono::steady_clock::now() + layer_silence_max
                                             : content::no_deadline;
      const auto part = co_await reader_->next(rest, deadline);
      // Bytes that were sent have failed their digest, so no other source may complete them.
      const bool was_wrong = way_ == Way::layer && part.error() == MirrorError::changed;
      if (part || was_wrong || way_ == Way::segments || is_canceled()) co_return part;
      if (has_deadline) object_.known->holders_rest_until = steady_now() + layer_rest_time;
    }
    way_ = way_ == Way::layer ? Way::records : Way::segments;
    reader_ = way_ == Way::records ? shared_.read_scattered(object_, rest)
                                   : shared_.read(object_, rest, {});
  }
  co_return MirrorError::canceled;
}

void UrlBody::cancel() {
  BlobReader::cancel();
  if (reader_) reader_->cancel();
}

}  // namespace waggle::mirror
