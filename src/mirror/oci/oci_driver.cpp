// From routes to answers. One Answer object carries a request's clock and what is told about it
// afterwards.
#include "mirror/oci/oci_driver.hpp"

#include "base/assert.hpp"
#include "base/io/async_driver.hpp"
#include "base/limits.hpp"
#include "mirror/oci/api_paths.hpp"
#include "mirror/oci/client_challenge.hpp"
#include "mirror/oci/oci.hpp"
#include "mirror/oci/router.hpp"

namespace waggle::mirror {
namespace {

namespace asio = boost::asio;
using boost::system::error_code;

/// In one request; each may cost a request upstream.
constexpr std::size_t ranges_max = 8;
/// Lazy snapshotters read up to this much at once. A longer range is part of a whole download.
constexpr std::uint64_t lazy_span_bytes_max = 4 * limits::MiB;

OciSubject subject_of(const Route& route) {
  switch (route.kind) {
    case Route::Kind::manifest:
      return OciSubject::manifest;
    case Route::Kind::blob:
      return OciSubject::blob;
    case Route::Kind::ping:
    case Route::Kind::tags:
    case Route::Kind::referrers:
      break;
  }
  return OciSubject::name;
}

std::string_view code_of_status(unsigned status) {
  switch (status) {
    case 401:
      return "UNAUTHORIZED";
    case 403:
      return "DENIED";
    case 416:
      return "SIZE_INVALID";
    case 500:
    case 503:
      return "UNAVAILABLE";
    default:  // the spec has no word for the rest
      return "UNSUPPORTED";
  }
}

/// One request on its way through the handler.
class Answer final : private BlobAnswer {
 public:
  Answer(content::BlobStore& store, Registries& registries, const OciConfig& config,
         PullHints& hints, HttpExchange& exchange)
      : BlobAnswer(exchange, config.first_byte, config.on_served),
        store_(store),
        registries_(registries),
        config_(config),
        hints_(hints) {}

  asio::awaitable<void> run() {
    const auto route = route_oci(exchange_.request().method, exchange_.request().target);
    if (!route) {
      co_await fail(route.error());
    } else {
      subject_ = subject_of(*route);
      co_await dispatch_readings(*route);
    }
    if (served_.source && config_.upstream != nullptr)
      config_.upstream->note_served(registry_, repository_);
    report();
  }

 private:
  /// Without `ns`, "a.example/app" is the repository "app" at a.example, but it may also be a
  /// repository of the default registry. Unless that is ruled out, the default registry comes
  /// first.
  asio::awaitable<void> dispatch_readings(Route route) {
    if (route.path_registry.empty()) co_return co_await dispatch(route);
    const bool is_ambiguous = may_be_at_default_registry(route);
    if (is_ambiguous) {
      has_second_reading_ = true;
      co_await dispatch(route);
      has_second_reading_ = false;
      if (served_.status != 0) co_return;
    }
    const Route named = at_path_registry(route);
    co_await dispatch(named);
    if (is_ambiguous && served_.status == 200)
      hints_.note_path_registry(steady_now(), route.repository);
  }

  [[nodiscard]] bool may_be_at_default_registry(const Route& route) const {
    const auto is_configured = [this](const std::string& registry) {
      return config_.upstream != nullptr && config_.upstream->is_configured(registry);
    };
    if (is_configured(route.path_registry) || route.path_registry == config_.default_registry)
      return false;
    // Docker Hub's namespaces have no dots.
    const bool is_hub = config_.default_registry == "docker.io" && !is_configured("docker.io");
    if (is_hub && route.path_registry.find('.') != std::string::npos) return false;
    return !hints_.is_path_registry(steady_now(), route.repository);
  }

  static asio::awaitable<void> leave_unanswered() { co_return; }

