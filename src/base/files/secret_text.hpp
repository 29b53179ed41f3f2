// Files with secrets as people write them: with comments, with quotes, or as shell variables.
// docs/reference/credentials.md lists the forms. No message quotes the file.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace waggle::mirror {

/// A line that is neither empty nor a comment. All texts are without quotes and a final comment.
struct SecretLine {
  std::size_t number = 0;
  std::string text;   ///< all of it, without `export`
  std::string name;   ///< before the first colon, equals sign or blank
  std::string value;  ///< after it
  /// '=' for NAME=VALUE and YAML's NAME: VALUE, ':' for a colon without a blank, else ' '.
  char separator = ' ';

  /// "line 3: " and the message.
  [[nodiscard]] std::string note(std::string_view message) const;
  /// The name in lower case, without '_', '-' and '.'.
  [[nodiscard]] std::string folded_name() const;
  /// True for an assignment to a name such as S3_REGION.
  [[nodiscard]] bool sets_variable() const;
};

/// @param bytes  in any form that decode_user_text() reads
[[nodiscard]] std::vector<SecretLine> secret_lines(std::string_view bytes);

struct ParsedToken {
  std::string token;    ///< empty after a problem, and for a file without a line
  std::string problem;  ///< "line 3: ..."
};
/// Reads the one token of a file: alone, after "Bearer", or as a variable such as HF_TOKEN.
[[nodiscard]] ParsedToken parse_token(std::string_view bytes);

/// Any text may be a password, so nothing is removed from one. Returns what part of it the user may
/// not have meant, such as "the user name and the colon"; or nothing.
[[nodiscard]] std::string_view doubtful_password_part(std::string_view password,
                                                      std::string_view username);

}  // namespace waggle::mirror
