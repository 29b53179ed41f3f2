// Each attempt goes through the access check and the store. If that fails, the client is sent to
// the registry, or its request is passed through.
#include "mirror/oci/oci_driver.hpp"

#include "base/io/async_driver.hpp"
#include "base/text.hpp"
#include "http/client/upstream_driver.hpp"
#include "http/url.hpp"
#include "mirror/oci/api_paths.hpp"
#include "mirror/oci/image.hpp"
#include "mirror/oci/oci.hpp"
#include "mirror/oci/oci_response_driver.hpp"
#include "mirror/oci/pull_request.hpp"
#include "mirror/public_address.hpp"

#include <algorithm>
#include <array>

namespace waggle::mirror {
namespace {

namespace asio = boost::asio;

/// For a client that may have no fallback: the longest silence of the cluster, and of a registry
/// that its request is passed to.
constexpr Duration cluster_silence_max = std::chrono::seconds(60);
constexpr Duration registry_silence_max = std::chrono::minutes(5);
/// A cached manifest is served if the registry has not refused it by then.
constexpr Duration login_check_max = std::chrono::seconds(2);

OciSubject subject_of(const Route& route) {
  switch (route.kind) {
    case Route::Kind::manifest:
      return OciSubject::manifest;
    case Route::Kind::blob:
      return OciSubject::blob;
    case Route::Kind::ping:
    case Route::Kind::token:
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
    case 500:
    case 502:
    case 503:
    case 504:
      return "UNAVAILABLE";
    default:  // the spec has no word for the rest
      return "UNSUPPORTED";
  }
}

std::chrono::sys_seconds wall_seconds() {
  return std::chrono::floor<std::chrono::seconds>(std::chrono::system_clock::now());
}

SecretKey derived_key(const SecretKey& secret, std::string_view purpose) {
  SecretKey key;
  blake2b(key.mutable_view(), as_bytes(purpose), secret.view());
  return key;
}

ClientRequest client_request_of(const HttpRequest& request, std::span<const Endpoint> listeners) {
  ClientRequest client;
  // Ollama's later requests have no User-Agent of its own.
  client.kind =
      has_ticket(request.target) ? ClientKind::ollama : client_kind(request.header("User-Agent"));
  const auto host = HostPort::parse(request.header("Host"));
  client.is_local = !request.client || request.client->is_loopback() ||
                    (host && host->host == request.client->address_string());
  const auto address = public_address([&](std::string_view name) { return request.header(name); },
                                      request.is_tls, listeners);
  // No registry client speaks HTTP/1.0, but nginx does, and by default it leaves no other trace.
  const bool is_hidden = request.is_http_1_0 && request.header("X-Forwarded-Proto").empty();
  if ((request.is_tls || !address.is_guess) && !is_hidden) client.mirror_url = address.url();
  return client;
}

/// Docker and podman send one Accept field for each type.
std::string accepted_types(const HttpRequest& request) {
  std::string types;
  for (const auto& [name, value] : request.headers) {
    if (iequals(name, "Accept")) types.append(types.empty() ? "" : ", ").append(value);
  }
  return types;
}

}  // namespace

/// One request on its way through the handler. The functions that build arguments are plain ones
/// that return a coroutine, because GCC 12 miscompiles temporaries inside a co_await expression.
class OciHandler::Answer final : private OciResponse {
 public:
  Answer(OciHandler& handler, HttpExchange& exchange)
      : OciResponse(exchange, handler.config_.first_byte, handler.config_.on_served, handler.store_,
                    handler.hints_),
        handler_(handler),
        config_(handler.config_) {}

  asio::awaitable<void> run() {
    co_await answer();
    if (served_.source && config_.upstream != nullptr)
      config_.upstream->note_served(route().registry, route().repository);
    if (served_.cut && !exchange_.client_gone() && served_.failure &&
        served_.failure->kind == content::Failure::Kind::failed && asked_digest_)
      handler_.hints_.note_aborted(*asked_digest_, first_offset() + served_.body_bytes);
    report();
  }

