// The info at the revision, then every page of the tree at its commit.
#include "control/jobs/model_job_driver.hpp"
#include "mirror/huggingface/hub_document.hpp"
#include "mirror/huggingface/hub_text.hpp"

#include "base/io/async_driver.hpp"

#include <chrono>
#include <utility>

namespace waggle::node {
namespace {

namespace asio = boost::asio;

constexpr Duration model_index_wait_max = std::chrono::seconds(15);

asio::awaitable<mirror::ModelResult<mirror::HubDocument>> read_model_document(
    const ModelJobDeps* deps, const ModelRequest* request, mirror::HubRoute route,
    ModelSnapshot* snapshot) {
  const auto answer = co_await deps->hub.document(route, request->caller, warm_stall_time_max);
  const std::string problem = hub_problem(answer, route, *deps, request->caller);
  if (!problem.empty()) co_return mirror::ModelError{problem};
  snapshot->documents[answer->record.digest.value()] = answer->body;
  co_return mirror::HubDocument::from_blob(*answer->body);
}

}  // namespace

asio::awaitable<mirror::ModelResult<ModelSnapshot>> list_model(const ModelJobDeps* deps,
                                                               const ModelRequest* request) {
  const TimePoint deadline = steady_now() + model_index_wait_max;
  while (!deps->job.store.ready() && steady_now() < deadline)
    co_await sleep_for(std::chrono::milliseconds(50));
  ModelSnapshot snapshot;
  mirror::HubRoute route = request->model.info_route();
  const auto info = co_await read_model_document(deps, request, route, &snapshot);
  if (!info) co_return info.error();
  const auto commit = mirror::parse_model_commit(info->json);
  if (!commit) co_return commit.error();
  snapshot.commit = *commit;
  mirror::ModelListing listing(request->filter, request->model.path);
  for (route = request->model.tree_route(*commit);;) {
    const auto page = co_await read_model_document(deps, request, route, &snapshot);
    if (!page) co_return page.error();
    if (const auto added = listing.add_page(page->json); !added) co_return added.error();
    if (page->next_page.empty()) break;
    route = mirror::parse_hub_route("GET", page->next_page);
    if (route.kind != mirror::HubRoute::Kind::tree)
      co_return mirror::ModelError{"the Hub's link to the next page of files leads elsewhere"};
  }
  auto files = listing.files();
  if (!files) co_return files.error();
  snapshot.files = std::move(*files);
  co_return snapshot;
}

std::string hub_problem(const Result<mirror::HubAnswer>& answer, const mirror::HubRoute& route,
                        const ModelJobDeps& deps, const mirror::HubCaller& caller) {
  if (!answer) return deps.hub.endpoint().url() + ": " + answer.error().message();
  const unsigned status = answer->record.status;
  if (status == 200) return {};
  const bool lacks_token = caller.authorization.empty() && (status == 401 || status == 403);
  return mirror::hub_refusal_message(answer->record, route) +
         (lacks_token ? "; this node has no token in huggingface.token_file" : "");
}

}  // namespace waggle::node