  // The functions that build arguments are plain ones that return a coroutine: temporaries inside a
  // co_await expression are what GCC 12 gets wrong.
  asio::awaitable<void> dispatch(const Route& route) {
    registry_ = route.registry.empty() ? config_.default_registry : route.registry;
    repository_ = route.repository;
    asked_digest_ = route.digest;
    is_approved_ = false;
    const PullHints::BlobHint* hint = route.digest ? hints_.find(*route.digest) : nullptr;
    size_hint_ = hint != nullptr ? hint->size : std::nullopt;
    tag_ = hint != nullptr && hint->repository == repository_ ? hint->tag : route.tag;
    const bool is_ping = route.kind == Route::Kind::ping;
    const bool is_list = route.kind == Route::Kind::tags || route.kind == Route::Kind::referrers;
    const bool goes_on = route.digest && !is_list && store_.still_serves(*route.digest);
    if (!is_ping && !goes_on && !store_.ready())
      return is_list ? fail_list(MirrorError::not_ready) : fail(MirrorError::not_ready);
    if (is_list) {
      named_registry_ = route.registry;
      const std::string accept(exchange_.request().header("Accept"));
      return forward({registry_, route.repository, route.forward_target, accept, authorization(),
                      config_.access != nullptr});
    }
    if (config_.access != nullptr) return serve_if_allowed(route);
    return serve_route(route);
  }

  [[nodiscard]] std::string authorization() const {
    return std::string(exchange_.request().header("Authorization"));
  }

  /// How the caller would ask upstream for the same.
  [[nodiscard]] AccessQuestion question_of(const Route& route) const {
    AccessQuestion question;
    question.registry = registry_;
    question.authorization = authorization();
    if (route.kind == Route::Kind::ping) {
      question.path = ping_path;
    } else if (route.kind == Route::Kind::blob) {
      question.path = blob_path(route.repository, *route.digest);
      if (const auto known = store_.known(*route.digest)) question.size = known->size;
    } else {
      question.path =
          manifest_path(route.repository, route.digest ? route.digest->to_string() : route.tag);
      question.accept = manifest_accept;
    }
    return question;
  }

  asio::awaitable<void> serve_if_allowed(Route route) {
    const auto verdict = co_await call<AccessVerdict>(first_byte_deadline(), [&](auto done) {
      config_.access->async_ask(question_of(route), std::move(done));
    });
    if (!verdict) {
      const bool silent =
          verdict.error() == MirrorError::unavailable || verdict.error() == MirrorError::timeout;
      if (!silent) co_return co_await fail(verdict.error());
      const AccessVerdict unknown{false, 503, {}};
      co_await deny(unknown, "the registry did not answer the access check; try again");
    } else if (verdict->allowed) {
      is_approved_ = true;
      co_await serve_route(route);
    } else {
      const char* message = verdict->status == 404
                                ? "the registry does not have this, or hides it from these "
                                  "credentials; check the name first"
                                : "the registry denies access with these credentials";
      co_await deny(*verdict, message);
    }
  }

  /// Upstream's refusal, with its challenge as it is.
  asio::awaitable<void> deny(const AccessVerdict& verdict, std::string_view message) {
    served_.source.reset();
    // With `access: challenge` a 401 is the start of the client's login, not a miss.
    if (has_second_reading_ && (config_.access == nullptr || verdict.status != 401))
      return leave_unanswered();
    note_failure(
        verdict.status >= 500 ? content::Failure::Kind::fallback : content::Failure::Kind::refused,
        std::string(message));
    HeaderList headers;
    if (!verdict.challenge.empty()) headers.emplace_back("WWW-Authenticate", verdict.challenge);
    const auto code = verdict.status == 404 ? oci_error_of(MirrorError::not_found, subject_).code
                                            : code_of_status(verdict.status);
    return respond_typed(verdict.status, "application/json", std::move(headers),
                         oci_error_json(code, message));
  }

