// Every quantity is a number followed by a unit; the parsers differ in the units that they know.
#include "config/config_value.hpp"

#include "base/text.hpp"

#include <boost/locale/utf.hpp>

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <utility>

namespace waggle::node {
namespace {

constexpr double quantity_max = 9.0e18;     ///< fits a signed 64-bit number
constexpr double duration_ns_max = 9.0e17;  ///< ten times this still fits a Duration
constexpr std::size_t quoted_bytes_max = 120;

/// Drops blanks, which only separate a number from its unit, and '_' between digits. A blank
/// between digits stays, so that the text is refused.
std::string compacted(std::string_view text) {
  const auto is_decimal = [](char c) { return (c >= '0' && c <= '9') || c == '.'; };
  std::string out;
  while (!text.empty()) {
    std::size_t skip = text.starts_with('_') ? 1 : 0;
    for (const std::string_view blank : {" ", "\t", "\xc2\xa0", "\xe2\x80\xaf"}) {
      if (text.starts_with(blank)) skip = blank.size();
    }
    const bool in_number =
        !out.empty() && is_decimal(out.back()) && text.size() > skip && is_decimal(text[skip]);
    if (skip == 0 || text.starts_with('_') != in_number) out += text.front();
    text.remove_prefix(std::max<std::size_t>(skip, 1));
  }
  return out.starts_with('+') ? out.substr(1) : out;
}

/// Removes the number at the start of `text`, which must be finite and not negative.
std::optional<double> take_number(std::string_view& text) {
  double number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc{} || !std::isfinite(number) || number < 0) return std::nullopt;
  text.remove_prefix(static_cast<std::size_t>(end - text.data()));
  return number;
}

bool is_one_of(std::string_view word, std::string_view words) {
  return word.find(' ') == std::string_view::npos &&
         (" " + std::string(words) + " ").find(" " + mirror::to_lower(word) + " ") !=
             std::string::npos;
}

/// Removes "k", "Mi" or the like from the start of `unit` and returns its factor; 1 without one.
double take_prefix(std::string_view& unit) {
  const auto power = unit.empty() ? std::string_view::npos
                                  : std::string_view("kmgtpe").find(mirror::ascii_lower(unit[0]));
  if (power == std::string_view::npos) return 1;
  const bool is_binary = unit.size() > 1 && mirror::ascii_lower(unit[1]) == 'i';
  unit.remove_prefix(is_binary ? 2 : 1);
  return std::pow(is_binary ? 1024.0 : 1000.0, static_cast<double>(power + 1));
}

Refusal not_a_quantity(std::string_view text, const std::string& expected) {
  const char* cause = "";
  if (text.starts_with('-')) cause = ": it is negative";
  if (text.find(',') != std::string_view::npos) cause = ": a comma is ambiguous; write 1.5 or 1500";
  return refuse("is not " + expected + cause);
}

Parsed<std::uint64_t> whole_bytes(double bytes) {
  if (bytes >= quantity_max) return refuse("is too large: the limit is 9 EB");
  const double nearest = std::round(bytes);  // 1.1 * 1e9 is not exact in binary
  const bool is_whole = std::abs(bytes - nearest) <= bytes * 1e-15;
  return static_cast<std::uint64_t>(is_whole ? nearest : std::ceil(bytes));
}

Parsed<std::uint64_t> size_of(std::string_view text, const std::string& expected) {
  std::string_view unit = text;
  const auto number = take_number(unit);
  if (!number) return not_a_quantity(text, expected);
  if (unit == "m")
    return refuse("is ambiguous: m is a thousandth in Kubernetes; write M or Mi for megabytes");
  const double factor = take_prefix(unit);
  if (!unit.empty() && !is_one_of(unit, "b byte bytes")) return not_a_quantity(text, expected);
  if (factor == 1 && *number != std::floor(*number))
    return refuse("is a fraction of a byte: it needs a unit, such as GiB");
  return whole_bytes(*number * factor);
}

std::optional<double> nanoseconds_in(std::string_view unit) {
  constexpr std::array<std::pair<std::string_view, double>, 8> units = {{
      {"ns nsec", 1},
      {"us usec \xc2\xb5s \xce\xbcs", 1e3},
      {"ms msec millisecond milliseconds", 1e6},
      {"s sec secs second seconds", 1e9},
      {"m min mins minute minutes", 60e9},
      {"h hr hrs hour hours", 3600e9},
      {"d day days", 86'400e9},
      {"w week weeks", 604'800e9},
  }};
  for (const auto& [names, factor] : units) {
    if (is_one_of(unit, names)) return factor;
  }
  return std::nullopt;
}

}  // namespace

Refusal refuse(std::string reason) {
  Refusal refusal;
  refusal.reason = std::move(reason);
  return refusal;
}

std::uint64_t SizeOrPercent::resolve(std::uint64_t whole) const {
  if (!is_percent) return bytes;
  return static_cast<std::uint64_t>(static_cast<double>(whole) * percent / 100.0);
}

Parsed<std::uint64_t> parse_size(std::string_view text) {
  return size_of(compacted(text), "a size such as 64MiB or 2GB");
}

Parsed<SizeOrPercent> parse_size_or_percent(std::string_view text) {
  const std::string expected = "a size such as 50GB, or a share such as 20%";
  const std::string compact = compacted(text);
  std::string_view unit = compact;
  if (const auto number = take_number(unit); number && unit == "%" && *number <= 100)
    return SizeOrPercent{.bytes = 0, .percent = *number, .is_percent = true};
  const auto bytes = size_of(compact, expected);
  if (!bytes) return bytes.error();
  return SizeOrPercent{.bytes = *bytes, .percent = 0, .is_percent = false};
}

Parsed<std::uint64_t> parse_rate(std::string_view text) {
  if (is_one_of(text, "unlimited none off false")) return std::uint64_t{0};
  std::string rate = compacted(text);
  for (const std::string_view per_second : {"/s", "/sec"}) {
    if (mirror::to_lower(rate).ends_with(per_second)) rate.resize(rate.size() - per_second.size());
  }
  if (rate.ends_with("Bps")) rate.resize(rate.size() - 2);
  std::string_view unit = rate;
  if (const auto number = take_number(unit)) {
    const bool has_capital = unit != mirror::to_lower(unit);
    const double factor = take_prefix(unit);
    if ((unit == "b" && has_capital) || unit == "BPS")
      return refuse("is ambiguous: write MB/s for bytes or Mbit/s for bits");
    if (is_one_of(unit, "bit bits bps")) return whole_bytes(*number * factor / 8);
  }
  return size_of(rate, "a rate such as 100MB/s or 1Gbit/s");
}

Parsed<Duration> parse_duration(std::string_view text) {
  const std::string expected = "a duration such as 250ms, 10s or 7d";
  if (is_one_of(text, "never off false")) return Duration{0};
  const std::string compact = compacted(text);
  std::string_view rest = compact;
  double total = 0;
  do {
    const bool is_first = rest.size() == compact.size();
    const auto number = take_number(rest);
    if (!number) return not_a_quantity(compact, expected);
    if (rest.empty() && is_first && *number == 0) break;
    if (rest.empty()) return refuse("needs a unit: ms, s, m, h or d");
    if (rest == "M" && is_first) return refuse("is ambiguous: write m for minutes or d for days");
    const std::string_view unit = rest.substr(0, rest.find_first_of("0123456789."));
    const auto factor = nanoseconds_in(unit);
    if (!factor) return not_a_quantity(compact, expected);
    total += *number * *factor;
    rest.remove_prefix(unit.size());
  } while (!rest.empty());
  if (total > duration_ns_max) return refuse("is too long: the limit is 250000h");
  return Duration{std::llround(total)};
}

Parsed<std::uint64_t> parse_count(std::string_view text) {
  const std::string compact = mirror::to_lower(compacted(text));
  const bool is_hex = compact.starts_with("0x");
  const char* const last = compact.data() + compact.size();
  std::uint64_t count = 0;
  const auto [end, error] =
      std::from_chars(compact.data() + (is_hex ? 2 : 0), last, count, is_hex ? 16 : 10);
  if (error == std::errc{} && end == last) return count;
  // "4.0" and "1e+06" are how templates print numbers; "1.000" may mean a thousand.
  std::string_view rest = compact;
  const auto number = take_number(rest);
  if (!number || !rest.empty() || *number != std::floor(*number) || *number >= quantity_max ||
      compact.ends_with(".000")) {
    return not_a_quantity(compact, "a whole number");
  }
  return static_cast<std::uint64_t>(*number);
}

Parsed<bool> parse_bool(std::string_view text) {
  if (is_one_of(text, "true yes y on 1")) return true;
  if (is_one_of(text, "false no n off 0")) return false;
  return refuse("is not true or false");
}

Parsed<std::string> parse_choice(std::string_view text, const std::vector<std::string>& allowed) {
  std::string wanted = folded(text);
  if (is_one_of(text, "true yes")) wanted = "on";
  if (is_one_of(text, "false no")) wanted = "off";
  if (wanted == "warning") wanted = "warn";
  std::string all;
  for (const std::string& word : allowed) {
    if (folded(word) == wanted) return word;
    all += (all.empty() ? "" : " | ") + word;
  }
  return refuse("is not one of " + all);
}

std::vector<std::string> split_items(std::string_view text) {
  std::vector<std::string> items;
  for (text = unwrapped(text); !text.empty();) {
    const std::size_t end = std::min(text.find_first_of(",; \t\r\n"), text.size());
    if (const auto item = unwrapped(text.substr(0, end)); !item.empty()) items.emplace_back(item);
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return items;
}

std::string folded(std::string_view name) {
  std::string out = mirror::to_lower(name);
  std::erase_if(out, [](char c) { return c == '_' || c == '-'; });
  return out;
}

std::string valid_utf8(std::string text) {
  namespace utf = boost::locale::utf;
  for (auto at = text.begin(); at != text.end();) {
    const auto first = at;
    if (utf::is_valid_codepoint(utf::utf_traits<char>::decode(at, text.end()))) continue;
    *first = '?';
    at = first + 1;
  }
  return text;
}

std::string in_quotes(std::string_view text) {
  if (text.size() <= quoted_bytes_max) return "'" + std::string(text) + "'";
  // The end is kept, so that a cut never leaves a URL's password without its '@'.
  const std::size_t at = text.rfind('@');
  const std::size_t from =
      std::max(text.size() - quoted_bytes_max, at == std::string_view::npos ? 0 : at);
  return "'..." + std::string(text.substr(from)) + "'";
}

std::optional<std::string> closest(std::string_view text,
                                   const std::vector<std::string>& candidates) {
  std::optional<std::string> best;
  std::size_t best_distance = 4;
  for (const std::string& candidate : candidates) {
    if (text.size() >= candidate.size() + best_distance) continue;
    const std::size_t distance = edit_distance(mirror::to_lower(text), mirror::to_lower(candidate));
    if (distance < best_distance) {
      best_distance = distance;
      best = candidate;
    }
  }
  return best;
}

std::size_t edit_distance(std::string_view a, std::string_view b) {
  std::vector<std::size_t> row(b.size() + 1);
  for (std::size_t j = 0; j <= b.size(); ++j) row[j] = j;
  for (std::size_t i = 1; i <= a.size(); ++i) {
    std::size_t diagonal = std::exchange(row[0], i);
    for (std::size_t j = 1; j <= b.size(); ++j) {
      const std::size_t substitute = diagonal + (a[i - 1] == b[j - 1] ? 0 : 1);
      diagonal = row[j];
      row[j] = std::min({row[j] + 1, row[j - 1] + 1, substitute});
    }
  }
  return row[b.size()];
}

}  // namespace waggle::node
