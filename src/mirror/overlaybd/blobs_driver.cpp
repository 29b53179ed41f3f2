// From a /blobs/ request to an answer.
#include "mirror/overlaybd/blobs_driver.hpp"

#include "base/files/json_text.hpp"
#include "base/limits.hpp"
#include "content/segments/shared_objects_driver.hpp"
#include "http/entity_tag.hpp"
#include "mirror/overlaybd/blob_url.hpp"
#include "mirror/overlaybd/storage_names.hpp"
#include "mirror/overlaybd/url_body_driver.hpp"
#include "mirror/overlaybd/url_origin_driver.hpp"

#include <nlohmann/json.hpp>

namespace waggle::mirror {
namespace {

namespace asio = boost::asio;

constexpr const char* resolve_hint = "request a new URL: this one's signature may have expired";

constexpr std::uint64_t sparse_range_bytes_max = 4 * limits::MiB;
/// overlaybd repeats a read after an error status, with a new signature, but not after a cut.
constexpr std::uint64_t whole_range_bytes_max = limits::MiB;

struct BlobsError {
  unsigned status = 503;
  const char* code = "UNAVAILABLE";
  const char* hint = "try again";
};

BlobsError blobs_error_of(boost::system::error_code error) {
  if (error == MirrorError::method_unsupported) return {405, "METHOD_NOT_ALLOWED", "use GET"};
  if (error == MirrorError::malformed || error == MirrorError::route_unknown) {
    return {400, "URL_INVALID", "ask for /blobs/https://host/path, without a user name"};
  }
  if (error == MirrorError::no_credential) return {403, "DENIED_UPSTREAM", resolve_hint};
  if (error == MirrorError::not_found) return {404, "NOT_FOUND_UPSTREAM", resolve_hint};
  if (error == MirrorError::refused_host || error == MirrorError::refused_address) {
    return {403, "HOST_REFUSED", ""};
  }
  return {};
}

std::string error_body(std::string_view code, std::string_view message, std::string_view hint) {
  const nlohmann::ordered_json body = {
      {"error", {{"code", code}, {"message", message}, {"hint", hint}}}};
  return dump_json(body) + "\n";
}

class OverlaybdAnswer final : private BlobAnswer {
 public:
  OverlaybdAnswer(content::BlobStore& store, UpstreamDriver& upstream, const BlobsConfig& config,
                  HttpExchange& exchange)
      : BlobAnswer(exchange, config.first_byte, config.on_served),
        store_(store),
        upstream_(upstream),
        config_(config) {
    send_whole_up_to(whole_range_bytes_max);
    wait_longer(limits::upstream_head_patience * config.first_byte);  // there is no other server
  }

  asio::awaitable<void> run() {
    const auto& request = exchange_.request();
    auto parsed = parse_blobs_target(request.method, request.target);
    if (!parsed) {
      co_await fail(parsed.error());
    } else {
      blob_ = *std::move(parsed);
      if (store_.draining()) {
        co_await fail(MirrorError::not_ready);
      } else if (const auto refused = co_await refused_by_upstream()) {
        co_await fail(refused);
      } else {
        co_await serve();
      }
    }
    report();
  }

 private:
  /// With `access: challenge`: what upstream has against this caller.
  asio::awaitable<error_code> refused_by_upstream() {
    if (config_.access == nullptr) co_return error_code();
    AccessQuestion question;
    question.url = blob_.url;
    question.authorization = exchange_.request().header("Authorization");
    const auto verdict = co_await call<AccessVerdict>(first_byte_deadline(), [&](auto done) {
      config_.access->async_ask(std::move(question), std::move(done));
    });
    if (!verdict) co_return verdict.error();
    verdict_ = *verdict;
    co_return verdict->allowed ? error_code() : error_of_status(verdict->status);
  }

  asio::awaitable<void> serve() {
    const bool head = exchange_.request().is_head();
    // Azure's SDKs send this header, and its storage prefers it.
    auto header = exchange_.request().header("x-ms-range");
    if (header.empty()) header = exchange_.request().header("Range");
    const bool ranged = !head && !header.empty();  // RFC 9110 section 14.2: GET only
    const auto spec = ranged ? parse_range(header) : std::nullopt;
    if (ranged && !spec) co_return co_await refuse_range(std::nullopt);
    if (!blob_.digest && config_.shared != nullptr) {
      const bool is_answered = co_await serve_shared(spec);
      if (is_answered) co_return;
    }
    if (ranged && !condition_holds()) co_return co_await refuse_condition("If-Range");
    const auto reader = open(spec);
    reader_ = reader.get();
    const auto info = co_await open_reader(reader.get());
    if (!info) {
      co_await fail(info.error());
    } else {
      served_.source = info->source;
      const auto range = spec ? resolve_range(*spec, info->size) : std::nullopt;
      if (spec && !range) {
        co_await refuse_range(info->size);
      } else if (head || info->size == 0) {
        begin(info->size, {});
      } else {
        co_await send_blob(reader.get(), info->size, range);
      }
    }
    reader_ = nullptr;
  }

