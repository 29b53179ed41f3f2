// Manifests come from the cache, else from their descriptor's inline data, else (signed schema 1)
// straight from the registry.
#include "mirror/oci/image_walk_driver.hpp"

#include "base/digest.hpp"
#include "base/limits.hpp"
#include "http/callback_gate_driver.hpp"
#include "http/error.hpp"
#include "mirror/oci/api_paths.hpp"
#include "mirror/oci/oci.hpp"

#include <chrono>
#include <deque>
#include <set>
#include <utility>

namespace waggle::mirror {

namespace asio = boost::asio;

ImageWalk::ImageWalk(asio::any_io_executor executor, Registries& registries, ImageName image,
                     Duration timeout)
    : executor_(std::move(executor)),
      registries_(registries),
      image_(std::move(image)),
      timeout_(timeout) {}

template <typename T, typename Operation>
asio::awaitable<Result<T>> ImageWalk::call(Operation operation) {
  CallbackGate<T> gate(executor_);
  operation(gate.callback());
  co_return co_await gate.wait(std::chrono::steady_clock::now() + timeout_);
}

ForwardRequest ImageWalk::manifest_request(const std::string& reference) const {
  ForwardRequest request;
  request.registry = image_.registry;
  request.repository = image_.repository;
  request.path_and_query = manifest_path(image_.repository, reference);
  request.accept = manifest_accept;
  request.authorization = caller_.value_or("");
  request.without_node_login = caller_.has_value();
  return request;
}

asio::awaitable<Result<ImageRoot>> ImageWalk::resolve_as_caller(std::string reference) {
  const ForwardRequest request = manifest_request(reference);
  const auto forward = [&](auto done) { registries_.async_forward(request, std::move(done)); };
  const auto answer = co_await call<ForwardResponse>(forward);
  if (!answer) co_return answer.error();
  if (const auto error = error_of_status(answer->status)) co_return error;
  const Digest digest = sha256_of(as_bytes(answer->body));
  const bool is_by_digest = reference.find(':') != std::string::npos;
  if (is_by_digest && digest.to_string() != reference) co_return MirrorError::rejected;
  co_return ImageRoot{digest, false};
}

asio::awaitable<Result<ImageRoot>> ImageWalk::resolve_to(std::string digest) {
  if (caller_) co_return co_await resolve_as_caller(digest);
  const auto parsed = Digest::parse(digest);
  if (!parsed) co_return MirrorError::digest_invalid;
  co_return ImageRoot{*parsed, false};
}

asio::awaitable<Result<ImageRoot>> ImageWalk::resolve() {
  if (image_.is_by_digest()) co_return co_await resolve_to(image_.reference);
  if (caller_) co_return co_await resolve_as_caller(image_.reference);
  const TagRequest request{image_.registry, image_.repository, image_.reference, {}};
  const auto look_up = [&](auto done) { registries_.async_resolve_tag(request, std::move(done)); };
  const auto tag = co_await call<ResolvedTag>(look_up);
  if (!tag) co_return tag.error();
  co_return ImageRoot{tag->digest, tag->media_type.ends_with("+prettyjws"),
                      tag->source != content::Source::upstream};
}

asio::awaitable<std::string> ImageWalk::walk(ImageRoot root, Visitor* visitor) {
  std::deque<ImageBlob> entries(1);
  entries.front().digest = root.digest.to_string();
  for (std::set<std::string> seen; !entries.empty() && problem_.empty(); entries.pop_front()) {
    if (!seen.insert(entries.front().digest).second) continue;
    if (seen.size() > manifests_max) co_return "the image has too many manifests";
    const auto document = co_await read_entry(entries.front(), root, visitor);
    if (!document) break;
    entries.insert(entries.end(), document->manifests.begin(), document->manifests.end());
    for (const ImageBlob& blob : document->blobs) report_blob(blob, *visitor);
  }
  co_return std::exchange(problem_, std::string());
}

asio::awaitable<std::optional<ImageDocument>> ImageWalk::read_entry(ImageBlob entry, ImageRoot root,
                                                                    Visitor* visitor) {
  const auto digest = Digest::parse(entry.digest);
  if (caller_ && digest && *digest != root.digest) {
    const auto delivered = co_await resolve_as_caller(digest->to_string());
    if (!delivered) {
      note_problem("manifest " + entry.digest + ": " + delivered.error().message());
      co_return std::nullopt;
    }
  }
  Result<std::string> text = MirrorError::digest_invalid;
  if (digest && !root.is_signed) {
    const content::BlobRef blob = blob_ref(*digest, OciLocation::Kind::manifest);
    text = co_await visitor->read_document(blob, limits::manifest_bytes_max);
  }
  const bool was_read = text.has_value();
  if (!text && digest && sha256_of(as_bytes(entry.data)) == *digest) text = entry.data;
  std::optional<ImageDocument> document;
  if (text) {
    document = read_image_document(*text, own_architecture);
  } else if (root.is_signed || text.error() == MirrorError::signed_manifest ||
             text.error() == MirrorError::unavailable) {
    const bool is_root = digest && *digest == root.digest;
    std::string reference = is_root ? image_.reference : entry.digest;
    document = co_await read_signed(std::move(reference));
    text = MirrorError::unavailable;
  }
  if (!document) {
    note_problem("manifest " + entry.digest + ": " +
                 (text ? "neither a manifest nor an index"
                       : explain_error(text.error(), OciSubject::manifest,
                                       registries_.credential_problem())));
    co_return std::nullopt;
  }
  bool is_stored = false;
  if (was_read) is_stored = co_await visitor->wait_stored(*digest);
  if (!is_stored) visitor->note_not_cached(entry.digest);
  co_return document;
}

// The bytes of a signed schema 1 manifest do not have its digest, so the cache cannot hold it.
asio::awaitable<std::optional<ImageDocument>> ImageWalk::read_signed(std::string reference) {
  const ForwardRequest request = manifest_request(reference);
  const auto forward = [&](auto done) { registries_.async_forward(request, std::move(done)); };
  const auto answer = co_await call<ForwardResponse>(forward);
  if (!answer || answer->status != 200) co_return std::nullopt;
  auto document = read_image_document(answer->body, own_architecture);
  if (document && !document->is_signed) document.reset();
  co_return document;
}

void ImageWalk::report_blob(const ImageBlob& blob, Visitor& visitor) {
  const auto digest = Digest::parse(blob.digest);
  if (!digest && digest.error() == BaseError::unsupported)
    return visitor.note_not_cached(blob.digest);
  if (!digest) return note_problem("the manifest lists an invalid layer digest: " + blob.digest);
  visitor.add_blob(blob_ref(*digest, OciLocation::Kind::blob), blob);
}

content::BlobRef ImageWalk::blob_ref(const Digest& digest, OciLocation::Kind kind) const {
  auto blob = registries_.blob_at({image_.registry, image_.repository, kind, digest,
                                   caller_.value_or(""), caller_.has_value()});
  // An operator asks, or resolve() has seen the repository allow the caller.
  blob.is_approved = true;
  if (!image_.is_by_digest()) blob.tag = image_.reference;
  return blob;
}

void ImageWalk::note_problem(std::string problem) {
  if (problem_.empty()) problem_ = std::move(problem);
}

}  // namespace waggle::mirror
