// A merge patch replaces a whole list, so the resource version guards the other taints.
#include "k8s/own_node.hpp"

#include "base/files/json_text.hpp"
#include "base/text.hpp"
#include "base/user_text.hpp"

#include <nlohmann/json.hpp>

#include <utility>

namespace waggle::k8s {

namespace {

nlohmann::json member_at(const nlohmann::json& document, const char* path) {
  const nlohmann::json::json_pointer pointer(path);
  return document.contains(pointer) ? document.at(pointer) : nlohmann::json();
}

using RuntimeRelease = std::pair<unsigned long long, unsigned long long>;

/// Zeros if the text is none.
RuntimeRelease release_in(std::string_view text) {
  RuntimeRelease release;
  const bool is_valid = mirror::parse_decimal(mirror::take_until(text, '.'), release.first) &&
                        mirror::parse_decimal(mirror::take_until(text, '.'), release.second);
  return is_valid ? release : RuntimeRelease();
}

}  // namespace

std::string runtime_of_node(std::string_view node) {
  return text_in(member_at(parse_json(node), "/status/nodeInfo"), "containerRuntimeVersion");
}

std::string patch_without_taint(std::string_view node, const std::string& key) {
  const nlohmann::json document = parse_json(node);
  const nlohmann::json taints = member_at(document, "/spec/taints");
  nlohmann::json kept = nlohmann::json::array();
  for (const nlohmann::json& taint : taints) {
    if (text_in(taint, "key") != key) kept.push_back(taint);
  }
  if (kept.size() == taints.size()) return {};
  return dump_json(nlohmann::json{
      {"metadata", {{"resourceVersion", member_at(document, "/metadata/resourceVersion")}}},
      {"spec", {{"taints", kept}}}});
}

std::string bypass_cause(std::string_view report, std::string_view runtime) {
  constexpr std::string_view containerd = "containerd://";
  if (!report.empty() && !runtime.empty() && !runtime.starts_with(containerd))
    return "this node runs " + printable_text(runtime) +
           ", and only containerd is configured to use waggle";
  const RuntimeRelease running =
      release_in(runtime.substr(runtime.empty() || report.empty() ? 0 : containerd.size()));
  std::string_view cause;
  while (!report.empty()) {
    std::string_view line = mirror::take_until(report, '\n');
    const std::string subject(mirror::take_until(line, ' '));
    const RuntimeRelease from = release_in(subject);
    if (from == RuntimeRelease()) {
      if (runtime.find("-" + subject) != std::string_view::npos) return printable_text(line);
      continue;
    }
    if (running == RuntimeRelease() && line.empty()) return {};
    if (running == RuntimeRelease() ? cause.empty() : from <= running) cause = line;
  }
  return printable_text(cause);
}

}  // namespace waggle::k8s
