// The Kubernetes API of the simulated Pins. It keeps them as JSON, and notes every write.
#pragma once

#include "control/declared/declared_pin.hpp"
#include "control/declared/pin_census.hpp"

#include <nlohmann/json.hpp>

namespace waggle::sim {

class PinApi {
 public:
  /// Creates the Pin, or patches its spec.
  void apply(const std::string& space, const std::string& name, const nlohmann::json& spec);
  void remove(const std::string& space, const std::string& name);
  /// Creates the Node, or patches its labels.
  void label(const std::string& node, const nlohmann::json& labels);

  /// Requests of waggled. A status patch with an outdated resource version changes nothing.
  void patch_status(TimePoint now, const node::PinKey& key, const std::string& patch);
  void patch_node(const std::string& node, const std::string& patch);

  [[nodiscard]] const std::map<std::string, node::DeclaredPin>& pins() const { return read_; }
  [[nodiscard]] const node::DeclaredPin& pin(const std::string& space,
                                             const std::string& name) const;
  [[nodiscard]] k8s::Labels labels_of(const std::string& node) const;
  /// As the reporter's watch gives them.
  [[nodiscard]] const node::PinCensus::Nodes& nodes() const { return plain_nodes_; }
  /// These change with pins(), nodes() and labels_of().
  [[nodiscard]] std::uint64_t pins_version() const { return pins_version_; }
  [[nodiscard]] std::uint64_t nodes_version() const { return nodes_version_; }
  [[nodiscard]] std::uint64_t version_of(const std::string& node) const {
    return node_versions_.at(node);
  }

  /// All requests of waggled that write, also those that fail.
  [[nodiscard]] std::size_t write_count() const { return write_count_; }
  /// The most status writes that one Pin has got within any minute.
  [[nodiscard]] std::size_t writes_a_minute_max() const;

 private:
  void store(nlohmann::json& pin);

  std::map<std::pair<std::string, std::string>, nlohmann::json> pins_;
  std::map<std::string, node::DeclaredPin> read_;
  std::map<std::string, nlohmann::json> nodes_;
  node::PinCensus::Nodes plain_nodes_;
  std::map<std::string, std::uint64_t> node_versions_;
  std::uint64_t pins_version_ = 1;
  std::uint64_t nodes_version_ = 1;
  std::size_t write_count_ = 0;
  std::map<node::PinKey, std::vector<TimePoint>> status_writes_;
};

}  // namespace waggle::sim
