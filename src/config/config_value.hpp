// Scalars of the configuration as people write them: sizes, rates, durations, counts, booleans.
// docs/reference/configuration-syntax.md lists the forms.
#pragma once

#include "base/text.hpp"
#include "base/time.hpp"

#include <boost/system/result.hpp>

#include <cstdint>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

namespace waggle::node {

/// Why a value is refused, as the rest of a sentence that begins with the value.
struct Refusal {
  Refusal() = default;  // no aggregate, so that a string converts to Parsed<std::string>
  std::string reason;
};
[[nodiscard]] Refusal refuse(std::string reason);
/// Boost.System calls this when the value of a refusal is read, which is a bug in the caller.
[[noreturn]] inline void throw_exception_from_error(const Refusal& refusal,
                                                    const boost::source_location& /*where*/) {
  throw std::logic_error(refusal.reason);
}
template <typename Value>
using Parsed = boost::system::result<Value, Refusal>;

/// Bytes, or a share of a file system.
struct SizeOrPercent {
  std::uint64_t bytes = 0;
  double percent = 0;  ///< used when is_percent
  bool is_percent = false;
  bool operator==(const SizeOrPercent&) const = default;
  /// @param whole  size of the file system in bytes
  [[nodiscard]] std::uint64_t resolve(std::uint64_t whole) const;
};

/// "1024", "1e9", "1_000", "10Gi", "1.5 GiB", "10G", "10gb". Units with an "i" are powers of 1024,
/// the others of 1000. A fraction of a byte is rounded up, as in Kubernetes.
[[nodiscard]] Parsed<std::uint64_t> parse_size(std::string_view text);
/// A size, or "0%".."100%".
[[nodiscard]] Parsed<SizeOrPercent> parse_size_or_percent(std::string_view text);
/// Bytes per second: a size with or without "/s", or bits as in "1Gbit" and "100Mbps".
[[nodiscard]] Parsed<std::uint64_t> parse_rate(std::string_view text);
/// Go's durations ("1m30s", "1.5h", "500us", "0"), days and weeks, and units as words ("5 min").
[[nodiscard]] Parsed<Duration> parse_duration(std::string_view text);
/// A whole number that is not negative: "64", "1_000", "1e3", "0x2e".
[[nodiscard]] Parsed<std::uint64_t> parse_count(std::string_view text);
/// The booleans of YAML 1.1 and 1.2 in any letter case, 1 and 0.
[[nodiscard]] Parsed<bool> parse_bool(std::string_view text);
/// The word of `allowed` that `text` spells (see folded()). A boolean stands for "on" or "off",
/// because tools that read YAML 1.1 write those words back as true and false.
[[nodiscard]] Parsed<std::string> parse_choice(std::string_view text,
                                               const std::vector<std::string>& allowed);

using mirror::unwrapped;
/// The unwrapped items between commas, semicolons and blanks; none is empty.
[[nodiscard]] std::vector<std::string> split_items(std::string_view text);
/// Lower case without '_' and '-': max_bytes, Max-Bytes and maxBytes are one name.
[[nodiscard]] std::string folded(std::string_view name);
/// With '?' for each byte that is not part of a UTF-8 character.
[[nodiscard]] std::string valid_utf8(std::string text);
/// For messages: in quotes, and cut if it is long.
[[nodiscard]] std::string in_quotes(std::string_view text);

/// The candidate that needs the fewest edits to become `text`, if at most 3: for "did you mean".
[[nodiscard]] std::optional<std::string> closest(std::string_view text,
                                                 const std::vector<std::string>& candidates);
[[nodiscard]] std::size_t edit_distance(std::string_view a, std::string_view b);

}  // namespace waggle::node
