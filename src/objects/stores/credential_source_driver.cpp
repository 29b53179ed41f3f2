// One refresh runs at a time. Requests wait for it only if what is held is of no use.
#include "objects/stores/credential_source_driver.hpp"

#include "base/digest.hpp"
#include "base/files/json_text.hpp"
#include "base/io/async_driver.hpp"
#include "base/io/read_file_driver.hpp"
#include "base/limits.hpp"
#include "base/text.hpp"
#include "base/user_text.hpp"
#include "http/client/bounded_body_driver.hpp"
#include "http/url.hpp"
#include "objects/stores/store_messages.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <chrono>
#include <ctime>
#include <filesystem>
#include <system_error>
#include <utility>

namespace waggle::mirror::s3 {
namespace {

namespace asio = boost::asio;
using CredentialKind = CredentialPlan::Kind;

constexpr Duration credentials_read_period = std::chrono::seconds(1);
/// A store also says 403 for what the key may not do, which no refresh cures.
constexpr Duration forced_refresh_period = std::chrono::seconds(30);
/// Downloads may be waiting for the source to return.
constexpr Duration outage_retry_period = std::chrono::seconds(3);
constexpr std::int64_t credentials_kept_seconds_max = 3600;
constexpr std::uint64_t credentials_reply_bytes_max = 256 * limits::KiB;

/// A pipe would block the node's thread. A problem begins with the path.
TextFile read_secret_file(const std::string& path) {
  std::error_code ignored;
  if (std::filesystem::is_fifo(path, ignored)) return {{}, path + " is a pipe, not a file"};
  TextFile file = read_text_file(path);
  if (!file.problem.empty()) file.problem.insert(0, path + " ");
  return file;
}

TextFile read_token_file(const std::string& path) {
  TextFile file = read_secret_file(path);
  file.bytes = std::string(trim_pasted(decode_user_text(file.bytes)));
  if (file.problem.empty() && file.bytes.empty()) file.problem = path + " is empty";
  return file;
}

CredentialsOrProblem with_subject(const std::string& subject, CredentialsOrProblem parsed) {
  if (auto* problem = std::get_if<std::string>(&parsed)) problem->insert(0, subject + " ");
  return parsed;
}

}  // namespace

CredentialsOrProblem inspect_credentials_file(const CredentialPlan& plan) {
  const TextFile file = read_secret_file(plan.file);
  if (!file.problem.empty()) return file.problem;
  const auto role = plan_exchange(plan, file.bytes, {});
  if (!role) return with_subject(plan.file, parse_store_credentials(plan, file.bytes));
  if (!role->problem.empty()) return plan.file + ": " + role->problem;
  return ExpiringCredentials{};
}

CredentialSource::CredentialSource(asio::any_io_executor executor, CredentialPlan plan,
                                   std::function<void(const std::string&)> warn,
                                   Authorities authorities)
    : executor_(std::move(executor)),
      plan_(std::move(plan)),
      warn_(std::move(warn)),
      authorities_(std::move(authorities)) {
  if (plan_.kind == CredentialKind::fixed && plan_.roles.config_file.empty()) accept(plan_.fixed);
  if (!plan_.warning.empty()) warn_(plan_.warning);
  if (const std::string text = doubt(); !text.empty()) warn_(text);
}

void CredentialSource::read_files() {
  next_read_ = steady_now() + credentials_read_period;
  const bool has_file = plan_.kind == CredentialKind::file;
  if (!has_file && plan_.roles.config_file.empty()) return;
  const TextFile file = has_file ? read_secret_file(plan_.file) : TextFile{};
  const TextFile config =
      plan_.roles.config_file.empty() ? TextFile{} : read_secret_file(plan_.roles.config_file);
  std::string text = file.bytes + config.bytes;
  if (role_ && text == role_text_) return;
  auto role = plan_exchange(plan_, file.bytes, config.bytes);
  if (role && !role->problem.empty()) return note_problem(std::move(role->problem));
  // A file that is gone for a moment must not turn the role off.
  if (!role && role_ && !config.problem.empty()) return note_problem(config.problem);
  if (!role && !file.problem.empty()) return note_problem(file.problem);
  if (role || role_) {
    next_refresh_ = {};
    was_refused_ = true;
    problem_.clear();
  }
  role_ = std::move(role);
  role_text_ = role_ ? std::move(text) : "";
  if (is_fetched()) return;
  accept(has_file ? with_subject(plan_.file, parse_store_credentials(plan_, file.bytes))
                  : plan_.fixed);
}

Result<Credentials> CredentialSource::held() const {
  if (!held_) return is_unavailable_ ? MirrorError::unavailable : MirrorError::no_credential;
  return held_->credentials;
}

bool CredentialSource::has_expired() const {
  return held_ && held_->expires && *held_->expires <= std::time(nullptr);
}

std::string CredentialSource::doubt() const {
  // A doubt about the form of a key does not explain a refusal: the key may just lack a right.
  if (!held_ || is_fetched() || (held_->credentials.sas.empty() && !has_expired())) return {};
  const std::string text = doubt_about(*held_, std::time(nullptr));
  return text.empty() ? text : "in " + description() + ", " + text;
}

std::optional<Result<Credentials>> CredentialSource::current() {
  if (is_stopped_) return held();
  if (!is_refreshing_ && steady_now() >= next_read_) read_files();
  if (!is_fetched()) return held();
  if (!is_refreshing_ && steady_now() >= next_refresh_) {
    is_refreshing_ = true;
    spawn(executor_, refresh(shared_from_this()));
  }
  // While the source fails, a store may well accept credentials that have expired.
  const bool is_worth_waiting = !held_ || ((has_expired() || was_refused_) && problem_.empty());
  if (is_refreshing_ && is_worth_waiting) return std::nullopt;
  return held();
}

void CredentialSource::note_refused(const Credentials& used, bool is_invalid) {
  const TimePoint now = steady_now();
  if (!held_ || held_->credentials != used) return;
  const bool has_lapsed = is_invalid && was_accepted_;
  if (now < next_forced_refresh_ && !has_lapsed) return;
  was_accepted_ = false;
  if (is_fetched()) next_forced_refresh_ = now + forced_refresh_period;
  next_read_ = next_refresh_ = now;
  was_refused_ = true;
}

void CredentialSource::stop() {
  is_stopped_ = true;
  warn_ = nullptr;
  if (request_) request_->cancel();
}

void CredentialSource::note_problem(std::string problem) {
  if (warn_ && problem != problem_) {
    const std::string source = description().empty() ? "AWS_CONFIG_FILE" : description();
    warn_("no credentials from " + source + ": " + problem +
          (held_ ? "; the previous ones stay in use" : ""));
  }
  problem_ = std::move(problem);
}

void CredentialSource::accept(CredentialsOrProblem fetched) {
  was_refused_ = false;
  if (auto* problem = std::get_if<std::string>(&fetched)) {
    note_problem(std::move(*problem));
    const Duration delay = backoff_.next_delay();
    next_refresh_ = steady_now() + (is_unavailable_ ? std::min(delay, outage_retry_period) : delay);
    return;
  }
  held_ = std::get<ExpiringCredentials>(std::move(fetched));
  problem_.clear();
  is_unavailable_ = false;
  backoff_.reset();
  std::int64_t seconds = credentials_kept_seconds_max;
  if (held_->expires)
    seconds = std::min(seconds, refresh_delay_seconds(*held_->expires - std::time(nullptr)));
  next_refresh_ = steady_now() + std::chrono::seconds(seconds);
}

asio::awaitable<void> CredentialSource::refresh(std::shared_ptr<CredentialSource> self) {
  const CredentialPlan& source = self->active();
  CredentialsOrProblem fetched = source.fixed;
  if (source.kind == CredentialKind::web_identity) {
    fetched = co_await self->assume_web_identity();
  } else if (source.kind == CredentialKind::container) {
    fetched = co_await self->ask_container_endpoint();
  } else if (source.kind == CredentialKind::instance) {
    fetched = co_await self->ask_metadata_service();
  } else if (source.kind == CredentialKind::oauth) {
    fetched = co_await self->fetch_access_token();
  }
  for (std::size_t step = 0; self->role_ && step < self->role_->forms.size(); ++step) {
    if (const auto* keys = std::get_if<ExpiringCredentials>(&fetched))
      fetched = co_await self->assume_role(self->role_->forms[step], keys->credentials);
  }
  self->request_.reset();
  self->is_refreshing_ = false;
  self->accept(std::move(fetched));
  for (const Waiter& waiter : std::exchange(self->waiters_, {})) waiter(self->held());
}

asio::awaitable<CredentialSource::Reply> CredentialSource::ask(std::string method,
                                                               UpstreamTarget target) {
  Backoff backoff({.delay_min = std::chrono::milliseconds(100), .retries_max = 3});
  for (;;) {
    Reply reply = co_await ask_once(method, target);
    // Azure's metadata service answers so while it is being updated.
    const bool is_updating = (reply.status == 404 || reply.status == 410) &&
                             header_of(target.headers, "metadata") == "true";
    const bool is_transient = is_updating || is_transient_failure(reply.status, reply.body);
    if (!is_transient || backoff.is_exhausted()) {
      is_unavailable_ = is_transient || (reply.error && !is_permanent(reply.error));
      co_return reply;
    }
    const Duration delay = backoff.next_delay();
    co_await sleep_for(delay);
  }
}

asio::awaitable<CredentialSource::Reply> CredentialSource::ask_once(std::string method,
                                                                    UpstreamTarget target) {
  Reply reply;
  const auto url = Url::parse(target.url);
  if (!url || is_stopped_) {
    reply.problem = "its endpoint is not an http:// or https:// URL";
    co_return reply;
  }
  UpstreamConfig config;
  config.allow.clear();
  config.other_endpoints = {target.url};
  // Metadata services, which no proxy can reach, take no POST.
  if (method == "POST") read_proxy_environment(config);
  UpstreamDriver& upstream =
      upstreams_.try_emplace(url->origin.to_string(), executor_, std::move(config)).first->second;
  target.is_raw = target.ignores_pauses = true;
  target.ca_files = authorities_(target.url);
  request_ = upstream.request(std::move(method), std::move(target));
  const auto head = co_await request_->start();
  boost::system::error_code error = head.error();
  if (head) {
    reply.status = head->status;
    error = co_await append_body(request_.get(), &reply.body, credentials_reply_bytes_max);
  }
  reply.error = error;
  if (error) reply.problem = url->origin.to_string() + ": " + error.message();
  co_return reply;
}

asio::awaitable<CredentialsOrProblem> CredentialSource::ask_sts(UpstreamTarget target,
                                                                std::string secret) {
  target.url = plan_.roles.sts_url;
  target.headers.emplace_back("Content-Type", "application/x-www-form-urlencoded");
  const Reply reply = co_await ask("POST", std::move(target));
  if (!reply.problem.empty()) co_return reply.problem;
  auto parsed = with_subject("the response of STS (status " + std::to_string(reply.status) + ")",
                             parse_sts_response(reply.body));
  if (auto* problem = std::get_if<std::string>(&parsed); problem != nullptr && !secret.empty()) {
    for (auto at = problem->find(secret); at != std::string::npos;
         at = problem->find(secret, at + 3))
      problem->replace(at, secret.size(), "***");
  }
  co_return parsed;
}

asio::awaitable<CredentialsOrProblem> CredentialSource::assume_role(std::string form,
                                                                    Credentials source) {
  UpstreamTarget target;
  target.body = std::move(form);
  if (const auto url = Url::parse(plan_.roles.sts_url)) {
    const std::string host = url->origin.host_header();
    const std::string hash = sha256_of(as_bytes(target.body)).hex();
    sign_request({"POST", host, url->target, hash, plan_.roles.region, std::time(nullptr), "sts"},
                 source, target.headers);
  }
  return ask_sts(std::move(target), std::move(source.session_token));
}

asio::awaitable<CredentialsOrProblem> CredentialSource::assume_web_identity() {
  const TextFile token = read_token_file(active().file);
  if (!token.problem.empty()) co_return token.problem;
  UpstreamTarget target;
  target.body = active().form + "&WebIdentityToken=" + encode_component(token.bytes);
  co_return co_await ask_sts(std::move(target), token.bytes);
}

asio::awaitable<CredentialsOrProblem> CredentialSource::ask_container_endpoint() {
  UpstreamTarget target;
  target.url = active().url;
  target.authorization = active().authorization;
  if (!active().file.empty()) {
    TextFile token = read_token_file(active().file);
    if (!token.problem.empty()) co_return token.problem;
    target.authorization = std::move(token.bytes);
  }
  const Reply reply = co_await ask("GET", std::move(target));
  if (!reply.problem.empty()) co_return reply.problem;
  if (reply.status != 200) co_return "the endpoint answers " + std::to_string(reply.status);
  co_return with_subject("the response", parse_credentials_json(reply.body));
}

asio::awaitable<CredentialsOrProblem> CredentialSource::fetch_access_token() {
  const CredentialPlan& plan = active();
  UpstreamTarget target;
  target.url = plan.url;
  target.headers = plan.token.headers;
  target.body = plan.form;
  if (!plan.form.empty())
    target.headers.emplace_back("Content-Type", "application/x-www-form-urlencoded");
  if (!plan.token.private_key.empty()) target.body += signed_assertion(plan, std::time(nullptr));
  if (!plan.file.empty()) {
    const TextFile token = read_token_file(plan.file);
    if (!token.problem.empty()) co_return token.problem;
    const std::string& member = plan.token.file_member;
    target.body += encode_component(
        member.empty() ? token.bytes : text_in(parse_json(token.bytes), member.c_str()));
  }
  const auto fetched = co_await ask_token_server(target);
  const auto* first = std::get_if<ExpiringCredentials>(&fetched);
  if (first == nullptr || plan.token.impersonation_url.empty()) co_return fetched;
  target.url = plan.token.impersonation_url;
  target.headers = {{"Content-Type", "application/json"}};
  target.authorization = "Bearer " + first->credentials.bearer_token;
  target.body = std::string(R"({"scope":[")") + gcs_read_scope + R"("]})";
  co_return co_await ask_token_server(target);
}

asio::awaitable<CredentialsOrProblem> CredentialSource::ask_token_server(UpstreamTarget target) {
  const std::string method = target.body.empty() ? "GET" : "POST";
  const Reply reply = co_await ask(method, std::move(target));
  if (!reply.problem.empty()) co_return reply.problem;
  co_return with_subject("the response (status " + std::to_string(reply.status) + ")",
                         parse_token_response(reply.body, std::time(nullptr)));
}

/// IMDSv2: a session token, then the role's name, then its credentials.
asio::awaitable<CredentialsOrProblem> CredentialSource::ask_metadata_service() {
  UpstreamTarget target;
  target.url = active().url + "/latest/api/token";
  target.headers = {{"X-aws-ec2-metadata-token-ttl-seconds", "300"}};
  Reply reply = co_await ask("PUT", target);
  if (!reply.problem.empty())
    co_return reply.problem + "; in a container, the instance's metadata hop limit must be 2";
  if (reply.status == 200) {
    target.url = active().url + "/latest/meta-data/iam/security-credentials/";
    target.headers = {{"X-aws-ec2-metadata-token", std::string(trim_pasted(reply.body))}};
    reply = co_await ask("GET", target);
    if (reply.status == 404) co_return std::string("the instance has none; attach a role to it");
  }
  if (reply.status == 200 && reply.problem.empty()) {
    target.url += trim_pasted(std::string_view(reply.body).substr(0, reply.body.find('\n')));
    reply = co_await ask("GET", target);
  }
  if (!reply.problem.empty()) co_return reply.problem;
  if (reply.status != 200) co_return "the metadata service answers " + std::to_string(reply.status);
  co_return with_subject("the response", parse_credentials_json(reply.body));
}

}  // namespace waggle::mirror::s3
