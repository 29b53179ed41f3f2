// Lists the join addresses, members and registries that the doctor probes.
#include "control/doctor/probe_plan.hpp"

#include "control/reports/status_views.hpp"
#include "http/url.hpp"
#include "node/settings/core_config.hpp"

#include <algorithm>

namespace waggle::node {
namespace {

void plan_members(const std::vector<gossip::Member>& members, ProbePlan& plan) {
  std::vector<ProbePlan::Member> silent;
  for (const gossip::Member& member : members) {
    const ops::MemberInfo view = member_view(member);
    const std::string& name = view.name.empty() ? view.id : view.name;
    plan.facts.members.push_back({name, view.state, view.version, member.is_self});
    if (member.endpoints.empty()) continue;
    if (member.is_self) {
      plan.own = member.endpoints;
      plan.facts.own_address = member.endpoints.front().to_string();
    } else if (member.state != gossip::MemberState::left) {
      const bool is_alive = member.state == gossip::MemberState::alive;
      auto& list = is_alive ? plan.members : silent;
      if (list.size() < ProbePlan::members_max)
        list.push_back({member.id, name, member.endpoints, is_alive});
    }
  }
  plan.members.insert(plan.members.end(), silent.begin(), silent.end());
}

/// True if this entry of upstream.registries only sets the trust for a bucket's store or the Hub.
bool is_entry_of_other_server(const Config& config, const std::string& name) {
  const auto is_at_name = [&name](const std::string& endpoint) {
    const auto url = mirror::Url::parse(endpoint);
    return url && url->origin.host_header() == name;
  };
  const auto& entry = config.upstream.registries.at(name);
  if (!entry.endpoint.empty() || !entry.username.empty()) return false;
  return is_at_name(config.huggingface.endpoint) ||
         std::ranges::any_of(config.objects.buckets, [&](const auto& bucket) {
           return is_at_name(bucket.second.endpoint);
         });
}

}  // namespace

ProbePlan plan_probes(const Config& running, const Config& latest,
                      const std::vector<gossip::Member>& members) {
  ProbePlan plan;
  plan.facts.cluster_name = running.cluster.name;
  plan.facts.packet_bytes = running.cluster.packet_bytes;
  for (const JoinHint& hint : join_hints(running)) {
    const bool is_name = hint.kind == JoinHint::Kind::name;
    if (!is_name && hint.kind != JoinHint::Kind::address) continue;
    plan.hints.push_back(
        {hint.text, is_name ? hint.host : hint.endpoint.address_string(), hint.endpoint.port});
  }
  plan_members(members, plan);
  for (const auto& [name, registry] : latest.upstream.registries) {
    if (name == running.mirror.default_registry || !is_entry_of_other_server(latest, name))
      plan.registries.push_back(name);
  }
  if (!latest.upstream.registries.contains(running.mirror.default_registry))
    plan.registries.push_back(running.mirror.default_registry);
  return plan;
}

}  // namespace waggle::node
