// The API checks the types of the fields. What it cannot check makes the Pin invalid here.
#include "control/declared/declared_pin.hpp"

#include "base/text.hpp"
#include "config/config_value.hpp"
#include "k8s/json_fields.hpp"
#include "naming/content_name.hpp"
#include "node/names/name_records.hpp"

#include <algorithm>

namespace waggle::node {
namespace {

/// Each of these returns the problem, or nothing.
std::string read_pin_content(const nlohmann::json& spec, PinContent& content) {
  const std::string typed = text_in(spec, "source");
  const mirror::ContentName name = mirror::read_content_name(typed);
  if (const auto* problem = std::get_if<std::string>(&name)) return "spec.source: " + *problem;
  if (std::holds_alternative<Digest>(name))
    return "spec.source: write REGISTRY/REPOSITORY@ before the digest";
  content = {mirror::shown_name(name), "", k8s::texts_in(spec, "include"),
             k8s::texts_in(spec, "exclude"), text_in(spec, "secretName")};
  const auto* objects = std::get_if<mirror::ObjectReference>(&name);
  const bool is_url = objects != nullptr && objects->is_url();
  if (is_url && content.source != typed) content.withheld = PinContent::hash_of(typed);
  if ((is_url || std::holds_alternative<mirror::ImageName>(name)) &&
      !(content.include.empty() && content.exclude.empty()))
    return "spec.include and spec.exclude do not apply to an image or a URL";
  const bool is_plain_name = std::ranges::all_of(content.secret_name, [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '-' || c == '.';
  });
  return is_plain_name ? "" : "spec.secretName: name a Secret in the Pin's own namespace";
}

std::string read_pin_placement(const nlohmann::json& spec, const PinKey& key,
                               PinPlacement& placement) {
  constexpr std::size_t label_name_bytes_max = 63;
  std::string problem;
  auto selector = k8s::LabelSelector::parse(k8s::field_in(spec, "nodeSelector"), problem);
  if (!selector) return "spec.nodeSelector: " + problem;
  placement = {.selector = *std::move(selector),
               .labels_nodes = k8s::field_in(spec, "labelNodes") == true};
  // Such Pins could take each other off a node for ever.
  if (std::ranges::any_of(placement.selector.requirements,
                          [](const auto& requirement) { return is_pin_label(requirement.key); }))
    return "spec.nodeSelector: it cannot use the label of a Pin; repeat that Pin's selector";
  if (placement.labels_nodes && key.name().size() > label_name_bytes_max)
    return "spec.labelNodes needs a Pin whose name has at most 63 characters";
  return {};
}

std::string read_pin_refresh(const std::string& typed, Duration& refresh) {
  if (typed.empty()) return {};
  const auto parsed = parse_duration(typed);
  if (!parsed) return "spec.refresh " + parsed.error().reason;
  refresh = *parsed;
  return refresh == Duration::zero() || refresh >= PinSpec::refresh_min
             ? ""
             : "spec.refresh must be at least 10s";
}

std::string read_min_ready(const nlohmann::json& fields, PinSpec& spec) {
  const nlohmann::json& value = k8s::field_in(fields, "minReady");
  if (value.is_null()) return {};
  std::string text = value.is_string() ? value.get<std::string>() : dump_json(value);
  spec.is_min_ready_percent = text.ends_with('%');
  if (spec.is_min_ready_percent) text.pop_back();
  unsigned long long count = 0;
  if (!mirror::parse_decimal(text, count) || (spec.is_min_ready_percent && count > 100))
    return "spec.minReady must be a number of nodes, or a share such as 95%";
  spec.min_ready = count;
  return {};
}

std::string pin_size_problem(const PinKey& key, const PinSpec& spec) {
  constexpr std::size_t resolved_bytes_max = 256;  // the version, the size and the times
  const std::size_t bytes = PinRecord{key, spec.content, spec.placement}.encode().size();
  if (spec.copies > PinPlacement::copies_max)
    return "spec.copies has the limit of 100; select more nodes by a label instead";
  constexpr std::size_t holder_bytes_max = 21;
  const std::size_t holder_count =
      spec.copies == 0 ? 0 : spec.copies + PinPlacement::spare_holders_max;
  return bytes + resolved_bytes_max + holder_count * holder_bytes_max <=
                 NameRecords::value_bytes_max
             ? ""
             : "the spec has the limit of 7 KiB, or 5 KiB with many copies; use fewer patterns, "
               "and label the nodes instead "
               "of listing them";
}

}  // namespace

std::uint64_t PinSpec::needed_of(std::uint64_t desired_count) const {
  return is_min_ready_percent ? (desired_count * min_ready + 99) / 100
                              : std::min(min_ready, desired_count);
}

std::pair<std::string, DeclaredPin> DeclaredPin::read(const nlohmann::json& pin) {
  const PinKey key = PinKey::of(pin);
  const nlohmann::json& fields = k8s::field_in(pin, "spec");
  PinSpec spec;
  spec.copies = k8s::count_in(fields, "copies");
  std::string problem = read_pin_content(fields, spec.content);
  if (problem.empty()) problem = read_pin_placement(fields, key, spec.placement);
  if (problem.empty()) problem = read_pin_refresh(text_in(fields, "refresh"), spec.refresh);
  if (problem.empty()) problem = read_min_ready(fields, spec);
  if (problem.empty()) problem = pin_size_problem(key, spec);
  std::optional<PinProblem> shown;
  note_pin_problem(shown, {.message = std::move(problem)});
  spec.problem = shown.value_or(PinProblem()).message;
  return {
      key.text,
      {key, k8s::metadata_in(pin, "creationTimestamp"), k8s::metadata_in(pin, "resourceVersion"),
       k8s::count_in(k8s::field_in(pin, "metadata"), "generation"), std::move(spec),
       PinStatus::parse(k8s::field_in(pin, "status"))}};
}

}  // namespace waggle::node
