// The upstream client's public face: it owns what requests share and makes them.
#include "http/client/upstream_driver.hpp"

#include "base/io/async_driver.hpp"
#include "base/io/environment_driver.hpp"
#include "base/text.hpp"
#include "http/client/upstream_request_driver.hpp"

namespace waggle::mirror {
namespace {

namespace asio = boost::asio;

}  // namespace

void read_proxy_environment(UpstreamConfig& config) {
  config.https_proxy = first_variable({"https_proxy", "HTTPS_PROXY"});
  config.http_proxy = first_variable({"http_proxy", "HTTP_PROXY"});
  config.no_proxy = first_variable({"no_proxy", "NO_PROXY"});
}

std::string_view UpstreamHead::header(std::string_view name) const {
  for (const auto& [key, value] : headers) {
    if (iequals(key, name)) return value;
  }
  return {};
}

boost::system::error_code error_of(const Result<UpstreamHead>& head) {
  if (!head) return head.error();
  return head->credential_refused ? MirrorError::credential_refused : error_of_status(head->status);
}

bool refuses_head_method(const UpstreamHead& head) {
  if (head.status == 405 || head.status == 501) return true;
  return head.redirected && !head.login_refused && (head.status == 400 || head.status == 403);
}

UpstreamDriver::UpstreamDriver(asio::any_io_executor executor, UpstreamConfig config)
    : services_(std::make_unique<UpstreamServices>()) {
  services_->pool = std::make_shared<UpstreamPool>(executor, config.io_threads);
  services_->auth = std::make_shared<UpstreamAuth>(services_->pool);
  services_->pauses = std::make_shared<HostPauses>(
      static_cast<std::uint64_t>(steady_now().time_since_epoch().count()));
  reconfigure(std::move(config));
}

UpstreamDriver::~UpstreamDriver() {
  services_->pauses->listener = nullptr;
  services_->pool->failures.set_listener(nullptr);
  services_->pool->start_generation();
}

Result<std::string> UpstreamDriver::origin_of(std::string_view registry) const {
  const auto endpoint = services_->rules->endpoint_of(registry);
  if (!endpoint) return endpoint.error();
  return endpoint->origin.to_string();
}

Result<std::string> UpstreamDriver::origin_of_url(std::string_view url) const {
  auto parsed = Url::parse(url);
  if (!parsed) return parsed.error();
  const auto mapped = services_->rules->mapped(*std::move(parsed));
  if (!mapped) return mapped.error();
  return mapped->origin.to_string();
}

std::vector<std::string> UpstreamDriver::ca_files_of(std::string_view url) const {
  const auto parsed = Url::parse(url);
  if (!parsed) return {};
  TlsTrust trust = UpstreamRoute::to_url(services_->rules, parsed->origin, parsed->origin).trust;
  if (!trust.ca_file.empty()) trust.certificates.authorities.push_back(trust.ca_file);
  return std::move(trust.certificates.authorities);
}

bool UpstreamDriver::is_configured(std::string_view registry) const {
  return services_->rules->find(registry) != nullptr;
}

boost::system::error_code UpstreamDriver::known_failure(const std::string& registry,
                                                        const std::string& repository,
                                                        bool can_fall_back) {
  const auto route = services_->route(registry, repository, true);
  if (!route) return route.error();
  if (can_fall_back && services_->pool->is_dns_silent(*route, route->endpoint.origin))
    return MirrorError::resolve_failed;
  return services_->pool->permanent_failure(*route, route->endpoint.origin);
}

std::optional<AuthChallenge> UpstreamDriver::last_challenge(const std::string& registry,
                                                            const std::string& repository) const {
  return services_->auth->registry_challenge(canonical_registry(registry), repository);
}

std::string UpstreamDriver::limit_text(const std::string& registry,
                                       const std::string& authorization) const {
  const auto& texts = services_->pauses->limit_texts;
  const auto found = texts.find(HostPauses::text_key(canonical_registry(registry), authorization));
  return found == texts.end() ? std::string() : found->second;
}

void UpstreamDriver::note_served(const std::string& registry, const std::string& repository) {
  services_->pool->failures.note_success(
      repository_subject(canonical_registry(registry), repository));
}

void UpstreamDriver::on_failure(UpstreamFailures::Listener listener) {
  services_->pool->failures.set_listener(std::move(listener));
}

std::vector<UpstreamFailure> UpstreamDriver::recent_failures() const {
  return services_->pool->failures.recent(steady_now());
}

std::vector<std::string> UpstreamDriver::settings_problems() const {
  UpstreamRules& rules = *services_->rules;
  std::vector<std::string> problems = rules.proxies.problems();
  rules.credentials.refresh();
  if (!rules.credentials.problem().empty()) problems.push_back(rules.credentials.problem());
  return problems;
}

std::string UpstreamDriver::credential_problem() const {
  return services_->rules->credentials.problem();
}

void UpstreamDriver::connect_ahead(std::string_view registry) {
  if (const auto route = UpstreamRoute::to_registry(services_->rules, registry, {}, true))
    services_->pool->connect_ahead(*route);
}

std::unique_ptr<UpstreamRequest> UpstreamDriver::get(UpstreamTarget target) {
  return make_upstream_request(*services_, "GET", std::move(target));
}

std::unique_ptr<UpstreamRequest> UpstreamDriver::head(UpstreamTarget target) {
  return make_upstream_request(*services_, "HEAD", std::move(target));
}

std::unique_ptr<UpstreamRequest> UpstreamDriver::request(std::string method,
                                                         UpstreamTarget target) {
  return make_upstream_request(*services_, std::move(method), std::move(target));
}

UpstreamDriver::DeferredRequest UpstreamDriver::deferred_head(UpstreamTarget target) {
  return [services = *services_, target = std::move(target)] {
    return make_upstream_request(services, "HEAD", target);
  };
}

Duration UpstreamDriver::pause_left(const std::string& origin) const {
  return services_->pauses->table.longest(steady_now(), origin + " ");
}

Duration UpstreamDriver::retry_after_left(const std::string& origin) const {
  return std::max(pause_left(origin),
                  services_->pauses->asked.remaining(steady_now(), origin).value_or(Duration()));
}

void UpstreamDriver::on_pause(PauseListener listener) {
  services_->pauses->listener = std::move(listener);
}

void UpstreamDriver::pause(const std::string& origin, std::uint64_t credential,
                           Duration remaining) {
  services_->pauses->table.pause(steady_now(), HostPauses::shared_name(origin, credential),
                                 remaining);
}

void UpstreamDriver::limit_downloads(std::shared_ptr<RateLimit> limit) {
  services_->turns = std::make_shared<DownloadTurns>(std::move(limit));
}

void UpstreamDriver::share_link(std::function<LinkUse()> link_use) {
  services_->windows = std::make_shared<ReceiveWindows>(std::move(link_use));
}

void UpstreamDriver::reconfigure(UpstreamConfig config) {
  services_->rules =
      std::make_shared<UpstreamRules>(std::move(config), services_->pool->start_generation());
  services_->redirects = std::make_shared<RedirectCache>();
  services_->auth->clear();
  services_->pool->failures.clear();
}

UpstreamDriver::Stats UpstreamDriver::stats() const {
  auto stats = services_->pool->stats;
  stats.idle_connections = services_->pool->idle_count();
  return stats;
}

}  // namespace waggle::mirror
