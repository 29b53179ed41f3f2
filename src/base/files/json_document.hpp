// JSON files of other programs, with errors that a person can act on. nlohmann_json parses; no
// message quotes the file, which may hold secrets.
#pragma once

#include <nlohmann/json.hpp>

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>
#include "base/files/json_text.hpp"

namespace waggle::mirror {

struct JsonDocument {
  nlohmann::json root = nlohmann::json::object();  ///< always an object
  std::string problem;  ///< not empty: "line 3, column 7: ..."; `root` is empty then
};
/// Parses a file whose top level is an object, in any encoding that decode_user_text reads. As in
/// Go, two top-level objects of one name are merged; of other duplicates the last counts.
[[nodiscard]] JsonDocument parse_json_object(std::string_view bytes);

/// The line, from 1, of the member with this path of keys; 0 if there is none. Cost O(size).
[[nodiscard]] std::size_t json_line_of(std::string_view bytes,
                                       const std::vector<std::string>& path);

}  // namespace waggle::mirror
