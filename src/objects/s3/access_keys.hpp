// Reads the file that `objects.access_keys_file` names.
#pragma once

#include "base/files/secret_text.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace waggle::mirror::s3 {

/// Secret keys by access key.
using AccessKeys = std::map<std::string, std::string, std::less<>>;

/// Each message begins with "line 3: ", and never quotes the file.
struct ParsedAccessKeys {
  AccessKeys keys;                    ///< of the lines without a problem
  std::vector<std::string> problems;  ///< lines that are not used
  std::vector<std::string> doubts;    ///< lines that are used, but perhaps not as they were meant
};

/// Accepts lines of the form `ACCESS_KEY:SECRET`, `ACCESS_KEY SECRET` or `ACCESS_KEY=SECRET`, and
/// pairs of named values as in ~/.aws/credentials or a shell script, of which every one counts.
/// @param text    the file's bytes
/// @param in_use  a file with problems may be any text, so its lines without a colon count only if
///                they are among these
[[nodiscard]] ParsedAccessKeys parse_access_keys(std::string_view text,
                                                 const AccessKeys& in_use = {});

enum class KeyPart : std::uint8_t { none, access_key, secret };
/// What the line's name calls its value, as in AWS_ACCESS_KEY_ID, secretKey or MINIO_ROOT_USER.
[[nodiscard]] KeyPart named_key_part(const SecretLine& line);

/// True for s3fs's BUCKET:ACCESS_KEY:SECRET. A secret may have a colon too, so the second part must
/// look like an access key of AWS.
[[nodiscard]] bool is_s3fs_line(const SecretLine& line);
/// A message if the line's secret may hold more than a secret; else empty.
[[nodiscard]] std::string doubt_about_pair(const SecretLine& line);

}  // namespace waggle::mirror::s3
