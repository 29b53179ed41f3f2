// The resource Pin, as the API has it. A core. Its fields: docs/guide/pins.md.
#pragma once

#include "base/time.hpp"
#include "control/declared/pin_record.hpp"
#include "control/declared/pin_status.hpp"

#include <chrono>
#include <utility>

namespace waggle::node {

struct PinSpec {
  static constexpr Duration refresh_min = std::chrono::seconds(10);

  PinContent content;
  PinPlacement placement{};
  std::uint64_t copies = 0;  ///< 0: all selected nodes
  Duration refresh{};        ///< 0: never
  std::uint64_t min_ready = 100;
  bool is_min_ready_percent = true;
  std::string problem{};  ///< why the spec is invalid
  bool operator==(const PinSpec&) const = default;

  /// So many of the desired nodes make the Pin ready.
  [[nodiscard]] std::uint64_t needed_of(std::uint64_t desired_count) const;
};

struct DeclaredPin {
  static constexpr const char* collection_path = "/apis/waggle.dev/v1alpha1/pins";

  PinKey key;
  std::string created;
  std::string resource_version;
  std::uint64_t generation = 0;
  PinSpec spec;
  PinStatus status;
  bool operator==(const DeclaredPin&) const = default;

  /// For k8s::ObjectMap.
  [[nodiscard]] static std::pair<std::string, DeclaredPin> read(const nlohmann::json& pin);
};

}  // namespace waggle::node