  asio::awaitable<void> serve_route(const Route& route) {
    if (route.kind == Route::Kind::ping) return respond_typed(200, "application/json", {}, "{}");
    if (!route.digest) return serve_tag({registry_, route.repository, route.tag, authorization()});
    const auto kind =
        route.kind == Route::Kind::manifest ? OciLocation::Kind::manifest : OciLocation::Kind::blob;
    return serve(*route.digest, kind, size_hint_);
  }

  asio::awaitable<void> serve_tag(TagRequest request) {
    const auto resolved = co_await call<ResolvedTag>(first_byte_deadline(), [&](auto done) {
      registries_.async_resolve_tag(request, std::move(done));
    });
    if (!resolved) co_return co_await fail(resolved.error());
    asked_digest_ = resolved->digest;
    hints_.note_tag(resolved->digest, repository_, tag_);
    if (exchange_.request().is_head() && !resolved->media_type.empty()) {
      served_.source = resolved->source;
      begin_content(resolved->digest, resolved->media_type, resolved->size, {});
      co_return;
    }
    co_await serve(resolved->digest, OciLocation::Kind::manifest, std::nullopt);
  }

  /// @param size  of the blob, if an earlier manifest told it
  asio::awaitable<void> serve(Digest digest, OciLocation::Kind kind,
                              std::optional<std::uint64_t> size) {
    const bool size_only = exchange_.request().is_head() && kind == OciLocation::Kind::blob;
    const std::vector<RangeSpec> specs = wanted_ranges(digest, kind);
    if (specs.size() > ranges_max) co_return co_await refuse_many_ranges();
    const auto spec = specs.empty() ? std::nullopt : std::optional(specs.front());
    content::BlobRef blob = blob_ref(digest, kind);
    blob.size = size;
    blob.tag = tag_;
    blob.is_approved = is_approved_;
    blob.policy.size_only = size_only;
    blob.policy.needs_copy = kind == OciLocation::Kind::manifest;
    blob.policy.is_containerd = kind == OciLocation::Kind::blob &&
                                exchange_.request().header("User-Agent").starts_with("containerd/");
    const auto open = [&](const std::optional<RangeSpec>& range) {
      // A client that begins at the first byte may take what it gets for the whole blob.
      blob.policy.hold_tail =
          !range || (range->kind != RangeSpec::Kind::suffix && range->first == 0);
      // containerd's ranges are parts of a whole download.
      if (kind == OciLocation::Kind::blob && !blob.policy.is_containerd)
        blob.policy.follow_range(range, lazy_span_bytes_max);
      return store_.open(blob, range);
    };
    const auto reader = open(spec);
    reader_ = reader.get();
    const auto info = co_await open_reader(reader.get());
    if (info) served_.source = info->source;
    if (!info) {
      co_await fail(info.error());
    } else if (specs.size() > 1 && info->size > 0) {
      describe(digest, octet_stream);
      auto sending = serve_ranges(specs, info->size, open);
      co_await std::move(sending);
    } else {
      co_await serve_opened(digest, kind, reader.get(), info->size, spec);
    }
    reader_ = nullptr;
  }

  asio::awaitable<void> serve_ranges(const std::vector<RangeSpec>& specs, std::uint64_t size,
                                     const auto& open) {
    std::vector<ByteRange> ranges;
    for (const RangeSpec& spec : specs) {
      if (const auto range = resolve_range(spec, size)) ranges.push_back(*range);
    }
    return ranges.empty() ? refuse_range(size) : send_ranges(size, std::move(ranges), open);
  }

  [[nodiscard]] content::BlobRef blob_ref(const Digest& digest, OciLocation::Kind kind) const {
    return registries_.blob_at({registry_, repository_, kind, digest, authorization()});
  }

