// Reads the fields of API objects. One that is missing or has another type is empty.
#pragma once

#include "base/files/json_text.hpp"

#include <nlohmann/json.hpp>

#include <cstdint>
#include <string>
#include <vector>

namespace waggle::k8s {

/// Null if there is no such member.
[[nodiscard]] inline const nlohmann::json& field_in(const nlohmann::json& object,
                                                    const char* name) {
  static const nlohmann::json none;
  const auto found = object.find(name);
  return found == object.end() ? none : *found;
}

[[nodiscard]] inline std::uint64_t count_in(const nlohmann::json& object, const char* name) {
  const nlohmann::json& value = field_in(object, name);
  return value.is_number_integer() && (value.is_number_unsigned() || value >= 0)
             ? value.get<std::uint64_t>()
             : 0;
}

[[nodiscard]] inline std::vector<std::string> texts_in(const nlohmann::json& object,
                                                       const char* name) {
  std::vector<std::string> texts;
  for (const nlohmann::json& item : field_in(object, name)) {
    if (item.is_string()) texts.push_back(item.get<std::string>());
  }
  return texts;
}

[[nodiscard]] inline std::string metadata_in(const nlohmann::json& object, const char* name) {
  return text_in(field_in(object, "metadata"), name);
}

}  // namespace waggle::k8s
