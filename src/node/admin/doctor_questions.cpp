// Lists the hints, members and registries that the doctor has to probe.
#include "node/admin/doctor_questions.hpp"

#include "node/admin/status_views.hpp"
#include "node/config/core_config.hpp"

#include <utility>

namespace waggle::node {

DoctorQuestions doctor_questions(const ConfigResult& config,
                                 const std::vector<gossip::Member>& members) {
  const Config& settings = config.config;
  DoctorQuestions questions;
  questions.facts.packet_bytes = settings.cluster.packet_bytes;
  questions.facts.data_dir = settings.node.data_dir;
  for (const JoinHint& hint : join_hints(settings)) {
    const bool is_name = hint.kind == JoinHint::Kind::name;
    if (!is_name && hint.kind != JoinHint::Kind::address) continue;
    questions.hints.push_back({hint.text, is_name ? hint.host : hint.endpoint.address_string(),
                               std::to_string(hint.endpoint.port)});
  }
  for (const gossip::Member& member : members) {
    const ops::MemberInfo view = member_view(member);
    ops::DoctorFacts::Member fact;
    fact.name = view.name.empty() ? view.id : view.name;
    fact.state = view.state;
    fact.version = view.version;
    fact.is_self = member.is_self;
    if (!view.addresses.empty()) fact.address = view.addresses.front();
    if (member.is_self) {
      questions.own = member.endpoints;
    } else if (!member.endpoints.empty()) {
      questions.members[fact.name] = member.endpoints.front();
    }
    questions.facts.members.push_back(std::move(fact));
  }
  for (const auto& [name, registry] : settings.upstream.registries)
    questions.registries.push_back(name);
  if (!settings.upstream.registries.contains(settings.mirror.default_registry))
    questions.registries.push_back(settings.mirror.default_registry);
  return questions;
}

}  // namespace waggle::node