  asio::awaitable<void> serve_opened(Digest digest, OciLocation::Kind kind,
                                     content::BlobReader* reader, std::uint64_t size,
                                     std::optional<RangeSpec> spec) {
    std::optional<ByteRange> range;
    if (spec && size > 0) {  // containerd sends bytes=0- for everything, empty blobs included
      range = resolve_range(*spec, size);
      if (!range) co_return co_await refuse_range(size);
    }
    if (kind == OciLocation::Kind::manifest) {
      co_await serve_manifest(digest, reader, size, range);
    } else if (exchange_.request().is_head() || size == 0) {
      begin_content(digest, octet_stream, size, {});
    } else {
      describe(digest, octet_stream);
      co_await send_blob(reader, size, range);
    }
  }

  asio::awaitable<void> serve_manifest(Digest digest, content::BlobReader* reader,
                                       std::uint64_t size, std::optional<ByteRange> range) {
    if (size > limits::manifest_bytes_max) co_return co_await fail(MirrorError::too_large);
    Bytes buffer;
    while (buffer.size() < size) {
      const auto part = co_await read_part(reader, {buffer.size(), size - 1});
      if (!part) co_return co_await fail(part.error());
      WAGGLE_ASSERT(part->descriptor < 0);
      buffer.insert(buffer.end(), part->memory.begin(), part->memory.end());
    }
    note_first_byte();
    if (!exchange_.request().is_head()) hints_.note_manifest(digest, buffer);
    begin_content(digest, manifest_media_type(buffer), size, range);
    const auto body =
        range ? ByteView(buffer).subspan(range->first, range->size()) : ByteView(buffer);
    co_await send(body);
  }

  asio::awaitable<void> forward(ForwardRequest request) {
    const auto answer = co_await call<ForwardResponse>(first_byte_deadline(), [&](auto done) {
      registries_.async_forward(request, std::move(done));
    });
    if (!answer) co_return co_await fail_list(answer.error());
    if (config_.access != nullptr && (answer->status == 401 || answer->status == 403)) {
      const AccessVerdict refusal{false, answer->status, answer->challenge};
      co_return co_await deny(refusal, "the registry denies access with these credentials");
    }
    // Clients tell a missing API from a missing repository by the text of the 404.
    const bool is_verbatim = answer->status >= 400 && answer->status < 500 && !has_second_reading_;
    const auto error = error_of_status(answer->status);
    if (error && (!is_verbatim || is_unauthorized(error))) co_return co_await fail_list(error);
    if (!error) served_.source = content::Source::upstream;
    HeaderList headers;
    if (!answer->digest.empty()) headers.emplace_back("Docker-Content-Digest", answer->digest);
    if (!answer->link.empty())
      headers.emplace_back("Link", link_through_mirror(answer->link, named_registry_));
    if (!answer->filters.empty()) headers.emplace_back("OCI-Filters-Applied", answer->filters);
    note_first_byte();
    co_await respond_typed(answer->status, answer->content_type, std::move(headers), answer->body);
  }

  /// For lists a 404 has a meaning of its own: no such repository, no such API. Clients that get it
  /// for mere trouble take it that there are no signatures.
  asio::awaitable<void> fail_list(error_code error) {
    const bool has_answer = error == MirrorError::not_found || error == MirrorError::refused_host ||
                            error == MirrorError::refused_address;
    if (has_answer || !challenge_after(error).empty()) return fail(error);
    const bool denied = is_unauthorized(error);
    const AccessVerdict verdict{false, denied ? 403U : 503U, {}};
    return deny(verdict, explain(error));
  }

  [[nodiscard]] std::string explain(error_code error) const {
    return explain_error(error, subject_, registries_.credential_problem());
  }

  /// The Range header, if it is to be heeded.
  std::vector<RangeSpec> wanted_ranges(const Digest& digest, OciLocation::Kind kind) const {
    const auto& request = exchange_.request();
    if (request.is_head()) return {};  // RFC 9110 section 14.2: GET only
    const auto condition = request.header("If-Range");
    if (!condition.empty() && condition != entity_tag(digest)) return {};
    auto specs = parse_ranges(request.header("Range"));
    if (specs.size() > 1 && kind == OciLocation::Kind::manifest) return {};
    return specs;
  }

