// After a failed fetch the SegmentBody tries again, and it is the one to report a changed object.
#include "content/segments/short_body_driver.hpp"

#include "http/error.hpp"

#include <utility>

namespace waggle::mirror {

content::Async<content::BodyPart> ShortBody::next(ByteRange rest, content::Deadline deadline) {
  const Excerpt& excerpt = object_.excerpt;
  if (!inner_ && !excerpt.covers(range_)) co_await find_bytes();
  if (is_canceled_) co_return MirrorError::canceled;
  if (!excerpt.covers(range_)) {
    if (!inner_) inner_ = deps_.open_segments();
    co_return co_await inner_->next(rest, deadline);
  }
  if (rest.first > rest.last) co_return content::BodyPart{};
  report_.served(excerpt.source, rest.size());
  if (excerpt.source == content::Source::peer) report_.received_from_peer(rest.size());
  if (excerpt.source != content::Source::upstream) deps_.on_served(excerpt.source, rest.size());
  const ByteView bytes = as_bytes(*excerpt.bytes).subspan(rest.first - excerpt.offset, rest.size());
  co_return content::BodyPart{bytes.size(), -1, 0, bytes, excerpt.source};
}

void ShortBody::cancel() {
  is_canceled_ = true;
  if (stream_) stream_->cancel();
  WrappingReader::cancel();
}

boost::asio::awaitable<void> ShortBody::find_bytes() {
  const auto tail = ObjectRecords::tail_for(range_, object_.known->version.size);
  ObjectRecords::Recalled recalled;
  if (tail) recalled = co_await deps_.records.recall_bytes(object_, range_);
  object_.excerpt = recalled.tail;
  if (recalled.version) co_return;
  const bool is_held = co_await deps_.fetches.locate(object_, range_.first / segment_bytes);
  if (is_held || !tail || is_canceled_ || !deps_.records.keeps_bytes(*object_.source)) co_return;
  report_.needs_network();
  stream_ = std::make_unique<RangeStream>(object_, *tail);
  stream_->forbid_retries();
  const auto fetched = co_await ObjectRecords::download(stream_.get());
  stream_.reset();
  if (!fetched && recalled.search.has_skipped_zones && !is_canceled_) {
    recalled = {};  // a search would wait for the claim of an earlier one
    recalled = co_await deps_.records.recall_bytes(object_, range_, false);
    object_.excerpt = recalled.tail;
  }
  if (!fetched) co_return;
  object_.excerpt = *fetched;
  deps_.records.keep(*object_.source, *object_.known, *fetched, recalled.search.claim != nullptr);
}

}  // namespace waggle::mirror
