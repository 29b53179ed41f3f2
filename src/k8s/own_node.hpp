// What waggled reads and changes in the Node that it runs on. A core.
#pragma once

#include <string>
#include <string_view>

namespace waggle::k8s {

/// Such as "containerd://1.7.27"; empty if the Node's JSON has none.
[[nodiscard]] std::string runtime_of_node(std::string_view node);

/// A merge patch that fails if the Node has changed meanwhile; empty if it has no taint with that
/// key.
[[nodiscard]] std::string patch_without_taint(std::string_view node, const std::string& key);

/// Why the runtime does not pull through waggle; empty if it does, or if that depends on an unknown
/// release.
/// @param report  lines of "MAJOR.MINOR CAUSE" in ascending order, each for containerd from that
/// release on. Before them, "NAME CAUSE" is for a distribution's build, such as 2.0.4-k3s2
[[nodiscard]] std::string bypass_cause(std::string_view report, std::string_view runtime);

}  // namespace waggle::k8s
