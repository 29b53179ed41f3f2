// A job reads the request's body or writes the response, so the handler stays until the job has
// ended.
#include "control/routes/publish_route_driver.hpp"

#include "base/files/json_text.hpp"
#include "base/io/async_driver.hpp"
#include "base/text.hpp"
#include "control/admin/admin_server_driver.hpp"
#include "control/jobs/content_jobs_driver.hpp"
#include "control/snapshots/publication.hpp"
#include "control/sources/publications/caller_target_driver.hpp"
#include "control/sources/publications/publication_job_driver.hpp"
#include "http/callback_gate_driver.hpp"

#include <nlohmann/json.hpp>

namespace waggle::node {
namespace {

namespace asio = boost::asio;

constexpr unsigned long long kept_versions_max = 1000;
/// `waggle` gives up after 45 s without a byte.
constexpr std::chrono::seconds frame_gap_max{10};

nlohmann::ordered_json publication_json(const Snapshot& snapshot) {
  return {{"name", snapshot.pin.name},
          {"version", snapshot.version},
          {"bytes", snapshot.bytes},
          {"files", file_count_of(snapshot)}};
}

asio::awaitable<bool> read_upload(mirror::HttpExchange* exchange, MutableByteView buffer) {
  while (!buffer.empty()) {
    const auto count = co_await exchange->read_some(buffer);
    if (!count || *count == 0) co_return false;
    buffer = buffer.subspan(*count);
  }
  co_return true;
}

asio::awaitable<ops::ApiResponse> run_upload(ContentJobs* jobs, mirror::HttpExchange* exchange,
                                             const ops::ApiRequest* request) {
  unsigned long long keep = 0;
  if (!mirror::parse_decimal(request->parameter("keep").value_or("2"), keep) || keep == 0 ||
      keep > kept_versions_max)
    co_return ops::api_error(400, "NOT_BEGUN", "--keep must be between 1 and 1000");
  ops::NodeCommand command{Verb::publish, std::string(request->what), true};
  command.draft = request->parameter("draft").value_or("");
  command.caller = request->caller;
  mirror::CallbackGate<SnapshotPtr> gate(exchange->executor());
  Upload upload{request->parameter("public") == "true", keep,
                request->parameter("can_hash") == "true"};
  upload.read = [exchange](MutableByteView buffer) { return read_upload(exchange, buffer); };
  unsigned long long ttl_ms = 0;
  if (!mirror::parse_decimal(request->parameter("ttl_ms").value_or("0"), ttl_ms) ||
      ttl_ms > INT64_MAX / 2)
    co_return ops::api_error(400, "NOT_BEGUN", "the parameter 'ttl_ms' must be a number");
  upload.ttl_ms = ttl_ms;
  upload.awaits_copy = request->parameter("copied") == "true";
  std::uint64_t transfer_bytes = 0;
  upload.on_transfer_bytes = [&transfer_bytes](std::uint64_t bytes) { transfer_bytes = bytes; };
  const JobStart job = jobs->publish(command, std::move(upload), gate.callback());
  if (!job.progress) co_return ops::api_error(400, "NOT_BEGUN", job.refusal);
  const auto result = co_await gate.wait(content::no_deadline);
  if (result && *result) {
    nlohmann::ordered_json json = publication_json(**result);
    json["transfer_bytes"] = transfer_bytes;
    if (const std::string warning = job.progress->at(steady_now()).warning; !warning.empty())
      json["warning"] = warning;
    co_return ops::api_json(json);
  }
  const std::string problem = job.progress->at(steady_now()).problem;
  if (problem == Upload::needs_digests_problem)
    co_return ops::api_error(428, "DIGESTS_NEEDED", problem);
  const std::string warning = job.progress->at(steady_now()).warning;
  co_return ops::api_error(409, "NOT_DONE",
                           command.what + ": " + problem + (warning.empty() ? "" : "; " + warning));
}

asio::awaitable<void> serve_download(ContentJobs* jobs, mirror::HttpExchange* exchange,
                                     const ops::ApiRequest* request) {
  ops::NodeCommand command{
      .verb = Verb::get, .what = std::string(request->what), .caller = request->caller};
  for (const auto& [name, value] : request->parameters) {
    if (name == "include") command.include.push_back(value);
    if (name == "exclude") command.exclude.push_back(value);
  }
  const auto target =
      std::make_shared<CallerTarget>(*exchange, request->parameter("skip").value_or(""));
  mirror::CallbackGate<SnapshotPtr> gate(exchange->executor());
  const JobStart job = jobs->get(command, target, gate.callback());
  if (!job.progress) {
    ops::ApiResponse refusal = ops::api_error(400, "NOT_BEGUN", job.refusal);
    co_return co_await respond(exchange, std::move(refusal));
  }
  exchange->begin({200, {{"Content-Type", "application/octet-stream"}}, std::nullopt});
  exchange->on_client_gone([jobs, id = job.id] { jobs->cancel_unwanted(id); });
  while (!gate.is_done()) {
    static_cast<void>(
        co_await target->send(CallerTarget::Kind::keep_alive, 0, content::BodyPart()));
    co_await gate.is_done_by(std::chrono::steady_clock::now() + frame_gap_max);
  }
  exchange->on_client_gone(nullptr);
  const auto snapshot = co_await gate.wait(content::no_deadline);
  const ops::CommandProgress progress = job.progress->at(steady_now());
  nlohmann::ordered_json result;
  if (*snapshot) result = publication_json(**snapshot);
  if (!*snapshot) result["problem"] = progress.problem;
  if (!progress.warning.empty()) result["warning"] = progress.warning;
  const std::string text = dump_json(result);
  static_cast<void>(
      co_await target->send(CallerTarget::Kind::end, 0, content::BodyPart::of(as_bytes(text))));
}

asio::awaitable<void> serve_upload(ContentJobs* jobs, mirror::HttpExchange* exchange,
                                   const ops::ApiRequest* request) {
  ops::ApiResponse response = co_await run_upload(jobs, exchange, request);
  co_await respond(exchange, std::move(response));
}

}  // namespace

void add_publish_route(AdminServer& server, ContentJobs& jobs) {
  server.add_route({"GET", "/api/v1/publications", ops::ApiRequest::Access::user,
                    [&jobs](mirror::HttpExchange& exchange, const ops::ApiRequest& request) {
                      return serve_download(&jobs, &exchange, &request);
                    }});
  server.add_route({"POST", "/api/v1/publications", ops::ApiRequest::Access::user,
                    [&jobs](mirror::HttpExchange& exchange, const ops::ApiRequest& request) {
                      return serve_upload(&jobs, &exchange, &request);
                    }});
}

}  // namespace waggle::node