 private:
  [[nodiscard]] std::uint64_t first_offset() const {
    return parse_range(exchange_.request().header("Range")).value_or(RangeSpec()).first;
  }
  [[nodiscard]] const Route& route() const { return attempt_.route; }
  [[nodiscard]] const PullClient& client() const { return request_.client; }
  [[nodiscard]] OciSubject subject() const { return subject_of(route()); }
  [[nodiscard]] bool is_list() const { return !route().forward_target.empty(); }
  [[nodiscard]] std::string_view sent_authorization() const {
    return exchange_.request().header("Authorization");
  }

  asio::awaitable<void> answer() {
    const HttpRequest& http = exchange_.request();
    const auto listeners = config_.listeners ? config_.listeners() : std::vector<Endpoint>();
    ClientRequest asking = client_request_of(http, listeners);
    auto parsed =
        route_oci(http.method, http.target, {listeners, asking.kind == ClientKind::ollama});
    if (!parsed) return refuse_route(parsed.error());
    if (parsed->kind == Route::Kind::token) return send_token(parsed->scopes);
    asking.is_later_range = may_send_parallel_ranges(http.header("User-Agent")) && parsed->digest &&
                            first_offset() > 0 &&
                            !handler_.hints_.may_resume(*parsed->digest, first_offset());
    asking.defaults_to_docker_hub = is_docker_hub(config_.default_registry);
    request_ = PullRequest::of(*std::move(parsed), std::move(asking), sent_authorization(),
                               handler_.tokens_, wall_seconds());
    if (client().checks_length()) exchange_.cut_without_reset();
    return request_.route.kind == Route::Kind::ping ? answer_ping() : make_attempts();
  }

  asio::awaitable<void> refuse_route(error_code error) {
    const auto answer = oci_error_of(error, OciSubject::name);
    const HttpRequest& http = exchange_.request();
    HeaderList headers;
    if (answer.status == 405) headers.emplace_back("Allow", "GET, HEAD");
    const bool is_for_proxy = error == MirrorError::proxy_failed || http.method == "CONNECT";
    const std::string message =
        is_for_proxy ? "waggle is a proxy only for pulls from http://REGISTRY/v2/; add this host "
                       "to no_proxy, and do not name waggle in https_proxy"
                     : error.message();
    return send_json(answer.status, std::move(headers), oci_error_json(answer.code, message));
  }

  /// The password is not checked here, because a login names no registry.
  asio::awaitable<void> send_token(const std::vector<std::string>& names) {
    const bool has_password = is_basic(sent_authorization());
    const std::string token = handler_.tokens_.seal(
        wall_seconds(), has_password ? sent_authorization() : "", names, handler_.random_);
    return send_json(200, {{"Cache-Control", "no-store"}},
                     token_json(token, MirrorTokens::lifetime));
  }

  asio::awaitable<void> answer_ping() {
    attempt_ = request_.attempts(config_.default_registry, false, handler_.owners_).front();
    std::string challenge;
    if (client().logs_in_at_mirror()) {
      bool asks_login = sent_authorization().empty();
      if (asks_login && !client().logs_in_at_ping()) {
        Result<AccessVerdict> verdict = MirrorError::unavailable;
        if (config_.access != nullptr) verdict = co_await check_access();
        asks_login = verdict && verdict->status == 401;
      }
      if (asks_login) challenge = client().mirror_challenge();
    } else if (config_.access != nullptr || route().naming == Route::Naming::proxy) {
      ForwardRequest ping = forward_request();
      ping.as_client = true;
      const auto answer = co_await ask_registry(std::move(ping));
      if (answer) challenge = answer->challenge;
    }
    auto sending = challenge.empty() ? send_json(200, {}, "{}")
                                     : send_challenge(challenge, "authentication required");
    co_await std::move(sending);
  }

