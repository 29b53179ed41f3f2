// Reads each route's parameters and writes its JSON. The fields: api/openapi.yaml.
#include "control/routes/operator_routes_driver.hpp"

#include "base/io/async_driver.hpp"
#include "config/config_value.hpp"
#include "control/admin/admin_server_driver.hpp"
#include "control/commands/cluster_commands_driver.hpp"
#include "control/commands/net_bench_driver.hpp"
#include "control/commands/node_selector.hpp"
#include "control/explain/explain_driver.hpp"
#include "node/core/core_loop_driver.hpp"
#include "ops/activity_json.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace waggle::node {
namespace {

namespace asio = boost::asio;
using RouteJson = nlohmann::ordered_json;

RouteJson seconds_or_null(std::optional<Duration> time) {
  return time ? RouteJson(to_seconds(*time)) : RouteJson(nullptr);
}

RouteJson bench_json(const NetBenchRun& run) {
  RouteJson nodes = RouteJson::array();
  bool has_succeeded = run.has_ended && run.problem.empty();
  for (const auto& [node, zone, connections, limit] : run.targets) {
    const ops::CommandProgress& progress = node.progress;
    has_succeeded = has_succeeded && progress.state == ops::CommandState::done;
    nodes.push_back({{"name", node.name},
                     {"id", node.id},
                     {"zone", zone},
                     {"state", to_text(progress.state)},
                     {"problem", progress.problem},
                     {"size", progress.size},
                     {"have_bytes", progress.have_bytes},
                     {"bytes_per_second", progress.bytes_per_second},
                     {"seconds_left", ops::value_or_null(progress.seconds_left())},
                     {"round_trip_seconds", seconds_or_null(node.round_trip)},
                     {"connections", limit.empty() ? RouteJson() : RouteJson(connections)},
                     {"limit", limit.empty() ? RouteJson() : RouteJson(limit)}});
  }
  return {{"id", run.id},
          {"size", run.size},
          {"prepared_bytes", run.prepared_bytes},
          {"disk_bytes_per_second",
           run.disk_rate ? RouteJson(static_cast<std::uint64_t>(*run.disk_rate)) : RouteJson()},
          {"ended", run.has_ended},
          {"succeeded", has_succeeded},
          {"problem", run.problem},
          {"nodes", nodes}};
}

}  // namespace

class OperatorRoutes::Handlers {
 public:
  Handlers(const asio::any_io_executor& executor, const Deps& deps)
      : deps_(deps), bench_(executor, deps) {}

  asio::awaitable<void> explain(mirror::HttpExchange* exchange, const ops::ApiRequest* api) {
    const auto& client = exchange->request().client;
    ExplainRequest request{std::string(api->what)};
    request.may_ask_upstream = api->access == ops::ApiRequest::Access::admin;
    request.is_local = !client || client->is_loopback();
    const ExplainDeps deps{deps_.config, deps_.core, deps_.content};
    const ExplainResult result = co_await explain_content(deps, std::move(request));
    ops::ApiResponse response;
    const auto is_secret = [api](const ExplainedPart& part) {
      return part.digest && api->redact.is_secret(part.digest->to_string());
    };
    if (api->redact.hides_name(result.explanation.what) ||
        std::ranges::any_of(result.explanation.parts, is_secret)) {
      response = ops::content_hidden();
    } else if (result.problem.empty()) {
      response.body = explanation_json(result.explanation);
    } else {
      response = ops::api_error(400, "WHAT_INVALID", result.problem,
                                "give an image, a digest, a URL, hf:REPO[@REV][/FILE] or "
                                "s3://BUCKET/KEY");
    }
    co_await respond(exchange, std::move(response));
  }

  asio::awaitable<void> pause(mirror::HttpExchange* exchange, const ops::ApiRequest* request) {
    const ops::CommandStart started = start_pause(*request);
    co_await deps_.commands.wait_for_end(started.id, Duration::max());
    ops::ApiResponse response = pause_outcome(started);
    co_await respond(exchange, std::move(response));
  }

