// Reads the file that `objects.access_keys_file` names.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <variant>

namespace waggle::mirror::s3 {

/// Secret keys by access key.
using AccessKeys = std::map<std::string, std::string, std::less<>>;

/// Accepts lines of the form `ACCESS_KEY:SECRET`, `ACCESS_KEY SECRET` or `ACCESS_KEY=SECRET`, and
/// the format of ~/.aws/credentials, of which every profile counts. Comments begin with # or ;.
/// @param text  the file's bytes, in any form that decode_user_text() reads
/// @return      the keys, perhaps none; or "line 3: ...", which never quotes the file
[[nodiscard]] std::variant<AccessKeys, std::string> parse_access_keys(std::string_view text);

}  // namespace waggle::mirror::s3