  asio::awaitable<void> make_attempts() {
    const bool is_ambiguous = may_be_at_default_registry(request_.route);
    bool needs_login = false;
    bool default_lacks_it = false;
    auto attempts = request_.attempts(config_.default_registry, is_ambiguous, handler_.owners_);
    for (PullAttempt& attempt : attempts) {
      begin_attempt(std::move(attempt));
      const Miss miss = co_await make_attempt();
      if (!miss.error) break;
      if (!attempt_.gives_way(miss.error)) co_return co_await send_error(miss, default_lacks_it);
      default_lacks_it = miss.error == MirrorError::not_found;
      needs_login = attempt_.next == PullAttempt::Next::login && is_unauthorized(miss.error);
    }
    if (served_.status / 100 != 2) co_return;
    if (needs_login) handler_.owners_.note_accepted(request_.login, route().registry);
    if (is_ambiguous && attempt_.next != PullAttempt::Next::registry)
      handler_.hints_.note_path_registry(steady_now(), request_.route.repository);
  }

  [[nodiscard]] bool may_be_at_default_registry(const Route& named) const {
    const auto is_configured = [this](const std::string& registry) {
      return config_.upstream != nullptr && config_.upstream->is_configured(registry);
    };
    if (named.path_registry.empty() || is_configured(named.path_registry) ||
        named.path_registry == config_.default_registry)
      return false;
    // Docker Hub's namespaces have no dots.
    const bool is_hub = config_.default_registry == "docker.io" && !is_configured("docker.io");
    if (is_hub && named.path_registry.find('.') != std::string::npos) return false;
    return !handler_.hints_.is_path_registry(steady_now(), named.repository);
  }

  void begin_attempt(PullAttempt attempt) {
    attempt_ = std::move(attempt);
    denial_.reset();
    refusal_text_.clear();
    asked_digest_ = route().digest;
    const PullHints::BlobHint* hint =
        asked_digest_ ? handler_.hints_.find(*asked_digest_) : nullptr;
    size_hint_ = hint != nullptr ? hint->size : std::nullopt;
    tag_ = hint != nullptr && hint->repository == route().repository ? hint->tag : route().tag;
    if (client().fallback() != Fallback::certain) wait_longer(cluster_silence_max);
    // Ollama reads a blob from the response's Location, and sends no Authorization there.
    if (client().kind() == ClientKind::ollama && subject() == OciSubject::blob) {
      const std::array names = {ticket_name(request_.route)};
      set_location(with_ticket(
          exchange_.request().target,
          handler_.tokens_.seal(wall_seconds(), attempt_.authorization, names, handler_.random_)));
    }
  }

  /// Without an error the request is answered.
  asio::awaitable<Miss> make_attempt() {
    Miss miss;
    if (is_out_of_service()) {
      miss.error = MirrorError::not_ready;
    } else if (may_have_own_quota() &&
               !config_.upstream->limit_text(route().registry, "").empty()) {
      miss.error = MirrorError::rate_limited;
    } else if (is_list()) {
      miss.error = co_await forward();
      co_return miss;
    } else {
      miss = co_await serve_if_allowed();
    }
    if (!miss.error || !is_passed_through(miss.error)) co_return miss;
    const std::string cause = cause_of(miss.error);
    const bool was_limited = miss.error == MirrorError::rate_limited;
    miss.error = co_await forward(was_limited);
    if (!miss.error && !served_.cut) {
      using Kind = content::Failure::Kind;
      note_failure(served_.source ? Kind::passed_through : failure_kind(served_.status), cause);
    }
    co_return miss;
  }

  /// True if a registry's limit for anonymous callers is a reason to ask the client for its login.
  [[nodiscard]] bool may_have_own_quota() const {
    return config_.upstream != nullptr && attempt_.next == PullAttempt::Next::nothing &&
           client().logs_in_on_demand(exchange_.request().is_head()) && starts_login();
  }

  /// A node that has not found its cluster yet can still download.
  [[nodiscard]] bool is_out_of_service() const {
    const content::BlobStore& store = handler_.store_;
    if (store.ready() || (asked_digest_ && !is_list() && store.still_serves(*asked_digest_)))
      return false;
    return store.draining() || client().fallback() == Fallback::certain;
  }

