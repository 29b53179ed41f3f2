// Errors and warnings of the configuration: their places and their text.
#include "base/user_text.hpp"
#include "config/config.hpp"

#include <utility>

namespace waggle::node {
namespace {

/// Replaces the "user:password" before each '@'.
std::string without_passwords(std::string_view text) {
  std::string out;
  for (auto at = text.find('@'); at != std::string_view::npos; at = text.find('@')) {
    at = text.substr(0, text.find(' ', at)).rfind('@');
    const std::string_view before = text.substr(0, at);
    std::size_t from = before.find_last_of(" '") + 1;
    if (const auto scheme = before.find("://", from); scheme != std::string_view::npos)
      from = scheme + 3;
    const bool is_syntax_help = text.substr(at).starts_with("@]");  // "[user:password@]host"
    const bool has_password = !is_syntax_help && before.find(':', from) != std::string_view::npos;
    out += has_password ? std::string(before.substr(0, from)) + "***" : std::string(before);
    out += '@';
    text.remove_prefix(at + 1);
  }
  return out + std::string(text);
}

}  // namespace

std::string ConfigNote::to_string() const {
  const std::string text =
      (place.empty() ? "" : place + ": ") + (key.empty() ? "" : key + ": ") + message;
  return printable_text(valid_utf8(without_passwords(text)));
}

std::string ConfigResult::place_of(const std::string& key) const {
  const auto found = places.find(key);
  return found == places.end() ? "default" : found->second;
}

std::vector<ConfigNote> ConfigResult::all_warnings() const {
  std::vector<ConfigNote> all = warnings;
  all.insert(all.end(), file_warnings.begin(), file_warnings.end());
  return all;
}

void ConfigResult::fail(const std::string& key, std::string message) {
  errors.push_back({place_of(key), key, std::move(message)});
}

void ConfigResult::warn(const std::string& key, std::string message) {
  warnings.push_back({place_of(key), key, std::move(message)});
}

std::string bucket_key(const std::string& name, const std::string& field) {
  return "objects.buckets." + name + (field.empty() ? "" : "." + field);
}

std::string grant_key(const std::string& name, const std::string& field) {
  return "objects.grants." + name + (field.empty() ? "" : "." + field);
}

std::string registry_key(const std::string& name, const std::string& field) {
  return "upstream.registries." + name + (field.empty() ? "" : "." + field);
}

}  // namespace waggle::node