  /// Returns false if the content has to be passed through.
  asio::awaitable<bool> serve_shared(std::optional<RangeSpec> spec) {
    const HttpRequest& request = exchange_.request();
    ObjectVersions& versions = config_.shared->versions();
    const auto source = config_.shared->counted(url_source(
        upstream_, blob_.url, std::string(request.header("Authorization")),
        content::Protocol::overlaybd, config_.signature_parameters, config_.access != nullptr));
    ReadIntent intent;
    intent.demand = exchange_.demand();
    if (!request.is_head()) intent.range = spec.value_or(RangeSpec{});
    Resolution resolution = co_await versions.resolve(source, intent);
    // The client may know a newer version than this node.
    intent.needs_server = resolution.known && !is_matched(resolution.known->version.etag);
    if (intent.needs_server) resolution = co_await versions.resolve(source, intent);
    if (!resolution.known) {
      // Some servers refuse ranges but send the whole.
      if (!resolution.error ||
          (resolution.status != 0 && resolution.error == MirrorError::rejected))
        co_return false;
      if (resolution.status == 0) refused_host_ = resolution.detail;
      co_await fail(resolution.error);
      co_return true;
    }
    const std::uint64_t size = resolution.known->version.size;
    const auto range = spec ? resolve_range(*spec, size) : std::nullopt;
    etag_ = resolution.known->version.etag;
    served_.source = resolution.source;
    if (!is_matched(etag_)) {
      co_await refuse_condition("If-Match");
    } else if (spec && !condition_holds()) {
      co_await refuse_condition("If-Range");
    } else if (spec && !range) {
      co_await refuse_range(size);
    } else if (request.is_head() || size == 0) {
      begin(size, {});
    } else {
      const SourcedVersion object{with_shared_identity(source), resolution.known};
      const auto error = co_await send_shared(object, range, resolution.is_stale);
      // A server that gives each response another ETag would fail every attempt.
      if (error == MirrorError::changed) versions.mark_unshareable(*source);
      if (!exchange_.begun()) etag_.clear();
    }
    co_return exchange_.begun();
  }

  /// See response_identity(). What `warm` has kept under the URL's own identity stays in use.
  [[nodiscard]] std::shared_ptr<const ObjectSource> with_shared_identity(
      std::shared_ptr<const ObjectSource> source) const {
    if (source->identity.find('?') == std::string::npos ||
        source->identity != url_identity(blob_.url, config_.signature_parameters))
      return source;
    ObjectSource shared = *source;
    shared.identity = response_identity(blob_.url, etag_, config_.signature_parameters);
    if (shared.identity == source->identity || config_.shared->fetches().is_named(*source, 0))
      return source;
    return config_.shared->counted(std::move(shared));
  }

  [[nodiscard]] std::optional<Digest> layer_of(const ObjectVersion& version,
                                               const ByteRange& range) const {
    if (config_.storage == nullptr) return std::nullopt;
    const auto authorization = exchange_.request().header("Authorization");
    return config_.storage->find(config_.storage->key_of(blob_.url, authorization, version.etag),
                                 version.size, range);
  }

  asio::awaitable<error_code> send_shared(SourcedVersion object, std::optional<ByteRange> range,
                                          bool is_stale) {
    const std::uint64_t size = object.known->version.size;
    const ByteRange body = range.value_or(ByteRange{0, size - 1});
    UrlBody reader(exchange_.executor(), *config_.shared, object, body,
                   layer_of(object.known->version, body), is_stale);
    std::function<void(content::Source)> on_first_bytes = [&](content::Source source) {
      served_.source = source;
      note_first_byte();
      begin(size, range);
    };
    const Patience whole{.whole_bytes_max = whole_range_bytes_max};
    const SentBody sent =
        co_await send_body(&exchange_, &reader, body, std::move(on_first_bytes), whole);
    served_.body_bytes = sent.bytes;
    if (sent.error && exchange_.begun()) cut(sent.is_client_gone ? error_code() : sent.error);
    co_return sent.error;
  }