  ops::CommandStart start_pause(const ops::ApiRequest& request) {
    const std::string resume = request.parameter("resume").value_or("false");
    if (resume != "true" && resume != "false")
      return {0, "the parameter 'resume' must be true or false"};
    ops::Parameters parameters{{"verb", resume == "true" ? "resume" : "pause"}};
    if (const auto time = request.parameter("for")) parameters.emplace_back("for", *time);
    std::string problem;
    const auto command = ops::NodeCommand::parse(parameters, problem);
    return command ? deps_.commands.start(*command, {}) : ops::CommandStart{0, problem};
  }

  [[nodiscard]] ops::ApiResponse pause_outcome(const ops::CommandStart& started) const {
    if (!started.problem.empty()) return ops::api_error(400, "NOT_BEGUN", started.problem);
    const auto info = deps_.commands.find(started.id);
    if (!info)
      return ops::api_error(409, "NOT_DONE", "other commands have displaced the result",
                            "repeat the command");
    if (!info->has_succeeded())
      return ops::api_error(409, "NOT_DONE", info->nodes.front().progress.problem);
    CoreLoop& core = deps_.core;
    return ops::api_json(
        {{"paused", core.is_paused()},
         {"pause_seconds_left", seconds_or_null(core.pause_switch().time_left(core.now()))}});
  }

  ops::ApiResponse start_bench(const ops::ApiRequest& request) {
    Parsed<std::uint64_t> size = NetBench::default_bytes;
    if (const auto text = request.parameter("size")) size = parse_size(*text);
    if (!size) return ops::api_error(400, "NOT_BEGUN", "--size " + size.error().reason);
    if (*size < NetBench::bytes_min || *size > NetBench::bytes_max)
      return ops::api_error(400, "NOT_BEGUN", "--size must be between 1MiB and 64GiB");
    std::string problem;
    std::optional<NodeSelector> selector;
    if (const auto text = request.parameter("nodes"))
      selector = NodeSelector::parse(*text, problem);
    if (!problem.empty()) return ops::api_error(400, "NOT_BEGUN", problem);
    const ops::CommandStart started = bench_.start(*size, selector);
    if (!started.problem.empty()) return ops::api_error(409, "NOT_DONE", started.problem);
    return ops::api_json({{"id", started.id}});
  }

  ops::ApiResponse poll_bench() {
    if (const NetBenchRun* run = bench_.poll()) return ops::api_json(bench_json(*run));
    return ops::api_error(404, "BENCH_UNKNOWN",
                          "no network benchmark has run since waggled started",
                          "run `waggle bench net`");
  }

 private:
  Deps deps_;
  NetBench bench_;
};

OperatorRoutes::OperatorRoutes(const asio::any_io_executor& executor, const Deps& deps,
                               AdminServer& server)
    : handlers_(std::make_unique<Handlers>(executor, deps)) {
  using Access = ops::ApiRequest::Access;
  using Exchange = mirror::HttpExchange;
  server.add_route({"GET", "/api/v1/explain", Access::read,
                    [this](Exchange& exchange, const ops::ApiRequest& request) {
                      return handlers_->explain(&exchange, &request);
                    }});
  server.add_route({"POST", "/api/v1/pause", Access::admin,
                    [this](Exchange& exchange, const ops::ApiRequest& request) {
                      return handlers_->pause(&exchange, &request);
                    }});
  server.add_route({"POST", "/api/v1/bench/net", Access::admin,
                    [this](Exchange& exchange, const ops::ApiRequest& request) {
                      return respond(&exchange, handlers_->start_bench(request));
                    }});
  server.add_route({"GET", "/api/v1/bench/net", Access::read,
                    [this](Exchange& exchange, const ops::ApiRequest& /*request*/) {
                      return respond(&exchange, handlers_->poll_bench());
                    }});
}

OperatorRoutes::~OperatorRoutes() = default;

}  // namespace waggle::node
