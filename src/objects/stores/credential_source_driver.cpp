// One refresh runs at a time. Requests wait for it only if what is held is of no use.
#include "objects/stores/credential_source_driver.hpp"

#include "base/io/async_driver.hpp"
#include "base/io/read_file_driver.hpp"
#include "base/limits.hpp"
#include "base/text.hpp"
#include "base/user_text.hpp"
#include "http/client/bounded_body_driver.hpp"
#include "http/url.hpp"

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

CredentialsOrProblem read_credentials_file(const std::string& path, const std::string& profile) {
  const TextFile file = read_secret_file(path);
  if (!file.problem.empty()) return file.problem;
  return with_subject(path, parse_credentials_file(file.bytes, profile));
}

CredentialSource::CredentialSource(asio::any_io_executor executor, CredentialPlan plan,
                                   std::function<void(const std::string&)> warn)
    : executor_(std::move(executor)), plan_(std::move(plan)), warn_(std::move(warn)) {
  if (plan_.kind == CredentialKind::fixed) accept(plan_.fixed);
  if (plan_.url.empty()) return;
  UpstreamConfig config;
  config.allow.clear();
  config.other_endpoints = {plan_.url};
  if (plan_.kind == CredentialKind::web_identity) read_proxy_environment(config);
  upstream_ = std::make_unique<UpstreamDriver>(executor_, std::move(config));
}

Result<Credentials> CredentialSource::held() const {
  if (!held_) return MirrorError::no_credential;
  return held_->credentials;
}

std::optional<Result<Credentials>> CredentialSource::current() {
  if (plan_.kind == CredentialKind::fixed || is_stopped_) return held();
  if (plan_.kind == CredentialKind::file) {
    if (steady_now() >= next_refresh_) accept(read_credentials_file(plan_.file, plan_.profile));
    return held();
  }
  if (!is_refreshing_ && steady_now() >= next_refresh_) {
    is_refreshing_ = true;
    spawn(executor_, refresh(shared_from_this()));
  }
  const bool has_expired = held_ && held_->expires && *held_->expires <= std::time(nullptr);
  // While the source fails, a store may well accept credentials that have expired.
  const bool is_worth_waiting = !held_ || ((has_expired || was_refused_) && problem_.empty());
  if (is_refreshing_ && is_worth_waiting) return std::nullopt;
  return held();
}

void CredentialSource::note_refused(const Credentials& used) {
  const TimePoint now = steady_now();
  if (!held_ || held_->credentials != used || now < next_forced_refresh_) return;
  if (plan_.kind != CredentialKind::file) next_forced_refresh_ = now + forced_refresh_period;
  next_refresh_ = now;
  was_refused_ = true;
}

void CredentialSource::stop() {
  is_stopped_ = true;
  warn_ = nullptr;
  if (request_) request_->cancel();
}

void CredentialSource::accept(CredentialsOrProblem fetched) {
  was_refused_ = false;
  Duration delay = credentials_read_period;
  if (auto* problem = std::get_if<std::string>(&fetched)) {
    if (warn_ && *problem != problem_) {
      warn_("no credentials from " + plan_.description + ": " + *problem +
            (held_ ? "; the previous ones stay in use" : ""));
    }
    problem_ = std::move(*problem);
    if (plan_.kind != CredentialKind::file) delay = backoff_.next_delay();
  } else {
    held_ = std::get<ExpiringCredentials>(std::move(fetched));
    problem_.clear();
    backoff_.reset();
    std::int64_t seconds = credentials_kept_seconds_max;
    if (held_->expires)
      seconds = std::min(seconds, refresh_delay_seconds(*held_->expires - std::time(nullptr)));
    if (plan_.kind != CredentialKind::file) delay = std::chrono::seconds(seconds);
  }
  next_refresh_ = steady_now() + delay;
}

asio::awaitable<void> CredentialSource::refresh(std::shared_ptr<CredentialSource> self) {
  CredentialsOrProblem fetched;
  if (self->plan_.kind == CredentialKind::web_identity) {
    fetched = co_await self->assume_role();
  } else if (self->plan_.kind == CredentialKind::container) {
    fetched = co_await self->ask_container_endpoint();
  } else {
    fetched = co_await self->ask_metadata_service();
  }
  self->request_.reset();
  self->is_refreshing_ = false;
  self->accept(std::move(fetched));
  for (const Waiter& waiter : std::exchange(self->waiters_, {})) waiter(self->held());
}

asio::awaitable<CredentialSource::Reply> CredentialSource::ask(std::string method,
                                                               UpstreamTarget target) {
  Reply reply;
  const auto url = Url::parse(target.url);
  if (!url || is_stopped_) {
    reply.problem = "its endpoint is not an http:// or https:// URL";
    co_return reply;
  }
  target.is_raw = target.ignores_pauses = true;
  request_ = upstream_->request(std::move(method), std::move(target));
  const auto head = co_await request_->start();
  boost::system::error_code error = head.error();
  if (head) {
    reply.status = head->status;
    error = co_await append_body(request_.get(), &reply.body, credentials_reply_bytes_max);
  }
  if (error) reply.problem = url->origin.to_string() + ": " + error.message();
  co_return reply;
}

asio::awaitable<CredentialsOrProblem> CredentialSource::assume_role() {
  const TextFile token = read_token_file(plan_.file);
  if (!token.problem.empty()) co_return token.problem;
  UpstreamTarget target;
  target.url = plan_.url;
  target.headers = {{"Content-Type", "application/x-www-form-urlencoded"}};
  target.body = plan_.form + "&WebIdentityToken=" + encode_component(token.bytes);
  const Reply reply = co_await ask("POST", std::move(target));
  if (!reply.problem.empty()) co_return reply.problem;
  auto parsed = with_subject("the response of STS (status " + std::to_string(reply.status) + ")",
                             parse_sts_response(reply.body));
  if (auto* problem = std::get_if<std::string>(&parsed)) {
    for (auto at = problem->find(token.bytes); at != std::string::npos;
         at = problem->find(token.bytes, at + 3))
      problem->replace(at, token.bytes.size(), "***");
  }
  co_return parsed;
}

asio::awaitable<CredentialsOrProblem> CredentialSource::ask_container_endpoint() {
  UpstreamTarget target;
  target.url = plan_.url;
  target.authorization = plan_.authorization;
  if (!plan_.file.empty()) {
    TextFile token = read_token_file(plan_.file);
    if (!token.problem.empty()) co_return token.problem;
    target.authorization = std::move(token.bytes);
  }
  const Reply reply = co_await ask("GET", std::move(target));
  if (!reply.problem.empty()) co_return reply.problem;
  if (reply.status != 200) co_return "the endpoint answers " + std::to_string(reply.status);
  co_return with_subject("the response", parse_credentials_json(reply.body));
}

/// IMDSv2: a session token, then the role's name, then its credentials.
asio::awaitable<CredentialsOrProblem> CredentialSource::ask_metadata_service() {
  UpstreamTarget target;
  target.url = plan_.url + "/latest/api/token";
  target.headers = {{"X-aws-ec2-metadata-token-ttl-seconds", "300"}};
  Reply reply = co_await ask("PUT", target);
  if (!reply.problem.empty())
    co_return reply.problem + "; in a container, the instance's metadata hop limit must be 2";
  if (reply.status == 200) {
    target.url = plan_.url + "/latest/meta-data/iam/security-credentials/";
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
