// What kind of terminal a descriptor is, and printing that does not collide with a progress
// display.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include <cstddef>
#include <string>
#include <string_view>

namespace waggle::cli {

struct TerminalTraits {
  bool can_redraw = false;   ///< a terminal, and TERM is not "dumb"
  bool has_color = false;    ///< also, NO_COLOR is unset or empty
  bool has_unicode = false;  ///< also, the locale is UTF-8
  std::size_t columns = 80;
  std::size_t rows = 24;
};

[[nodiscard]] TerminalTraits terminal_traits(int descriptor);

/// Prints "waggle: MESSAGE" on standard error, with control characters escaped, above the progress
/// display if one is drawn. Safe from any thread.
void print_error(std::string_view message);
/// Prints json_text(value) and a line feed on standard output.
void print_json(const nlohmann::ordered_json& value, int indent = 2);
/// Prints a line on standard output: exactly for a script, and escaped on a terminal.
void print_path(std::string_view path);
/// Replaces what the last call drew on standard error. @param lines  without a final line feed;
/// each must fit the terminal. Empty: only erases.
void redraw_progress(const std::string& lines);

/// Writes to standard output without buffering. False if the reader has gone; throws
/// std::system_error for other failures. @pre SIGPIPE is ignored
[[nodiscard]] bool write_output(std::string_view text);
/// Waits, but returns true at once if the reader of standard output has gone.
[[nodiscard]] bool is_output_closed(int wait_milliseconds = 0);

}  // namespace waggle::cli
