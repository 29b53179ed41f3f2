// Ranges, headers and bodies.
#include "mirror/oci/oci_response_driver.hpp"

#include "base/assert.hpp"
#include "base/limits.hpp"
#include "mirror/oci/oci.hpp"
#include "mirror/oci/pass_through_driver.hpp"

#include <utility>

namespace waggle::mirror {
namespace {

namespace asio = boost::asio;

/// In one request. containers/storage asks for no more.
constexpr std::size_t ranges_max = 1024;
/// Lazy snapshotters read up to this much at once. A longer range is part of a whole download.
constexpr std::uint64_t lazy_span_bytes_max = 4 * limits::MiB;
constexpr std::string_view octet_stream = "application/octet-stream";

content::ReadKind kind_of_pull(const std::optional<RangeSpec>& range, bool may_be_lazy) {
  using content::ReadKind;
  // A client that begins at the first byte may take what it gets for the whole blob.
  const bool is_from_start =
      !range || (range->kind != RangeSpec::Kind::suffix && range->first == 0);
  if (may_be_lazy && range && range->is_within(lazy_span_bytes_max))
    return is_from_start ? ReadKind::slice : ReadKind::scattered;
  return is_from_start ? ReadKind::whole : ReadKind::part;
}

std::string entity_tag_of(const Digest& digest) { return '"' + digest.to_string() + '"'; }

}  // namespace

asio::awaitable<OciResponse::Miss> OciResponse::send_content(content::BlobRef blob,
                                                             OciLocation::Kind kind,
                                                             bool reads_whole) {
  const std::vector<RangeSpec> specs = wanted_ranges(blob.digest, kind);
  if (specs.size() > ranges_max) {
    auto refusing =
        send_json(400, {},
                  oci_error_json("UNSUPPORTED", "the request has more ranges than the limit of " +
                                                    std::to_string(ranges_max)));
    co_await std::move(refusing);
    co_return Miss();
  }
  const auto spec = specs.empty() ? std::nullopt : std::optional(specs.front());
  const bool is_blob = kind == OciLocation::Kind::blob;
  if (!is_blob) blob.policy.delivery = content::Delivery::memory;
  const auto open = [&](const std::optional<RangeSpec>& range) {
    blob.policy.kind = is_blob && exchange_.request().is_head()
                           ? content::ReadKind::size
                           : kind_of_pull(range, is_blob && !reads_whole);
    return store_.open(blob, range);
  };
  const auto reader = open(spec);
  reader_ = reader.get();
  const auto info = co_await open_reader(reader.get());
  if (info) served_.source = info->source;
  if (!info) {
    co_await fail(info.error());
  } else if (specs.size() > 1 && info->size > 0) {
    describe(blob.digest, octet_stream);
    std::vector<ByteRange> ranges;
    for (const RangeSpec& wanted : specs) {
      if (const auto range = resolve_range(wanted, info->size)) ranges.push_back(*range);
    }
    auto sending = ranges.empty() ? refuse_range(info->size)
                                  : send_ranges(info->size, std::move(ranges), open);
    co_await std::move(sending);
  } else {
    co_await send_opened(blob.digest, kind, reader.get(), info->size, spec);
  }
  reader_ = nullptr;
  co_return std::exchange(miss_, {});
}

asio::awaitable<void> OciResponse::send_opened(Digest digest, OciLocation::Kind kind,
                                               content::BlobReader* reader, std::uint64_t size,
                                               std::optional<RangeSpec> spec) {
  std::optional<ByteRange> range;
  if (spec && size > 0) {  // containerd sends bytes=0- for everything, empty blobs included
    range = resolve_range(*spec, size);
    if (!range) co_return co_await refuse_range(size);
  }
  if (kind == OciLocation::Kind::manifest) {
    co_await send_manifest(digest, reader, size, range);
  } else if (exchange_.request().is_head() || size == 0) {
    begin_content(digest, octet_stream, size, {});
  } else {
    describe(digest, octet_stream);
    co_await send_blob(reader, size, range);
  }
}

asio::awaitable<void> OciResponse::send_manifest(Digest digest, content::BlobReader* reader,
                                                 std::uint64_t size,
                                                 std::optional<ByteRange> range) {
  if (size > limits::manifest_bytes_max) co_return co_await fail(MirrorError::too_large);
  Bytes buffer;
  while (buffer.size() < size) {
    const auto part = co_await read_part(reader, {buffer.size(), size - 1});
    if (!part) co_return co_await fail(part.error());
    WAGGLE_ASSERT(part->descriptor < 0);
    buffer.insert(buffer.end(), part->memory.begin(), part->memory.end());
  }
  const error_code refused = co_await check_manifest(buffer);
  if (refused) co_return co_await fail(refused);
  note_first_byte();
  if (!exchange_.request().is_head()) hints_.note_manifest(digest, buffer);
  begin_content(digest, manifest_media_type(buffer), size, range);
  const auto body =
      range ? ByteView(buffer).subspan(range->first, range->size()) : ByteView(buffer);
  co_await send(body);
}

asio::awaitable<void> OciResponse::fail(error_code error) {
  served_.source.reset();
  miss_ = {error, reader_->refused()};
  // A refusal says more than the deadline that passed while others were asked.
  const bool is_refused = !miss_.refused.empty() || is_unauthorized(upstream_error());
  if (upstream_error() == MirrorError::rate_limited ||
      (error == MirrorError::timeout && is_refused && upstream_error()))
    miss_.error = upstream_error();
  co_return;
}

asio::awaitable<boost::system::error_code> OciResponse::send_forwarded(
    ForwardResponse answer, std::optional<Digest> digest) {
  if (answer.status / 100 == 2) served_.source = content::Source::upstream;
  HeaderList headers = common_headers();
  const auto add = [&](const char* name, const std::string& value) {
    if (!value.empty()) headers.emplace_back(name, value);
  };
  add("Content-Type", answer.content_type);
  add("Content-Encoding", answer.content_encoding);
  if (const auto& part = answer.content_range) {
    const std::string range =
        part->range ? std::to_string(part->range->first) + "-" + std::to_string(part->range->last)
                    : "*";
    add("Content-Range",
        "bytes " + range + "/" + (part->total ? std::to_string(*part->total) : "*"));
  }
  add("Docker-Content-Digest", answer.digest);
  add("Link", answer.link);
  add("OCI-Filters-Applied", answer.filters);
  if (answer.status == 200) add("Location", location_);
  if (answer.retry_after) add("Retry-After", retry_after_text(*answer.retry_after));
  note_first_byte();
  if (!answer.stream) {
    co_await respond(answer.status, std::move(headers), std::move(answer.body));
    co_return error_code();
  }
  if (exchange_.request().is_head() || !answer.is_whole_content()) digest.reset();
  auto passing = pass_body(&exchange_, answer.stream, digest, [&] {
    served_.status = answer.status;
    exchange_.begin({answer.status, std::move(headers), answer.content_length});
  });
  const SentBody sent = co_await std::move(passing);
  if (!exchange_.begun()) co_return sent.error;
  if (!exchange_.request().is_head()) served_.body_bytes = sent.bytes;
  if (sent.error) cut(sent.is_client_gone ? error_code() : sent.error);
  co_return error_code();
}

asio::awaitable<void> OciResponse::send_json(unsigned status, HeaderList headers,
                                             std::string body) {
  HeaderList all = common_headers();
  all.emplace_back("Content-Type", "application/json");
  for (auto& header : headers) all.push_back(std::move(header));
  return respond(status, std::move(all), std::move(body));
}

asio::awaitable<void> OciResponse::refuse_range(std::uint64_t size) {
  return send_json(416, {{"Content-Range", unsatisfied_range_text(size)}},
                   oci_error_json("SIZE_INVALID", "range is not satisfiable"));
}

std::vector<RangeSpec> OciResponse::wanted_ranges(const Digest& digest,
                                                  OciLocation::Kind kind) const {
  const auto& request = exchange_.request();
  if (request.is_head()) return {};  // RFC 9110 section 14.2: GET only
  const auto condition = request.header("If-Range");
  if (!condition.empty() && condition != entity_tag_of(digest)) return {};
  auto specs = parse_ranges(request.header("Range"));
  if (specs.size() > 1 && kind == OciLocation::Kind::manifest) return {};
  return specs;
}

void OciResponse::describe(const Digest& digest, std::string_view media_type) {
  digest_ = digest;
  media_type_ = media_type;
}

void OciResponse::begin_content(const Digest& digest, std::string_view media_type,
                                std::uint64_t size, const std::optional<ByteRange>& range) {
  describe(digest, media_type);
  begin(size, range);
}

HeaderList OciResponse::content_headers() const {
  HeaderList headers = common_headers();
  headers.insert(headers.end(), {{"Content-Type", media_type_},
                                 {"Docker-Content-Digest", digest_.to_string()},
                                 {"ETag", entity_tag_of(digest_)}});
  if (!location_.empty()) headers.emplace_back("Location", location_);
  return headers;
}

HeaderList OciResponse::common_headers() const {
  return {
      {"Docker-Distribution-Api-Version", "registry/2.0"},
      {"X-Waggle-Source", std::string(to_text(served_.source.value_or(content::Source::local)))}};
}

}  // namespace waggle::mirror
