// A BlobStore and registries in memory, whose readers can be slow, stuck or broken on demand.
#pragma once

#include "base/limits.hpp"
#include "content/blob_reader_driver.hpp"
#include "content/blob_store.hpp"
#include "http/error.hpp"
#include "mirror/oci/registries.hpp"
#include "mirror/overlaybd/url_origin_driver.hpp"

#include <algorithm>
#include <atomic>
#include <map>
#include <set>
#include <string>

namespace waggle::mirror::test {

using content::BlobInfo;
using content::BlobReader;
using content::Callback;
using content::Source;

/// Bytes of which no two neighbouring pages are alike.
inline std::string pattern(std::size_t size) {
  std::string bytes(size, '\0');
  for (std::size_t i = 0; i < size; ++i)
    bytes[i] = static_cast<char>((i * 31 + (i >> 8U) * 7) & 0xffU);
  return bytes;
}

struct MemoryBlob {
  std::string bytes;
  Source source = Source::peer;
  std::size_t available = std::string::npos;  ///< bytes that ever come; reads beyond never complete
  std::size_t read_bytes_max = std::string::npos;
  std::size_t fails_at = std::string::npos;  ///< reads from this offset on fail
  bool open_hangs = false;
  std::optional<MirrorError> open_error;
  MirrorError upstream_said{};  ///< what upstream_error() answers; 0: nothing
  int descriptor = -1;
  std::uint64_t lasts_until = 0;  ///< bytes of `descriptor` that may be given again without asking
  int growing_descriptor = -1;    ///< a file of the bytes, of which those above are to be had
};

/// What a handler said about the blob that it opened.
struct SeenRequest {
  std::string registry;
  std::string repository;
  std::optional<UrlSource> from_url;
  bool size_only = false;
  content::ReadPolicy policy;
};

/// Touched on the loop's thread only, but for the counters.
class MemorySource final : public content::BlobStore, public Registries {
 public:
  [[nodiscard]] bool ready() const override { return is_ready; }
  [[nodiscard]] bool still_serves(const Digest& digest) const override {
    return still_served.contains(digest);
  }
  [[nodiscard]] bool draining() const override { return is_draining; }
  [[nodiscard]] std::optional<BlobInfo> known(const Digest& digest) const override {
    const auto found = blobs.find(digest);
    if (found == blobs.end() || found->second.open_hangs) return std::nullopt;
    return BlobInfo{found->second.bytes.size(), found->second.source};
  }
  [[nodiscard]] std::unique_ptr<BlobReader> open(const content::BlobRef& blob,
                                                 const std::optional<RangeSpec>& range) override {
    if (const auto* url = dynamic_cast<const UrlOrigin*>(blob.origin.get()))
      last_request.from_url = url->source();
    last_request.size_only = blob.policy.kind == content::ReadKind::size;
    last_request.policy = blob.policy;
    last_range = range ? range->to_string() : std::string();
    const auto found = blobs.find(blob.digest);
    return std::make_unique<Reader>(*this, found == blobs.end() ? nullptr : &found->second,
                                    blob.policy.delivery == content::Delivery::memory);
  }
  [[nodiscard]] std::unique_ptr<BlobReader> pass_through(
      std::shared_ptr<const content::Origin> origin, content::Protocol,
      const std::optional<RangeSpec>& range) override {
    last_url = dynamic_cast<const UrlOrigin&>(*origin).source();
    last_range = range ? range->to_string() : std::string();
    const auto found = urls.find(last_url.url);
    return std::make_unique<Reader>(*this, found == urls.end() ? nullptr : &found->second, false);
  }
  /// Null: this store fetches nothing.
  [[nodiscard]] std::shared_ptr<const content::Origin> origin_of(OciLocation location) override {
    last_request.registry = location.registry;
    last_request.repository = location.repository;
    return nullptr;
  }
  void async_resolve_tag(const TagRequest& request, Callback<ResolvedTag> done) override {
    const auto found = tags.find(request.registry + "/" + request.repository + ":" + request.tag);
    if (found == tags.end()) return done(MirrorError::not_found);
    done(found->second);
  }
  void async_forward(const ForwardRequest& request, Callback<ForwardResponse> done) override {
    last_forward = request.registry + request.path_and_query;
    done(forward);
  }

  bool is_ready = true;
  bool is_draining = false;
  std::set<Digest> still_served;
  std::map<Digest, MemoryBlob> blobs;
  std::map<std::string, MemoryBlob> urls;
  std::map<std::string, ResolvedTag> tags;
  Result<ForwardResponse> forward = MirrorError::unavailable;
  SeenRequest last_request;
  UrlSource last_url;
  std::string last_range;
  std::string last_forward;
  std::atomic<int> readers_alive = 0;
  std::atomic<int> readers_opened = 0;
  std::atomic<std::uint64_t> bytes_without_reader = 0;

 private:
  class Reader final : public BlobReader {
   public:
    Reader(MemorySource& owner, const MemoryBlob* blob, bool needs_copy)
        : owner_(owner), blob_(blob), needs_copy_(needs_copy) {
      ++owner_.readers_alive;
      ++owner_.readers_opened;
    }
    ~Reader() override { --owner_.readers_alive; }
    content::Async<BlobInfo> open(content::Deadline deadline) override {
      if (blob_ == nullptr) co_return MirrorError::unavailable;
      if (blob_->open_error) co_return *blob_->open_error;
      if (blob_->open_hangs) co_return co_await wait(deadline);
      co_return BlobInfo{blob_->bytes.size(), blob_->source};
    }
    content::Async<content::BodyPart> next(ByteRange rest, content::Deadline deadline) override {
      const auto size = find(rest.first, std::min(rest.size(), limits::http_write_bytes));
      if (!size) co_return size.error();
      if (*size == 0) co_return co_await wait(deadline);
      if (blob_->growing_descriptor >= 0 && !needs_copy_)
        co_return content::BodyPart{*size, blob_->growing_descriptor, rest.first};
      co_return content::BodyPart::of(as_bytes(blob_->bytes).subspan(rest.first, *size));
    }
    [[nodiscard]] boost::system::error_code upstream_error() const override {
      if (blob_ == nullptr || blob_->upstream_said == MirrorError{}) return {};
      return blob_->upstream_said;
    }
    [[nodiscard]] std::optional<int> complete_file_descriptor() const override {
      if (blob_->descriptor < 0) return std::nullopt;
      return blob_->descriptor;
    }
    [[nodiscard]] std::optional<LastingFile> lasting_file() const override {
      if (blob_->lasts_until == 0) return std::nullopt;
      LastingFile file;
      file.descriptor = blob_->descriptor;
      file.size = blob_->bytes.size();
      file.is_sound = [until = blob_->lasts_until](const ByteRange& range) {
        return range.last < until;
      };
      file.sent = [&sent = owner_.bytes_without_reader](std::uint64_t bytes) { sent += bytes; };
      return file;
    }

   private:
    /// Bytes to be had from `offset` on; 0: none yet.
    [[nodiscard]] Result<std::size_t> find(std::uint64_t offset, std::uint64_t size_max) const {
      if (offset >= blob_->fails_at) return MirrorError::unavailable;
      const auto end = std::min({blob_->available, blob_->bytes.size(), blob_->fails_at});
      if (offset >= end) return std::size_t{0};
      return std::min({static_cast<std::size_t>(size_max), static_cast<std::size_t>(end - offset),
                       blob_->read_bytes_max});
    }
    MemorySource& owner_;
    const MemoryBlob* blob_;
    bool needs_copy_;
  };
};

}  // namespace waggle::mirror::test
