// Routes of the ops API and their JSON.
#include "ops/http_api.hpp"

#include "base/api_hints.hpp"
#include "base/digest.hpp"
#include "base/files/json_text.hpp"
#include "ops/activity_json.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <charconv>

namespace waggle::ops {
namespace {

using Access = ApiRequest::Access;

constexpr std::string_view redaction_hint = "use `waggle` on the node, or set ops.expose: all";

Json to_json(const MemberInfo& member) {
  return {{"id", member.id},
          {"name", member.name},
          {"state", member.state},
          {"addresses", member.addresses},
          {"path", member.path ? Json(*member.path) : Json()},
          {"fallback_path", member.is_fallback_path},
          {"zone", member.zone},
          {"incarnation", member.incarnation},
          {"draining", member.draining},
          {"version", member.version},
          {"compatible", member.compatible},
          {"keys", member.keys},
          {"self", member.is_self}};
}

Json to_json(const KeyInfo& key) {
  return {{"id", key.id},
          {"role", key.role},
          {"accepted_by", key.accepted_by},
          {"sealed_with_by", key.sealed_with_by},
          {"not_accepted_count", key.not_accepted_count},
          {"not_accepted_by", key.not_accepted_by},
          {"sessions", key.sessions}};
}

Json to_json(const BlobInfo& blob) {
  Json out = {{"digest", blob.digest}};
  out["size"] = blob.size_known ? Json(blob.size) : Json(nullptr);
  out["complete"] = blob.complete;
  out["have_bytes"] = blob.have_bytes;
  out["holders"] = blob.holders;
  out["stores"] = blob.stores;
  out["source"] = text_or_null(blob.source);
  out["name"] = text_or_null(blob.name);
  out["names"] = blob.names;
  out["idle_seconds"] = value_or_null(blob.idle_seconds);
  out["pinned"] = blob.pinned;
  out["mounted"] = blob.mounted;
  out["pinned_by"] = blob.pinned_by;
  out["provenance"] = Json::array();
  for (const SupplierInfo& supplier : blob.provenance) {
    out["provenance"].push_back({{"protocol", protocol_label(supplier.protocol)},
                                 {"place", text_or_null(supplier.place)},
                                 {"credential", supplier.has_credential},
                                 {"protected", supplier.is_protected}});
  }
  return out;
}

Json to_json(const SwarmInfo& swarm) {
  Json out = download_json(swarm.download);
  out.update({{"digest", swarm.digest},
              {"origin", swarm.origin},
              {"size", value_or_null(swarm.size)},
              {"have_bytes", swarm.have_bytes},
              {"peers", swarm.peers},
              {"readers", swarm.readers},
              {"proven", swarm.proven},
              {"chunks", swarm.download.chunks}});
  return out;
}

Json to_json(const DiskInfo& disk) {
  return {{"path", disk.path},
          {"state", disk.state},
          {"listed", disk.is_listed},
          {"blobs", disk.blobs},
          {"bytes", disk.bytes},
          {"free_bytes", disk.free_bytes},
          {"total_bytes", disk.total_bytes}};
}

Json to_json(const CloneInfo& clone) {
  return {{"id", clone.id},
          {"name", clone.name},
          {"address", clone.address},
          {"other_address", clone.other_address},
          {"other_name", clone.other_name},
          {"self", clone.is_self}};
}

Json to_json(const VerifyInfo& pass) {
  return {{"running", pass.running},
          {"blobs", pass.blobs},
          {"checked_blobs", pass.checked_blobs},
          {"checked_bytes", pass.checked_bytes},
          {"rotten", pass.rotten}};
}

Json to_json(const WarmInfo& image) {
  Json out = {{"image", image.image}};
  add_progress(out, image.progress);
  out["not_cached"] = image.not_cached;
  return out;
}

Json to_json(const NodeProgress& node) {
  Json out = {{"name", node.name}, {"id", node.id}};
  add_progress(out, node.progress);
  if (!node.progress.volume.empty()) out["volume"] = node.progress.volume;
  return out;
}

template <typename Items>
Json array_of(const Items& items) {
  Json array = Json::array();
  for (const auto& item : items) array.push_back(to_json(item));
  return array;
}

std::string hex(std::uint64_t value) {
  constexpr std::string_view digits = "0123456789abcdef";
  std::string text;
  for (int shift = 60; shift >= 0; shift -= 4) text += digits[(value >> shift) & 15U];
  return text;
}

Json to_json(const StatusInfo& status) {
  Json bytes = traffic_json(status.traffic);
  bytes["saved"] = status.traffic.saved();
  return {
      {"version", status.version},
      {"id", status.id},
      {"name", status.name},
      {"zone", status.zone},
      {"cluster", status.cluster},
      {"ready", status.ready},
      {"draining", status.draining},
      {"uptime_seconds", status.uptime_seconds},
      {"members",
       {{"alive", status.members_alive},
        {"suspect", status.members_suspect},
        {"faulty", status.members_faulty},
        {"left", status.members_left},
        {"incompatible", status.members_incompatible}}},
      {"protocol", {{"cluster", status.cluster_version}, {"members", status.protocol_versions}}},
      {"index",
       {{"digests", status.index_digests},
        {"facts", status.index_facts},
        {"root", hex(status.index_root)}}},
      {"state_hash", hex(status.state_hash)},
      {"cache",
       {{"bytes", status.cache_bytes},
        {"disk_bytes", status.cache_disk_bytes},
        {"max_bytes", status.cache_max_bytes},
        {"disk_free_bytes", status.disk_free_bytes},
        {"disk_state", status.disk_state},
        {"disks", array_of(status.disks)}}},
      {"swarms", status.swarms},
      {"sessions", status.sessions},
      {"tainted", status.tainted},
      {"banned", status.banned},
      {"keys", array_of(status.keys)},
      {"clones", array_of(status.clones)},
      {"data_dir", status.data_dir},
      {"listeners", status.listeners},
      {"bytes", bytes},
      {"cross_zone_bytes", status.cross_zone_bytes},
      {"link_rate", status.link_rate},
      {"link_slow", status.link_slow},
      {"hides_names", status.hides_names},
      {"paused", status.paused},
      {"pause_seconds_left", value_or_null(status.pause_seconds_left)}};
}

Json to_json(const ObjectsInfo& info) {
  Json buckets = Json::array();
  for (const BackedBucketInfo& bucket : info.backed) {
    buckets.push_back({{"name", bucket.name},
                       {"kind", "backed"},
                       {"endpoint", bucket.endpoint},
                       {"bucket", bucket.bucket},
                       {"region", bucket.region},
                       {"revalidate_seconds", value_or_null(bucket.revalidate_seconds)}});
  }
  for (const LocalBucketInfo& bucket : info.local) {
    const bool is_hidden =
        std::ranges::count(info.backed, bucket.name, &BackedBucketInfo::name) > 0;
    buckets.push_back({{"name", bucket.name},
                       {"kind", "local"},
                       {"objects", bucket.objects},
                       {"bytes", bucket.bytes}});
    if (is_hidden) buckets.back()["hidden"] = true;
  }
  Json lost = Json::array();
  for (const auto& [bucket, key] : info.lost_objects)
    lost.push_back({{"bucket", bucket}, {"key", key}});
  return {{"listeners", info.listeners},
          {"buckets", buckets},
          {"lost_objects", lost},
          {"table",
           {{"synced", info.synced},
            {"entries", info.entries},
            {"entries_max", info.entries_max},
            {"tombstones", info.tombstones},
            {"bytes", info.bytes},
            {"memory_bytes", info.memory_bytes},
            {"memory_bytes_max", info.memory_bytes_max},
            {"replicas", info.replicas},
            {"replicas_here", info.replicas_here},
            {"bytes_here", info.bytes_here},
            {"under_replicated", info.under_replicated},
            {"without_live_holder", info.without_live_holder},
            {"lost", info.lost},
            {"misplaced", info.misplaced},
            {"damaged_here", info.damaged_here}}}};
}

Json to_json(const DrainInfo& info) {
  return {{"draining", info.state == "running" || info.state == "done"},
          {"state", info.state},
          {"stay", info.stays},
          {"objects", info.objects},
          {"objects_left", info.objects_left},
          {"bytes", info.bytes},
          {"bytes_left", info.bytes_left},
          {"publications", info.publications},
          {"publications_left", info.publications_left},
          {"problem", info.problem}};
}

Json to_json(const DoctorReport& report) {
  Json findings = Json::array();
  for (const auto& finding : report.findings) {
    findings.push_back({{"check", finding.check},
                        {"level", to_text(finding.level)},
                        {"what", finding.what},
                        {"to_do", finding.to_do}});
  }
  return {{"findings", findings}, {"listeners", report.listeners}, {"mirrors", report.mirrors}};
}

template <typename Items>
ApiResponse list(const char* name, const Items& items) {
  return api_json({{name, array_of(items)}});
}

/// Generated clients percent-encode a digest's colon, its only reserved character.
std::string digest_in_path(std::string_view segment) {
  std::string digest(segment);
  for (const std::string_view colon : {"%3A", "%3a"}) {
    if (const auto at = digest.find(colon); at != std::string::npos)
      digest.replace(at, colon.size(), 1, ':');
  }
  return digest;
}

ApiResponse bad_digest(std::string_view text) {
  return api_error(400, "DIGEST_INVALID", "'" + std::string(text) + "' is not a digest",
                   "use sha256:<64 lower-case hex digits>");
}

ApiResponse blob(std::string_view text, ApiSource& source, const Redaction& redact) {
  if (!Digest::parse(text)) return bad_digest(text);
  const auto found = source.blob(text);
  const auto shown = redact(found ? std::vector{*found} : std::vector<BlobInfo>());
  if ((redact.is_active() || found) && shown.empty()) {
    return api_error(404, "BLOB_UNKNOWN", "no node holds this blob, or this port does not show it",
                     redaction_hint);
  }
  if (!found) {
    return api_error(404, "BLOB_UNKNOWN",
                     "no node holds " + std::string(text) + ", and this node has no part of it",
                     "pull it through the mirror first");
  }
  return api_json(to_json(shown.front()));
}

ApiResponse command_progress(std::string_view text, ApiSource& source, const ApiRequest& request) {
  std::uint64_t id = 0;
  std::from_chars(text.data(), text.data() + text.size(), id, 16);
  auto info = hex(id) == text ? source.command(id) : std::nullopt;
  if (!info) {
    return api_error(404, "COMMAND_UNKNOWN",
                     "command " + std::string(text) + " is unknown on this node",
                     "waggled forgets commands when it restarts; run the command again");
  }
  const bool is_own = request.may_act_for(info->command.caller.user());
  if (!is_own && request.redact.hides_name(info->command.what)) return content_hidden();
  for (NodeProgress& node : info->nodes) {
    if (!is_own) node.progress.volume.clear();
  }
  return api_json({{"id", text},
                   {"verb", verb_name(info->command.verb)},
                   {"what", info->command.shown_what()},
                   {"ended", info->has_ended()},
                   {"succeeded", info->has_succeeded()},
                   {"nodes", array_of(info->nodes)}});
}

ApiResponse start_command(const ApiRequest& request, ApiSource& source) {
  CommandStart start;
  if (auto command = NodeCommand::parse(request.parameters, start.problem)) {
    command->caller = request.caller;
    start = source.start_command(*command, request.authorization);
  }
  if (!start.problem.empty())
    return api_error(400, "NOT_BEGUN", start.problem, start.is_busy ? retry_hint : "");
  Json begun = {{"id", hex(start.id)}};
  if (start.job != 0) begun["job"] = std::to_string(start.job);
  if (!start.warning.empty()) begun["warning"] = start.warning;
  return api_json(begun);
}

ApiResponse read(const ApiRequest& request, ApiSource& source) {
  constexpr std::string_view blobs = "/api/v1/blobs/";
  constexpr std::string_view commands = "/api/v1/commands/";
  const Redaction& redact = request.redact;
  if (request.path == "/api/v1/status") {
    Json status = to_json(redact(source.status()));
    if (request.caller.is_user) status["is_user"] = true;
    return api_json(status);
  }
  if (request.path == "/api/v1/doctor") return api_json(to_json(redact(source.doctor())));
  if (request.path == "/api/v1/members") return list("members", source.members());
  if (request.path == "/api/v1/blobs") return list("blobs", redact(source.blobs()));
  if (request.path == "/api/v1/swarms")
    return api_json({{"swarms", array_of(redact(source.swarms()))},
                     {"reads", reads_json(redact(source.reads()))}});
  if (request.path == "/api/v1/content") return api_json(content_json(source.content(redact)));
  if (request.path == "/api/v1/history") return api_json(history_json(source.history()));
  if (request.path == "/api/v1/recent") return api_json(recent_json(redact(source.recent())));
  if (request.path == "/api/v1/objects") return api_json(to_json(redact(source.objects())));
  if (request.path == "/api/v1/drain") return api_json(to_json(redact(source.drain_progress())));
  if (request.path == "/api/v1/verify") return api_json(to_json(redact(source.verify())));
  if (request.path == "/api/v1/warm") {
    std::vector<WarmInfo> jobs = source.warm();
    std::erase_if(jobs, [&](const WarmInfo& job) {
      return redact.hides(job) && !(job.user && request.may_act_for(job.user));
    });
    return list("images", jobs);
  }
  if (request.path.starts_with(blobs))
    return blob(digest_in_path(request.path.substr(blobs.size())), source, redact);
  if (request.path.starts_with(commands))
    return command_progress(request.path.substr(commands.size()), source, request);
  return api_error(404, "NOT_FOUND", "no such path: " + std::string(request.path),
                   "GET /openapi.yaml lists the routes");
}

ApiResponse reload(const ApiRequest& request, ApiSource& source) {
  const ReloadResult result = source.reload(request.force);
  switch (result.outcome) {
    case ReloadResult::Outcome::done:
      break;
    case ReloadResult::Outcome::invalid:
      return api_error(400, "CONFIG_INVALID", result.problem,
                       "the running configuration is unchanged; fix the file and reload again");
    case ReloadResult::Outcome::would_part:
      return api_error(
          409, "KEY_NOT_ACCEPTED", result.problem,
          "the running configuration is unchanged; finish the previous rotation step on "
          "those members, or disconnect them with `waggle reload --force`");
  }
  Json body = {{"reloaded", result.not_applied.empty()},
               {"changed", result.changed},
               {"not_applied", result.not_applied},
               {"warnings", result.warnings}};
  if (result.not_applied.empty()) return api_json(body);
  body["error"] = {{"code", "NOT_APPLIED"},
                   {"message", result.not_applied.front()},
                   {"hint", "everything else was applied"}};
  return {409, "application/json", dump_json(body) + "\n"};
}

ApiResponse changed(const CacheChange& change) {
  if (!change.problem.empty()) return api_error(409, "NOT_DONE", change.problem, "");
  return api_json({{"freed_bytes", change.freed_bytes}});
}

ApiResponse begun(const std::string& problem) {
  if (!problem.empty()) return api_error(400, "NOT_BEGUN", problem, "");
  return api_json({{"started", true}});
}

ApiResponse change_for_user(ApiRequest request, ApiSource& source) {
  const bool warms = request.path == "/api/v1/warm";
  if (warms) request.parameters.emplace_back("verb", "warm");
  if (request.method == "POST" && (warms || request.path == "/api/v1/commands"))
    return start_command(request, source);
  return api_error(403, "FORBIDDEN", "only an operator can do this",
                   "users can publish, get, warm and mount on their own node");
}

ApiResponse admin(const ApiRequest& request, ApiSource& source) {
  constexpr std::string_view blobs = "/api/v1/blobs/";
  if (request.method == "DELETE") {
    if (!request.path.starts_with(blobs))
      return api_error(405, "METHOD_NOT_ALLOWED", "only blobs can be deleted", "");
    const auto digest = digest_in_path(request.path.substr(blobs.size()));
    if (!Digest::parse(digest)) return bad_digest(digest);
    return changed(source.remove_blob(digest));
  }
  if (request.path == "/api/v1/drain") return api_json(to_json(source.drain(request.stay)));
  if (request.path == "/api/v1/reload") {
    return reload(request, source);
  }
  if (request.path == "/api/v1/gc") return changed(source.collect_garbage());
  if (request.path == "/api/v1/verify") {
    if (!request.what.empty() && !Digest::parse(request.what)) return bad_digest(request.what);
    return begun(source.start_verify(request.what));
  }
  if (request.path == "/api/v1/warm") return begun(source.start_warm(request.what, request.pin));
  if (request.path == "/api/v1/unpin") return begun(source.unpin(request.what));
  if (request.path == "/api/v1/commands") return start_command(request, source);
  return api_error(404, "NOT_FOUND", "no such path: " + std::string(request.path),
                   "GET /openapi.yaml lists the routes");
}

}  // namespace

std::optional<std::string> ApiRequest::parameter(std::string_view name) const {
  std::optional<std::string> joined;
  for (const auto& [key, value] : parameters) {
    if (key == name) joined = joined ? *joined + "," + value : value;
  }
  return joined;
}

void add_progress(Json& out, const CommandProgress& progress) {
  out["state"] = to_text(progress.state);
  out["problem"] = progress.problem;
  out["size"] = progress.size;
  out["have_bytes"] = progress.have_bytes;
  out["bytes_per_second"] = progress.bytes_per_second;
  out["seconds_left"] = value_or_null(progress.seconds_left());
  if (!progress.commit.empty()) out["commit"] = progress.commit;
  if (!progress.warning.empty()) out["warning"] = progress.warning;
  if (progress.is_not_found) out["not_found"] = true;
}

ApiResponse api_json(const Json& body) { return {200, "application/json", dump_json(body) + "\n"}; }

ApiResponse api_error(unsigned status, std::string_view code, std::string_view message,
                      std::string_view hint) {
  return {status, "application/json", error_body(code, message, hint)};
}

std::string error_body(std::string_view code, std::string_view message, std::string_view hint) {
  const Json body = {{"error", {{"code", code}, {"message", message}, {"hint", hint}}}};
  return dump_json(body) + "\n";
}

ApiResponse content_hidden() {
  return api_error(403, "FORBIDDEN",
                   "this port shows no content of a protocol that is set to challenge",
                   redaction_hint);
}

ApiResponse drain_outcome(const DrainInfo& info) {
  if (info.state == "done") return api_json(to_json(info));
  return api_error(409, "NOT_DRAINED", "this node cannot be removed: " + info.problem, "");
}

ApiResponse handle_api(const ApiRequest& request, ApiSource& source) {
  const bool is_read = request.method == "GET" || request.method == "HEAD";
  if (is_read && request.path == "/livez") {
    if (!source.live())
      return {503, "text/plain; charset=utf-8", "the core loop has stopped; restart waggled\n"};
    return {200, "text/plain; charset=utf-8", "waggle " + std::string(request.nonce) + "\n"};
  }
  if (is_read && request.path == "/readyz") {
    const bool ready = source.ready();
    return {ready ? 200U : 503U, "text/plain; charset=utf-8", ready ? "ready\n" : "not ready\n"};
  }
  if (is_read && (request.path == "/metrics" || request.path == "/metrics/prometheus")) {
    return {200, "text/plain; version=0.0.4; charset=utf-8", source.metrics()};
  }
  if (request.access == Access::health) {
    return api_error(403, "FORBIDDEN", "this address may read only health and metrics",
                     "connect from loopback or over the unix socket, or set ops.expose: all");
  }
  if (is_read) return read(request, source);
  if (request.method != "POST" && request.method != "DELETE") {
    return api_error(405, "METHOD_NOT_ALLOWED",
                     std::string(request.method) + " is not allowed here", "");
  }
  if (request.access == Access::user) return change_for_user(request, source);
  if (request.access != Access::admin) {
    return api_error(403, "FORBIDDEN", "changes are allowed over the unix socket only",
                     "use `waggle` on the node");
  }
  return admin(request, source);
}

}  // namespace waggle::ops
