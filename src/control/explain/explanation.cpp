// The forecast tests what the mirrors decide before a read, and then puts its plan into words.
#include "control/explain/explanation.hpp"
#include "base/files/json_text.hpp"
#include "base/user_text.hpp"
#include "ops/activity_json.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <array>
#include <map>
#include <tuple>
#include <utility>

namespace waggle::node {
namespace {

using ExplainJson = nlohmann::ordered_json;
using ExplainedKind = Explanation::Kind;

constexpr std::size_t forecast_names_max = 3;

struct HeldBytes {
  std::string name;
  std::uint64_t bytes = 0;
  bool is_self = false;
};

bool is_nowhere(const ExplainedPart& part) { return !part.is_here && part.peers.empty(); }

/// Most bytes first. @param only_missing  counts only the parts that this node lacks
std::vector<HeldBytes> holders_of_parts(const Explanation& explanation, bool only_missing) {
  std::map<NodeId, std::uint64_t> bytes;
  std::optional<std::uint64_t> own_bytes;
  for (const ExplainedPart& part : explanation.parts) {
    if (part.is_here && only_missing) continue;
    if (part.is_here) own_bytes = own_bytes.value_or(0) + part.size.value_or(0);
    for (const NodeId& peer : part.peers) bytes[peer] += part.size.value_or(0);
  }
  std::vector<HeldBytes> holders;
  for (const Explanation::Member& member : explanation.members) {
    if (member.is_self && own_bytes) holders.push_back({member.name, *own_bytes, true});
    if (const auto held = bytes.find(member.id); held != bytes.end())
      holders.push_back({member.name, held->second, false});
  }
  std::ranges::sort(holders, [](const HeldBytes& a, const HeldBytes& b) {
    return std::tie(b.bytes, a.name) < std::tie(a.bytes, b.name);
  });
  return holders;
}

/// "n1, n2, n3 and 5 more".
std::string source_peer_names(const Explanation& explanation) {
  std::vector<std::string> names;
  for (const HeldBytes& holder : holders_of_parts(explanation, true)) names.push_back(holder.name);
  return comma_list(names, forecast_names_max);
}

/// A registry's client still gets the registry's answer if the cluster cannot serve it.
bool is_from_registry(const Explanation& explanation) {
  return explanation.kind == ExplainedKind::image || explanation.kind == ExplainedKind::blob;
}

RequestForecast refused_request(const Explanation& explanation, const UpstreamObstacle& obstacle) {
  if (!obstacle.is_certain) {
    return {"unknown", obstacle.reason,
            "depends on the client's own credential, because " + obstacle.text};
  }
  if (!is_from_registry(explanation))
    return {"fail", obstacle.reason, "fails, because " + obstacle.text};
  if (obstacle.reason == "host_not_allowed") {
    return {"bypass", obstacle.reason,
            "is refused (containerd as a mirror's client then asks the registry itself), because " +
                obstacle.text};
  }
  return {"bypass", obstacle.reason,
          "bypasses the cache (containerd as a mirror's client gets a 404 and asks the registry "
          "itself; other clients are passed through), because " +
              obstacle.text};
}

RequestForecast direct_request(const Explanation& explanation, const UpstreamObstacle& cause) {
  if (explanation.fetch_obstacle) return refused_request(explanation, *explanation.fetch_obstacle);
  return {"upstream", cause.reason,
          "gets what is not cached here straight from " + explanation.upstream +
              ", without caching or sharing it, because " + cause.text};
}

RequestForecast request_past_cluster(const Explanation& explanation, const ReadStep& step,
                                     std::string text) {
  const UpstreamObstacle cause{std::string(code_of(step.reason)), std::move(text)};
  return step.source == ReadSource::none ? refused_request(explanation, cause)
                                         : direct_request(explanation, cause);
}

std::optional<UpstreamObstacle> node_obstacle(const Explanation& explanation) {
  if (explanation.is_draining &&
      (is_from_registry(explanation) || explanation.kind == ExplainedKind::url))
    return UpstreamObstacle{"draining", "this node is shutting down"};
  if (!explanation.is_index_ready && is_from_registry(explanation))
    return UpstreamObstacle{"not_ready", "this node is starting and has no content index yet"};
  return std::nullopt;
}

/// For content of which some part is not known to be in the cluster.
RequestForecast missing_request(const Explanation& explanation, const ReadStep& first) {
  if (explanation.upstream.empty()) {
    return refused_request(
        explanation,
        {"no_holder", "no live node holds some of the data; see `waggle objects status`"});
  }
  const bool is_known_missing =
      explanation.parts.empty() || std::ranges::any_of(explanation.parts, is_nowhere);
  if (!is_known_missing) {
    return {"unknown", "parts_unknown",
            "gets the parts listed here from the cluster; this node does not know whether there "
            "are more, which would come from " +
                explanation.upstream};
  }
  if (first.reason == ReadReason::on_miss) {
    return request_past_cluster(explanation, first,
                                "the cluster lacks some of it and mirror.on_miss is not_found");
  }
  if (explanation.fetch_obstacle) return refused_request(explanation, *explanation.fetch_obstacle);
  const std::string peers = source_peer_names(explanation);
  return {"upstream", "not_in_cluster",
          "fetches what no node holds from " + explanation.upstream +
              ", once for the whole cluster" +
              (peers.empty() ? "" : ", and the rest from " + peers)};
}

ExplainJson part_json(const ExplainedPart& part) {
  const char* const elsewhere = part.peers.empty() ? "nowhere" : "peers";
  return {{"name", part.name},
          {"digest", part.digest ? ExplainJson(part.digest->to_string()) : ExplainJson(nullptr)},
          {"size", ops::value_or_null(part.size)},
          {"location", part.is_here ? "here" : elsewhere},
          {"have_bytes", part.have_bytes},
          {"holder_count", part.peers.size() + (part.is_here ? 1U : 0U)}};
}

/// Manifests do not count: a lookup of the tag, also that of `waggle explain`, may fetch them.
ExplainJson bypass_json(const Explanation& explanation) {
  std::size_t blob_count = 0;
  std::size_t count = 0;
  std::uint64_t bytes = 0;
  for (const ExplainedPart& part : explanation.parts) {
    if (explanation.kind == ExplainedKind::image && part.name == "manifest") continue;
    ++blob_count;
    if (!part.has_bypassed) continue;
    ++count;
    bytes += part.size.value_or(0);
  }
  if (count == 0) return nullptr;
  const std::string subject = count == blob_count
                                  ? "this content"
                                  : std::to_string(count) + " of " + std::to_string(blob_count) +
                                        " blobs (" + format_bytes(bytes) + ")";
  return {{"blob_count", count},
          {"bytes", bytes},
          {"message", "waggle did not serve " + subject + "; this node has " +
                          (count == blob_count || count == 1 ? "it" : "them") +
                          " only through containerd's store"}};
}

void add_sizes(ExplainJson& out, const Explanation& explanation) {
  std::uint64_t here = 0;
  std::uint64_t at_peers = 0;
  std::uint64_t nowhere = 0;
  bool is_size_known = explanation.has_all_parts;
  for (const ExplainedPart& part : explanation.parts) {
    const std::uint64_t size = std::max(part.size.value_or(0), part.have_bytes);
    is_size_known = is_size_known && part.size;
    here += part.have_bytes;
    (part.peers.empty() ? nowhere : at_peers) += size - part.have_bytes;
  }
  out["size"] = is_size_known ? ExplainJson(here + at_peers + nowhere) : ExplainJson(nullptr);
  out["bytes"] = {{"here", here}, {"peers", at_peers}, {"nowhere", nowhere}};
}

}  // namespace

ReadSteps plan_of(const Explanation& explanation) {
  const auto& parts = explanation.parts;
  ReadRequest request;
  if (is_from_registry(explanation)) request.client = content::ReadClient::falls_back;
  if (explanation.upstream.empty()) request.subject = ReadRequest::Subject::piece;
  ReadFacts facts{.trust = explanation.trust,
                  .is_shareable = explanation.is_shared,
                  .is_paused = explanation.is_paused,
                  .fetches_on_miss = explanation.fetches_on_miss,
                  .is_disk_writable = explanation.disk_state == "healthy"};
  const auto has_peers = [](const ExplainedPart& part) { return !part.peers.empty(); };
  if (explanation.has_all_parts && std::ranges::none_of(parts, is_nowhere)) {
    if (std::ranges::all_of(parts, &ExplainedPart::is_here)) facts.copy = ReadFacts::Copy::here;
    if (std::ranges::any_of(parts, has_peers)) facts.holders = ReadFacts::Holders::some;
  }
  if (explanation.upstream.empty() ||
      (explanation.fetch_obstacle && explanation.fetch_obstacle->is_certain))
    facts.origin = ReadFacts::Origin::failing;
  ReadSteps steps = plan_read(request, facts);
  if (explanation.upstream.empty() && steps.back().source == ReadSource::origin) steps.pop_back();
  return steps;
}

RequestForecast forecast_request(const Explanation& explanation) {
  const auto& parts = explanation.parts;
  const bool is_all_here =
      explanation.has_all_parts && std::ranges::all_of(parts, &ExplainedPart::is_here);
  // A node that is not ready still serves its blobs by digest, but it resolves no tag.
  const bool is_by_digest =
      is_from_registry(explanation) && explanation.what.find("sha256:") != std::string::npos;
  if (const auto obstacle = node_obstacle(explanation); obstacle && !(is_all_here && is_by_digest))
    return refused_request(explanation, *obstacle);
  if (explanation.lookup_obstacle)
    return refused_request(explanation, *explanation.lookup_obstacle);
  if (!explanation.is_shared) {
    return direct_request(explanation, {"not_shared", "this content is not shared; see the note"});
  }
  Explanation reachable = explanation;  // an obstacle has better words than the plan's
  reachable.fetch_obstacle.reset();
  const ReadStep first = plan_of(reachable).front();
  if (first.source == ReadSource::cache)
    return {"local", "cached", "is served from this node's cache"};
  if (first.reason == ReadReason::paused) {
    return request_past_cluster(explanation, first,
                                "this node is paused; `waggle resume` ends the pause");
  }
  if (!explanation.has_all_parts || std::ranges::any_of(parts, is_nowhere))
    return missing_request(explanation, first);
  return {"peers", "held_by_peers",
          "fetches what this node lacks from " + source_peer_names(explanation)};
}

std::string explanation_json(const Explanation& explanation) {
  constexpr std::array<const char*, 5> kinds = {"image", "blob", "model", "object", "url"};
  ExplainJson out = {{"what", explanation.what},
                     {"kind", kinds.at(static_cast<std::size_t>(explanation.kind))},
                     {"version", nullptr}};
  if (!explanation.version.empty()) out["version"] = explanation.version;
  add_sizes(out, explanation);
  out["disk_state"] = explanation.disk_state;
  ExplainJson listed = ExplainJson::array();
  const std::vector<HeldBytes> holders = holders_of_parts(explanation, false);
  for (const HeldBytes& holder : holders) {
    if (listed.size() == Explanation::holders_listed_max) break;
    listed.push_back({{"name", holder.name}, {"bytes", holder.bytes}, {"self", holder.is_self}});
  }
  out["holders"] = std::exchange(listed, ExplainJson::array());
  out["holder_count"] = holders.size();
  out["bypassed"] = bypass_json(explanation);
  for (const ExplainedPart& part : explanation.parts) {
    if (listed.size() == Explanation::parts_listed_max) break;
    listed.push_back(part_json(part));
  }
  out["parts"] = std::move(listed);
  out["part_count"] = explanation.parts.size();
  const RequestForecast request = forecast_request(explanation);
  out["request"] = {{"action", request.action},
                    {"reason", request.reason},
                    {"message", "a request " + request.message}};
  out["plan"] = ExplainJson::array();
  for (const ReadStep& step : explanation.lookup_obstacle ? ReadSteps() : plan_of(explanation)) {
    out["plan"].push_back({{"source", code_of(step.source)},
                           {"reason", code_of(step.reason)},
                           {"proof", code_of(step.proof)},
                           {"message", words_for(step)}});
  }
  out["notes"] = explanation.notes;
  out["last_problem"] = nullptr;
  if (const auto& problem = explanation.last_problem) {
    out["last_problem"] = {{"time", problem->time},
                           {"type", problem->is_fallback ? "fallback" : "download_failed"},
                           {"message", problem->message}};
  }
  return dump_json(out) + "\n";
}

}  // namespace waggle::node
