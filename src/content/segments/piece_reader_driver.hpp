// Reads one blob of an object from the cache or from its swarm.
#pragma once

#include "content/blob_reader_driver.hpp"
#include "content/blob_writer.hpp"
#include "content/read_report.hpp"
#include "content/ready_file_driver.hpp"
#include "content/small_blobs_driver.hpp"

namespace waggle::mirror {

using content::BodyPart;

inline void note_part(content::ReadReport& report, const Result<BodyPart>& part) {
  if (part) return report.served(part->source, part->size);
  report.needs_network();
  report.failed(part.error());
}

/// Opens its blob when it is created, so one that is not read yet reads ahead.
class PieceReader final : public content::WrappingReader {
 public:
  /// @param store  a BlobStore or a ProvisionalBlob
  /// @param range  of the blob: what will be read
  PieceReader(const boost::asio::any_io_executor& executor, auto& store,
              const content::BlobRef& blob, const ByteRange& range)
      : size_(blob.size.value_or(0)) {
    std::optional<RangeSpec> spec;
    if (range.size() < size_) spec = {RangeSpec::Kind::closed, range.first, range.last, 0};
    inner_ = store.open(blob, spec);
    is_cached_ = inner_->complete_file_descriptor().has_value();
    if (is_cached_) return;
    start<content::BlobInfo>(executor, inner_->open(content::no_deadline),
                             [this](const Result<content::BlobInfo>& info) { opened(info); });
  }

  content::Async<content::BlobInfo> open(content::Deadline deadline) override {
    if (is_cached_ && !info_) {
      const auto info = co_await inner_->open(deadline);
      if (content::is_interruption(info.error())) co_return info;
      opened(info);
    }
    while (!info_) {
      if (const auto error = co_await wait(deadline)) co_return error;
    }
    co_return *info_;
  }

  content::Async<BodyPart> next(ByteRange rest, content::Deadline deadline) override {
    const auto info = co_await open(deadline);
    if (!info) co_return info.error();
    if (!file_) file_.emplace(*this);
    if (auto ready = file_->next(rest)) {
      file_bytes_sent(ready->size);
      ready->source = info->source;
      co_return *ready;
    }
    auto part = co_await inner_->next(rest, deadline);
    if (part) part->source = info->source;
    co_return part;
  }

  /// True once the first bytes are here.
  [[nodiscard]] bool has_begun() const { return is_cached_ || info_; }

 private:
  void opened(const Result<content::BlobInfo>& info) {
    info_ = info && info->size != size_ ? MirrorError::rejected : info;
    wake();
  }

  std::uint64_t size_;
  bool is_cached_ = false;  ///< so there is nothing to do ahead
  std::optional<Result<content::BlobInfo>> info_;
  std::optional<content::ReadyFile> file_;
};

}  // namespace waggle::mirror