  std::unique_ptr<content::BlobReader> open(const std::optional<RangeSpec>& range) {
    auto origin = std::make_shared<UrlOrigin>(
        upstream_, UrlSource{blob_.url, std::string(exchange_.request().header("Authorization"))});
    constexpr auto protocol = content::Protocol::overlaybd;
    // A size is asked with one byte: signed URLs are good for GET only.
    static constexpr RangeSpec first_byte{RangeSpec::Kind::closed, 0, 0, 0};
    const bool head = exchange_.request().is_head();
    if (!blob_.digest || (head && !store_.known(*blob_.digest)))
      return store_.pass_through(std::move(origin), protocol, head ? first_byte : range);
    content::BlobRef blob;
    blob.digest = *blob_.digest;
    blob.origin = std::move(origin);
    blob.size = verdict_.size;
    blob.is_approved = verdict_.allowed;
    blob.policy.protocol = protocol;
    if (head) blob.policy.kind = content::ReadKind::size;
    // A container waits for each range, so it cannot wait for the proof of the whole blob.
    if (range) {
      blob.policy.kind = range->is_within(sparse_range_bytes_max)
                             ? content::ReadKind::container
                             : content::ReadKind::container_scan;
    }
    return store_.open(blob, range);
  }

  /// If-Match names this version, or is absent.
  [[nodiscard]] bool is_matched(std::string_view etag) const {
    const auto list = exchange_.request().header("If-Match");
    return list.empty() || lists_etag(list, etag, false);
  }

  /// If-Range names this very digest, or is absent. Another would ask for a 200.
  [[nodiscard]] bool condition_holds() const {
    const auto condition = exchange_.request().header("If-Range");
    return condition.empty() || condition == entity_tag();
  }

  [[nodiscard]] std::string entity_tag() const {
    return blob_.digest ? '"' + blob_.digest->to_string() + '"' : etag_;
  }

  [[nodiscard]] std::string shown_target() const override { return "/blobs/" + blob_.shown; }

  void name_content(content::Failure& failure) const override {
    failure.name = blob_.shown;
    failure.digest = blob_.digest;
  }

  [[nodiscard]] HeaderList content_headers() const override {
    HeaderList headers = {
        {"X-Waggle-Source", std::string(to_text(served_.source.value_or(content::Source::local)))},
        {"Content-Type", "application/octet-stream"}};
    if (!entity_tag().empty()) headers.emplace_back("ETag", entity_tag());
    return headers;
  }

  asio::awaitable<void> fail(error_code error) override {
    // The deadline is ours; what upstream said before it tells the client more.
    if (error == MirrorError::timeout && upstream_error()) error = upstream_error();
    const auto answer = blobs_error_of(error);
    served_.source.reset();
    is_origin_failing_ = is_passing(reader_ != nullptr ? upstream_error() : error);
    HeaderList headers;
    if (answer.status == 405) headers.emplace_back("Allow", "GET, HEAD");
    if (const auto refusal = refusal_of(
            error, reader_ != nullptr ? reader_->refused() : refused_host_, blob_.host)) {
      note_failure(content::Failure::Kind::failed, refusal->message + "; " + refusal->hint);
      return refuse(answer.status, std::move(headers),
                    error_body(answer.code, refusal->message, refusal->hint));
    }
    note_failure(
        answer.status >= 500 ? content::Failure::Kind::failed : content::Failure::Kind::refused,
        error.message());
    return refuse(answer.status, std::move(headers),
                  error_body(answer.code, error.message(), answer.hint));
  }

  asio::awaitable<void> refuse_range(std::optional<std::uint64_t> size) {
    HeaderList headers;
    if (size) headers.emplace_back("Content-Range", unsatisfied_range_text(*size));
    return refuse(416, std::move(headers),
                  error_body("RANGE_INVALID", "range is not satisfiable",
                             "ask for one range, as bytes=FIRST-LAST"));
  }

  asio::awaitable<void> refuse_condition(const std::string& header) {
    return refuse(412, {},
                  error_body("CONDITION_FAILED", header + " does not name this content",
                             "leave " + header + " out"));
  }

  asio::awaitable<void> refuse(unsigned status, HeaderList headers, std::string body) {
    headers.emplace_back("Content-Type", "application/json");
    headers.emplace_back("X-Waggle-Source", is_origin_failing_ ? "upstream" : "local");
    return respond(status, std::move(headers), std::move(body));
  }

  content::BlobStore& store_;
  UpstreamDriver& upstream_;
  const BlobsConfig& config_;
  BlobUrl blob_;
  bool is_origin_failing_ = false;
  AccessVerdict verdict_;  ///< of the URL's server about this caller, if it was asked
  std::string etag_;       ///< the server's, of shared content without a digest
  std::string refused_host_;
};

}  // namespace

BlobsHandler::BlobsHandler(content::BlobStore& store, UpstreamDriver& upstream, BlobsConfig config)
    : store_(store), upstream_(upstream), config_(std::move(config)) {}

// The server owns the exchange for as long as this coroutine runs.
// NOLINTNEXTLINE(cppcoreguidelines-avoid-reference-coroutine-parameters)
asio::awaitable<void> BlobsHandler::handle(HttpExchange& exchange) {
  OverlaybdAnswer answer(store_, upstream_, config_, exchange);
  co_await answer.run();
}

}  // namespace waggle::mirror