  [[nodiscard]] bool is_passed_through(error_code error) const {
    if (error == MirrorError::signed_manifest) return true;
    if (attempt_.gives_way(error) || exchange_.client_gone()) return false;
    if (denial_ && !denial_->is_other_status && !client().logs_in_at_mirror()) return false;
    if (may_need_login(error) && starts_login()) return false;
    // Only a login of the client's has another quota.
    if (error == MirrorError::rate_limited &&
        (attempt_.authorization.empty() || config_.access != nullptr))
      return false;
    const bool is_by_setting =
        !config_.fetches_on_miss || (!route().tag.empty() && !config_.resolves_tags);
    return client().is_passed_through(error, is_by_setting);
  }

  /// True if this node requests the registry's tokens for the client, and uses no login of its own.
  [[nodiscard]] bool logs_in_for_client() const {
    return config_.access != nullptr && client().logs_in_at_mirror() &&
           !iequals(attempt_.authorization.substr(0, 7), "bearer ");
  }

  /// What the client would ask the registry for.
  [[nodiscard]] std::string registry_path() const {
    if (is_list()) return route().forward_target;
    if (route().kind == Route::Kind::ping) return std::string(ping_path);
    if (subject() == OciSubject::blob) return blob_path(route().repository, *route().digest);
    return manifest_path(route().repository,
                         route().digest ? route().digest->to_string() : route().tag);
  }

  content::Async<AccessVerdict> check_access() {
    AccessQuestion question;
    question.registry = route().registry;
    question.authorization = attempt_.authorization;
    question.path = registry_path();
    question.can_fall_back = client().fallback() == Fallback::certain;
    if (logs_in_for_client()) question.login_repository = route().repository;
    if (subject() == OciSubject::manifest) question.accept = manifest_accept;
    if (subject() == OciSubject::blob) {
      if (const auto known = handler_.store_.known(*route().digest)) question.size = known->size;
    }
    return call<AccessVerdict>(first_byte_deadline(), [this, question](auto done) {
      config_.access->async_ask(question, std::move(done));
    });
  }

  asio::awaitable<Miss> serve_if_allowed() {
    if (config_.access != nullptr) {
      const auto verdict = co_await check_access();
      is_check_unanswered_ =
          verdict.error() == MirrorError::unavailable || verdict.error() == MirrorError::timeout;
      if (!verdict) co_return Miss{verdict.error()};
      if (!verdict->allowed) {
        denial_ = *verdict;
        if (verdict->is_other_status) co_return Miss{MirrorError::rejected};
        co_return Miss{error_of_status(verdict->status)};
      }
    }
    if (!route().digest) {
      const auto resolved = co_await resolve_tag();
      if (!resolved) co_return Miss{resolved.error()};
      asked_digest_ = resolved->digest;
      handler_.hints_.note_tag(resolved->digest, route().repository, tag_);
      if (exchange_.request().is_head() && !resolved->media_type.empty()) {
        served_.source = resolved->source;
        begin_content(resolved->digest, resolved->media_type, resolved->size, {});
        co_return Miss();
      }
    }
    co_return co_await serve_approved();
  }

  content::Async<ResolvedTag> resolve_tag() {
    TagRequest tag{route().registry, route().repository, route().tag, attempt_.authorization};
    tag.can_fall_back = client().fallback() == Fallback::certain;
    tag.without_node_login = logs_in_for_client();
    // A client that fell back would wait for the same registry, and get nothing if that is down.
    const Duration extra = handler_.registries_.knows_tag(tag) ? tag_silence_max : Duration::zero();
    const TimePoint began = steady_now();
    const auto resolve = [this, &tag](auto done) {
      handler_.registries_.async_resolve_tag(tag, std::move(done));
    };
    auto resolved = co_await call<ResolvedTag>(first_byte_deadline() + extra, resolve);
    extend_first_byte(std::min(extra, steady_now() - began));
    co_return resolved;
  }

