// YAML text as a tree with line numbers, with aliases and merge keys resolved. This is the only
// user of yaml-cpp; its exceptions end here.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace waggle::node {

/// What aliases may add to a document, so that a small file cannot stand for a huge one.
inline constexpr std::size_t yaml_alias_bytes_max = std::size_t{4} << 20U;

struct YamlNode {
  enum class Kind : std::uint8_t { null, scalar, list, map };
  struct Entry {
    std::string key;  ///< empty in a list
    int line = 0;
    std::shared_ptr<const YamlNode> value;
  };
  Kind kind = Kind::null;
  int line = 0;      ///< from 1
  std::string text;  ///< of a scalar
  /// Of a list or map, in the order of the text. A repeated key appears each time.
  std::vector<Entry> entries;
};

struct YamlProblem {
  int line = 0;
  std::string key;  ///< the key on that line, or "(document)"
  std::string message;
};

struct YamlDocument {
  YamlNode root;                     ///< the first document that is not empty
  std::optional<YamlProblem> error;  ///< why there is no root
  std::optional<YamlProblem>
      ignored;  ///< content that gives no keys: a second document, an open quote
  /// To a plain YAML reader the text is empty: its first document is, or it is one long comment
  /// because its lines end in CR.
  bool looks_empty = false;
};

/// @param bytes  in any encoding and with any line ends that decode_user_text() knows
[[nodiscard]] YamlDocument read_yaml(std::string_view bytes);

}  // namespace waggle::node
