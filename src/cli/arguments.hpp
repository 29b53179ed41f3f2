// Names, digests and addresses on the command line, in the spellings that users paste.
#pragma once

#include "base/digest.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace waggle::cli {

/// The argument in quotes for a message: bytes outside printable ASCII as \xNN, a URL's user and
/// password hidden, and a long one cut.
[[nodiscard]] std::string quote_argument(std::string_view typed);

/// Reads "sha256:HEX" in any letter case, 64 hex digits alone, or the digest of "IMAGE@DIGEST".
[[nodiscard]] std::optional<Digest> parse_digest_argument(std::string_view typed);

/// True where an argument may be an image or a digest, and is meant as a digest.
[[nodiscard]] bool names_blob(std::string_view typed);

/// Reads the URL of one of waggled's listeners. The result has a scheme (by default http://), a
/// lower-case host, and no "/" or "/v2" at its end. nullopt if it is no such URL.
[[nodiscard]] std::optional<std::string> parse_listener_url(std::string_view typed);

/// Reads "reg.test", "https://Reg.Test/v2/" or "reg.test/team" as a prefix of registries.conf.
/// Nothing is validated.
[[nodiscard]] std::string parse_registry_prefix(std::string_view typed);

/// True for an http(s) URL, unless it ends in NAME:TAG or NAME@DIGEST like an image.
[[nodiscard]] bool is_blob_url(std::string_view typed);

}  // namespace waggle::cli
