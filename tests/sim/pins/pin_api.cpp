// Patches are RFC 7386 merge patches, as in Kubernetes.
#include "sim/pins/pin_api.hpp"

#include "k8s/json_fields.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace waggle::sim {

void PinApi::store(nlohmann::json& pin) {
  pin["metadata"]["resourceVersion"] = std::to_string(++pins_version_);
  auto [key, read] = node::DeclaredPin::read(pin);
  read_[key] = std::move(read);
}

void PinApi::apply(const std::string& space, const std::string& name, const nlohmann::json& spec) {
  nlohmann::json& pin = pins_[{space, name}];
  if (pin.is_null()) {
    pin["metadata"] = {{"namespace", space},
                       {"name", name},
                       {"uid", std::to_string(pins_version_)},
                       {"creationTimestamp", fmt::format("{:012}", pins_version_)}};
  }
  const nlohmann::json before = pin["spec"];
  pin["spec"].merge_patch(spec);
  if (pin["spec"] == before) return;
  pin["metadata"]["generation"] = k8s::count_in(pin["metadata"], "generation") + 1;
  store(pin);
}

void PinApi::remove(const std::string& space, const std::string& name) {
  const auto found = pins_.extract({space, name});
  if (found.empty()) return;
  read_.erase(node::PinKey::of(found.mapped()).text);
  ++pins_version_;
}

void PinApi::label(const std::string& node, const nlohmann::json& labels) {
  nlohmann::json& object = nodes_[node];
  object.merge_patch({{"metadata", {{"name", node}, {"labels", labels}}}});
  ++node_versions_[node];
  k8s::Labels plain = node::PinCensus::read_node(object).second;
  if (!plain_nodes_.contains(node) || plain_nodes_[node] != plain) ++nodes_version_;
  plain_nodes_[node] = std::move(plain);
}

void PinApi::patch_status(TimePoint now, const node::PinKey& key, const std::string& patch) {
  ++write_count_;
  if (!read_.contains(key.text)) return;
  nlohmann::json& pin = pins_.at({key.namespace_name(), key.name()});
  const nlohmann::json changes = parse_json(patch);
  if (k8s::metadata_in(changes, "resourceVersion") != k8s::metadata_in(pin, "resourceVersion"))
    return;
  pin["status"].merge_patch(changes.at("status"));
  status_writes_[key].push_back(now);
  store(pin);
}

void PinApi::patch_node(const std::string& node, const std::string& patch) {
  ++write_count_;
  label(node, parse_json(patch).at("metadata").at("labels"));
}

const node::DeclaredPin& PinApi::pin(const std::string& space, const std::string& name) const {
  return read_.at(node::PinKey::of(pins_.at({space, name})).text);
}

k8s::Labels PinApi::labels_of(const std::string& node) const {
  return k8s::labels_of(nodes_.at(node));
}

std::size_t PinApi::writes_a_minute_max() const {
  std::ptrdiff_t most = 0;
  for (const auto& [key, times] : status_writes_) {
    for (auto first = times.begin(); first != times.end(); ++first)
      most =
          std::max(most, std::ranges::upper_bound(times, *first + std::chrono::minutes(1)) - first);
  }
  return static_cast<std::size_t>(most);
}

}  // namespace waggle::sim
