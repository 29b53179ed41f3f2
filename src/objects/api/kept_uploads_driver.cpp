// The store's answer tells only the ETag, so the record is not current until a read has asked for
// the rest of the description. That costs the first read a HEAD, and the upload nothing.
#include "objects/api/kept_uploads_driver.hpp"

#include "base/io/async_driver.hpp"
#include "base/text.hpp"
#include "content/segments/shared_objects_driver.hpp"
#include "content/small_blobs_driver.hpp"
#include "http/callback_gate_driver.hpp"
#include "http/field_names.hpp"
#include "objects/api/store_sources_driver.hpp"
#include "objects/s3/conditions.hpp"
#include "objects/s3/multipart.hpp"
#include "objects/s3/xml.hpp"
#include "objects/stores/backing_store_driver.hpp"
#include "objects/stores/store_messages.hpp"

#include <algorithm>
#include <utility>

namespace waggle::mirror::s3 {
namespace {

std::string kept_upload_name(const ObjectSource& source, const Request& request) {
  return source.identity + " " + std::string(request.parameter("uploadId").value_or(""));
}

}  // namespace

class KeptUploads::Tap final : public RequestBody {
 public:
  Tap(KeptUploads& owner, const Call& call, std::shared_ptr<const ObjectSource> source)
      : inner_(*call.body),
        executor_(call.exchange->executor()),
        fetches_(owner.shared_.fetches()),
        buffered_bytes_(owner.buffered_bytes_),
        source_(std::move(source)) {}
  ~Tap() override { *buffered_bytes_ -= buffer_.size(); }
  Tap(const Tap&) = delete;
  Tap& operator=(const Tap&) = delete;

  [[nodiscard]] std::optional<std::uint64_t> size() const override { return inner_.size(); }
  [[nodiscard]] std::string payload_sha256() const override { return inner_.payload_sha256(); }
  [[nodiscard]] const Fields& trailers() const override { return inner_.trailers(); }
  boost::asio::awaitable<std::variant<std::size_t, Error>> read(MutableByteView buffer) override {
    auto result = co_await inner_.read(buffer);
    if (const auto* count = std::get_if<std::size_t>(&result)) copy(buffer.first(*count));
    co_return result;
  }

  /// Begins to store the bytes that are not in a piece yet.
  void store_rest() {
    if (buffer_.empty()) return;
    ++part_->pending_count;
    part_->pieces.emplace_back();
    spawn(executor_,
          store(&fetches_, source_, part_, part_->pieces.size() - 1,
                std::make_shared<const Bytes>(std::exchange(buffer_, {})), buffered_bytes_));
  }
  [[nodiscard]] ByteView rest() const { return buffer_; }
  [[nodiscard]] const std::shared_ptr<Part>& part() const { return part_; }
  [[nodiscard]] const std::shared_ptr<const ObjectSource>& source() const { return source_; }

 private:
  void copy(ByteView bytes) {
    part_->size += bytes.size();
    part_->is_intact = part_->is_intact && *buffered_bytes_ + bytes.size() <= buffered_bytes_max;
    while (part_->is_intact && !bytes.empty()) {
      if (buffer_.size() == segment_bytes) store_rest();
      buffer_.reserve(std::min(inner_.size().value_or(0), segment_bytes));
      const std::size_t count = std::min<std::size_t>(bytes.size(), segment_bytes - buffer_.size());
      append(buffer_, bytes.first(count));
      *buffered_bytes_ += count;
      bytes = bytes.subspan(count);
    }
  }

  static boost::asio::awaitable<void> store(SegmentFetches* fetches,
                                            std::shared_ptr<const ObjectSource> source,
                                            std::shared_ptr<Part> part, std::size_t index,
                                            std::shared_ptr<const Bytes> bytes,
                                            std::shared_ptr<std::uint64_t> buffered_bytes) {
    const auto piece = co_await fetches->store_upload(source, bytes);
    *buffered_bytes -= bytes->size();
    --part->pending_count;
    part->is_intact = part->is_intact && piece;
    if (piece) part->pieces[index] = *piece;
  }

