// Names match without regard to letter case, as host names do; zones and labels match exactly.
#include "control/commands/node_selector.hpp"

#include "base/text.hpp"

#include <fnmatch.h>

#include <algorithm>

namespace waggle::node {
namespace {

/// A comma inside brackets, as in gpu-[1,2], separates no terms.
std::vector<std::string_view> split_terms(std::string_view text) {
  std::vector<std::string_view> terms;
  std::size_t begin = 0;
  for (std::size_t end = 0; end < text.size(); ++end) {
    if (text[end] == '[' && text.find(']', end) != std::string_view::npos)
      end = text.find(']', end);
    if (text[end] != ',') continue;
    terms.push_back(text.substr(begin, end - begin));
    begin = end + 1;
  }
  terms.push_back(text.substr(begin));
  return terms;
}

}  // namespace

std::optional<NodeSelector> NodeSelector::parse(std::string_view text, std::string& problem) {
  constexpr std::string_view zone_prefix = "zone=";
  constexpr std::string_view label_prefix = "label=";
  NodeSelector selector;
  for (const std::string_view part : split_terms(text)) {
    const std::string_view term = mirror::trim_pasted(part);
    const std::size_t key_end = term.find('=', label_prefix.size());
    if (term.starts_with(zone_prefix) && term != zone_prefix) {
      selector.zones_.emplace(term.substr(zone_prefix.size()));
    } else if (term.starts_with(label_prefix) && key_end != std::string_view::npos &&
               key_end > label_prefix.size()) {
      const std::string key(term.substr(label_prefix.size(), key_end - label_prefix.size()));
      selector.labels_[key].emplace(term.substr(key_end + 1));
    } else if (!term.empty() && term.find('=') == std::string_view::npos) {
      selector.names_.emplace(term);
    } else {
      problem = "'" + std::string(term) +
                "' is not a valid node selector; use a name, a glob such as gpu-*, zone=X or "
                "label=KEY=VALUE";
      return std::nullopt;
    }
  }
  return selector;
}

bool NodeSelector::matches_member(std::string_view name, std::string_view zone) const {
  const auto names_it = [&](const std::string& glob) {
    return ::fnmatch(glob.c_str(), std::string(name).c_str(), FNM_CASEFOLD | FNM_NOESCAPE) == 0;
  };
  return (names_.empty() || std::ranges::any_of(names_, names_it)) &&
         (zones_.empty() || zones_.contains(zone));
}

bool NodeSelector::matches_labels(const std::map<std::string, std::string>& labels) const {
  return std::ranges::all_of(labels_, [&](const auto& wanted) {
    const auto label = labels.find(wanted.first);
    return label != labels.end() && wanted.second.contains(label->second);
  });
}

std::string NodeSelector::label_terms() const {
  std::string text;
  for (const auto& [key, values] : labels_) {
    for (const std::string& value : values)
      text.append(text.empty() ? "label=" : ",label=").append(key).append("=").append(value);
  }
  return text;
}

std::vector<std::string> NodeSelector::exact_names() const {
  std::vector<std::string> names;
  for (const std::string& name : names_) {
    if (name.find_first_of("*?[") == std::string::npos) names.push_back(name);
  }
  return names;
}

}  // namespace waggle::node
