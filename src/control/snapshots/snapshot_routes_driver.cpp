// Reads each route's parameters and writes its JSON. The fields: api/openapi.yaml.
#include "control/snapshots/snapshot_routes_driver.hpp"

#include "base/files/json_text.hpp"
#include "config/config.hpp"
#include "control/admin/admin_server_driver.hpp"
#include "control/admin/admin_service_driver.hpp"
#include "control/commands/node_selector.hpp"
#include "control/jobs/cache_jobs_driver.hpp"
#include "mirror/content_name.hpp"

#include <nlohmann/json.hpp>

#include <utility>

namespace waggle::node {
namespace {

namespace asio = boost::asio;
using MountJson = nlohmann::ordered_json;

constexpr std::string_view names_route = "/api/v1/names";

/// @param shows_path  whoever knows the tree's path may be able to read the files
MountJson mount_json(const Mounts& mounts, const std::string& id, bool shows_path) {
  const Mounts::Volume& volume = mounts.all().at(id);
  const Snapshot snapshot_lost;
  const Snapshot& snapshot = volume.snapshot ? *volume.snapshot : snapshot_lost;
  MountJson json = {{"directory", volume.record.directory},
                    {"name", snapshot.pin.name},
                    {"version", snapshot.version},
                    {"selection", snapshot.selection},
                    {"layout", volume.record.layout},
                    {"kind", volume.record.kind},
                    {"bytes", snapshot.bytes},
                    {"files", snapshot.files.size()},
                    {"damaged_files", volume.lost.size()}};
  if (shows_path) json.update({{"volume", id}, {"path", mounts.tree_of(id)}});
  return json;
}

asio::awaitable<void> respond_with(mirror::HttpExchange* exchange,
                                   asio::awaitable<ops::ApiResponse> answer) {
  ops::ApiResponse response = co_await std::move(answer);
  co_await respond(exchange, std::move(response));
}

}  // namespace

SnapshotRoutes::SnapshotRoutes(const asio::any_io_executor& executor, const Deps& deps,
                               AdminServer& server)
    : deps_(deps),
      reports_(executor, deps.core, deps.random, deps.config.node.labels,
               [this](ClusterReports::Detail detail) { return own_report(detail); }) {
  using Access = ops::ApiRequest::Access;
  using Handler = Answer (SnapshotRoutes::*)(const ops::ApiRequest*);
  const auto add = [&](const char* method, std::string_view path, Access access, Handler handler) {
    server.add_route(
        {method, std::string(path), access,
         [this, handler](mirror::HttpExchange& exchange, const ops::ApiRequest& request) {
           return respond_with(&exchange, (this->*handler)(&request));
         }});
  };
  add("GET", "/api/v1/cluster", Access::read, &SnapshotRoutes::show_reports);
  add("GET", names_route, Access::read, &SnapshotRoutes::show_reports);
  add("GET", "/api/v1/mounts", Access::read, &SnapshotRoutes::list_mounts);
  add("POST", "/api/v1/mounts", Access::admin, &SnapshotRoutes::change_mount);
  add("DELETE", "/api/v1/mounts", Access::admin, &SnapshotRoutes::change_mount);
}

NodeReport SnapshotRoutes::own_report(ClusterReports::Detail detail) const {
  const ops::StatusInfo status = deps_.service.status();
  NodeReport report{true,
                    status.version,
                    status.paused,
                    status.cache_disk_bytes,
                    status.cache_max_bytes,
                    status.disk_free_bytes,
                    status.traffic};
  if (detail == ClusterReports::Detail::totals) return report;
  report.rows =
      deps_.cache.named_content().rows(detail == ClusterReports::Detail::rows_with_holders);
  const ops::Redaction redaction = deps_.service.redaction();
  for (NameRow& row : report.rows)
    row.is_secret = redaction.hides_name(row.name) || redaction.is_secret(row.version);
  return report;
}

SnapshotRoutes::Answer SnapshotRoutes::show_reports(const ops::ApiRequest* request) {
  const bool wants_rows = request->path == names_route;
  std::string problem;
  auto nodes = request->parameter("nodes");
  if (!nodes && !wants_rows) nodes = "*";
  const auto selector = nodes ? NodeSelector::parse(*nodes, problem) : std::nullopt;
  if (!problem.empty()) co_return ops::api_error(400, "NODES_INVALID", problem);
  std::optional<mirror::ContentName> wanted;
  if (wants_rows && !request->what.empty()) wanted = mirror::read_content_name(request->what);
  if (const auto* fault = wanted ? std::get_if<std::string>(&*wanted) : nullptr)
    co_return ops::api_error(400, "WHAT_INVALID", *fault);
  if (reports_.is_busy())
    co_return ops::api_error(
        503, "BUSY", "this node is asking the cluster the limit of 16 questions", "try again");
  if (wants_rows) co_await deps_.cache.mounts().sweep();
  const NodeSelector* const chosen = selector ? &*selector : nullptr;
  const ClusterAnswers answers = co_await reports_.ask(chosen, wants_rows);
  if (!wants_rows) co_return ops::api_json(cluster_view(answers));
  const bool hides_secrets =
      request->access != ops::ApiRequest::Access::admin && deps_.config.ops.expose != "all";
  co_return ops::api_json(names_view(answers, [&](const NameRow& row) {
    if ((hides_secrets && row.is_secret) || request->redact.hides_name(row.name)) return false;
    return !wanted || mirror::is_named_by(*wanted, row.name, row.version) ||
           (row.name.starts_with("s3://") && mirror::shown_name(*wanted).starts_with(row.name));
  }));
}

SnapshotRoutes::Answer SnapshotRoutes::list_mounts(const ops::ApiRequest* request) {
  Mounts& mounts = deps_.cache.mounts();
  co_await mounts.sweep();
  MountJson list = MountJson::array();
  for (const auto& [id, volume] : mounts.all()) {
    if (volume.record.kind.empty() ||
        (volume.snapshot && request->redact.hides_name(volume.snapshot->pin.name)))
      continue;
    list.push_back(mount_json(mounts, id, request->access == ops::ApiRequest::Access::admin));
  }
  std::stable_sort(list.begin(), list.end(), [](const MountJson& a, const MountJson& b) {
    return a["directory"] < b["directory"];
  });
  co_return ops::api_json({{"mounts", list}});
}

SnapshotRoutes::Answer SnapshotRoutes::change_mount(const ops::ApiRequest* request) {
  Mounts& mounts = deps_.cache.mounts();
  const std::string id = request->parameter("volume").value_or("");
  const std::string kind = request->parameter("kind").value_or("bind");
  if (kind != "bind" && kind != "link" && kind != "overlay" && kind != "detaching" &&
      kind != "detached")
    co_return ops::api_error(
        400, "NOT_BEGUN",
        "the parameter 'kind' must be bind, link, overlay, detaching or detached");
  if (request->method == "DELETE") {
    const bool existed = mounts.all().contains(id);
    co_await mounts.release_unless_shown(id);
    co_return ops::api_json({{"released", existed && !mounts.all().contains(id)}});
  }
  const std::string problem = co_await mounts.confirm(id, kind);
  if (problem.empty() && mounts.all().contains(id))
    co_return ops::api_json(mount_json(mounts, id, true));
  co_return ops::api_error(409, "NOT_DONE",
                           problem.empty() ? "the mount was ended meanwhile" : problem);
}

}  // namespace waggle::node
