// The request loop: send, then follow a redirect, try the next login, retry, or finish.
#include "http/client/upstream_request_driver.hpp"

#include "base/backoff.hpp"
#include "base/io/async_driver.hpp"
#include "base/limits.hpp"
#include "base/text.hpp"
#include "http/auth/login_sequence_driver.hpp"
#include "http/client/patient_request_driver.hpp"
#include "http/client/upstream_body.hpp"
#include "http/client/upstream_channel_driver.hpp"

#include <algorithm>
#include <ctime>

namespace waggle::mirror {
namespace {

namespace asio = boost::asio;

/// A 408, or a 429 without Retry-After, is retried this often; containerd makes five attempts too.
constexpr BackoffPolicy quick_retry_policy{.delay_min = std::chrono::milliseconds(20),
                                           .retries_max = 4};

constexpr Duration quota_known_for = std::chrono::seconds(10);
/// A lookup waits this long for a quota that the node's own ranges may have used up.
constexpr Duration refill_wait_max = std::chrono::seconds(6);
constexpr Duration refill_poll = std::chrono::milliseconds(500);
constexpr std::uint64_t limit_text_bytes_max = 4 * limits::KiB;

/// The seconds in `RateLimit: "api";r=0;t=55`, which Hugging Face sends instead of Retry-After.
/// @source draft-ietf-httpapi-ratelimit-headers
std::string rate_limit_reset(const ResponseHead& head) {
  std::string text = head.status == 429 ? head.header("RateLimit") : "";
  std::erase(text, ' ');
  const auto at = text.find(";t=");
  if (at == std::string::npos) return {};
  text.erase(0, at + 3);
  return text.substr(0, text.find_first_not_of("0123456789"));
}

std::optional<Duration> retry_after(const ResponseHead& head) {
  auto text = head.header("Retry-After");
  if (text.empty()) text = rate_limit_reset(head);
  if (text.empty()) return std::nullopt;
  unsigned long long seconds = 0;
  if (parse_decimal(trim(text), seconds))
    return std::chrono::seconds(std::min<unsigned long long>(seconds, 86'400));
  std::tm date{};
  if (::strptime(text.c_str(), "%a, %d %b %Y %H:%M:%S GMT", &date) == nullptr)
    return std::chrono::seconds(60);
  const auto left = ::timegm(&date) - std::time(nullptr);
  return std::chrono::seconds(std::clamp<std::int64_t>(left, 0, 86'400));
}

UpstreamHead to_upstream_head(const ResponseHead& head) {
  UpstreamHead result;
  result.status = head.status;
  result.content_length = head.content_length;
  result.content_range = parse_content_range(head.header("Content-Range"));
  result.content_type = head.header("Content-Type");
  result.content_encoding = to_lower(head.header("Content-Encoding"));
  result.docker_content_digest = head.header("Docker-Content-Digest");
  result.etag = head.header("ETag");
  result.link = head.header("Link");
  result.filters = head.header("OCI-Filters-Applied");
  result.date = head.header("Date");
  if (head.status == 401) result.www_authenticate = head.header("WWW-Authenticate");
  result.retry_after = retry_after(head);
  return result;
}

/// Header text from outside must not end a header.
bool is_header_value(std::string_view text) {
  return text.find_first_of(std::string_view("\r\n\0", 3)) == std::string_view::npos;
}

std::string_view path_of(std::string_view target) { return target.substr(0, target.find('?')); }

/// Only requests for manifests and lists name what they accept. A stored file may be JSON or XML
/// too, but it has a time of modification.
BodyKind body_kind_of(const UpstreamTarget& target, const ResponseHead& head) {
  if (head.status >= 300 || !target.accept.empty()) return BodyKind::document;
  if (head.status == 206 || !head.header("Last-Modified").empty()) return BodyKind::payload;
  const std::string type = head.header("Content-Type");
  const bool is_structured =
      type.find("json") != std::string::npos || type.find("xml") != std::string::npos;
  return is_structured ? BodyKind::document : BodyKind::payload;
}

/// Its coroutines keep it alive when the caller drops the handle.
class RunningRequest {
 public:
  RunningRequest(UpstreamServices services, std::string method, UpstreamTarget target)
      : services_(std::move(services)),
        method_(std::move(method)),
        target_(std::move(target)),
        channel_(services_.pool),
        delay_(services_.pool->executor) {}

  static asio::awaitable<Result<UpstreamHead>> start(std::shared_ptr<RunningRequest> self) {
    if (const auto prepared = self->prepare(); !prepared) co_return prepared.error();
    self->skip_known_redirect();
    while (true) {
      const std::string who = self->pause_key();
      if (auto paused = self->paused(who)) {
        const bool has_waited = co_await self->await_refill(paused->retry_after);
        if (has_waited) continue;
        co_return *std::move(paused);
      }
      UpstreamMessage message = self->message();
      const auto head = co_await self->channel_.send(self->route_, std::move(message));
      if (self->has_known_redirect_failed(head)) {
        if (const auto prepared = self->prepare(); !prepared) co_return prepared.error();
        continue;
      }
      if (!head) {
        self->blocked_at_ = self->channel_.blocked_at();
        co_return head.error();
      }
      self->note_pause(who, *head);
      if (self->target_.is_raw) co_return self->finish(*head);
      const auto again = co_await self->prepare_next(*head);
      if (again && *again != NextStep::finish) continue;
      if (head->status == 429 || again.error() == MirrorError::rate_limited) {
        const std::optional<Duration> asked = retry_after(*head);
        const bool has_waited = co_await self->await_refill(asked, again.has_value());
        if (has_waited && (again || self->prepare())) continue;
      }
      if (!again) co_return again.error();
      if (head->status == 429 && self->target_.keeps_limit_text) co_await self->keep_limit_text();
      co_return self->finish(*head);
    }
  }

  static asio::awaitable<Result<std::size_t>> read_some(std::shared_ptr<RunningRequest> self,
                                                        MutableByteView buffer,
                                                        std::size_t batch_bytes) {
    const TimePoint asked = steady_now();
    DownloadTurns& turns = *self->services_.turns;
    buffer = buffer.first(std::min(buffer.size(), turns.turn_bytes(asked, self->body_kind_)));
    self->channel_.fit_window(*self->services_.windows, asked);
    auto read = co_await self->channel_.read_some(buffer, std::min(batch_bytes, buffer.size()));
    const TimePoint now = steady_now();
    self->channel_.allow_silence(self->target_.silence_max);
    const bool is_first = !std::exchange(self->has_read_, true);
    const bool may_trickle = is_first || self->target_.silence_max > Duration::zero();
    if (read && *read > 0 && !may_trickle && self->rate_.too_slow(now - asked, *read) &&
        !self->accepts_trickle(now)) {
      self->channel_.cancel();
      read = MirrorError::timeout;
    }
    if (!read && read.error() != MirrorError::canceled) self->drop_redirect();
    if (!read || *read == 0) co_return read;
    if (const TimePoint due = turns.spend(now, self->body_kind_, *read); due > now) {
      self->delay_.expires_after(due - now);
      const auto [error] = co_await self->delay_.async_wait(no_throw);
      if (error) co_return MirrorError::canceled;
    }
    co_return read;
  }

  void cancel() {
    channel_.cancel();
    delay_.cancel();
    if (logins_) logins_->cancel();
  }
  [[nodiscard]] std::uint64_t unread() const { return channel_.unread(); }
  [[nodiscard]] const std::string& blocked_at() const { return blocked_at_; }

 private:
  bool accepts_trickle(TimePoint now) {
    if (!target_.is_patient || !services_.slow_servers->note_trickle(now, url_.origin.to_string()))
      return false;
    target_.silence_max = patience(limits::upstream_body_patience);
    channel_.allow_silence(target_.silence_max);
    return true;
  }

  [[nodiscard]] Duration patience(int factor) const {
    const Duration idle_timeout = route_.rules->config.idle_timeout;
    return std::max(target_.silence_max, target_.is_patient ? factor * idle_timeout : idle_timeout);
  }

  /// Whether the node logs in itself. Otherwise only the caller's Authorization is sent, as it is.
  [[nodiscard]] bool logs_in() const {
    return target_.url.empty() && !target_.as_client &&
           (target_.authorization.empty() || target_.node_credentials_first ||
            target_.without_node_login);
  }

  Result<void> prepare() {
    if (!is_header_value(target_.accept) || !is_header_value(target_.authorization))
      return MirrorError::malformed;
    for (const auto& [name, value] : target_.headers) {
      if (!is_header_value(value)) return MirrorError::malformed;
    }
    const auto routed = target_.url.empty() ? route_to_registry() : route_to_url();
    if (!routed) return routed;
    redirects_ = 0;
    referer_.clear();
    logged_in_ = false;
    arrive(true);
    sends_callers_ = !logs_in();
    return boost::system::in_place_value;
  }

  Result<void> route_to_registry() {
    const std::string& path = target_.path_and_query;
    if (!path.starts_with('/') || path.find_first_of(" \r\n") != std::string::npos)
      return MirrorError::malformed;
    auto route = services_.route(target_.registry, target_.repository,
                                 logs_in() && !target_.without_node_login);
    if (!route) return route.error();
    route_ = *std::move(route);
    route_.can_fall_back = target_.can_fall_back;
    route_.last_resort_wait = target_.silence_max;
    route_.token_wait = patience(limits::upstream_body_patience);
    url_ = {route_.endpoint.origin, route_.endpoint.path_for(path), {}};
    return boost::system::in_place_value;
  }

  Result<void> route_to_url() {
    const auto named = Url::parse(target_.url);
    if (!named) return MirrorError::malformed;
    auto mapped = services_.rules->mapped(*named);
    if (!mapped) {
      if (mapped.error() == MirrorError::refused_host) blocked_at_ = named->origin.authority();
      return mapped.error();
    }
    url_ = *std::move(mapped);
    route_ = UpstreamRoute::to_url(services_.rules, named->origin, url_.origin);
    services_.rules->trust.add_authorities(route_.trust, target_.ca_files);
    return boost::system::in_place_value;
  }

  /// Registries' clients are written in Go, which names the redirecting URL, and some storage
  /// demands that. The query is left out, because it may hold a signature.
  void move_to(Url next) {
    const bool is_named = target_.url.empty() && (next.origin.tls || !url_.origin.tls);
    referer_.clear();
    if (is_named) {
      referer_.append(url_.origin.tls ? "https://" : "http://").append(url_.origin.host_header());
      referer_.append(path_of(url_.target));
    }
    url_ = std::move(next);
  }

  /// Goes to where this request was lately redirected, as follow() would.
  void skip_known_redirect() {
    if (!target_.reuses_redirect || !target_.range) return;
    // No field can hold a line end.
    redirect_key_ =
        sha256_of(as_bytes(url_.to_string() + "\n" + route_.registry + "\n" + target_.accept +
                           "\n" + target_.authorization +
                           (logs_in() && !target_.without_node_login ? "\nnode" : "\ncaller")))
            .hex();
    auto known = services_.redirects->find(steady_now(), redirect_key_);
    if (!known) return;
    const bool leaves_origin = known->url.origin != url_.origin;
    move_to(std::move(known->url));
    logged_in_ = known->logged_in;
    redirects_ = 1;
    at_known_redirect_ = true;
    if (leaves_origin) arrive(false);
  }

  /// True if the request has to start over at the registry. An overloaded storage is no reason.
  bool has_known_redirect_failed(const Result<ResponseHead>& head) {
    if (!std::exchange(at_known_redirect_, false) || head.error() == MirrorError::canceled)
      return false;
    if (head && (head->status == 206 || head->status == 429)) return false;
    drop_redirect();
    return !head || head->status != 503;
  }

  void remember_redirect(const UpstreamHead& head) {
    if (redirect_key_.empty() || redirects_ == 0 || head.status != 206) return;
    // Only a real redirect can prove that another origin is the registry behind a gateway.
    if (at_registry_ && url_.origin != route_.endpoint.origin) return;
    const auto& part = head.content_range;
    // Further requests may take over the end of a long response.
    const bool is_last = part && part->range && part->total == part->range->size() &&
                         part->total <= limits::chunk_bytes_max;
    if (!is_last) services_.redirects->remember(steady_now(), redirect_key_, {url_, logged_in_});
  }

  void drop_redirect() {
    if (redirects_ > 0) services_.redirects->drop(redirect_key_);
  }

  /// The request has reached a new origin, which has been sent no credential yet.
  void arrive(bool is_registry) {
    at_registry_ = is_registry;
    sends_callers_ = false;
    if (!logs_in()) return;
    logins_.emplace(services_.auth, services_.pool->executor, route_, url_.origin, is_registry,
                    parse_authorization(target_.authorization), target_.without_node_login);
  }

  [[nodiscard]] std::string authorization() const {
    if (logins_) return logins_->authorization();
    return sends_callers_ ? target_.authorization : std::string();
  }

  [[nodiscard]] UpstreamMessage message() const {
    std::string headers;
    if (!target_.accept.empty()) headers += "Accept: " + target_.accept + "\r\n";
    if (target_.range) headers += "Range: " + target_.range->to_string() + "\r\n";
    if (!referer_.empty()) headers += "Referer: " + referer_ + "\r\n";
    if (!authorization().empty()) headers += "Authorization: " + authorization() + "\r\n";
    for (const auto& [name, value] : target_.headers) headers += name + ": " + value + "\r\n";
    UpstreamMessage result{method_, url_, std::move(headers), target_.body};
    if (target_.is_raw && target_.body_source)
      result.streamed = {target_.body_source, target_.body_size};
    result.silence_max =
        target_.is_patient ? patience(limits::upstream_head_patience) : target_.silence_max;
    if (is_header_value(target_.user_agent)) result.user_agent = target_.user_agent;
    return result;
  }

  /// A 429 that a retry does not help shows a quota, which further retries would only load.
  bool may_retry_at_once(const ResponseHead& head) {
    if (head.status == 408) return !quick_retries_.is_exhausted();
    if (head.status != 429 || retry_after(head)) return false;
    UpstreamPauses& quotas = services_.pauses->quotas;
    const bool is_retry = quick_retries_.retry_count() > 0;
    // A later range is refused because of the requests before it, and has a backoff of its own.
    const bool is_known = (target_.range && target_.range->first > 0) ||
                          (!is_retry && quotas.remaining(steady_now(), pause_key()));
    if (is_known || is_retry) quotas.pause(steady_now(), pause_key(), quota_known_for);
    return !is_known && !quick_retries_.is_exhausted();
  }

  /// Returns true after waiting for a quota that a direct client would not have found empty.
  /// Only lookups wait here; for content, its swarm does.
  asio::awaitable<bool> await_refill(std::optional<Duration> asked,
                                     bool has_unread_refusal = false) {
    const Duration wait = std::max(refill_poll, asked.value_or(Duration()));
    if (method_ != "HEAD" || !target_.url.empty() || refill_waited_ + wait > refill_wait_max ||
        !services_.pauses->spent.remaining(steady_now(), route_.registry))
      co_return false;
    refill_waited_ += wait;
    if (has_unread_refusal) co_await channel_.discard_body();
    delay_.expires_after(wait);
    const auto [error] = co_await delay_.async_wait(no_throw);
    co_return !error;
  }

  /// A storage's text is not kept, because it may quote a signature.
  asio::awaitable<void> keep_limit_text() {
    auto text = co_await channel_.read_all(limit_text_bytes_max);
    if (!text || text->empty() || !at_registry_) co_return;
    auto& texts = services_.pauses->limit_texts;
    if (texts.size() >= limits::upstream_pauses_max) texts.clear();
    texts[HostPauses::text_key(route_.registry, target_.authorization)] = *std::move(text);
  }

  /// Unless the response is final, makes the next request ready to be sent.
  asio::awaitable<Result<NextStep>> prepare_next(ResponseHead head) {
    const std::string location = head.header("Location");
    const bool is_refusal = head.status == 401 || head.status == 403;
    const bool is_retried = may_retry_at_once(head);
    if (!is_redirect(head.status) && !is_refusal && !is_retried) co_return NextStep::finish;
    discarded_body_ = co_await channel_.discard_body();
    if (is_refusal) co_return co_await answer_refusal(std::move(head));
    if (is_retried) {
      delay_.expires_after(quick_retries_.next_delay());
      co_await delay_.async_wait(no_throw);
      co_return NextStep::send_again;
    }
    if (location.empty()) co_return NextStep::finish;
    co_return follow(location);
  }

  Result<NextStep> follow(const std::string& location) {
    if (++redirects_ > limits::upstream_redirects_max) return MirrorError::too_many_redirects;
    auto next = url_.resolve(location);
    if (!next) return MirrorError::protocol;
    ++services_.pool->stats.redirects;
    const bool leaves_origin = next->origin != url_.origin;
    move_to(*std::move(next));
    if (!leaves_origin) return NextStep::send_again;
    if (logins_) note_accepted(false);
    arrive(url_.origin == route_.endpoint.origin || is_behind_gateway());
    return NextStep::send_again;
  }

  /// A gateway passes a request on to the real registry before anybody has logged in, and keeps its
  /// path. Storage, which must never see a credential, is reached after the login or by another
  /// path.
  [[nodiscard]] bool is_behind_gateway() const {
    if (!target_.url.empty() || !at_registry_ || logged_in_) return false;
    if (route_.endpoint.origin.tls && !url_.origin.tls) return false;
    const std::string_view asked = path_of(target_.path_and_query);
    const std::string_view path = path_of(url_.target);
    return asked.starts_with("/v2/") && path.find("/v2/") != std::string_view::npos &&
           path.ends_with(asked.substr(3));
  }

  asio::awaitable<Result<NextStep>> answer_refusal(ResponseHead head) {
    const bool is_challenge = head.status == 401 && !head.header("WWW-Authenticate").empty();
    // A signed URL that has expired: the registry is asked for a new one.
    if (redirects_ > 0 && !is_challenge && !asked_again_ && target_.url.empty()) {
      asked_again_ = true;
      if (const auto prepared = prepare(); !prepared) co_return prepared.error();
      co_return NextStep::send_again;
    }
    if (!logins_) {
      const bool is_unsent = is_challenge && at_registry_ && !target_.authorization.empty() &&
                             !std::exchange(sends_callers_, true);
      co_return is_unsent ? NextStep::send_again : NextStep::finish;
    }
    std::string challenge = head.header("WWW-Authenticate");
    const auto again = co_await logins_->advance(head.status, std::move(challenge));
    // Token requests are shared, so this one may have had the patience of another caller.
    if (again.error() == MirrorError::resolve_failed && !target_.can_fall_back &&
        !std::exchange(asked_again_, true) && prepare())
      co_return NextStep::send_again;
    if (!again && is_connect_error(again.error()))
      blocked_at_ = "the token server of " + url_.origin.authority();
    if (again && *again == NextStep::finish && logins_->challenged())
      note_login_failure(head.status);
    co_return again;
  }

  UpstreamHead finish(const ResponseHead& response) {
    UpstreamHead head = to_upstream_head(response);
    body_kind_ = body_kind_of(target_, response);
    const bool is_refusal = head.status == 401 || head.status == 403;
    if (logins_ && !is_refusal && head.status < 500) note_accepted(head.status == 404);
    head.link = route_.endpoint.spec_link(std::move(head.link));
    if (target_.is_raw) head.headers = response.headers;
    if (is_refusal) head.refusal_body = std::move(discarded_body_);
    head.redirected = redirects_ > 0;
    head.url = url_.to_string();
    head.authorization = authorization();
    head.logged_in = logged_in_;
    head.login_refused = is_refusal && logins_ && logins_->challenged() && at_registry_;
    head.credential_refused = head.login_refused && logins_->node_credential_refused();
    remember_redirect(head);
    if (head.status == 206 && target_.range && target_.range->first > 0)
      services_.pauses->spent.pause(steady_now(), route_.registry, limits::upstream_pause_max);
    // A whole body cannot be resumed, so its pauses are waited out. So is a pause before a body's
    // first byte, which is where a resumed request meets the last one's pause again.
    const Duration silence_max = patience(limits::upstream_body_patience);
    if (target_.range && head.status == 200) target_.silence_max = silence_max;
    channel_.allow_silence(head.status < 300 ? silence_max : target_.silence_max);
    return head;
  }

  [[nodiscard]] std::string credential_subject() const { return route_.registry + " credential"; }

  void note_accepted(bool is_not_found) {
    logins_->accepted(is_not_found);
    logged_in_ = logged_in_ || !logins_->authorization().empty();
    UpstreamFailures& failures = services_.pool->failures;
    if (logins_->owner() == Login::Owner::node) {
      failures.note_success(credential_subject());
    } else if (logins_->node_credential_refused()) {
      note_credential_refused();
    }
  }

  void note_login_failure(unsigned status) {
    if (logins_->node_credential_refused()) return note_credential_refused();
    if (route_.repository.empty() || target_.without_node_login) return;
    const std::string& problem = route_.rules->credentials.problem();
    services_.pool->failures.note(
        steady_now(), repository_subject(route_.registry, route_.repository),
        {UpstreamFailure::Kind::credential_needed, route_.registry, route_.repository,
         "the registry answers " + std::to_string(status) +
             " and this node has no credential with access; the client is asked for its own" +
             (problem.empty() ? "" : "; " + problem)});
  }

  void note_credential_refused() {
    services_.pool->failures.note(
        steady_now(), credential_subject(),
        {UpstreamFailure::Kind::credential_refused, route_.registry, route_.repository,
         "credential refused by " + url_.origin.authority()});
  }

  /// What the cluster may know of who asks: the hash of a user name, or 0. nullopt: nothing.
  [[nodiscard]] std::optional<std::uint64_t> shared_credential() const {
    if (uses_callers_credential()) return std::nullopt;
    if (!logs_in() || target_.without_node_login) return 0;
    const CredentialStore& store = services_.rules->credentials;
    auto credential = store.configured(route_.registry);
    if (!credential) credential = store.docker().find(route_.registry, route_.repository);
    // Only the helper knows whom it names.
    if (!credential && !store.docker().helper(route_.registry).empty()) return std::nullopt;
    if (!credential) return 0;
    if (credential->username.empty() || !credential->identity_token.empty()) return std::nullopt;
    return std::max<std::uint64_t>(
        1, load_le<std::uint64_t>(sha256_of(as_bytes("user " + credential->username)).bytes()));
  }

  [[nodiscard]] bool uses_callers_credential() const {
    return logins_ ? logins_->owner() == Login::Owner::caller : !target_.authorization.empty();
  }

  /// A pause holds for one host and one account.
  [[nodiscard]] std::string pause_key() const {
    const std::string origin = url_.origin.to_string();
    if (const auto shared = shared_credential()) return HostPauses::shared_name(origin, *shared);
    return origin + " " +
           (uses_callers_credential() ? sha256_of(as_bytes(target_.authorization)).hex() : "node");
  }

  [[nodiscard]] std::optional<UpstreamHead> paused(const std::string& who) const {
    const auto left = services_.pauses->table.remaining(steady_now(), who);
    if (!left || target_.ignores_pauses) return std::nullopt;
    UpstreamHead head;
    head.status = 429;
    head.retry_after = *left;
    head.paused = true;
    return head;
  }

  void note_pause(const std::string& who, const ResponseHead& head) const {
    const auto wait = head.status == 429 || head.status == 503 ? retry_after(head) : std::nullopt;
    if (wait) services_.pauses->asked.pause(steady_now(), url_.origin.to_string(), *wait);
    if (!wait || target_.ignores_pauses) return;
    HostPauses& pauses = *services_.pauses;
    pauses.table.pause(steady_now(), who, *wait);
    const auto shared = shared_credential();
    if (!shared || url_.origin != route_.endpoint.origin || !pauses.listener) return;
    const auto left = pauses.table.remaining(steady_now(), who);
    if (left) pauses.listener(url_.origin.to_string(), *shared, *left);
  }

  UpstreamServices services_;
  std::string method_;
  UpstreamTarget target_;
  UpstreamChannel channel_;
  asio::steady_timer delay_;
  UpstreamRoute route_;
  Url url_;
  std::string referer_;
  std::optional<LoginSequence> logins_;  ///< at the current origin, if logs_in()
  bool at_registry_ = true;              ///< the current origin may get the registry's credentials
  bool sends_callers_ = false;           ///< without logins_: the caller's Authorization is sent
  std::string discarded_body_;           ///< of the last response that was not final by its status
  bool logged_in_ = false;
  bool asked_again_ = false;
  bool has_read_ = false;
  bool at_known_redirect_ = false;  ///< url_ is from the RedirectCache and has not answered yet
  std::string redirect_key_;        ///< empty unless redirects are reused
  std::size_t redirects_ = 0;
  Backoff quick_retries_{quick_retry_policy};
  Duration refill_waited_{};
  RateFloor rate_;
  BodyKind body_kind_ = BodyKind::payload;
  std::string blocked_at_;
};

class RequestHandle final : public UpstreamRequest {
 public:
  explicit RequestHandle(std::shared_ptr<RunningRequest> request) : request_(std::move(request)) {}
  ~RequestHandle() override { request_->cancel(); }
  asio::awaitable<Result<UpstreamHead>> start() override { return RunningRequest::start(request_); }
  asio::awaitable<Result<std::size_t>> read_some(MutableByteView buffer) override {
    return RunningRequest::read_some(request_, buffer, 0);
  }
  asio::awaitable<Result<std::size_t>> read_batch(MutableByteView buffer,
                                                  std::size_t bytes_min) override {
    return RunningRequest::read_some(request_, buffer, bytes_min);
  }
  void cancel() override { request_->cancel(); }
  [[nodiscard]] std::uint64_t unread() const override { return request_->unread(); }
  [[nodiscard]] std::string refused() const override { return request_->blocked_at(); }

 private:
  std::shared_ptr<RunningRequest> request_;
};

}  // namespace

Result<UpstreamRoute> UpstreamServices::route(const std::string& registry,
                                              const std::string& repository, bool as_node) const {
  auto found = UpstreamRoute::to_registry(rules, registry, repository, as_node);
  if (!found && found.error() == MirrorError::refused_host) {
    pool->failures.note(
        steady_now(), registry,
        {UpstreamFailure::Kind::policy, registry, repository, found.error().message()});
  }
  return found;
}

std::unique_ptr<UpstreamRequest> make_upstream_request(UpstreamServices services,
                                                       std::string method, UpstreamTarget target) {
  if (!target.is_patient) {
    return std::make_unique<RequestHandle>(std::make_shared<RunningRequest>(
        std::move(services), std::move(method), std::move(target)));
  }
  const std::size_t path_at = target.url.find('/', std::string_view("https://").size());
  PatientRequestPlan plan{services.pool->executor,
                          nullptr,
                          services.slow_servers,
                          target.registry + target.url.substr(0, path_at),
                          services.rules->config.idle_timeout,
                          target.demand,
                          steady_now() + target.silence_max};
  plan.make = [services = std::move(services), method = std::move(method),
               target = std::move(target)] {
    return std::make_unique<RequestHandle>(
        std::make_shared<RunningRequest>(services, method, target));
  };
  return make_patient_request(std::move(plan));
}

}  // namespace waggle::mirror
