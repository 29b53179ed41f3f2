// The numbers of a range are padded with zeros to the width of its first.
#include "base/host_list.hpp"

#include "base/text.hpp"

#include <algorithm>

namespace waggle {
namespace {

constexpr const char* host_list_too_long = "has more than the limit of 16384 names";

/// None if the text is not a list of ranges, or if `problem` is set.
std::vector<std::string> numbers_in(std::string_view ranges, std::string& problem) {
  std::vector<std::string> numbers;
  for (const std::string_view typed : split_outside_brackets(ranges, ",")) {
    const std::string_view range = mirror::trim_pasted(typed);
    const std::string_view low = range.substr(0, range.find('-'));
    unsigned long long first = 0;
    unsigned long long last = 0;
    if (!mirror::parse_decimal(low, first) ||
        !mirror::parse_decimal(range.substr(range.find('-') + 1), last))
      return {};
    if (last < first) {
      problem = "has the range " + std::string(range) + ", which runs backwards";
    } else if (last - first >= host_list_names_max - numbers.size()) {
      problem = host_list_too_long;
    }
    if (!problem.empty()) return {};
    for (unsigned long long step = 0; step <= last - first; ++step) {
      std::string& number = numbers.emplace_back(std::to_string(first + step));
      number.insert(0, low.size() - std::min(low.size(), number.size()), '0');
    }
  }
  return numbers;
}

}  // namespace

std::vector<std::string_view> split_outside_brackets(std::string_view text,
                                                     std::string_view separators) {
  std::vector<std::string_view> terms;
  std::size_t begin = 0;
  for (std::size_t end = 0; end < text.size(); ++end) {
    if (text[end] == '[' && text.find(']', end) != std::string_view::npos)
      end = text.find(']', end);
    if (separators.find(text[end]) == std::string_view::npos) continue;
    terms.push_back(text.substr(begin, end - begin));
    begin = end + 1;
  }
  terms.push_back(text.substr(begin));
  return terms;
}

std::vector<std::string> expand_host_list(std::string_view term, std::string& problem) {
  constexpr std::size_t name_bytes_max = 255;
  std::vector<std::string> names{""};
  while (!term.empty()) {
    const bool is_bracket = term.front() == '[' && term.find(']') != std::string_view::npos;
    const std::string_view part =
        term.substr(0, is_bracket ? term.find(']') + 1 : term.find('[', 1));
    term.remove_prefix(part.size());
    std::vector<std::string> choices;
    if (is_bracket) choices = numbers_in(part.substr(1, part.size() - 2), problem);
    if (choices.empty()) choices.emplace_back(part);
    if (names.size() * choices.size() > host_list_names_max) problem = host_list_too_long;
    if (names.size() * choices.size() > 1 &&
        names.back().size() + choices.back().size() > name_bytes_max)
      problem = "has names above the limit of 255 characters";
    if (!problem.empty()) return {};
    std::vector<std::string> longer;
    for (const std::string& name : names) {
      for (const std::string& choice : choices) longer.push_back(name + choice);
    }
    names = std::move(longer);
  }
  return names;
}

}  // namespace waggle
