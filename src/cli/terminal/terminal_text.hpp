// Makes text from waggled or a server safe to print, and fits it into a terminal's columns.
#pragma once

#include <nlohmann/json.hpp>

#include <cstddef>
#include <string>
#include <string_view>

namespace waggle::cli {

/// As printable_text(), but keeps line feeds.
[[nodiscard]] std::string printable_lines(std::string_view text);
/// Applies printable_text() to every string and key.
void make_printable(nlohmann::ordered_json& value);

/// JSON text with all control characters as \uNNNN. @param indent  -1: one line
[[nodiscard]] std::string json_text(const nlohmann::ordered_json& value, int indent = 2);

/// The columns that printable text takes; East Asian characters take two.
[[nodiscard]] std::size_t display_width(std::string_view text);
/// The longest prefix that fits.
[[nodiscard]] std::string cut_to_width(std::string_view text, std::size_t columns);
/// Replaces the middle with "..." if the text does not fit.
[[nodiscard]] std::string shorten_to_width(std::string_view text, std::size_t columns);

}  // namespace waggle::cli
