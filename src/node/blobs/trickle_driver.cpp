// Each request waits, takes a new sample if the last one is used up, and releases one step.
#include "node/blobs/trickle_driver.hpp"

#include "base/io/async_driver.hpp"
#include "node/blobs/origin_reader_driver.hpp"

#include <algorithm>
#include <utility>

namespace waggle::node {
namespace {

content::Async<std::string> read_sample(content::BlobReader* reader, std::uint64_t begin,
                                        std::uint64_t end) {
  const auto info = co_await reader->open(content::no_deadline);
  if (!info) co_return info.error();
  co_return co_await content::read_text(reader, begin, end, content::no_deadline);
}

}  // namespace

Trickle::Trickle(const boost::asio::any_io_executor& executor, PayloadDriver& payload,
                 ops::Metrics& metrics, content::BlobRef blob, Duration interval)
    : payload_(payload),
      metrics_(metrics),
      blob_(std::move(blob)),
      interval_(interval),
      timer_(executor) {}

void Trickle::request(cache::PartialHandle file, std::uint64_t offset, std::uint64_t end,
                      Release release) {
  if (release_ || !file) return;
  // After a digest mismatch the download starts over in another file.
  if (file != file_) sample_.clear();
  file_ = std::move(file);
  offset_ = offset;
  release_ = std::move(release);
  timer_.expires_after(interval_);
  on_timer(timer_, [this, alive = alive_, end](boost::system::error_code) {
    if (!*alive) return;
    if (offset_ >= sample_begin_ && offset_ < sample_begin_ + sample_.size()) return release_step();
    fetch_sample(std::min(end, offset_ + sample_bytes));
  });
}

void Trickle::fetch_sample(std::uint64_t end) {
  sample_begin_ = offset_;
  const mirror::RangeSpec range{mirror::RangeSpec::Kind::closed, offset_, end - 1, 0};
  upstream_ = std::make_unique<OriginReader>(timer_.get_executor(), metrics_, blob_.origin,
                                             blob_.policy.protocol, range, nullptr);
  upstream_->start<std::string>(timer_.get_executor(), read_sample(upstream_.get(), offset_, end),
                                [this](const Result<std::string>& sample) {
                                  if (!sample) return;
                                  sample_ = *sample;
                                  compare_sample();
                                });
}

void Trickle::compare_sample() {
  const auto stored = std::make_shared<Bytes>(sample_.size());
  payload_.read(file_, sample_begin_, *stored,
                [this, alive = alive_, stored](const Result<void>& read) {
                  if (*alive && read && as_text(*stored) == sample_) release_step();
                });
}

void Trickle::release_step() {
  const std::uint64_t end = std::min(offset_ + step_bytes, sample_begin_ + sample_.size());
  std::exchange(release_, nullptr)(offset_, end);
}

}  // namespace waggle::node
