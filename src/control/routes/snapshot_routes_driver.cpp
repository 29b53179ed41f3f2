// Reads each route's parameters and writes its JSON. The fields: api/openapi.yaml.
#include "control/routes/snapshot_routes_driver.hpp"

#include "base/files/json_text.hpp"
#include "base/text.hpp"
#include "config/config.hpp"
#include "control/admin/admin_server_driver.hpp"
#include "control/admin/admin_service_driver.hpp"
#include "control/commands/node_selector.hpp"
#include "control/jobs/cache_jobs_driver.hpp"
#include "control/jobs/content_jobs_driver.hpp"
#include "control/snapshots/publication.hpp"
#include "naming/content_name.hpp"
#include "node/core/core_loop_driver.hpp"

#include <nlohmann/json.hpp>

#include <utility>

namespace waggle::node {
namespace {

namespace asio = boost::asio;
using MountJson = nlohmann::ordered_json;

constexpr std::string_view names_route = "/api/v1/names";

/// @param shows_path  whoever knows the tree's path may be able to read the files
MountJson mount_json(const Mounts& mounts, const std::string& id, bool shows_path) {
  const Volume& volume = mounts.all().at(id);
  const Snapshot snapshot_lost;
  const Snapshot& snapshot = volume.snapshots.empty() ? snapshot_lost : *volume.snapshots.front();
  std::uint64_t bytes = 0;
  std::size_t files = 0;
  MountJson with = MountJson::array();
  for (const SnapshotPtr& one : volume.snapshots) {
    bytes += one->bytes;
    files += file_count_of(*one);
    if (one.get() != &snapshot)
      with.push_back({{"name", one->pin.name}, {"version", one->version}});
  }
  MountJson json = {{"directory", volume.record.directory},
                    {"name", snapshot.pin.name},
                    {"version", snapshot.version},
                    {"selection", snapshot.selection},
                    {"layout", volume.record.layout},
                    {"kind", volume.record.kind},
                    {"bytes", bytes},
                    {"files", files},
                    {"damaged_files", volume.lost.size()}};
  if (!with.empty()) json["with"] = with;
  if (mounts.is_outdated(id)) json["outdated"] = true;
  if (shows_path && volume.record.user) json["user"] = *volume.record.user;
  if (shows_path)
    json.update({{"volume", id}, {"path", mounts.tree_of(id)}, {"site", volume.site}});
  return json;
}

/// Adds what the records say to the rows of publications, and puts each name's newest version
/// first.
void add_histories(MountJson& rows, const PublicationNames& names) {
  for (MountJson& row : rows) {
    const mirror::PublicationName name{row.value("name", ""), row.value("version", "")};
    if (!name.name.starts_with(mirror::PublicationName::scheme) || name.version.empty()) continue;
    const PublicationHistory history = names.history(name);
    const auto versions = history.versions(name.version);
    if (versions.empty()) continue;
    const Publication& publication = versions.front().publication;
    row.update({{"published_ms", publication.sequence},
                {"owner", publication.owner},
                {"public", publication.is_public},
                {"newest", publication == history.versions().front().publication}});
    if (versions.front().pins_end_ms > 0) row["pins_end_ms"] = versions.front().pins_end_ms;
  }
  const auto order = [](const MountJson& row) {
    return std::pair(row.value("name", ""), ~row.value("published_ms", std::uint64_t{0}));
  };
  std::stable_sort(rows.begin(), rows.end(), [&order](const MountJson& a, const MountJson& b) {
    return order(a) < order(b);
  });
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
  deps_.service.begin_drain_with(std::bind_front(&PublicationHandover::run, &handover_));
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
  add("GET", "/api/v1/jobs", Access::read, &SnapshotRoutes::list_jobs);
  add("DELETE", "/api/v1/jobs", Access::user, &SnapshotRoutes::cancel_job);
  add("GET", "/api/v1/mounts", Access::read, &SnapshotRoutes::list_mounts);
  add("POST", "/api/v1/mounts", Access::user, &SnapshotRoutes::change_mount);
  add("DELETE", "/api/v1/mounts", Access::user, &SnapshotRoutes::change_mount);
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
  const auto is_shown = [&](const NameRow& row) {
    const bool is_hidden = (hides_secrets && row.is_secret) || request->redact.hides_name(row.name);
    if (is_hidden && !deps_.jobs.may_read(request->caller, row.name, row.version)) return false;
    return !wanted || mirror::is_named_by(*wanted, row.name, row.version) ||
           (row.name.starts_with("s3://") && mirror::shown_name(*wanted).starts_with(row.name));
  };
  const PublicationNames names = deps_.jobs.publications();
  // Versions that no live node has.
  std::vector<NameRow> recorded;
  const auto* publication = wanted ? std::get_if<mirror::PublicationName>(&*wanted) : nullptr;
  if (publication != nullptr && request->parameter("history") == "true") {
    for (const PublishedVersion& one : names.history(*publication).versions()) {
      if (one.is_recorded)
        recorded.push_back({.name = publication->name,
                            .version = one.version,
                            .bytes = one.bytes,
                            .is_secret = true});
    }
  }
  MountJson view = names_view(answers, is_shown, recorded);
  add_histories(view["content"], names);
  co_return ops::api_json(view);
}

SnapshotRoutes::Answer SnapshotRoutes::list_mounts(const ops::ApiRequest* request) {
  Mounts& mounts = deps_.cache.mounts();
  co_await mounts.sweep();
  const auto unwatched = mounts.table().unwatched_links(request->caller.user());
  MountJson list = MountJson::array();
  for (const auto& [id, volume] : mounts.all()) {
    const bool is_own = request->may_act_for(volume.record.user);
    const bool is_hidden = request->caller.is_user ||
                           std::ranges::any_of(volume.snapshots, [&](const SnapshotPtr& one) {
                             return request->redact.hides_name(one->pin.name);
                           });
    if (volume.record.kind.empty() || (!is_own && is_hidden)) continue;
    list.push_back(mount_json(mounts, id, is_own));
    if (is_own && unwatched.contains(id)) list.back()["unwatched"] = true;
  }
  std::stable_sort(list.begin(), list.end(), [](const MountJson& a, const MountJson& b) {
    return a["directory"] < b["directory"];
  });
  MountJson reply = {{"mounts", list}, {"volume_prefix", mounts.volume_prefix()}};
  if (const auto user = request->caller.user())
    reply["quota"] = {{"bytes", deps_.jobs.bytes_of_user(*user)},
                      {"max_bytes", deps_.config.cache.max_user_bytes.resolve(
                                        deps_.core.inventory().catalog().quota_bytes())}};
  co_return ops::api_json(reply);
}

SnapshotRoutes::Answer SnapshotRoutes::change_mount(const ops::ApiRequest* request) {
  Mounts& mounts = deps_.cache.mounts();
  const std::string id = request->parameter("volume").value_or("");
  const std::string kind = request->parameter("kind").value_or("bind");
  if (kind != "bind" && kind != "link" && kind != "overlay" && kind != "detaching" &&
      kind != "detached" && kind != "copy")
    co_return ops::api_error(
        400, "NOT_BEGUN",
        "the parameter 'kind' must be bind, link, overlay, detaching, detached or copy");
  const std::string directory = request->parameter("directory").value_or("");
  const bool is_one_volume = directory.empty() && mounts.all().contains(id);
  if ((is_one_volume || !directory.empty()) &&
      !request->may_act_for(is_one_volume ? mounts.all().at(id).record.user : std::nullopt))
    co_return ops::api_error(403, "FORBIDDEN", "users can change only their own mounts");
  if (request->method == "DELETE" && !directory.empty()) {
    deps_.jobs.cancel_mounts_at(directory);
    co_await mounts.release_at(directory);
    const bool is_released = std::ranges::none_of(mounts.all(), [&](const auto& entry) {
      return entry.second.record.directory == directory;
    });
    co_return ops::api_json({{"released", is_released}});
  }
  if (request->method == "DELETE") {
    const bool existed = mounts.all().contains(id);
    co_await mounts.release_unless_shown(id);
    co_return ops::api_json({{"released", existed && !mounts.all().contains(id)}});
  }
  std::string problem;
  bool is_lent = true;
  if (kind == "copy") is_lent = co_await mounts.lend(id);
  if (kind != "copy") problem = co_await mounts.confirm(id, kind);
  if (is_lent && problem.empty() && mounts.all().contains(id))
    co_return ops::api_json(mount_json(mounts, id, true));
  co_return ops::api_error(409, "NOT_DONE",
                           problem.empty() ? "the mount was ended meanwhile" : problem);
}

SnapshotRoutes::Answer SnapshotRoutes::list_jobs(const ops::ApiRequest* request) {
  MountJson list = MountJson::array();
  for (const auto& [id, job] : deps_.jobs.table().all()) {
    const ops::NodeCommand& command = job.command;
    const auto is_hidden = [&](const std::string& name) {
      return request->redact.hides_name(name);
    };
    // Only the operator may see the digests that rm and bench name.
    const bool is_shown =
        request->may_act_for(command.caller.user()) ||
        (!request->caller.is_user && (command.verb == Verb::warm || command.verb == Verb::mount) &&
         !is_hidden(command.shown_what()) && std::ranges::none_of(command.with, is_hidden));
    if (!job.is_open() || !is_shown) continue;
    list.push_back({{"id", std::to_string(id)},
                    {"verb", verb_name(command.verb)},
                    {"name", command.shown_what()},
                    {"directory", command.mount.empty() ? command.to : command.mount}});
    if (const auto user = command.caller.user(); user && request->may_act_for(user))
      list.back()["user"] = *user;
    ops::add_progress(list.back(), job.progress->at(steady_now()));
  }
  co_return ops::api_json({{"jobs", list}});
}

SnapshotRoutes::Answer SnapshotRoutes::cancel_job(const ops::ApiRequest* request) {
  unsigned long long id = 0;
  if (!mirror::parse_decimal(request->parameter("id").value_or(""), id))
    co_return ops::api_error(400, "NOT_BEGUN", "a job's id is a number; `waggle jobs` lists them");
  const auto job = deps_.jobs.table().all().find(id);
  if (job != deps_.jobs.table().all().end() &&
      !request->may_act_for(job->second.command.caller.user()))
    co_return ops::api_error(403, "FORBIDDEN", "users can cancel only their own jobs");
  const bool is_unwanted = request->parameter("leave") != "true" || deps_.jobs.leave(id);
  std::string problem;
  if (is_unwanted) problem = co_await deps_.jobs.cancel(id, "canceled with `waggle jobs cancel`");
  if (!problem.empty()) co_return ops::api_error(409, "NOT_DONE", problem);
  co_return ops::api_json({{"id", std::to_string(id)}, {"canceled", is_unwanted}});
}

}  // namespace waggle::node
