// Formatting for people.
#include "cli/table.hpp"

#include "base/user_text.hpp"
#include "cli/terminal/terminal_text.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>

namespace waggle::cli {

std::string format_table(const std::vector<std::vector<std::string>>& rows) {
  std::vector<std::size_t> widths;
  for (const auto& row : rows) {
    widths.resize(std::max(widths.size(), row.size()));
    for (std::size_t i = 0; i < row.size(); ++i)
      widths[i] = std::max(widths[i], display_width(printable_text(row[i])));
  }
  std::string out;
  for (const auto& row : rows) {
    std::string line;
    for (std::size_t i = 0; i < row.size(); ++i)
      line += fmt::format("{:<{}}  ", printable_text(row[i]), widths[i]);
    line.erase(line.find_last_not_of(' ') + 1);
    out += line + "\n";
  }
  return out;
}

std::string format_strings(const nlohmann::ordered_json& array, const char* separator) {
  std::string text;
  for (const auto& item : array) text += (text.empty() ? "" : separator) + item.get<std::string>();
  return text;
}

std::string short_version(const std::string& version) {
  return version.empty() ? "-" : version.substr(0, version.find(':') + 1 + 12);
}

std::string format_rate(double bytes_per_second) {
  return format_bytes(static_cast<std::uint64_t>(std::max(0.0, bytes_per_second))) + "/s";
}

}  // namespace waggle::cli
