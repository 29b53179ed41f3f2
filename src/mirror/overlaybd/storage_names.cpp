// An object has one name if one node has fetched all of it, and otherwise one for each extent.
#include "mirror/overlaybd/storage_names.hpp"

#include "http/url.hpp"
#include "mirror/overlaybd/blob_url.hpp"
#include "mirror/overlaybd/url_identity.hpp"

#include <algorithm>
#include <span>

namespace waggle::mirror {
namespace {

std::string storage_name(const std::string& object, std::uint64_t size,
                         std::optional<std::uint32_t> extent) {
  return "storage:" + std::to_string(size) + ":" + (extent ? std::to_string(*extent) : "") + ":" +
         object;
}

}  // namespace

void Deliveries::add(ChunkIndex chunk, const std::string& object, bool is_taken) {
  if (object_.empty()) object_ = object;
  if (to_value(chunk) >= chunks_.size()) chunks_.resize(to_value(chunk) + 1);
  State& state = chunks_[to_value(chunk)];
  if (object.empty() || object != object_) {
    state = State::foreign;
  } else if (is_taken && state == State::missing) {
    state = State::delivered;
  }
}

bool Deliveries::covers(std::uint32_t first, std::uint32_t end) const {
  return end <= chunks_.size() &&
         std::ranges::all_of(std::span(chunks_).subspan(first, end - first),
                             [](State state) { return state == State::delivered; });
}

std::string StorageNames::key_of(const std::string& url, std::string_view authorization,
                                 const std::string& etag) const {
  const auto parsed = Url::parse(url);
  if (!parsed || !ObjectVersion{.etag = etag}.has_strong_etag() ||
      (is_per_credential_ && !authorization.empty()) ||
      digest_in_path(std::string_view(parsed->target).substr(0, parsed->target.find('?'))))
    return {};
  return response_identity(parsed->to_string(), etag, signature_parameters_) + "\n" + etag;
}

void StorageNames::keep(const content::Piece& blob, const Deliveries& deliveries) {
  const BlobLayout layout(blob.size);
  const auto name = [&](std::optional<std::uint32_t> extent) {
    lookups_.keep(storage_name(deliveries.object(), blob.size, extent),
                  {blob.digest, blob.size, {}}, content::SharedLookups::Reach::cluster);
  };
  if (deliveries.covers(0, layout.chunk_count())) return name(std::nullopt);
  for (std::uint32_t extent = 0; extent < layout.extent_count(); ++extent) {
    const std::uint32_t first = to_value(layout.extent_first_chunk(ExtentIndex{extent}));
    if (deliveries.covers(first, first + layout.extent_chunk_count(ExtentIndex{extent})))
      name(extent);
  }
}

std::optional<Digest> StorageNames::find(const std::string& object, std::uint64_t size,
                                         const ByteRange& range) const {
  if (object.empty() || size > limits::blob_bytes_max) return std::nullopt;
  if (const auto whole = lookups_.last(storage_name(object, size, std::nullopt)))
    return whole->digest;
  const BlobLayout layout(size);
  const auto extent_at = [&](std::uint64_t offset) {
    return to_value(layout.extent_of(layout.chunk_at(offset)));
  };
  std::optional<Digest> digest;
  for (std::uint32_t extent = extent_at(range.first); extent <= extent_at(range.last); ++extent) {
    const auto named = lookups_.last(storage_name(object, size, extent));
    if (!named || digest.value_or(named->digest) != named->digest) return std::nullopt;
    digest = named->digest;
  }
  return digest;
}

}  // namespace waggle::mirror