  asio::awaitable<Miss> serve_approved() {
    const bool is_blob = subject() == OciSubject::blob;
    const auto kind = is_blob ? OciLocation::Kind::blob : OciLocation::Kind::manifest;
    content::BlobRef blob = handler_.registries_.blob_at(
        {route().registry, route().repository, kind, *asked_digest_, attempt_.authorization,
         logs_in_for_client(), client().fallback() == Fallback::certain});
    blob.size = size_hint_;
    blob.tag = tag_;
    blob.is_approved = config_.access != nullptr;
    if (is_blob && client().has_only_one_token())
      blob.policy.client = content::ReadClient::one_token;
    if (is_blob && client().kind() == ClientKind::containerd)
      blob.policy.client = content::ReadClient::containerd;
    return send_content(std::move(blob), kind, client().reads_whole_blobs());
  }

  /// A cached manifest needs no login, but layers that the cluster lacks do.
  asio::awaitable<error_code> check_manifest(ByteView manifest) override {
    if (config_.access != nullptr || !route().digest ||
        served_.source == content::Source::upstream ||
        !client().chooses_login_at_manifest(exchange_.request().is_head()) ||
        has_all_blobs(manifest))
      co_return error_code();
    ForwardRequest request = forward_request();
    request.is_head = true;
    request.silence_max = {};
    const auto ask = [&](auto done) {
      handler_.registries_.async_forward(request, std::move(done));
    };
    const SteadyTime deadline = std::chrono::steady_clock::now() + login_check_max;
    const auto answer = co_await call<ForwardResponse>(deadline, ask);
    if (answer && is_unauthorized(error_of_status(answer->status)))
      co_return MirrorError::no_credential;
    co_return error_code();
  }

  /// Of an index, only its manifests are looked at.
  [[nodiscard]] bool has_all_blobs(ByteView manifest) const {
    const auto is_available = [this](const ImageBlob& blob) {
      const auto digest = Digest::parse(blob.digest);
      return blob.is_optional || (digest && handler_.store_.is_available(*digest));
    };
    const auto document = read_image_document(as_text(manifest), own_architecture);
    return !document || (std::ranges::all_of(document->blobs, is_available) &&
                         std::ranges::all_of(document->manifests, is_available));
  }

  [[nodiscard]] ForwardRequest forward_request() const {
    ForwardRequest request{route().registry, route().repository, registry_path(),
                           accepted_types(exchange_.request()), attempt_.authorization};
    request.without_node_login = logs_in_for_client();
    request.as_client = config_.access != nullptr && !request.without_node_login;
    if (client().fallback() == Fallback::none) request.silence_max = registry_silence_max;
    // Ollama's registry gives some models only to recent versions.
    if (client().kind() == ClientKind::ollama)
      request.user_agent = exchange_.request().header("User-Agent");
    request.is_streamed = subject() != OciSubject::name;
    // Registries support only GET for lists.
    request.is_head = request.is_streamed && exchange_.request().is_head();
    if (subject() == OciSubject::blob) {
      const auto ranges = wanted_ranges(*route().digest, OciLocation::Kind::blob);
      if (ranges.size() == 1) request.range = ranges.front();
    }
    return request;
  }

  content::Async<ForwardResponse> ask_registry(ForwardRequest request) {
    if (client().fallback() == Fallback::none) wait_longer(registry_silence_max);
    std::weak_ptr<UpstreamRequest> sent;
    request.on_sent = [&sent](std::weak_ptr<UpstreamRequest> own) { sent = std::move(own); };
    const auto ask = [&](auto done) {
      handler_.registries_.async_forward(request, std::move(done));
    };
    auto answer = co_await call<ForwardResponse>(first_byte_deadline(), ask);
    // At a silent registry, the request would keep its connection for minutes.
    const auto running = sent.lock();
    if (running && !answer && request.silence_max > Duration()) running->cancel();
    co_return answer;
  }

  /// Gives the client the registry's own answer. Without an error the request is answered.
  asio::awaitable<error_code> forward(bool only_clients_login = false) {
    ForwardRequest request = forward_request();
    request.without_node_login |= only_clients_login;
    auto answer = co_await ask_registry(std::move(request));
    if (!answer) co_return answer.error();
    const auto error = error_of_status(answer->status);
    if (config_.access != nullptr && is_unauthorized(error))
      denial_ = AccessVerdict{false, answer->status, answer->challenge};
    if (is_unauthorized(error)) refusal_text_ = oci_error_message(answer->body);
    const bool is_login_step = answer->status == 401 || (answer->status == 403 && starts_login());
    const bool has_no_text =
        answer->body.empty() && (answer->status == 429 || answer->status == 403);
    if (error && (attempt_.gives_way(error) || is_login_step || has_no_text)) co_return error;
    if (answer->status >= 500 && client().fallback() == Fallback::certain) co_return error;
    answer->link = link_through_mirror(answer->link, route());
    const std::optional<Digest> digest = route().digest;
    co_return co_await send_forwarded(*std::move(answer), digest);
  }

