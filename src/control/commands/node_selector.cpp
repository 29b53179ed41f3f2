// Names match without regard to letter case, as host names do; zones and labels match exactly.
#include "control/commands/node_selector.hpp"

#include "base/host_list.hpp"
#include "base/text.hpp"

#include <fnmatch.h>

#include <algorithm>

namespace waggle::node {
namespace {

/// True if a bracket lists or spans numbers of several digits, which no glob can mean.
bool is_host_list(std::string_view term) {
  const auto are_digits = [](char a, char b) {
    return a >= '0' && a <= '9' && b >= '0' && b <= '9';
  };
  for (mirror::take_until(term, '['); !term.empty(); mirror::take_until(term, '[')) {
    const std::string_view inner = mirror::take_until(term, ']');
    if (inner.find_first_of(",-") != std::string_view::npos &&
        std::ranges::adjacent_find(inner, are_digits) != inner.end())
      return true;
  }
  return false;
}

}  // namespace

std::optional<NodeSelector> NodeSelector::parse(std::string_view text, std::string& problem) {
  constexpr std::string_view zone_prefix = "zone=";
  constexpr std::string_view label_prefix = "label=";
  NodeSelector selector;
  for (const std::string_view part : split_outside_brackets(text, ",")) {
    const std::string_view term = mirror::trim_pasted(part);
    const std::size_t key_end = term.find('=', label_prefix.size());
    if (term.starts_with(zone_prefix) && term != zone_prefix) {
      selector.zones_.emplace(term.substr(zone_prefix.size()));
    } else if (term.starts_with(label_prefix) && key_end != std::string_view::npos &&
               key_end > label_prefix.size()) {
      const std::string key(term.substr(label_prefix.size(), key_end - label_prefix.size()));
      selector.labels_[key].emplace(term.substr(key_end + 1));
    } else if (!term.empty() && term.find('=') == std::string_view::npos) {
      const std::string fault = selector.add_name(term);
      if (fault.empty()) continue;
      problem = ("'" + std::string(term) + "' ").append(fault);
      return std::nullopt;
    } else {
      problem = "'" + std::string(term) +
                "' is not a valid node selector; use a name, a glob such as gpu-*, zone=X or "
                "label=KEY=VALUE";
      return std::nullopt;
    }
  }
  return selector;
}

std::string NodeSelector::add_name(std::string_view term) {
  std::string problem;
  const std::vector<std::string> hosts = expand_host_list(term, problem);
  if (is_host_list(term)) {
    names_.insert(hosts.begin(), hosts.end());
  } else {
    names_.emplace(term);
    if (hosts.empty() && problem.find("limit") != std::string::npos) problem.clear();
    if (!hosts.empty() && hosts.front() != term &&
        hosts.front().find_first_of("*?[") == std::string::npos)
      ambiguous_.emplace(term, hosts);
  }
  return names_.size() > host_list_names_max ? "exceeds the limit of 16384 names" : problem;
}

std::string NodeSelector::warning(const std::vector<std::string>& members) const {
  std::set<std::string> live;
  for (const std::string& name : members) live.insert(mirror::to_lower(name));
  for (const auto& [glob, hosts] : ambiguous_) {
    for (const std::string& host : hosts) {
      const bool matches = ::fnmatch(glob.c_str(), host.c_str(), FNM_NOESCAPE) == 0;
      if (matches == live.contains(mirror::to_lower(host))) continue;
      if (matches) return ("'" + glob + "' includes ").append(host) + ", which is no live member";
      return ("'" + glob +
              "' is read as a glob, with one digit for each bracket; Slurm would mean ")
          .append(host);
    }
  }
  return {};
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
