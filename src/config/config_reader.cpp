// A section may appear more than once, and its parts add up. Of a repeated key the last one counts.
#include "config/config_reader.hpp"

#include <utility>

namespace waggle::node {
namespace {

std::string child_key(const std::string& parent, std::string_view name) {
  return parent + (parent.empty() ? "" : ".") + std::string(name);
}

bool has_no_value(const YamlNode& node) {
  return node.kind == YamlNode::Kind::null ||
         (node.kind == YamlNode::Kind::scalar && unwrapped(node.text).empty());
}

}  // namespace

ConfigReader::ConfigReader(KeyTable& table, ConfigResult& result, std::string source,
                           bool has_lines)
    : table_(table), result_(result), source_(std::move(source)), has_lines_(has_lines) {
  for (const auto& [key, spec] : table_.keys) {
    for (auto end = key.size(); end != std::string::npos; end = key.rfind('.', end - 1))
      spellings_[folded(key.substr(0, end))] = key.substr(0, end);
  }
}

void ConfigReader::read(const Path& path, int line, const YamlNode& value) {
  const auto found = table_.keys.find(path.key);
  const bool is_group = found == table_.keys.end();
  if (!is_group && found->second.shape != KeySpec::Shape::entries)
    return read_value(path, line, value);
  result_.places[path.shown] = place(line);
  if (has_no_value(value)) return;
  if (value.kind == YamlNode::Kind::map) {
    if (is_group) return read_group(path, value);
    if (path.key + ".NAME" == KeyTable::bucket_fields)
      return read_entries(path.key, value, result_.config.objects.buckets, table_.bucket);
    if (path.key + ".NAME" == KeyTable::grant_fields)
      return read_entries(path.key, value, result_.config.objects.grants, table_.grant);
    return read_entries(path.key, value, result_.config.upstream.registries, table_.registry);
  }
  std::string message = path.key.empty() ? "expected a map of sections" : "expected a map of keys";
  if (path.key == KeyTable::grant_fields) {
    message += ", such as { read: [BUCKET], write: [BUCKET/PREFIX] }";
  } else if (KeyTable::is_in_entry(path.key)) {
    message += ", such as { endpoint: URL }";
  } else if (value.kind == YamlNode::Kind::scalar) {
    message += ": write 'key: value', with a colon and a space";
  }
  result_.errors.push_back(
      {place(value.line), path.key.empty() ? "(document)" : path.shown, std::move(message)});
}

void ConfigReader::read_group(const Path& path, const YamlNode& map) {
  const bool in_entry = KeyTable::is_in_entry(path.key);
  for (const auto& entry : map.entries) {
    if (result_.errors.size() >= errors_max) return;
    // As in Compose files, a top-level x- key holds anchors.
    if (path.key.empty() && entry.key.starts_with("x-")) continue;
    const auto found = spellings_.find(folded(child_key(path.key, unwrapped(entry.key))));
    if (found == spellings_.end() || KeyTable::is_in_entry(found->second) != in_entry) {
      note_unknown(path, entry);
      continue;
    }
    const std::string& key = found->second;
    read({key, path.shown + key.substr(path.key.size())}, entry.line, *entry.value);
  }
}

template <typename Entry>
void ConfigReader::read_entries(const std::string& key, const YamlNode& map,
                                std::map<std::string, Entry>& entries, Entry& scratch) {
  for (const auto& entry : map.entries) {
    if (result_.errors.size() >= errors_max) return;
    const std::string name(unwrapped(entry.key));
    scratch = entries[name];
    read({key + ".NAME", child_key(key, name)}, entry.line, *entry.value);
    entries[name] = scratch;
  }
}

void ConfigReader::read_value(const Path& path, int line, const YamlNode& value) {
  const KeySpec& spec = table_.keys.at(path.key);
  const auto note = [&](std::string message) {
    return ConfigNote{place(line), path.shown, std::move(message)};
  };
  if (spec.shape == KeySpec::Shape::scalar && has_no_value(value)) {
    result_.warnings.push_back(note("has no value and is ignored"));
    return;
  }
  result_.places[path.shown] = place(line);
  if (const int before = std::exchange(lines_[path.shown], line); before != 0) {
    result_.warnings.push_back(
        note("duplicate key: this value replaces the one on line " + std::to_string(before)));
  }
  if (auto wrong = spec.set(value)) result_.errors.push_back(note(*std::move(wrong)));
}

void ConfigReader::note_unknown(const Path& parent, const YamlNode::Entry& entry) {
  // "key:value" without a space is one name, and the value may be a secret.
  const std::string name = entry.key.substr(0, entry.key.find(':')).substr(0, 64);
  std::vector<std::string> siblings;
  std::string elsewhere;
  for (const auto& [spelling, key] : spellings_) {
    const std::string last = key.substr(key.rfind('.') + 1);
    if (key == child_key(parent.key, last)) {
      siblings.push_back(last);
    } else if (folded(last) == folded(name)) {
      elsewhere += (elsewhere.empty() ? "'" : " or '") + key + "'";
    }
  }
  std::string message = "unknown key";
  if (entry.key.find(':') != std::string::npos) {
    message += "; a colon needs a space after it";
  } else if (!elsewhere.empty()) {
    message += "; did you mean " + elsewhere + "? Check the indentation";
  } else if (const auto near = closest(name, siblings)) {
    message += "; did you mean '" + child_key(parent.shown, *near) + "'?";
  } else {
    for (const auto& known : siblings)
      message += (&known == &siblings.front() ? "; valid keys are " : ", ") + known;
  }
  result_.errors.push_back({place(entry.line), child_key(parent.shown, name), std::move(message)});
}

std::string ConfigReader::place(int line) const {
  return has_lines_ ? source_ + ":" + std::to_string(line) : source_;
}

}  // namespace waggle::node
