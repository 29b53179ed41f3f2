// JSON from and to text. nlohmann_json's parser and serializer take seconds to compile, so they
// are compiled only here.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include <string>
#include <string_view>

namespace waggle {

/// Deeper documents are refused, because copying a value recurses.
inline constexpr std::size_t json_depth_max = 128;

/// The result is_discarded() if the text is not JSON.
[[nodiscard]] nlohmann::json parse_json(std::string_view text);
/// The same, also if it is deeper than json_depth_max.
[[nodiscard]] nlohmann::ordered_json parse_ordered_json(std::string_view text);

/// Invalid UTF-8 is replaced. @param indent  spaces for each level; -1: all on one line
[[nodiscard]] std::string dump_json(const nlohmann::ordered_json& value, int indent = -1);
[[nodiscard]] std::string dump_json(const nlohmann::json& value);
[[nodiscard]] std::string json_quoted(std::string_view text);

/// The member `name` of a JSON object if it is a string; else empty.
template <typename Json>
[[nodiscard]] std::string text_in(const Json& object, const char* name) {
  const auto found = object.find(name);
  return found != object.end() && found->is_string() ? found->template get<std::string>() : "";
}

}  // namespace waggle
