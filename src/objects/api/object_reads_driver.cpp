// Both kinds of bucket give an OpenObject, so conditions and ranges are handled once.
#include "objects/api/object_reads_driver.hpp"

#include "base/text.hpp"
#include "content/blob_answer_driver.hpp"
#include "content/segments/shared_objects_driver.hpp"
#include "http/error.hpp"
#include "http/url.hpp"
#include "objects/api/local_buckets_driver.hpp"
#include "objects/s3/conditions.hpp"
#include "objects/s3/object_headers.hpp"
#include "objects/stores/backing_store_driver.hpp"
#include "objects/stores/store_messages.hpp"

#include <algorithm>
#include <utility>

namespace waggle::mirror::s3 {
namespace {

namespace asio = boost::asio;
using Opened = std::variant<OpenObject, Error>;

constexpr std::string_view not_shareable = "NotShareable";

/// @param server  as users know it  @param store  null for a URL
Error resolution_error(const Resolution& resolution, const std::string& server,
                       const BackingStore* store) {
  const unsigned status = resolution.status;
  if (!resolution.error || status == 416)
    return {502, std::string(not_shareable), server + " tells no size or no strong ETag."};
  if (status == 404) return missing_key_error();
  if (const auto refusal = refusal_of(resolution.error, resolution.detail, server))
    return {403, "AccessDenied", refusal->message + "; " + refusal->hint};
  if (status == 0 && resolution.error == MirrorError::no_credential)
    return {403, "AccessDenied", "This node has no credentials for " + server + "; see its log."};
  if (status == 0) {
    const char* advice =
        resolution.error == MirrorError::timeout ? "; see upstream.idle_timeout" : "";
    return {503,
            "ServiceUnavailable",
            server + ": " + resolution.error.message() + advice,
            {},
            is_passing(resolution.error)};
  }
  // The server's own message may quote the node's access key.
  const std::string described = describe_error_xml(resolution.detail);
  const std::string code = described.substr(0, described.find(':'));
  const std::string text =
      server + " answered " + std::to_string(status) + (code.empty() ? "" : " " + code);
  if (status == 401 || status == 403) {
    const std::string advice =
        store != nullptr && store->is_unsigned()
            ? unsigned_advice(store->config().name, store->config().is_anonymous)
            : "check the credentials and their permissions";
    return {403, "AccessDenied", text + "; " + advice + "."};
  }
  if (status == 429 || status == 503)
    return {503, "SlowDown", text + "; try again later.", {}, true};
  if (status >= 400 && status < 500) return {status, code.empty() ? "InvalidRequest" : code, text};
  return {502, "InternalError", text, {}, status >= 500};
}

OpenObject open_resolved(SharedObjects& shared, std::shared_ptr<const ObjectSource> source,
                         const Resolution& resolution) {
  const ObjectVersion& version = resolution.known->version;
  OpenObject object{version.size,
                    version.etag,
                    version.modified_seconds,
                    version.response_headers(),
                    resolution.source,
                    {}};
  object.version = {std::move(source), resolution.known, resolution.excerpt};
  object.read = [&shared, sourced = object.version](const ByteRange& range,
                                                    OpenObject::PieceListener on_piece) {
    return shared.read(sourced, range, std::move(on_piece));
  };
  return object;
}

/// Asks the store with a HEAD. If the store fails, the answer that was cached still holds.
asio::awaitable<Resolution> ask_again(SharedObjects* shared,
                                      std::shared_ptr<const ObjectSource> source,
                                      Resolution cached) {
  const ReadIntent intent{std::nullopt, false, true, true};
  Resolution asked = co_await shared->versions().resolve(std::move(source), intent);
  if (!asked.known && asked.is_server_failing()) co_return cached;
  if (asked.known && cached.known && asked.known->tag == cached.known->tag)
    asked.excerpt = cached.excerpt;
  co_return asked;
}

/// @param bucket  empty for a URL
asio::awaitable<Opened> open_source(SharedObjects* shared,
                                    std::shared_ptr<const ObjectSource> source,
                                    std::optional<RangeSpec> wanted, std::string server,
                                    const BackingStores* stores, std::string bucket,
                                    ReadPurpose purpose, std::string listed_etag) {
  const ReadIntent intent{wanted, purpose == ReadPurpose::pack};
  Resolution resolution = co_await shared->versions().resolve(source, intent);

  const bool is_cached = resolution.source != content::Source::upstream;
  const bool is_other =
      is_cached && !listed_etag.empty() &&
      (!resolution.known || resolution.known->version.etag != quote_etag(listed_etag));
  // Otherwise the first client that wants checksums would need the store.
  const bool lacks_checksums = purpose != ReadPurpose::client && !source->revalidate &&
                               resolution.known && !resolution.known->version.are_checksums_told();
  if (is_other || lacks_checksums)
    resolution = co_await ask_again(shared, source, std::move(resolution));
  if (!resolution.known) {
    const auto store = stores->find(bucket);  // a reload may have removed it
    co_return resolution_error(resolution, server,
                               store == stores->end() ? nullptr : store->second.get());
  }
  if (purpose == ReadPurpose::keep && is_cached) {
    const SourcedVersion object{source, resolution.known, resolution.excerpt};
    co_await shared->unpack(object);
  }
  co_return open_resolved(*shared, std::move(source), resolution);
}

OpenObject open_stored(SharedObjects& shared, content::ObjectTable& table, const ObjectName& name,
                       const content::ObjectTable::Object& stored) {
  OpenObject object{stored->size,
                    '"' + stored->etag + '"',
                    static_cast<std::int64_t>(stored->modified_ms / 1000),
                    stored->headers,
                    content::Source::local,
                    {}};
  object.read = [&shared, &table, name, stored](
                    const ByteRange& range,
                    OpenObject::PieceListener on_piece) -> std::unique_ptr<content::BlobReader> {
    if (stored->pieces.empty()) {
      shared.count_inline(range.size());
      return std::make_unique<content::FixedReader>(content::BlobInfo{stored->size},
                                                    stored->inline_bytes);
    }
    const auto locate = [&table, name](const content::Piece& piece) {
      table.locate(name.bucket, name.key, piece);
    };
    return shared.read({display_name(name), content::Protocol::object, std::nullopt, stored->size},
                       {stored, &stored->pieces}, locate, std::move(on_piece));
  };
  return object;
}

void note_read_failure(Call& call, content::Failure::Kind kind, std::string cause) {
  call.failure.emplace();
  call.failure->kind = kind;
  call.failure->cause = std::move(cause);
}

asio::awaitable<void> fail_read(Call* call, Error error) {
  using Kind = content::Failure::Kind;
  std::string cause = error.code == "NoSuchKey" ? "the key does not exist" : error.message;
  if (cause.ends_with('.')) cause.pop_back();
  note_read_failure(*call, error.status >= 500 ? Kind::failed : Kind::refused, std::move(cause));
  return call->fail(std::move(error));
}

bool wants_checksums(const HttpRequest& request) {
  return iequals(request.header("x-amz-checksum-mode"), "ENABLED");
}

bool is_range_current(const Fields& conditions, std::string_view etag, std::int64_t modified) {
  const std::string_view if_range = header_of(conditions, "if-range");
  return if_range.empty() || if_range == etag || parse_http_date(if_range) == modified;
}

/// True if the answer must not come from a version that the store has not just named: the client
/// expects another one, or asks whether there is a newer one.
bool doubts_version(const Call& call, const Resolution& resolution) {
  const HttpRequest& request = call.exchange->request();
  if (!request.header("If-None-Match").empty() || !request.header("If-Modified-Since").empty())
    return true;
  if (!resolution.known) return !request.header("If-Match").empty();
  const ObjectVersion& version = resolution.known->version;
  const auto spec = parse_range(request.header("Range"));
  const Fields conditions = call.conditions();
  return (spec && !resolve_range(*spec, version.size)) ||
         check_conditions(conditions, version.etag, version.modified_seconds) !=
             ConditionResult::holds ||
         !is_range_current(conditions, version.etag, version.modified_seconds);
}

/// True if the store's own answer tells the client more than resolution_error() could.
bool has_special_error(const HttpRequest& request, const Resolution& resolution) {
  using Absence = Resolution::Absence;
  if (resolution.status == 404) {
    return resolution.absence == Absence::delete_marker ||
           (resolution.absence == Absence::untold && !request.is_head());
  }
  if (resolution.status == 403)
    return resolution.detail.find(">InvalidObjectState<") != std::string::npos;
  return resolution.status / 100 == 4 && resolution.status != 401 && resolution.status != 429;
}

/// One part of a multipart object, as the store describes it.
struct ObjectPart {
  ByteRange range;
  std::string etag;
  HttpResponseHead head;
};

/// nullopt unless the store tells where the part lies.
asio::awaitable<std::optional<ObjectPart>> ask_for_part(Call* call, BackingStore* store) {
  const auto request = store->request("HEAD", call->request.name.key, call->request.query,
                                      headers_for_store(call->exchange->request().headers),
                                      call->exchange->demand());
  const auto head = co_await request->start();
  if (!head || head->status != 206) co_return std::nullopt;
  const auto place = parse_content_range(head->header("Content-Range"));
  if (!place || !place->range) co_return std::nullopt;
  co_return ObjectPart{
      *place->range, head->etag, {206, headers_for_client(head->headers), place->range->size()}};
}

/// An object that was uploaded whole, or is empty, is its own first part.
std::optional<Error> select_local_part(std::string_view number, const OpenObject& object,
                                       std::optional<RangeSpec>& spec) {
  if (spec) return Error{400, "InvalidRequest", "A request cannot have both Range and partNumber."};
  if (object.size > 0 && object.etag.find('-') != std::string::npos)
    return Error{501, "NotImplemented",
                 "Local buckets do not support partNumber for multipart objects; use Range."};
  if (number != "1") return Error{416, "InvalidPartNumber", "The object has only part 1."};
  if (object.size > 0) spec.emplace();
  return std::nullopt;
}

HeaderList validators_of(const OpenObject& object) {
  return {{"ETag", object.etag}, {"Last-Modified", http_date(object.modified_seconds)}};
}

/// @source RFC 9110 section 15.4.5
HttpResponseHead not_modified_head(const OpenObject& object) {
  HttpResponseHead head{304, validators_of(object), std::nullopt};
  for (const auto& [name, value] : object.headers) {
    if (name == "cache-control" || name == "expires" || name == "x-amz-version-id")
      head.headers.emplace_back(name, value);
  }
  return head;
}

HttpResponseHead object_head(const Call& call, const OpenObject& object,
                             const std::optional<ByteRange>& range) {
  HttpResponseHead head{range ? 206U : 200U, validators_of(object),
                        range ? range->size() : object.size};
  head.headers.emplace_back("Accept-Ranges", "bytes");
  if (range) head.headers.emplace_back("Content-Range", content_range_text(*range, object.size));
  // A client would compare the checksum of the whole object with the range.
  const bool wants_checksum = !range && wants_checksums(call.exchange->request());
  for (const auto& [name, value] : object.headers) {
    const bool is_replaced = call.request.parameter("response-" + name).has_value();
    if (!is_replaced && (wants_checksum || !name.starts_with("x-amz-checksum-")))
      head.headers.emplace_back(name, value);
  }
  for (const char* name : {"cache-control", "content-disposition", "content-encoding",
                           "content-language", "content-type", "expires"}) {
    if (const auto value = call.request.parameter(std::string("response-") + name))
      head.headers.emplace_back(name, *value);
  }
  return head;
}

/// Returns the error that kept the body from beginning, in which case nothing was answered.
asio::awaitable<boost::system::error_code> send_object(Call* call, OpenObject object,
                                                       ByteRange body, HttpResponseHead head) {
  const auto reader = object.read(body, {});
  std::function<void(content::Source)> begin = [&](content::Source source) {
    call->begin(std::move(head), source);
  };
  const SentBody sent = co_await send_body(call->exchange, reader.get(), body, std::move(begin));
  call->body_bytes += sent.bytes;
  if (!call->exchange->begun()) co_return sent.error;
  call->is_cut = sent.error.failed();
  if (call->is_cut && (sent.is_client_gone || call->exchange->client_gone())) {
    note_read_failure(*call, content::Failure::Kind::refused, client_gone_cause);
  } else if (call->is_cut) {
    note_read_failure(*call, content::Failure::Kind::failed, cut_cause(sent.bytes, sent.error));
  }
  co_return boost::system::error_code();
}

/// As send_object().
asio::awaitable<boost::system::error_code> answer_with_object(Call* call, OpenObject object,
                                                              std::optional<RangeSpec> spec) {
  const HttpRequest& request = call->exchange->request();
  const Fields conditions = call->conditions();
  if (!is_range_current(conditions, object.etag, object.modified_seconds)) spec.reset();
  const auto range = spec ? resolve_range(*spec, object.size) : std::nullopt;
  const auto condition = check_conditions(conditions, object.etag, object.modified_seconds);
  if (condition == ConditionResult::failed) {
    Error error{412, "PreconditionFailed", "At least one of the preconditions does not hold."};
    co_await call->fail(std::move(error));
  } else if (condition == ConditionResult::not_modified) {
    call->begin(not_modified_head(object), object.source);
  } else if (spec && !range) {
    Error error{416, "InvalidRange", "The requested range is not satisfiable."};
    // The AWS Common Runtime recognises an empty object by this size.
    error.details = {{"RangeRequested", std::string(request.header("Range"))},
                     {"ActualObjectSize", std::to_string(object.size)}};
    HeaderList headers = {{"Content-Range", unsatisfied_range_text(object.size)}};
    co_await call->fail(std::move(error), std::move(headers));
  } else if (request.is_head() || object.size == 0) {
    call->begin(object_head(*call, object, range), object.source);
  } else {
    const ByteRange body = range.value_or(ByteRange{0, object.size - 1});
    HttpResponseHead head = object_head(*call, object, range);
    co_return co_await send_object(call, std::move(object), body, std::move(head));
  }
  co_return boost::system::error_code();
}

}  // namespace

Error missing_key_error() { return {404, "NoSuchKey", "The specified key does not exist."}; }

std::string display_name(const ObjectName& name) { return "s3://" + name.bucket + "/" + name.key; }

ObjectReads::ObjectReads(SharedObjects& shared, content::ObjectTable& table,
                         const BackingStores& stores, UrlSources url_sources)
    : shared_(shared), table_(table), stores_(stores), url_sources_(std::move(url_sources)) {}

asio::awaitable<void> ObjectReads::serve(Call* call) {
  const auto found = stores_.find(call->request.name.bucket);
  if (found == stores_.end()) co_return co_await serve_local(call);
  // A reload may take the store out of the map meanwhile. The store itself lives on.
  BackingStore* const store = found->second.get();
  const auto counted = shared_.count_as_reader();
  const auto bypass = co_await serve_cached(call, store);
  if (!bypass) co_return;
  if (!call->exchange->request().is_head() && !bypass->cause.empty())
    note_read_failure(*call, content::Failure::Kind::passed_through, std::string(bypass->cause));
  co_await store->forward(call);
}

asio::awaitable<void> ObjectReads::serve_local(Call* call) {
  Opened opened = co_await open(call->request.name);
  if (Error* error = std::get_if<Error>(&opened))
    co_return co_await fail_read(call, std::move(*error));
  auto spec = parse_range(call->exchange->request().header("Range"));
  if (const auto number = call->request.parameter("partNumber")) {
    auto refusal = select_local_part(*number, std::get<OpenObject>(opened), spec);
    if (refusal) co_return co_await call->fail(*std::move(refusal));
  }
  const auto failure =
      co_await answer_with_object(call, std::get<OpenObject>(std::move(opened)), spec);
  if (!failure || call->exchange->client_gone()) co_return;
  Error error{503, "ServiceUnavailable",
              "No node that holds the object's data can deliver it; see `waggle objects status`."};
  co_await fail_read(call, std::move(error));
}

asio::awaitable<std::optional<ObjectReads::Bypass>> ObjectReads::serve_cached(Call* call,
                                                                              BackingStore* store) {
  constexpr int attempts_max = 3;
  const HttpRequest& request = call->exchange->request();
  if (!shared_.is_shared()) co_return Bypass{"mirror.share_unproven is false"};
  if (!header_of(with_query_headers(request.headers, call->request.query),
                 "x-amz-server-side-encryption-customer-algorithm")
           .empty())
    co_return Bypass{"only the store can serve an object with a client's encryption key"};
  if (has_unknown_read_header(request.headers, call->request))
    co_return Bypass{"the request has a header that only the store can evaluate"};
  const auto spec = parse_range(request.header("Range"));
  std::optional<ObjectPart> part;
  if (call->request.parameter("partNumber")) {
    if (!request.is_head() && !spec) part = co_await ask_for_part(call, store);
    if (!part) co_return Bypass{"the store does not tell where the part lies"};
  }
  ReadIntent intent{std::nullopt, !spec && !part && wants_checksums(request)};
  intent.demand = call->exchange->demand();
  if (!request.is_head() && !part && request.header("If-None-Match").empty())
    intent.range = spec.value_or(RangeSpec{});
  const auto source =
      store_source(shared_, *store, StoreTarget::of(call->request, request.headers));
  for (int attempt = 0; attempt < attempts_max; ++attempt) {
    Resolution resolution = co_await shared_.versions().resolve(source, intent);
    const bool is_cached = resolution.source != content::Source::upstream;
    const bool lacks_checksums = intent.wants_checksums && resolution.known &&
                                 !resolution.known->version.are_checksums_told();
    const bool is_other_part =
        part && resolution.known && resolution.known->version.etag != part->etag;
    const bool is_doubted =
        lacks_checksums || (is_cached && (is_other_part || doubts_version(*call, resolution)));
    if (is_doubted && !resolution.is_stale)
      resolution = co_await ask_again(&shared_, source, std::move(resolution));
    if (!resolution.known) {
      if (!resolution.is_stale && has_special_error(request, resolution)) co_return Bypass{};
      Error error = resolution_error(resolution, store->config().endpoint, &*store);
      if (error.code == not_shareable)
        co_return Bypass{"the store sends no size or no strong ETag"};
      bool is_absent = false;
      if (resolution.is_server_failing()) is_absent = co_await listings_.was_absent(call, store);
      if (is_absent) error = missing_key_error();
      co_await fail_read(call, std::move(error));
      co_return std::nullopt;
    }
    if (resolution.known->version.is_transcoded() && !accepts_gzip(request.headers))
      co_return Bypass{"the store decompresses it for clients that do not accept gzip"};
    // Stores differ in what they answer to a range that selects nothing, so a working one says it.
    if (spec && !resolve_range(*spec, resolution.known->version.size) &&
        resolution.source == content::Source::upstream)
      co_return Bypass{};
    OpenObject object = open_resolved(shared_, source, resolution);
    boost::system::error_code error = MirrorError::rejected;
    if (!part) {
      error = co_await answer_with_object(call, std::move(object), spec);
    } else if (object.etag == part->etag && part->range.last < object.size) {
      error = co_await send_object(call, std::move(object), part->range, part->head);
    }
    if (!error || call->exchange->client_gone()) co_return std::nullopt;
    if (error != MirrorError::changed) break;
  }
  co_return Bypass{"reading it in segments failed"};
}

asio::awaitable<void> ObjectReads::forward(Call* call, BackingStore* store) {
  const auto counted = shared_.count_as_reader();
  const Operation operation = call->request.operation;
  if (operation == Operation::list_objects || operation == Operation::list_objects_v2)
    co_return co_await listings_.serve(call, store);
  // Clients send HeadBucket before they read.
  call->has_fallback =
      operation == Operation::head_bucket && store->config().stale_if_error > Duration::zero();
  co_await writes_.forward(call, store);
  if (call->has_fallback && !call->exchange->begun()) call->begin({200, {}, 0});
}

asio::awaitable<Opened> ObjectReads::open(ObjectName name, std::optional<RangeSpec> first_byte,
                                          ReadPurpose purpose, std::string listed_etag) {
  if (const auto store = stores_.find(name.bucket); store != stores_.end()) {
    auto source = store_source(shared_, *store->second, {name.key}, purpose);
    co_return co_await open_source(&shared_, std::move(source), first_byte,
                                   store->second->config().endpoint, &stores_, name.bucket, purpose,
                                   std::move(listed_etag));
  }
  if (!table_.is_synced()) co_return table_unsynced();
  if (!table_.find(bucket_space, name.bucket)) co_return no_such_bucket(name.bucket);
  const auto stored = table_.find(name.bucket, name.key);
  if (!stored) co_return missing_key_error();
  co_return open_stored(shared_, table_, name, stored);
}

asio::awaitable<Opened> ObjectReads::open_url(std::string url,
                                              std::optional<RangeSpec> first_byte) {
  auto source = shared_.counted(url_sources_(url));
  std::string shown = source->label.name;
  co_return co_await open_source(&shared_, std::move(source), first_byte, std::move(shown),
                                 &stores_, std::string(), ReadPurpose::client, std::string());
}

std::shared_ptr<const ObjectSource> ObjectReads::source_of(const ObjectName& name,
                                                           const std::string& url) const {
  if (!url.empty()) return shared_.counted(url_sources_(url));
  const auto store = stores_.find(name.bucket);
  return store == stores_.end() ? nullptr : store_source(shared_, *store->second, {name.key});
}

std::vector<content::Piece> ObjectReads::known_pieces(const ObjectName& name,
                                                      const std::string& url,
                                                      const ObjectVersion& version,
                                                      const content::SharedLookups& lookups) const {
  std::vector<content::Piece> pieces;
  const auto source = source_of(name, url);
  if (!source) {
    const auto stored = table_.find(name.bucket, name.key);
    return stored ? stored->pieces : pieces;
  }
  const std::string tag = version.tag();
  for (std::uint64_t index = 0; index * segment_bytes < version.size; ++index) {
    const auto named = SegmentRecord::last(lookups, segment_name(source->identity, index));
    if (named && named->version_tag == tag) pieces.push_back(named->piece);
  }
  return pieces;
}

std::string ObjectReads::local_name_of(const content::Place& place) const {
  for (const auto& [name, store] : stores_) {
    if (store_place(store->config()) == place) return "s3://" + name + "/";
  }
  return place.name;
}

std::unique_ptr<content::BlobReader> ObjectReads::read_pieces(
    const ObjectSource& source, const std::vector<content::Piece>& pieces,
    OpenObject::PieceListener on_piece) {
  return shared_.read(
      source.label, std::make_shared<const std::vector<content::Piece>>(pieces),
      [](const content::Piece&) {}, std::move(on_piece));
}

asio::awaitable<std::variant<Listing, Error>> ObjectReads::list(ObjectName prefix,
                                                                std::string token) {
  constexpr std::size_t page_keys = 1000;
  if (const auto store = stores_.find(prefix.bucket); store != stores_.end()) {
    co_return co_await listings_.list(store->second.get(), std::move(prefix.key), std::move(token));
  }
  if (!table_.is_synced()) co_return table_unsynced();
  if (!table_.find(bucket_space, prefix.bucket)) co_return no_such_bucket(prefix.bucket);
  Listing listing;
  table_.scan(prefix.bucket, std::max(prefix.key, token),
              [&](std::string_view key, const content::ObjectTable::Object& object) {
                if (!key.starts_with(prefix.key)) return false;
                if (listing.objects.size() == page_keys) {
                  listing.next_token = key;
                  return false;
                }
                listing.objects.push_back({std::string(key), object->size, object->etag});
                return true;
              });
  co_return listing;
}

asio::awaitable<boost::system::error_code> ObjectReads::check_reader(ObjectName name,
                                                                     Credentials caller) {
  const auto store = stores_.find(name.bucket);
  if (store == stores_.end()) co_return MirrorError::no_credential;
  const auto request = store->second->read_as(std::move(caller), std::move(name.key));
  const auto head = co_await request->start();
  if (!head) co_return head.error();
  if (head->status == 429 || head->status >= 500) co_return MirrorError::unavailable;
  // An empty object has no first byte.
  if (head->status != 200 && head->status != 206 && head->status != 416)
    co_return MirrorError::no_credential;
  // The connection is used again only if its body has been read.
  Bytes first_byte(1);
  if (head->status == 206) static_cast<void>(co_await request->read_some(first_byte));
  co_return boost::system::error_code();
}

std::string ObjectReads::identity_of(const ObjectName& name) const {
  const auto source = source_of(name, "");
  return source ? source->identity : "";
}

asio::awaitable<std::uint64_t> ObjectReads::remove_records(
    std::function<bool(std::string_view)> matches) {
  const std::uint64_t bytes = co_await shared_.records().cache().remove(std::move(matches));
  shared_.versions().expire_all();
  co_return bytes;
}

bool ObjectReads::has_opaque_etags(std::string_view bucket) const {
  const auto store = stores_.find(bucket);
  return store != stores_.end() && s3::has_opaque_etags(store->second->config().provider);
}

bool ObjectReads::has_packs(std::string_view bucket) const {
  return stores_.contains(bucket) && shared_.is_shared() && shared_.records().cache().is_shared();
}

ObjectRecords& ObjectReads::records() { return shared_.records(); }

void ObjectReads::expect_room() { shared_.fetches().forget_refusal(); }

asio::awaitable<void> ObjectReads::flush() { return shared_.records().cache().flush(); }

}  // namespace waggle::mirror::s3
