// A Secret is read for each attempt, and is kept only in the job's memory.
#include "control/declared/pin_jobs_driver.hpp"

#include "base/io/async_driver.hpp"
#include "base/text.hpp"
#include "control/jobs/content_jobs_driver.hpp"
#include "http/callback_gate_driver.hpp"
#include "k8s/api_paths.hpp"
#include "k8s/error.hpp"
#include "k8s/json_fields.hpp"
#include "naming/secret_authorization.hpp"

#include <fmt/format.h>

namespace waggle::node {
namespace {

namespace asio = boost::asio;

/// An origin may repeat what it was sent.
void hide_secrets(std::string& message, const std::vector<std::string>& secrets) {
  constexpr std::size_t secret_bytes_min = 6;
  for (const std::string& secret : secrets) {
    if (secret.size() < secret_bytes_min) continue;
    for (std::size_t at = 0; (at = message.find(secret, at)) != std::string::npos;)
      message.replace(at, secret.size(), "***");
  }
}

}  // namespace

void PinJobs::start(PinKey key, PinContent content, PinOrder order,
                    std::function<void(Outcome)> done) {
  if (!order.only_resolves) running_[order.owner] = {};
  post_task(deps_.executor, [this, work = run(std::move(key), std::move(content), std::move(order),
                                              std::move(done))]() mutable {
    spawn(deps_.executor, std::move(work));
  });
}

void PinJobs::cancel(const std::string& owner) {
  Running& running = running_.at(owner);
  running.is_canceled = true;
  if (running.id != 0) deps_.jobs.cancel_unwanted(running.id);
}

asio::awaitable<void> PinJobs::run(PinKey key, PinContent content, PinOrder order,
                                   std::function<void(Outcome)> done) {
  Access access{content.source};
  std::optional<PinProblem> problem;
  if (!content.withheld.empty()) problem = co_await read_source(key, content.withheld, &access);
  if (!problem && !content.secret_name.empty())
    problem = co_await read_secret(key, content.secret_name, &access);
  const ops::NodeCommand command{
      .what = access.source,
      .pin = !order.only_resolves,
      .include = content.include,
      .exclude = content.exclude,
      .as_caller = key.is_tenant(pod_.namespace_name) || !content.secret_name.empty()};
  Outcome outcome;
  if (!problem) problem = co_await run_job(command, access.authorization, order, &outcome);
  running_.erase(order.owner);
  if (problem) hide_secrets(problem->message, access.secrets);
  outcome.problem = std::move(problem);
  done(std::move(outcome));
}

asio::awaitable<Result<k8s::ApiAnswer>> PinJobs::get(std::string path) {
  if (api_ == nullptr) co_return k8s::K8sError::failed;
  mirror::CallbackGate<k8s::ApiAnswer> gate(deps_.executor);
  api_->async_request("GET", std::move(path), {}, gate.callback());
  co_return co_await gate.wait(content::no_deadline);
}

PinJobs::Failure PinJobs::read_source(PinKey key, std::string hash, Access* access) {
  const auto pin = co_await get(key.path());
  if (!pin) co_return PinProblem{.message = "cannot read the Pin: " + pin.error().message()};
  access->source = text_in(k8s::field_in(parse_json(pin->body), "spec"), "source");
  if (PinContent::hash_of(access->source) != hash)
    co_return PinProblem{.message = "spec.source has changed"};
  if (const std::size_t query = access->source.find('?'); query != std::string::npos)
    access->secrets.push_back(access->source.substr(query + 1));
  co_return std::nullopt;
}

PinJobs::Failure PinJobs::read_secret(PinKey key, std::string name, Access* access) {
  const std::string space = key.namespace_name();
  const auto secret = co_await get(k8s::secret_path(space, name));
  if (secret.error() == k8s::K8sError::forbidden)
    co_return PinProblem{
        FailureCause::denied,
        fmt::format("waggle may not read the Secret {1}; run `kubectl -n {0} create role "
                    "waggle-{1} --verb=get --resource=secrets --resource-name={1}` and `kubectl -n "
                    "{0} create rolebinding waggle-{1} --role=waggle-{1} --serviceaccount={2}:{3}`",
                    space, name, pod_.namespace_name, pod_.service_account)};
  if (secret.error() == k8s::K8sError::not_found)
    co_return PinProblem{FailureCause::denied,
                         fmt::format("the namespace {} has no Secret {}", space, name)};
  if (!secret)
    co_return PinProblem{.message = "cannot read the Secret: " + secret.error().message()};
  const nlohmann::json object = parse_json(secret->body);
  const nlohmann::json& data = k8s::field_in(object, "data");
  mirror::SecretValues values;
  for (const auto& item : data.items()) {
    const Bytes value = from_base64(text_in(data, item.key().c_str())).value_or(Bytes());
    values[item.key()] = as_text(value);
    access->secrets.emplace_back(mirror::trim_pasted(as_text(value)));
  }
  const auto authorization =
      mirror::authorization_in_secret(mirror::read_content_name(access->source), values);
  if (!authorization) co_return PinProblem{FailureCause::denied, authorization.error().message};
  access->authorization = *authorization;
  access->secrets.push_back(authorization->substr(authorization->find(' ') + 1));
  co_return std::nullopt;
}

PinJobs::Failure PinJobs::run_job(ops::NodeCommand command, std::string authorization,
                                  PinOrder order, Outcome* outcome) {
  const auto running = running_.find(order.owner);
  if (running != running_.end() && running->second.is_canceled)
    co_return PinProblem{.message = caller_gone_problem};
  mirror::CallbackGate<SnapshotPtr> gate(deps_.executor);
  const JobStart job =
      deps_.jobs.order(command, std::move(authorization), order,
                       [end = gate.callback()](SnapshotPtr made) { end(std::move(made)); });
  if (!job.progress) co_return PinProblem{.message = job.refusal};
  if (running != running_.end()) running->second.id = job.id;
  const auto made = co_await gate.wait(order.only_resolves
                                           ? std::chrono::steady_clock::now() + resolution_time_max
                                           : content::no_deadline);
  const ops::CommandProgress progress = job.progress->at(steady_now());
  if (!made) {
    deps_.jobs.cancel_unwanted(job.id);
    co_return PinProblem{.message = progress.warning.empty()
                                        ? "the origin has not answered within a minute"
                                        : progress.warning};
  }
  *outcome = {std::nullopt, *made, !job.progress->is_unconfirmed()};
  if (*made == nullptr) co_return PinProblem{job.progress->cause(), progress.problem};
  co_return std::nullopt;
}

}  // namespace waggle::node
