// Reads a range of a URL without a digest from the first source that works: the cached layer that
// the URL has delivered, range records, or segments.
#pragma once

#include "content/segments/shared_objects_driver.hpp"

#include <memory>
#include <optional>

namespace waggle::mirror {

/// Has the contract of SharedObjects::read().
class UrlBody final : public content::BlobReader {
 public:
  /// @param object  its server has accepted the caller
  /// @param layer  see StorageNames::find()
  /// @param is_server_failing  so the layer's holders are awaited even if they are slow
  UrlBody(const boost::asio::any_io_executor& executor, SharedObjects& shared,
          SourcedVersion object, const ByteRange& range, const std::optional<Digest>& layer,
          bool is_server_failing);

  content::Async<content::BlobInfo> open(content::Deadline) override {
    co_return content::BlobInfo{object_.known->version.size};
  }
  content::Async<BodyPart> next(ByteRange rest, content::Deadline) override;
  void cancel() override;

 private:
  enum class Way : std::uint8_t { layer, records, segments };

  SharedObjects& shared_;
  SourcedVersion object_;
  bool is_impatient_ = false;  ///< with the layer's holders
  Way way_ = Way::layer;
  std::unique_ptr<content::BlobReader> reader_;  ///< null if that way does not suit
};

}  // namespace waggle::mirror