  static std::string entity_tag(const Digest& digest) { return '"' + digest.to_string() + '"'; }

  void describe(const Digest& digest, std::string_view media_type) {
    digest_ = digest;
    media_type_ = media_type;
  }

  void begin_content(const Digest& digest, std::string_view media_type, std::uint64_t size,
                     const std::optional<ByteRange>& range) {
    describe(digest, media_type);
    begin(size, range);
  }

  [[nodiscard]] std::string shown_target() const override { return exchange_.request().target; }

  void name_content(content::Failure& failure) const override {
    if (subject_ == OciSubject::name) return;  // a ping, a list, or no valid route
    failure.name = registry_ + "/" + repository_ + (tag_.empty() ? "" : ":" + tag_);
    failure.digest = asked_digest_;
  }

  /// Why the client is sent to the registry.
  [[nodiscard]] std::string fallback_cause(error_code error) const {
    if (error == MirrorError::not_found && store_.paused())
      return "it is not cached, and this node is paused or " + registry_ + " does not have it";
    if (error == MirrorError::not_found)
      return "no node holds it, and " + registry_ +
             " does not have it or was not asked (mirror.on_miss, mirror.tags)";
    if (error == MirrorError::not_ready)
      return store_.draining() ? "this node is shutting down" : "this node is still starting";
    if (error == MirrorError::timeout) return "no byte arrived within mirror.first_byte";
    return explain(error);
  }

  [[nodiscard]] HeaderList content_headers() const override {
    HeaderList headers = common_headers();
    headers.insert(headers.end(), {{"Content-Type", media_type_},
                                   {"Docker-Content-Digest", digest_.to_string()},
                                   {"ETag", entity_tag(digest_)}});
    return headers;
  }

  asio::awaitable<void> respond_typed(unsigned status, std::string_view media_type,
                                      HeaderList extra, std::string body) {
    HeaderList headers = common_headers();
    headers.emplace_back("Content-Type", media_type);
    for (auto& header : extra) headers.push_back(std::move(header));
    return respond(status, std::move(headers), std::move(body));
  }

  /// The challenge that asks the client for its credential after this error; empty: none.
  [[nodiscard]] std::string challenge_after(error_code error) const {
    if (!is_unauthorized(error) || config_.upstream == nullptr || config_.access != nullptr)
      return {};
    const auto challenge = config_.upstream->last_challenge(registry_, repository_);
    if (!challenge) return {};
    const HttpRequest& request = exchange_.request();
    return challenge_for_client(*challenge,
                                {.user_agent = request.header("User-Agent"),
                                 .authorization = request.header("Authorization"),
                                 .is_local = !request.client || request.client->is_loopback()});
  }

  asio::awaitable<void> fail(error_code error) override {
    served_.source.reset();
    if (error == MirrorError::signed_manifest && subject_ == OciSubject::manifest) {
      return forward({registry_, repository_,
                      manifest_path(repository_, asked_digest_ ? asked_digest_->to_string() : tag_),
                      manifest_accept, authorization(), config_.access != nullptr});
    }
    if (has_second_reading_) return leave_unanswered();
    if (error == MirrorError::rate_limited || upstream_error() == MirrorError::rate_limited)
      return pass_on_rate_limit();
    // A refusal says more than the deadline that passed while others were asked.
    if (error == MirrorError::timeout && reader_ != nullptr &&
        (!reader_->refused().empty() || is_unauthorized(reader_->upstream_error()))) {
      error = reader_->upstream_error();
    }
    if (std::string challenge = challenge_after(error); !challenge.empty())
      return deny({false, 401, std::move(challenge)}, explain(error));
    const auto answer = oci_error_of(error, subject_);
    HeaderList headers;
    if (answer.status == 405) headers.emplace_back("Allow", "GET, HEAD");
    if (const auto refusal =
            refusal_of(error, reader_ != nullptr ? reader_->refused() : "", registry_)) {
      note_failure(content::Failure::Kind::fallback, refusal->message + "; " + refusal->hint);
      return respond_typed(answer.status, "application/json", std::move(headers),
                           oci_error_json("DENIED", refusal->message, refusal->hint));
    }
    note_failure(content::Failure::Kind::fallback, fallback_cause(error));
    return respond_typed(answer.status, "application/json", std::move(headers),
                         oci_error_json(answer.code, explain(error)));
  }

