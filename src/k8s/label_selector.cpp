// An entry of matchLabels is the requirement `In` with one value.
#include "k8s/label_selector.hpp"

#include "k8s/json_fields.hpp"

#include <algorithm>
#include <array>

namespace waggle::k8s {
namespace {

using Operator = LabelSelector::Requirement::Operator;
constexpr std::array<std::string_view, 4> operator_names{"In", "NotIn", "Exists", "DoesNotExist"};

Labels labels_in(const nlohmann::json& object) {
  Labels labels;
  if (!object.is_object()) return labels;
  for (const auto& item : object.items()) {
    if (item.value().is_string()) labels[item.key()] = item.value().get<std::string>();
  }
  return labels;
}

}  // namespace

Labels labels_of(const nlohmann::json& object) {
  return labels_in(field_in(field_in(object, "metadata"), "labels"));
}

std::optional<LabelSelector> LabelSelector::parse(const nlohmann::json& selector,
                                                  std::string& problem) {
  LabelSelector parsed;
  for (const auto& [key, value] : labels_in(field_in(selector, "matchLabels")))
    parsed.requirements.push_back({key, Operator::in, {value}});
  for (const nlohmann::json& expression : field_in(selector, "matchExpressions")) {
    const auto* name = std::ranges::find(operator_names, text_in(expression, "operator"));
    const auto test = static_cast<Operator>(name - operator_names.begin());
    const std::vector<std::string> values = texts_in(expression, "values");
    if (name == operator_names.end() || values.empty() != (test >= Operator::exists)) {
      problem =
          "an expression needs the operator In or NotIn with values, or Exists or DoesNotExist "
          "without";
      return std::nullopt;
    }
    parsed.requirements.push_back(
        {text_in(expression, "key"), test, {values.begin(), values.end()}});
  }
  return parsed;
}

nlohmann::json LabelSelector::to_json() const {
  nlohmann::json expressions = nlohmann::json::array();
  for (const auto& [key, test, values] : requirements) {
    expressions.push_back({{"key", key},
                           {"operator", operator_names.at(static_cast<std::size_t>(test))},
                           {"values", values}});
  }
  return {{"matchExpressions", expressions}};
}

bool LabelSelector::matches(const Labels& labels) const {
  return std::ranges::all_of(requirements, [&labels](const Requirement& wanted) {
    const auto label = labels.find(wanted.key);
    const bool is_found =
        label != labels.end() && (wanted.values.empty() || wanted.values.contains(label->second));
    return is_found == (wanted.test == Operator::in || wanted.test == Operator::exists);
  });
}

}  // namespace waggle::k8s
