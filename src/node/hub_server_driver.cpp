// Builds the Hugging Face mirror from its configuration, and records its requests.
#include "node/hub_server_driver.hpp"

#include "base/io/async_driver.hpp"
#include "node/activity/request_recorder_driver.hpp"
#include "node/blobs/fetch_driver.hpp"
#include "node/settings/secret_files_driver.hpp"
#include "node/settings/settings_driver.hpp"
#include "node/system/log_driver.hpp"

#include <utility>

namespace waggle::node {
namespace {

mirror::HttpServerConfig hub_http_config(const Config::HuggingFace& config, std::size_t workers,
                                         bool& may_listen) {
  mirror::HttpServerConfig server;
  server.port = mirror::Port::huggingface;
  server.on_handler_error = log_handler_error;
  server.allow = config.allow;
  if (!config.bind.empty()) add_sendfile_workers(server, workers);
  server.lanes_answer_repeats = false;  // each request needs its access check and its revision
  server.error_body = mirror::hub_error_body;
  may_listen = add_certificate(server, config, LogModule::huggingface);
  return server;
}

}  // namespace

HubServer::HubServer(const boost::asio::any_io_executor& executor,
                     const Config::HuggingFace& config, const Deps& deps)
    : token_file_(config.token_file),
      endpoint_(config.endpoint, deps.upstream, deps.lookups,
                [&metrics = deps.metrics](const auto& head) { count_answer(metrics, head); }),
      client_(endpoint_, deps.lookups, deps.store,
              {config.revalidate,
               [](const std::string& line) { logger(LogModule::huggingface).warn("{}", line); },
               config.access == "challenge"}),
      unhashed_(deps.store, client_, deps.shared),
      xet_({executor, deps.readers, deps.store, deps.lookups, deps.data_dir + "/xet-early"},
           client_, unhashed_,
           {config.xet, config.access == "challenge", config.xet_hosts, deps.keys,
            deps.awaits_proof, deps.is_load_balanced}),
      handler_({deps.store, client_, unhashed_, xet_},
               {[this, is_open = config.access == "open"] {
                  return is_open ? node_caller().authorization : std::string();
                },
                request_recorder(ops::Protocol::huggingface, deps.metrics, deps.activity),
                [this] { return server_.endpoints(); }}),
      server_(executor, hub_http_config(config, deps.workers, may_listen_),
              [this](mirror::HttpExchange& exchange) { return handler_.handle(exchange); }) {}

void HubServer::reread_files() {
  token_read_at_.reset();
  server_.reread_certificate();
}

mirror::HubCaller HubServer::node_caller() {
  const bool is_recent = token_read_at_ && steady_now() - *token_read_at_ < std::chrono::seconds(1);
  if (!token_file_.empty() && !is_recent) {
    token_read_at_ = steady_now();
    const auto [token, problem] = read_node_token(token_file_);
    if (std::exchange(token_problem_, problem) != problem && !problem.empty())
      logger(LogModule::huggingface).warn("huggingface.token_file: {}; no token is sent", problem);
    authorization_ = token.empty() ? "" : "Bearer " + token;
  }
  return {authorization_, false};
}

}  // namespace waggle::node