  /// Some registries answer 404 to an anonymous token for a private repository.
  [[nodiscard]] bool may_need_login(error_code error) const {
    return is_unauthorized(error) ||
           (error == MirrorError::not_found && !is_list() && client().logs_in_on_demand(false));
  }

  /// True if a refusal is the start of the client's login.
  [[nodiscard]] bool starts_login() const {
    return sent_authorization().empty() && !challenge().empty();
  }

  /// What asks the client for its credential after a refusal; empty: nothing.
  [[nodiscard]] std::string challenge() const {
    if (denial_ && !client().logs_in_at_mirror()) return denial_->challenge;
    const auto last = config_.upstream != nullptr
                          ? config_.upstream->last_challenge(route().registry, route().repository)
                          : std::nullopt;
    if (client().logs_in_at_mirror())
      return last || (denial_ && denial_->status == 401) ? client().mirror_challenge() : "";
    return last && config_.access == nullptr ? client().registry_challenge(*last) : "";
  }

  asio::awaitable<void> send_challenge(const std::string& challenge, const std::string& message) {
    note_failure(content::Failure::Kind::refused, message);
    return send_json(401, {{"WWW-Authenticate", challenge}}, error_body(401, message));
  }

  /// @param default_lacks_it  that is the answer if the name's first segment is no usable host
  asio::awaitable<void> send_error(const Miss& miss, bool default_lacks_it) {
    served_.source.reset();
    const error_code error = miss.error;
    if (error == MirrorError::rate_limited) return send_rate_limit();
    std::string message = explain(error);
    if (may_need_login(error)) {
      if (!refusal_text_.empty()) message = refusal_text_;
      message += request_.login_advice(route().registry, handler_.owners_);
      if (const std::string text = challenge(); !text.empty()) return send_challenge(text, message);
    }
    const auto refusal = refusal_of(error, miss.refused, route().registry);
    unsigned status = denial_ ? denial_->status : client().status_of(error);
    // A 404 for a list means that the repository or the API does not exist, and so to some
    // clients that there are no signatures.
    if (is_list() && status == 404 && error != MirrorError::not_found && !refusal)
      status = is_unauthorized(error) ? 403 : 503;
    if (is_check_unanswered_ && !denial_) status = 503;
    if (default_lacks_it && (refusal || error == MirrorError::resolve_failed)) status = 404;
    if (refusal) {
      note_failure(failure_kind(status), refusal->message + "; " + refusal->hint);
      return send_json(status, {}, oci_error_json("DENIED", refusal->message, refusal->hint));
    }
    note_failure(failure_kind(status), cause_of(error));
    const auto code = status == 404 ? oci_error_of(MirrorError::not_found, subject()).code
                                    : code_of_status(status);
    if (status >= 500)
      message = "waggle could not get this from " + route().registry + ": " + message;
    return send_json(status, {}, oci_error_json(code, message));
  }

