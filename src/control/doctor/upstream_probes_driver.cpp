// Each probe writes its result into the examination's facts, which until then say "no answer".
#include "control/doctor/upstream_probes_driver.hpp"

#include "http/auth/credential_store_driver.hpp"
#include "http/auth/registry_name.hpp"
#include "http/date.hpp"
#include "http/url.hpp"
#include "mirror/oci/api_paths.hpp"
#include "objects/stores/store_client_driver.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <ctime>
#include <utility>

namespace waggle::node {
namespace {

namespace asio = boost::asio;
using ProbeRequest = std::shared_ptr<mirror::UpstreamRequest>;

constexpr std::size_t upstreams_probed_max = 16;  ///< of each kind
constexpr std::size_t store_error_code_bytes_max = 64;

/// Without the URL's user, password and path.
ops::DoctorFacts::Login pending_login(const std::string& endpoint, const std::string& file) {
  const auto url = mirror::Url::parse(endpoint);
  return {url ? url->origin.to_string() : "", file, 0, Examination::no_answer, {}};
}

asio::awaitable<void> await_registry(std::shared_ptr<Examination> examination, std::size_t index,
                                     ProbeRequest request) {
  const auto head = co_await request->start();
  ops::DoctorFacts::Registry& fact = examination->facts().registries[index];
  if (!head) {
    fact.problem = head.error().message();
    co_return;
  }
  fact.status = head->status;
  fact.retry_after = head->retry_after;
  if (const auto seconds = mirror::parse_http_date(head->date)) {
    const auto ahead = std::chrono::seconds(std::time(nullptr) - *seconds);
    examination->facts().skews.push_back({fact.name, ahead});
  }
}

/// The upstream client records a refused credential by itself.
asio::awaitable<void> await_docker_login(ProbeRequest request) {
  [[maybe_unused]] const auto head = co_await request->start();
}

asio::awaitable<void> await_hub(std::shared_ptr<Examination> examination, ProbeRequest request) {
  const auto head = co_await request->start();
  ops::DoctorFacts::Login& fact = *examination->facts().hub;
  if (head) {
    fact.status = head->status;
  } else {
    fact.problem = head.error().message();
  }
}

asio::awaitable<void> await_bucket(std::shared_ptr<Examination> examination, std::size_t index,
                                   ProbeRequest request) {
  const auto reply = co_await mirror::s3::read_store_reply(request.get());
  ops::DoctorFacts::Bucket& fact = examination->facts().buckets[index];
  if (!reply) {
    fact.listing.problem = reply.error().message();
    fact.lacks_credentials = reply.error() == mirror::MirrorError::no_credential;
    co_return;
  }
  fact.listing.status = reply->head.status;
  // Only the code: a store's message may quote the key.
  if (const auto error = mirror::s3::error_in(*reply))
    fact.error_code = error->code.substr(0, store_error_code_bytes_max);
}

std::string probed_host(const std::string& endpoint) {
  const auto url = mirror::Url::parse(endpoint);
  return url ? url->origin.host_header() : "";
}

/// UpstreamFailure::remedy() for a server that is not a registry.
std::string server_remedy(const mirror::UpstreamFailure& failure, const std::string& host) {
  using Kind = mirror::UpstreamFailure::Kind;
  if (failure.kind == Kind::unreachable)
    return "check DNS, the proxy settings and the firewall for waggled, and the server itself";
  if (failure.kind != Kind::certificate) return failure.remedy();
  return "set ca_file for " + host +
         " in upstream.registries, which holds the CAs of all servers; if the server has no TLS, "
         "begin its endpoint with http://";
}

/// Gives an unanswered probe the upstream client's more exact cause.
void explain_login(ops::DoctorFacts::Login& login, const mirror::UpstreamFailure& failure) {
  if (login.status != 0) return;
  login.problem = failure.cause;
  if (failure.kind != mirror::UpstreamFailure::Kind::unreachable)
    login.to_do = server_remedy(failure, probed_host(login.endpoint));
}

/// True if `failure` is about the Hub or a bucket's store, whose probes then speak for it.
bool explain_logins(ops::DoctorFacts& facts, const mirror::UpstreamFailure& failure) {
  bool is_theirs = false;
  const auto explain = [&](ops::DoctorFacts::Login& login, const std::string& host) {
    if (host != failure.registry) return;
    explain_login(login, failure);
    // A policy failure may be about the target of a redirect, which no probe follows.
    is_theirs |= login.status == 0 || failure.kind != mirror::UpstreamFailure::Kind::policy;
  };
  if (facts.hub) explain(*facts.hub, probed_host(facts.hub->endpoint));
  for (ops::DoctorFacts::Bucket& bucket : facts.buckets) {
    explain(bucket.listing,
            bucket.is_virtual ? bucket.virtual_host : probed_host(bucket.listing.endpoint));
    // After a refusal the node tries that host, which most stores do not have.
    is_theirs |= !bucket.is_virtual && bucket.virtual_host == failure.registry;
  }
  return is_theirs;
}

}  // namespace

UpstreamProbes::UpstreamProbes(std::shared_ptr<Examination> examination,
                               mirror::UpstreamDriver& upstream)
    : examination_(std::move(examination)), upstream_(upstream) {}

UpstreamProbes::Request UpstreamProbes::keep(std::unique_ptr<mirror::UpstreamRequest> request) {
  return requests_.emplace_back(std::move(request));
}

UpstreamProbes::Request UpstreamProbes::ping(const std::string& registry) {
  mirror::UpstreamTarget target;
  target.registry = registry;
  target.path_and_query = mirror::ping_path;
  return keep(upstream_.get(std::move(target)));
}

void UpstreamProbes::probe_registries(const std::vector<std::string>& names) {
  auto& registries = examination_->facts().registries;
  for (const std::string& name : names) {
    if (registries.size() == upstreams_probed_max) return;
    const auto origin = upstream_.origin_of(name);
    if (!origin) {
      registries.push_back({name, {}, 0, origin.error().message(), {}});
      continue;
    }
    registries.push_back({name, *origin, 0, Examination::no_answer, {}});
    examination_->start(await_registry(examination_, registries.size() - 1, ping(name)));
  }
}

void UpstreamProbes::probe_docker_logins(const std::string& docker_config) {
  mirror::UpstreamConfig config;
  config.docker_config = docker_config;
  const mirror::CredentialStore credentials(config);
  const auto& probed = examination_->facts().registries;
  for (const std::string& entry : credentials.docker().registries()) {
    if (docker_registries_.size() == upstreams_probed_max) return;
    const std::string name = mirror::canonical_registry(entry);
    const bool is_probed = std::ranges::count(probed, name, &ops::DoctorFacts::Registry::name) > 0;
    if (is_probed || name.find('*') != std::string::npos || !upstream_.origin_of(name)) continue;
    if (docker_registries_.insert(name).second) examination_->start(await_docker_login(ping(name)));
  }
}

void UpstreamProbes::probe_hub(const std::string& endpoint, const std::string& token_file,
                               const std::string& authorization) {
  examination_->facts().hub = pending_login(endpoint, token_file);
  mirror::UpstreamTarget target;
  target.url = endpoint + "/api/whoami-v2";
  target.authorization = authorization;
  // The Hub limits this route more strictly than downloads, so its 429 must not pause those.
  target.is_raw = target.ignores_pauses = true;
  examination_->start(await_hub(examination_, keep(upstream_.request("GET", std::move(target)))));
}

void UpstreamProbes::probe_bucket(mirror::s3::BackingStore& store) {
  auto& buckets = examination_->facts().buckets;
  if (buckets.size() == upstreams_probed_max) return;
  const mirror::s3::StoreConfig& config = store.config();
  buckets.push_back({config.name,
                     config.bucket,
                     pending_login(config.endpoint, config.credentials_file),
                     {},
                     false,
                     config.is_anonymous,
                     store.credentials_doubt(),
                     store.is_unsigned(),
                     config.bucket + "." + probed_host(config.endpoint),
                     config.addressing == mirror::s3::Addressing::virtual_hosted});
  // A listing, because the response to HEAD has no error code.
  auto request = store.request("GET", "", {{"list-type", "2"}, {"max-keys", "1"}}, {}, {});
  examination_->start(await_bucket(examination_, buckets.size() - 1, keep(std::move(request))));
}

void UpstreamProbes::add_failure(const mirror::UpstreamFailure& failure) {
  using Kind = mirror::UpstreamFailure::Kind;
  ops::DoctorFacts& facts = examination_->facts();
  const bool is_serious = failure.kind == Kind::certificate || failure.kind == Kind::proxy ||
                          failure.kind == Kind::credential_refused;
  std::string remedy = failure.remedy();
  if (failure.repository.empty()) {  // it comes from a probe, or from a request for a URL
    bool is_reported = explain_logins(facts, failure);
    const auto probed =
        std::ranges::find(facts.registries, failure.registry, &ops::DoctorFacts::Registry::name);
    if (probed != facts.registries.end()) is_reported = !is_serious;
    if (is_reported) return;
    if (docker_registries_.contains(failure.registry) && failure.kind != Kind::credential_refused)
      return;
    if (probed == facts.registries.end()) remedy = server_remedy(failure, failure.registry);
  }
  facts.upstream_failures.push_back(
      {failure.registry, failure.description(), std::move(remedy), is_serious});
}

void UpstreamProbes::finish() {
  ops::DoctorFacts& facts = examination_->facts();
  for (const auto& failure : upstream_.recent_failures()) add_failure(failure);
  const std::vector<std::string> problems = upstream_.settings_problems();
  facts.docker_config_problem = upstream_.credential_problem();
  for (const std::string& problem : problems) {
    if (problem == facts.docker_config_problem) continue;
    facts.upstream_failures.push_back(
        {{}, problem, "correct that variable in waggled's environment, then restart it", false});
  }
  for (const Request& request : requests_) request->cancel();
}

}  // namespace waggle::node
