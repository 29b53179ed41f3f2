// Keys that waggle does not know are kept, so that a copied entry loses nothing.
#include "cli/runtimes/registries_conf.hpp"
#include "base/files/json_document.hpp"
#include "base/text.hpp"

#include <algorithm>

namespace waggle::cli {
namespace {

std::vector<std::string> names_in(const mirror::TomlValue& list) {
  std::vector<std::string> names;
  for (const auto& item : list) {
    if (item.is_string()) names.push_back(mirror::without_final_slashes(item.get<std::string>()));
  }
  return names;
}

RegistryEntry read_entry(const mirror::TomlValue& table) {
  RegistryEntry entry{mirror::without_final_slashes(mirror::toml_string(table, "prefix")),
                      mirror::without_final_slashes(mirror::toml_string(table, "location"))};
  if (entry.prefix.empty()) entry.prefix = entry.location;
  for (const auto& [key, value] : table.items()) {
    const auto name = mirror::to_lower(key);
    if (name != "prefix" && name != "location" && name != "mirror") entry.settings[name] = value;
  }
  for (const auto& mirror : mirror::toml_member(table, "mirror")) {
    mirror::TomlValue copy = mirror::TomlValue::object();
    for (const auto& [key, value] : mirror.items()) copy[mirror::to_lower(key)] = value;
    copy["location"] = mirror::without_final_slashes(mirror::toml_string(copy, "location"));
    entry.mirrors.push_back(std::move(copy));
  }
  return entry;
}

/// Format 1 has lists of insecure and blocked registries instead of tables.
void read_format_1(const mirror::TomlValue& lists, std::map<std::string, RegistryEntry>& entries) {
  for (const auto& [list, key] : {std::pair{"insecure", "insecure"}, {"block", "blocked"}}) {
    for (const auto& name :
         names_in(mirror::toml_member(mirror::toml_member(lists, list), "registries"))) {
      auto& entry = entries[name];
      entry.prefix = entry.location = name;
      entry.settings[key] = true;
    }
  }
}

/// Clients reject a file with a value of the wrong type, and a drop-in must not repeat it.
std::string registries_type_problem(const mirror::TomlDocument& document) {
  using Type = mirror::TomlType;
  std::string problem =
      mirror::toml_type_problem(document.root, document.lines,
                                {{"registry", Type::tables},
                                 {"registries", Type::table},
                                 {"aliases", Type::table},
                                 {"unqualified-search-registries", Type::strings}});
  const auto check = [&problem](const mirror::TomlValue& table, const mirror::TomlLines& lines) {
    if (!problem.empty()) return;
    problem = mirror::toml_type_problem(table, lines,
                                        {{"prefix", Type::string},
                                         {"location", Type::string},
                                         {"insecure", Type::boolean},
                                         {"blocked", Type::boolean},
                                         {"mirror-by-digest-only", Type::boolean},
                                         {"pull-from-mirror", Type::string},
                                         {"mirror", Type::tables}});
  };
  const auto& entries = mirror::toml_member(document.root, "registry");
  for (std::size_t i = 0; problem.empty() && i < entries.size(); ++i) {
    const auto& lines = document.lines.of("registry").members.at(i);
    check(entries[i], lines);
    const auto& mirrors = mirror::toml_member(entries[i], "mirror");
    for (std::size_t j = 0; problem.empty() && j < mirrors.size(); ++j)
      check(mirrors[j], lines.of("mirror").members.at(j));
    if (problem.empty() && read_entry(entries[i]).prefix.empty())
      problem =
          "line " + std::to_string(lines.line) + ": a [[registry]] has neither prefix nor location";
  }
  return problem;
}

bool demands_signature(const mirror::TomlValue& requirements) {
  return std::any_of(requirements.begin(), requirements.end(),
                     [](const mirror::TomlValue& requirement) {
                       const auto type = mirror::toml_string(requirement, "type");
                       return type == "signedBy" || type == "sigstoreSigned";
                     });
}

}  // namespace

std::string RegistryEntry::format() const {
  std::string text = "[[registry]]\n" + mirror::format_toml_line("prefix", prefix) +
                     mirror::format_toml_line("location", location);
  for (const auto& [key, value] : settings.items()) text += mirror::format_toml_line(key, value);
  for (const auto& mirror : mirrors) {
    text += "[[registry.mirror]]\n";
    for (const auto& [key, value] : mirror.items()) text += mirror::format_toml_line(key, value);
  }
  return text;
}

std::string RegistriesConf::add(const std::string& file, std::string_view text) {
  const auto document = mirror::parse_toml(text);
  if (!document.problem.empty()) return document.problem;
  if (auto problem = registries_type_problem(document); !problem.empty()) return problem;
  std::map<std::string, RegistryEntry> added;
  const auto& lists = mirror::toml_member(document.root, "registries");
  read_format_1(lists, added);
  for (const auto& table : mirror::toml_member(document.root, "registry")) {
    auto entry = read_entry(table);
    const auto prefix = entry.prefix;
    added.emplace(prefix, std::move(entry));  // within one file the first of a prefix counts
  }
  for (auto& [prefix, entry] : added) {
    entry.file = file;
    entries_[prefix] = std::move(entry);
  }
  for (const auto* search :
       {&mirror::toml_member(mirror::toml_member(lists, "search"), "registries"),
        &mirror::toml_member(document.root, "unqualified-search-registries")}) {
    if (search->is_array()) search_ = names_in(*search);
  }
  for (const auto& target : names_in(mirror::toml_member(document.root, "aliases")))
    alias_targets_.push_back(target);
  return {};
}

const RegistryEntry* RegistriesConf::find(std::string_view name) const {
  const RegistryEntry* best = nullptr;
  for (const auto& [prefix, entry] : entries_) {
    if (match_prefix(name, prefix) && (best == nullptr || prefix.size() > best->prefix.size()))
      best = &entry;
  }
  return best;
}

RegistryEntry RegistriesConf::entry_for(const std::string& name) const {
  const auto* found = find(name);
  if (found == nullptr) return {name, name};
  RegistryEntry entry = *found;
  const auto rest = name.substr(match_prefix(name, found->prefix).value_or(name.size()));
  entry.prefix = name;
  entry.location = found->location.empty() ? name : found->location + rest;
  for (auto& mirror : entry.mirrors)
    mirror["location"] = mirror::toml_string(mirror, "location") + rest;
  return entry;
}

std::vector<std::string> RegistriesConf::registries() const {
  auto names = search_;
  for (const auto& [prefix, entry] : entries_) {
    if (!prefix.starts_with('*')) names.push_back(host_part(prefix));
  }
  return names;
}

std::vector<std::string> RegistriesConf::mentioned_hosts() const {
  auto names = registries();
  for (const auto& target : alias_targets_) names.push_back(host_part(target));
  for (const auto& [prefix, entry] : entries_) {
    names.push_back(host_part(entry.location));
    for (const auto& mirror : entry.mirrors)
      names.push_back(host_part(mirror::toml_string(mirror, "location")));
  }
  return names;
}

std::optional<std::size_t> match_prefix(std::string_view name, std::string_view prefix) {
  std::size_t begin = 0;
  if (prefix.starts_with("*.")) {
    prefix.remove_prefix(1);
    begin = name.substr(0, name.find('/')).find(prefix);
  }
  if (begin == std::string_view::npos || !name.substr(begin).starts_with(prefix))
    return std::nullopt;
  const auto end = begin + prefix.size();
  if (end < name.size() && name[end] != ':' && name[end] != '/' && name[end] != '@')
    return std::nullopt;
  return end;
}

std::string host_part(std::string_view name) { return std::string(name.substr(0, name.find('/'))); }

bool needs_signatures(std::string_view policy_json, const std::string& prefix) {
  const mirror::TomlValue policy = mirror::parse_json_object(policy_json).root;
  const auto& scopes = mirror::toml_member(mirror::toml_member(policy, "transports"), "docker");
  const mirror::TomlValue* closest = &mirror::toml_member(policy, "default");
  std::size_t closest_rank = 0;
  for (auto it = scopes.begin(); scopes.is_object() && it != scopes.end(); ++it) {
    const std::string& scope = it.key();
    if (scope.starts_with(prefix + "/") && demands_signature(*it)) return true;
    const bool is_wildcard = scope.starts_with("*.");
    const bool covers = scope.empty() || (is_wildcard ? match_prefix(prefix, scope).has_value()
                                                      : (prefix + "/").starts_with(scope + "/"));
    // Any literal scope is more specific than any wildcard.
    const std::size_t rank = 1 + scope.size() + (is_wildcard || scope.empty() ? 0 : prefix.size());
    if (!covers || rank <= closest_rank) continue;
    closest = &*it;
    closest_rank = rank;
  }
  return demands_signature(*closest);
}

}  // namespace waggle::cli
