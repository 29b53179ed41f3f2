// Plain text tables and numbers for people.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include <string>
#include <vector>

namespace waggle::cli {

/// Columns padded to their widest cell, two spaces apart; the first row is the heading. Control
/// characters in cells are escaped.
[[nodiscard]] std::string format_table(const std::vector<std::vector<std::string>>& rows);
/// The strings of a JSON array, with `separator` between them.
[[nodiscard]] std::string format_strings(const nlohmann::ordered_json& array,
                                         const char* separator = ", ");
/// The first 12 digits of a commit or a digest; "-" for none.
[[nodiscard]] std::string short_version(const std::string& version);
/// "1.5 MiB/s".
[[nodiscard]] std::string format_rate(double bytes_per_second);

}  // namespace waggle::cli