  RequestBody& inner_;
  boost::asio::any_io_executor executor_;
  SegmentFetches& fetches_;
  std::shared_ptr<std::uint64_t> buffered_bytes_;
  std::shared_ptr<const ObjectSource> source_;
  std::shared_ptr<Part> part_ = std::make_shared<Part>();
  Bytes buffer_;
};

std::unique_ptr<RequestBody> KeptUploads::observe(Call* call, BackingStore& store) {
  const Operation operation = call->request.operation;
  const HttpRequest& http = call->exchange->request();
  if (operation == Operation::abort_multipart_upload)
    uploads_.erase(
        kept_upload_name(*store_source(shared_, store, {call->request.name.key}), call->request));
  const bool is_upload = operation == Operation::put_object ||
                         operation == Operation::upload_part ||
                         operation == Operation::complete_multipart_upload;
  // The client's key must protect the cached bytes too, and an append is not the whole object.
  const auto is_special = [](const auto& field) {
    const std::string name = to_lower(field.first);
    return matches_field(name, {"*-encryption-customer-*", "x-goog-encryption-key*",
                                "x-amz-write-offset-bytes", "content-range", "*snowball*"});
  };
  if (!is_upload || !store.config().keeps_uploads || !shared_.is_shared() ||
      !shared_.fetches().has_room() || std::ranges::any_of(http.headers, is_special) ||
      std::ranges::any_of(call->request.query, is_special))
    return nullptr;
  const StoreTarget target = StoreTarget::of(call->request, http.headers);
  auto tap = std::make_unique<Tap>(
      *this, *call, store_source(shared_, store, {target.key, "", target.is_requester_paying}));
  call->body = tap.get();
  call->on_store_document = [this, call, &tap = *tap](const HttpResponseHead& head,
                                                      std::string_view document) {
    if (head.status != 200) return Call::Delay();
    const std::string etag = document.empty() ? std::string(header_of(head.headers, "ETag"))
                                              : root_text(document, "ETag");
    return answered(*call, tap, unquote_etag(etag));
  };
  return tap;
}

Call::Delay KeptUploads::answered(const Call& call, Tap& tap, std::string_view etag) {
  const Request& request = call.request;
  if (etag.empty() || !tap.part()->is_intact ||
      tap.size().value_or(tap.part()->size) != tap.part()->size)
    return {};
  const std::string upload = kept_upload_name(*tap.source(), request);
  if (request.operation == Operation::upload_part) {
    const auto number = parse_part_number(request.parameter("partNumber").value_or(""));
    if (std::holds_alternative<Error>(number)) return {};
    tap.part()->etag = etag;
    tap.store_rest();
    if (!uploads_.contains(upload)) uploads_by_age_.push_back(upload);
    uploads_[upload][std::get<std::size_t>(number)] = tap.part();
    if (uploads_by_age_.size() > open_uploads_max) {
      uploads_.erase(uploads_by_age_.front());
      uploads_by_age_.pop_front();
    }
    return {};
  }
  const bool is_put = request.operation == Operation::put_object;
  Parts parts = is_put ? Parts{tap.part()} : take_completed_parts(upload, as_text(tap.rest()));
  ObjectVersion version{0, quote_etag(etag), 0, {}};
  for (const auto& part : parts) version.size += part->size;
  if (version.size == 0) return {};
  SourcedVersion object{tap.source(), known_version(std::move(version), nullptr)};
  const bool is_small = is_put && tap.part()->size <= ObjectRecords::tail_bytes_max &&
                        shared_.records().keeps_bytes(*object.source);
  Excerpt whole;
  if (is_small) whole.bytes = std::make_shared<const std::string>(as_text(tap.rest()));
  shared_.records().keep(*object.source, *object.known, whole, false);
  if (is_small) return {};
  if (is_put) tap.store_rest();
  const auto named = std::make_shared<CallbackGate<void>>(call.exchange->executor());
  const auto name = [](KeptUploads* self, SourcedVersion kept, Parts its_parts,
                       std::function<void(Result<void>)> done) -> boost::asio::awaitable<void> {
    co_await self->name_segments(std::move(kept), std::move(its_parts));
    done({});
  };
  spawn(call.exchange->executor(),
        name(this, std::move(object), std::move(parts), named->callback()));
  return
      [named] { return named->is_done_by(std::chrono::steady_clock::now() + response_delay_max); };
}

KeptUploads::Parts KeptUploads::take_completed_parts(const std::string& upload,
                                                     std::string_view document) {
  const auto uploaded = uploads_.extract(upload);
  const auto parsed = parse_completed_parts(document);
  if (!uploaded || std::holds_alternative<Error>(parsed)) return {};
  Parts parts;
  for (const CompletedPart& listed : std::get<std::vector<CompletedPart>>(parsed)) {
    // Another node may have uploaded the part, or uploaded it again.
    const auto part = uploaded.mapped().find(listed.number);
    if (part == uploaded.mapped().end() || part->second->etag != listed.etag) return {};
    parts.push_back(part->second);
  }
  return parts;
}

boost::asio::awaitable<void> KeptUploads::name_segments(SourcedVersion object, Parts parts) {
  Pieces pieces;
  std::uint64_t size = 0;
  for (const auto& part : parts) {
    while (part->pending_count > 0) co_await sleep_for(std::chrono::milliseconds(2));
    if (!part->is_intact) co_return;
    for (const UploadedPiece& uploaded : part->pieces)
      pieces[std::exchange(size, size + uploaded.piece.size)] = uploaded;
  }
  parts.clear();  // they have copies of the leases
  for (std::uint64_t index = 0; index * segment_bytes < size; ++index) {
    const ByteRange segment = object.known->version.segment(index);
    const auto aligned = pieces.find(segment.first);
    Result<UploadedPiece> piece = MirrorError::not_stored;
    if (aligned != pieces.end() && aligned->second.piece.size == segment.size()) {
      piece = aligned->second;
    } else {
      piece = co_await join_pieces(object, segment, &pieces);
    }
    if (piece) shared_.fetches().name(object, index, piece->piece);
    while (!pieces.empty()) {
      auto& [offset, used] = *pieces.begin();
      if (offset + used.piece.size > segment.last + 1) break;
      shared_.fetches().copies().release(used.piece.digest, std::move(used.lease));
      pieces.erase(pieces.begin());
    }
  }
}

boost::asio::awaitable<Result<UploadedPiece>> KeptUploads::join_pieces(SourcedVersion object,
                                                                       ByteRange segment,
                                                                       const Pieces* pieces) {
  const auto bytes = std::make_shared<Bytes>();
  const BlobOwner owner{content::Protocol::object, object.source->label.name,
                        object.source->supply};
  for (auto next = std::prev(pieces->upper_bound(segment.first)); bytes->size() < segment.size();
       ++next) {
    const content::NamedBlob blob{next->second.piece.digest, next->second.piece.size, {}};
    const auto read = co_await read_small_blob(&shared_.store(), owner, blob, false);
    if (!read) co_return read.error();
    const ByteView rest =
        as_bytes(*read->bytes).subspan(segment.first + bytes->size() - next->first);
    append(*bytes, rest.first(std::min<std::size_t>(rest.size(), segment.size() - bytes->size())));
  }
  co_return co_await shared_.fetches().store_upload(object.source, bytes);
}

}  // namespace waggle::mirror::s3
