// Reads a short range of an object. The bytes may be in a record, or in a segment that only the
// directory knows; otherwise an ordinary SegmentBody takes over.
#pragma once

#include "content/blob_reader_driver.hpp"
#include "content/segments/object_records_driver.hpp"
#include "content/segments/segment_fetches_driver.hpp"

#include <functional>
#include <memory>

namespace waggle::mirror {

class ShortBody final : public content::WrappingReader {
 public:
  /// Both must outlive the body.
  struct Deps {
    ObjectRecords& records;
    SegmentFetches& fetches;
    /// Is told the bytes that are served from a record.
    std::function<void(content::Source, std::uint64_t)> on_served;
    std::function<std::unique_ptr<content::BlobReader>()> open_segments;
  };

  ShortBody(Deps deps, SourcedVersion object, const ByteRange& range, content::ReadReport report)
      : deps_(std::move(deps)),
        object_(std::move(object)),
        range_(range),
        report_(std::move(report)) {}

  content::Async<content::BlobInfo> open(content::Deadline) override {
    co_return content::BlobInfo{object_.known->version.size};
  }
  content::Async<content::BodyPart> next(ByteRange rest, content::Deadline deadline) override;
  void cancel() override;

 private:
  /// Sets the object's excerpt if a record has the range, or is to have it.
  boost::asio::awaitable<void> find_bytes();

  Deps deps_;
  SourcedVersion object_;
  ByteRange range_;
  content::ReadReport report_;
  std::unique_ptr<RangeStream> stream_;
  bool is_canceled_ = false;
};

}  // namespace waggle::mirror