  asio::awaitable<void> refuse_many_ranges() {
    return respond_typed(
        400, "application/json", {},
        OciHandler::error_body(
            400, "the request has more ranges than the limit of " + std::to_string(ranges_max)));
  }

  /// A runtime that has the registry as its next source gets there soonest after a 404.
  asio::awaitable<void> pass_on_rate_limit() {
    std::string text =
        config_.upstream != nullptr ? config_.upstream->limit_text(registry_, authorization()) : "";
    text = text.empty() ? explain(MirrorError::rate_limited) : oci_error_message(text);
    note_failure(content::Failure::Kind::fallback, registry_ + " answered 429");
    if (is_runtime(exchange_.request().header("User-Agent"))) {
      return respond_typed(
          404, "application/json", {},
          oci_error_json(oci_error_of(MirrorError::not_found, subject_).code, text));
    }
    HeaderList headers;
    const auto server = config_.upstream != nullptr ? config_.upstream->origin_of(registry_)
                                                    : MirrorError::not_found;
    if (const Duration left = server ? config_.upstream->pause_left(*server) : Duration();
        left > Duration())
      headers.emplace_back("Retry-After", std::to_string(left / std::chrono::seconds(1) + 1));
    return respond_typed(429, "application/json", std::move(headers),
                         oci_error_json("TOOMANYREQUESTS", text));
  }

  asio::awaitable<void> refuse_range(std::uint64_t size) {
    return respond_typed(416, "application/json", {{"Content-Range", unsatisfied_range_text(size)}},
                         OciHandler::error_body(416, "range is not satisfiable"));
  }

  HeaderList common_headers() const {
    return {
        {"Docker-Distribution-Api-Version", "registry/2.0"},
        {"X-Waggle-Source", std::string(to_text(served_.source.value_or(content::Source::local)))}};
  }

  static constexpr std::string_view octet_stream = "application/octet-stream";

  content::BlobStore& store_;
  Registries& registries_;
  const OciConfig& config_;
  PullHints& hints_;
  OciSubject subject_ = OciSubject::name;
  bool has_second_reading_ = false;  ///< a failure is not sent, because another route follows
  bool is_approved_ = false;         ///< the registry lets this caller read the present route
  std::string registry_;
  std::string repository_;
  std::string tag_;  ///< as asked, or of the image that refers to the digest; may be empty
  std::optional<Digest> asked_digest_;
  std::optional<std::uint64_t> size_hint_;
  std::string named_registry_;  ///< `ns` as the client wrote it
  Digest digest_;
  std::string media_type_;
};

}  // namespace

OciHandler::OciHandler(content::BlobStore& store, Registries& registries, OciConfig config)
    : store_(store), registries_(registries), config_(std::move(config)) {}

// The server owns the exchange for as long as this coroutine runs.
// NOLINTNEXTLINE(cppcoreguidelines-avoid-reference-coroutine-parameters)
asio::awaitable<void> OciHandler::handle(HttpExchange& exchange) {
  Answer answer(store_, registries_, config_, hints_, exchange);
  co_await answer.run();
}

std::string OciHandler::error_body(unsigned status, std::string_view message) {
  return oci_error_json(code_of_status(status), message);
}

}  // namespace waggle::mirror
