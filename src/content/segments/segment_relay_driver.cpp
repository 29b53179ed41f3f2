// To the swarm, the stream looks like a server that has just this segment and answers at once. The
// stream itself waits for its permit, retries, and checks the version.
#include "content/segments/segment_relay_driver.hpp"

#include "base/crypto/keys.hpp"

#include <array>
#include <utility>

namespace waggle::mirror {
namespace {

/// Not by SHA-256, so that nobody can make a blob which has this digest.
Digest stand_in_for(std::string_view name) {
  std::array<std::byte, 32> hash{};
  blake2b(hash, as_bytes(name));
  return {DigestAlgorithm::sha256, hash};
}

}  // namespace

struct SegmentRelay::Feed {
  ByteRange segment;
  std::weak_ptr<RangeStream> stream;
  boost::system::error_code error;  ///< of the stream
};

class SegmentRelay::FeedRequest final : public UpstreamRequest {
 public:
  FeedRequest(std::shared_ptr<Feed> feed, const ByteRange& range)
      : feed_(std::move(feed)), stream_(feed_->stream.lock()), rest_(range) {}

  boost::asio::awaitable<Result<UpstreamHead>> start() override {
    UpstreamHead head;
    head.status = 206;
    head.is_counted = true;
    head.content_length = rest_.size();
    head.content_range = {rest_, feed_->segment.size()};
    if (stream_) stream_->seek(feed_->segment.first + rest_.first);
    co_return head;
  }
  boost::asio::awaitable<Result<std::size_t>> read_some(MutableByteView buffer) override {
    return read_batch(buffer, 0);
  }
  boost::asio::awaitable<Result<std::size_t>> read_batch(MutableByteView buffer,
                                                         std::size_t bytes_min) override {
    if (rest_.first > rest_.last) co_return 0;
    if (!stream_) co_return MirrorError::canceled;
    buffer = buffer.first(std::min<std::uint64_t>(buffer.size(), rest_.size()));
    const auto count = co_await stream_->read_uncounted(buffer, bytes_min);
    if (!count) {
      feed_->error = count.error();
      co_return MirrorError::canceled;  // any other error would be retried
    }
    rest_.first += *count;
    if (rest_.first > rest_.last) stream_.reset();  // it may go on into the next segment
    co_return count;
  }
  void cancel() override {
    if (stream_) stream_->cancel();
  }
  [[nodiscard]] std::uint64_t unread() const override { return stream_ ? stream_->unread() : 0; }
  [[nodiscard]] std::string refused() const override { return {}; }

 private:
  std::shared_ptr<Feed> feed_;
  std::shared_ptr<RangeStream> stream_;
  ByteRange rest_;  ///< of the segment
};

SegmentRelay::SegmentRelay(SegmentFetch& fetch)
    : fetch_(fetch),
      feed_(
          std::make_shared<Feed>(Feed{fetch.object.known->version.segment(fetch.index), {}, {}})) {}

std::unique_ptr<SegmentRelay> SegmentRelay::open(const boost::asio::any_io_executor& executor,
                                                 content::BlobStore& store, SegmentFetch& fetch,
                                                 std::function<void()> on_end) {
  std::unique_ptr<SegmentRelay> relay(new SegmentRelay(fetch));
  const auto request = [feed = relay->feed_](const ByteRange& range) {
    return std::make_unique<FeedRequest>(feed, range);
  };
  relay->blob_ = store.open_provisional(
      {stand_in_for(fetch.lookup),
       fetch.size(),
       segment_origin(fetch.object, fetch.index, request),
       {.protocol = fetch.object.source->label.protocol, .hold_tail = false, .is_prefetch = true}});
  if (!relay->blob_) return nullptr;
  auto ended = [&own = *relay, on_end = std::move(on_end)](const Result<Digest>& digest) {
    if (digest) {
      own.result_.emplace(content::Piece{*digest, own.fetch_.size()});
    } else {
      own.result_.emplace(own.feed_->error && digest.error() != MirrorError::not_stored
                              ? own.feed_->error
                              : digest.error());
    }
    on_end();
  };
  relay->blob_->start<Digest>(executor, relay->follow(), std::move(ended));
  return relay;
}

void SegmentRelay::feed() {
  feed_->stream = fetch_.stream;
  blob_->feed();
}

std::optional<Duration> SegmentRelay::silence() {
  const TimePoint now = steady_now();
  const std::uint64_t bytes = std::max(blob_->received_bytes(), fetch_.filled);
  if (std::exchange(received_bytes_, bytes) != bytes || bytes == fetch_.size()) received_at_ = now;
  return bytes > 0 ? std::optional(now - received_at_) : std::nullopt;
}

// After an error the object may be gone.
content::Async<Digest> SegmentRelay::follow() {
  const auto info = co_await blob_->open(content::no_deadline);
  if (!info) co_return info.error();
  if (info->size != fetch_.size()) co_return MirrorError::rejected;
  while (!fetch_.is_filled()) {
    const ByteRange rest{fetch_.filled, fetch_.size() - 1};
    const auto part = co_await blob_->next(rest, content::no_deadline);
    if (!part) co_return part.error();
    append(fetch_.head, part->memory);
    fetch_.descriptor = part->descriptor;
    fetch_.file = blob_->file();
    fetch_.source = part->source;
    fetch_.filled += part->size;
    fetch_.notify_watchers();
  }
  co_return co_await blob_->stored();
}

}  // namespace waggle::mirror
