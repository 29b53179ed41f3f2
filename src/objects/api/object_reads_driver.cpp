// Both kinds of bucket give an OpenObject, so conditions and ranges are handled once.
#include "objects/api/object_reads_driver.hpp"

#include "base/text.hpp"
#include "content/blob_answer_driver.hpp"
#include "content/segments/shared_objects_driver.hpp"
#include "http/error.hpp"
#include "http/url.hpp"
#include "objects/api/local_buckets_driver.hpp"
#include "objects/s3/conditions.hpp"
#include "objects/stores/backing_store_driver.hpp"

#include <algorithm>
#include <utility>

namespace waggle::mirror::s3 {
namespace {

namespace asio = boost::asio;
using Opened = std::variant<OpenObject, Error>;

constexpr std::string_view not_shareable = "NotShareable";

Error missing_key_error() { return {404, "NoSuchKey", "The specified key does not exist."}; }

std::shared_ptr<const ObjectSource> store_source(const SharedObjects& shared, BackingStore& store,
                                                 const std::string& key) {
  ObjectSource source;
  source.identity = store.config().endpoint + " " + store.config().bucket + "/" + key;
  // Two names for one bucket may differ in their credentials and in `revalidate`.
  source.question = store.config().name + " " + source.identity;
  source.revalidate = store.config().revalidate;
  source.label.name = display_name({store.config().name, key});
  source.supply = {content::Place::of(content::Protocol::object, store.config().endpoint,
                                      "s3://" + store.config().bucket),
                   content::Credential::node};
  if (const auto url = Url::parse(store.config().endpoint)) source.server = url->origin.to_string();
  source.is_s3 = true;
  source.request = [&store, key](const std::optional<ByteRange>& range, const std::string& etag) {
    Fields headers;
    if (range) {
      const RangeSpec spec{RangeSpec::Kind::closed, range->first, range->last, 0};
      headers.emplace_back("Range", spec.to_string());
    }
    if (!etag.empty()) headers.emplace_back("If-Match", etag);
    return store.request(range ? "GET" : "HEAD", key, {}, std::move(headers));
  };
  return shared.counted(std::move(source));
}

/// @param server  as users know it
Error resolution_error(const Resolution& resolution, const std::string& server) {
  const unsigned status = resolution.status;
  if (!resolution.error || status == 416)
    return {502, std::string(not_shareable), server + " tells no size or no strong ETag."};
  if (status == 404) return missing_key_error();
  if (const auto refusal = refusal_of(resolution.error, resolution.detail, server))
    return {403, "AccessDenied", refusal->message + "; " + refusal->hint};
  if (status == 0 && resolution.error == MirrorError::no_credential)
    return {403, "AccessDenied", "This node has no credentials for " + server + "; see its log."};
  if (status == 0) return {503, "ServiceUnavailable", server + ": " + resolution.error.message()};
  // The server's own message may quote the node's access key.
  const std::string described = describe_error_xml(resolution.detail);
  const std::string code = described.substr(0, described.find(':'));
  const std::string text =
      server + " answered " + std::to_string(status) + (code.empty() ? "" : " " + code);
  if (status == 401 || status == 403)
    return {403, "AccessDenied", text + "; check the credentials and their permissions."};
  if (status == 429 || status == 503) return {503, "SlowDown", text + "; try again later."};
  if (status >= 400 && status < 500) return {status, code.empty() ? "InvalidRequest" : code, text};
  return {502, "InternalError", text};
}

asio::awaitable<Opened> open_source(SharedObjects* shared,
                                    std::shared_ptr<const ObjectSource> source,
                                    std::optional<RangeSpec> wanted, std::string server) {
  const Resolution resolution = co_await shared->versions().resolve(source, wanted);
  if (!resolution.known) co_return resolution_error(resolution, server);
  const ObjectVersion& version = resolution.known->version;
  OpenObject object{version.size,    version.etag,      version.modified_seconds,
                    version.headers, resolution.source, {}};
  object.read = [shared, sourced = SourcedVersion{source, resolution.known}](
                    const ByteRange& range, OpenObject::PieceListener on_piece) {
    return shared->read(sourced, range, std::move(on_piece));
  };
  co_return object;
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

/// What only the store can answer.
bool needs_store(const Call& call) {
  const HttpRequest& request = call.exchange->request();
  return call.request.parameter("versionId") || call.request.parameter("partNumber") ||
         !request.header("x-amz-server-side-encryption-customer-algorithm").empty();
}

HeaderList validators_of(const OpenObject& object) {
  return {{"ETag", object.etag}, {"Last-Modified", http_date(object.modified_seconds)}};
}

HttpResponseHead object_head(const Call& call, const OpenObject& object,
                             const std::optional<ByteRange>& range) {
  HttpResponseHead head{range ? 206U : 200U, validators_of(object),
                        range ? range->size() : object.size};
  head.headers.emplace_back("Accept-Ranges", "bytes");
  if (range) head.headers.emplace_back("Content-Range", content_range_text(*range, object.size));
  // A client would compare the checksum of the whole object with the range.
  const bool wants_checksum =
      !range && iequals(call.exchange->request().header("x-amz-checksum-mode"), "ENABLED");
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
asio::awaitable<boost::system::error_code> answer_with_object(Call* call, OpenObject object,
                                                              std::optional<RangeSpec> spec) {
  const HttpRequest& request = call->exchange->request();
  const std::string_view if_range = request.header("If-Range");
  if (!if_range.empty() && if_range != object.etag &&
      parse_http_date(if_range) != object.modified_seconds)
    spec.reset();
  const auto range = spec ? resolve_range(*spec, object.size) : std::nullopt;
  const auto condition = check_conditions(request.headers, object.etag, object.modified_seconds);
  if (condition == ConditionResult::failed) {
    Error error{412, "PreconditionFailed", "At least one of the preconditions does not hold."};
    co_await call->fail(std::move(error));
  } else if (condition == ConditionResult::not_modified) {
    call->begin({304, validators_of(object), std::nullopt}, object.source);
  } else if (spec && !range) {
    Error error{416, "InvalidRange", "The requested range is not satisfiable."};
    HeaderList headers = {{"Content-Range", unsatisfied_range_text(object.size)}};
    co_await call->fail(std::move(error), std::move(headers));
  } else if (request.is_head() || object.size == 0) {
    call->begin(object_head(*call, object, range), object.source);
  } else {
    const ByteRange body = range.value_or(ByteRange{0, object.size - 1});
    const auto reader = object.read(body, {});
    std::function<void(content::Source)> begin = [&](content::Source source) {
      call->begin(object_head(*call, object, range), source);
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
  }
  co_return boost::system::error_code();
}

}  // namespace

std::string display_name(const ObjectName& name) { return "s3://" + name.bucket + "/" + name.key; }

ObjectReads::ObjectReads(SharedObjects& shared, content::ObjectTable& table,
                         const BackingStores& stores, UrlSources url_sources)
    : shared_(shared), table_(table), stores_(stores), url_sources_(std::move(url_sources)) {}

asio::awaitable<void> ObjectReads::serve(Call* call) {
  constexpr int attempts_max = 3;
  const auto store = stores_.find(call->request.name.bucket);
  const bool is_backed = store != stores_.end();
  if (!is_backed && call->request.parameter("partNumber")) {
    Error error{501, "NotImplemented", "Local buckets do not support partNumber; use Range."};
    co_return co_await call->fail(std::move(error));
  }
  const HttpRequest& request = call->exchange->request();
  const auto spec = parse_range(request.header("Range"));
  std::optional<RangeSpec> wanted;
  if (!request.is_head() && request.header("If-None-Match").empty())
    wanted = spec.value_or(RangeSpec{});
  const bool is_shared = !is_backed || (shared_.is_shared() && !needs_store(*call));
  const char* bypass = shared_.is_shared() ? "only the store can serve a version, a part or an "
                                             "object with a client's encryption key"
                                           : "mirror.share_unproven is false";
  for (int attempt = 0; is_shared && attempt < attempts_max; ++attempt) {
    Opened opened = co_await open(call->request.name, wanted);
    if (Error* error = std::get_if<Error>(&opened)) {
      bypass = "the store sends no size or no strong ETag";
      if (error->code == not_shareable) break;
      co_return co_await fail_read(call, std::move(*error));
    }
    const auto error =
        co_await answer_with_object(call, std::get<OpenObject>(std::move(opened)), spec);
    if (!error || call->exchange->client_gone()) co_return;
    bypass = "reading it in segments failed";
    if (error != MirrorError::changed) break;
  }
  if (is_backed) {
    if (!request.is_head())
      note_read_failure(*call, content::Failure::Kind::passed_through, bypass);
    std::function<void(const std::string&)> written = [](const std::string& /*key*/) {};
    co_return co_await store->second->forward(call, std::move(written));
  }
  Error error{503, "ServiceUnavailable",
              "No node that holds the object's data can deliver it; see `waggle objects status`."};
  co_await fail_read(call, std::move(error));
}

asio::awaitable<Opened> ObjectReads::open(ObjectName name, std::optional<RangeSpec> first_byte) {
  if (const auto store = stores_.find(name.bucket); store != stores_.end()) {
    auto source = store_source(shared_, *store->second, name.key);
    co_return co_await open_source(&shared_, std::move(source), first_byte,
                                   store->second->config().endpoint);
  }
  if (!table_.is_synced()) co_return table_unsynced();
  if (!table_.find(bucket_space, name.bucket)) co_return no_such_bucket(name.bucket);
  const auto stored = table_.find(name.bucket, name.key);
  if (!stored) co_return missing_key_error();
  co_return open_stored(shared_, table_, name, stored);
}

asio::awaitable<Opened> ObjectReads::open_url(std::string url) {
  auto source = shared_.counted(url_sources_(url));
  const std::optional<RangeSpec> whole = RangeSpec{};
  std::string shown = source->label.name;
  co_return co_await open_source(&shared_, std::move(source), whole, std::move(shown));
}

asio::awaitable<std::variant<Listing, Error>> ObjectReads::list(ObjectName prefix,
                                                                std::string token) {
  constexpr std::size_t page_keys = 1000;
  if (const auto store = stores_.find(prefix.bucket); store != stores_.end())
    co_return co_await store->second->list(std::move(prefix.key), std::move(token));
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
  const auto request = store->second->head_as(std::move(caller), std::move(name.key));
  const auto head = co_await request->start();
  if (!head) co_return head.error();
  if (head->status == 429 || head->status >= 500) co_return MirrorError::unavailable;
  co_return head->status == 200 ? boost::system::error_code()
                                : make_error_code(MirrorError::no_credential);
}

std::string ObjectReads::identity_of(const ObjectName& name) const {
  const auto store = stores_.find(name.bucket);
  return store == stores_.end() ? "" : store_source(shared_, *store->second, name.key)->identity;
}

void ObjectReads::forget(const ObjectName& name) {
  if (const auto store = stores_.find(name.bucket); store != stores_.end())
    shared_.versions().forget(*store_source(shared_, *store->second, name.key));
}

}  // namespace waggle::mirror::s3