  asio::awaitable<void> send_rate_limit() {
    const UpstreamDriver* upstream = config_.upstream;
    std::string text =
        upstream != nullptr ? upstream->limit_text(route().registry, attempt_.authorization) : "";
    text = text.empty() ? explain(MirrorError::rate_limited) : oci_error_message(text);
    if (may_have_own_quota()) return send_challenge(challenge(), text);
    const auto server =
        upstream != nullptr ? upstream->origin_of(route().registry) : MirrorError::not_found;
    const Duration left =
        client().rate_limit_pause(server ? upstream->retry_after_left(*server) : Duration());
    const bool is_download = route().digest && !exchange_.request().is_head();
    const unsigned status = is_list() ? 429 : client().rate_limit_status(is_download, left);
    note_failure(failure_kind(status), route().registry + " answered 429");
    if (status != 429) text = route().registry + " answered 429 Too Many Requests: " + text;
    if (attempt_.authorization.empty() && !request_.login.authorization.empty())
      text += request_.login_advice(route().registry, handler_.owners_);
    HeaderList headers;
    if (status == 429 && left > Duration())
      headers.emplace_back("Retry-After", retry_after_text(left));
    const auto code =
        status == 404 ? oci_error_of(MirrorError::not_found, subject()).code : "TOOMANYREQUESTS";
    return send_json(status, std::move(headers), oci_error_json(code, text));
  }

  [[nodiscard]] content::Failure::Kind failure_kind(unsigned status) const {
    if (client().fallback() != Fallback::none && !denial_) return content::Failure::Kind::fallback;
    return status >= 500 ? content::Failure::Kind::failed : content::Failure::Kind::refused;
  }

  [[nodiscard]] std::string explain(error_code error) const {
    if (denial_ && denial_->status == 404) {
      return "the registry does not have this, or hides it from these credentials; check the name "
             "first";
    }
    if (denial_) return "the registry denies access with these credentials";
    if (is_check_unanswered_) return "the registry did not answer the access check; try again";
    return explain_error(error, subject(), handler_.registries_.credential_problem());
  }

  /// Why the cluster did not serve the request.
  [[nodiscard]] std::string cause_of(error_code error) const {
    const content::BlobStore& store = handler_.store_;
    const std::string& registry = route().registry;
    if (denial_ || is_check_unanswered_) return explain(error);
    if (error == MirrorError::not_found && store.paused())
      return "it is not cached, and this node is paused or " + registry + " does not have it";
    if (error == MirrorError::not_found)
      return "no node holds it, and " + registry +
             " does not have it or was not asked (mirror.on_miss, mirror.tags)";
    if (error == MirrorError::not_ready)
      return store.draining() ? "this node is shutting down" : "this node is still starting";
    if (error == MirrorError::timeout) return "no byte arrived within mirror.first_byte";
    return explain(error);
  }

  [[nodiscard]] std::string shown_target() const override {
    const std::string& target = exchange_.request().target;
    const bool may_have_secret = has_ticket(target) || !target.starts_with('/');
    return may_have_secret ? registry_path() : target;
  }

  void name_content(content::Failure& failure) const override {
    if (subject() == OciSubject::name) return;  // a ping, a list, or no valid route
    failure.name = route().registry + "/" + route().repository + (tag_.empty() ? "" : ":" + tag_);
    failure.digest = asked_digest_;
  }

  OciHandler& handler_;
  const OciConfig& config_;
  PullRequest request_;
  PullAttempt attempt_;
  std::optional<AccessVerdict> denial_;  ///< the registry's, under `access: challenge`
  bool is_check_unanswered_ = false;
  std::string refusal_text_;  ///< of the registry's 401 or 403
  std::string tag_;           ///< as asked, or of the image that refers to the digest; may be empty
  std::optional<Digest> asked_digest_;
  std::optional<std::uint64_t> size_hint_;
};

OciHandler::OciHandler(content::BlobStore& store, Registries& registries,
                       content::SharedLookups& lookups, OciConfig config)
    : store_(store),
      registries_(registries),
      config_(std::move(config)),
      tokens_(derived_key(config_.token_secret.value_or(config_.secret), "waggle mirror tokens")),
      owners_(lookups, derived_key(config_.secret, "waggle login owners"), config_.login_registry) {
}

// The server owns the exchange for as long as this coroutine runs.
// NOLINTNEXTLINE(cppcoreguidelines-avoid-reference-coroutine-parameters)
asio::awaitable<void> OciHandler::handle(HttpExchange& exchange) {
  Answer answer(*this, exchange);
  co_await answer.run();
}

std::string OciHandler::error_body(unsigned status, std::string_view message) {
  return oci_error_json(code_of_status(status), message);
}

}  // namespace waggle::mirror
