// A variable's text is YAML only where the key takes a list or a map; elsewhere it is the value.
#include "config/environment.hpp"

#include "base/endpoint.hpp"
#include "base/host_list.hpp"
#include "base/text.hpp"
#include "config/config_reader.hpp"
#include "config/yaml_document.hpp"

#include <algorithm>
#include <cctype>
#include <memory>
#include <string_view>
#include <vector>

namespace waggle::node {
namespace {

std::string variable_name(const std::string& key) {
  std::string name = "WAGGLE_" + key;
  for (char& c : name)
    c = c == '.' ? '_' : static_cast<char>(std::toupper(static_cast<unsigned char>(c)));
  return name;
}

/// The keys, and the groups of keys below a section, by the name of their variable.
std::map<std::string, std::string> keys_by_variable(const KeyTable& table) {
  std::map<std::string, std::string> keys;
  for (const auto& [key, spec] : table.keys) {
    if (KeyTable::is_in_entry(key)) continue;
    const std::string group = key.substr(0, key.find('.', key.find('.') + 1));
    keys[variable_name(key)] = key;
    keys[variable_name(group)] = group;
  }
  return keys;
}

/// The kubelet sets X_SERVICE_HOST, X_SERVICE_PORT, X_SERVICE_PORT_<name>, X_PORT=tcp://... and
/// X_PORT_<number>_<protocol>, the last also with _PROTO, _PORT and _ADDR.
bool is_service_link(const std::string& name, const std::string& value) {
  if (name.ends_with("_SERVICE_HOST") || (name + "_").find("_SERVICE_PORT_") != std::string::npos)
    return true;
  if (name.ends_with("_PORT") && value.find("://") != std::string::npos) return true;
  for (auto at = name.find("_PORT_"); at != std::string::npos; at = name.find("_PORT_", at + 1)) {
    const auto end = name.find_first_not_of("0123456789", at + 6);
    if (end == at + 6 || end == std::string::npos) continue;
    for (const char* protocol : {"_TCP", "_UDP", "_SCTP"}) {
      if (std::string_view(name).substr(end).starts_with(protocol)) return true;
    }
  }
  return false;
}

YamlNode scalar_node(std::string_view text) {
  return {YamlNode::Kind::scalar, 1, std::string(text), {}};
}

/// "[::1]:7947" looks like the start of a YAML list.
bool starts_with_ipv6_address(std::string_view text) {
  if (!text.starts_with('[')) return false;
  const std::string_view inside = text.substr(1, text.find(']') - 1);
  const std::string_view address = inside.substr(0, inside.find('/'));
  return address.find(':') != std::string_view::npos &&
         inside.find(',') == std::string_view::npos &&
         (inside.size() + 2 < text.size() || inside == address) &&
         Endpoint::parse_address(address, 0).has_value();
}

YamlNode comma_separated(std::string_view text) {
  YamlNode list{YamlNode::Kind::list, 1, {}, {}};
  while (!text.empty()) {
    const std::string_view item = split_outside_brackets(text, ",").front();
    text.remove_prefix(std::min(item.size() + 1, text.size()));
    list.entries.push_back({{}, 1, std::make_shared<YamlNode>(scalar_node(item))});
  }
  return list;
}

void read_variable(const std::string& name, const std::string& key, const std::string& value,
                   KeyTable& table, ConfigResult& result) {
  using Shape = KeySpec::Shape;
  const std::string place = "env " + name;
  ConfigReader reader(table, result, place, false);
  const auto spec = table.keys.find(key);
  const Shape shape = spec == table.keys.end() ? Shape::map : spec->second.shape;
  if (shape == Shape::scalar || shape == Shape::text) return reader.read(key, scalar_node(value));
  const std::string_view text = unwrapped(value);
  // Block style needs the indentation of its first line.
  const YamlDocument document =
      read_yaml(text.find('\n') == std::string_view::npos ? text : std::string_view(value));
  const bool is_yaml_list = (document.root.kind == YamlNode::Kind::list || text.starts_with('[')) &&
                            !starts_with_ipv6_address(text);
  if (shape == Shape::list && !is_yaml_list) return reader.read(key, comma_separated(text));
  if (document.error) {
    result.errors.push_back({place, key, document.error->message});
    return;
  }
  if (document.ignored) result.warnings.push_back({place, key, "text after the value is ignored"});
  reader.read(key, document.root);
}

}  // namespace

void read_environment(const std::map<std::string, std::string>& variables, KeyTable& table,
                      ConfigResult& result) {
  const std::map<std::string, std::string> keys = keys_by_variable(table);
  std::vector<std::string> known;
  for (const auto& [name, key] : keys) known.push_back(name);
  for (const auto& [name, value] : variables) {
    if (const auto found = keys.find(name); found != keys.end()) {
      read_variable(name, found->second, value, table, result);
      continue;
    }
    if (!folded(name).starts_with("waggle") || name == "WAGGLE_API") continue;
    const auto near = closest(name, known);
    if (is_service_link(name, value) || (!near && !name.starts_with("WAGGLE_"))) continue;
    const std::string advice = near ? "; did you mean '" + *near + "'?" : "";
    result.warnings.push_back({"env " + name, {}, "unknown variable, ignored" + advice});
  }
}

}  // namespace waggle::node
