// The job reads the request's body, so the handler stays until the job has ended.
#include "control/publications/publish_route_driver.hpp"

#include "base/io/async_driver.hpp"
#include "base/text.hpp"
#include "control/admin/admin_server_driver.hpp"
#include "control/jobs/content_jobs_driver.hpp"
#include "control/publications/publication_job_driver.hpp"
#include "http/callback_gate_driver.hpp"

#include <nlohmann/json.hpp>

namespace waggle::node {
namespace {

namespace asio = boost::asio;

constexpr unsigned long long kept_versions_max = 1000;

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
  ops::NodeCommand command{"publish", std::string(request->what), true};
  command.draft = request->parameter("draft").value_or("");
  command.caller = request->caller;
  mirror::CallbackGate<SnapshotPtr> gate(exchange->executor());
  Upload upload{request->parameter("public") == "true", keep};
  upload.read = [exchange](MutableByteView buffer) { return read_upload(exchange, buffer); };
  upload.done = gate.callback();
  const JobStart job = jobs->publish(command, std::move(upload));
  if (!job.progress) co_return ops::api_error(400, "NOT_BEGUN", job.refusal);
  const auto result = co_await gate.wait(content::no_deadline);
  if (!result || !*result)
    co_return ops::api_error(409, "NOT_DONE",
                             command.what + ": " + job.progress->at(steady_now()).problem);
  const Snapshot& snapshot = **result;
  nlohmann::ordered_json body;
  body["name"] = snapshot.pin.name;
  body["version"] = snapshot.version;
  body["bytes"] = snapshot.bytes;
  body["files"] = file_count_of(snapshot);
  co_return ops::api_json(body);
}

asio::awaitable<void> serve_upload(ContentJobs* jobs, mirror::HttpExchange* exchange,
                                   const ops::ApiRequest* request) {
  ops::ApiResponse response = co_await run_upload(jobs, exchange, request);
  co_await respond(exchange, std::move(response));
}

}  // namespace

void add_publish_route(AdminServer& server, ContentJobs& jobs) {
  server.add_route({"POST", "/api/v1/publications", ops::ApiRequest::Access::user,
                    [&jobs](mirror::HttpExchange& exchange, const ops::ApiRequest& request) {
                      return serve_upload(&jobs, &exchange, &request);
                    }});
}

}  // namespace waggle::node
