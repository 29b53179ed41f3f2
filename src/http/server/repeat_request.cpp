// One pass over the head, line by line.
#include "http/server/repeat_request.hpp"

#include "base/text.hpp"
#include "http/server/browser_guard.hpp"

#include <algorithm>
#include <array>

namespace waggle::mirror {
namespace {

constexpr std::string_view line_end = "\r\n";
/// What clients send with each request, and what the answer to content of this node never depends
/// on.
constexpr std::array<std::string_view, 6> harmless = {"Host",   "User-Agent",      "Authorization",
                                                      "Accept", "Accept-Encoding", "Cookie"};

bool is_control(char c) { return static_cast<unsigned char>(c) < 0x20 || c == 0x7f; }

/// Takes `part` from the front of `input`; what is missing of it may still come.
RepeatRequest::Kind take(std::string_view& input, std::string_view part) {
  using Kind = RepeatRequest::Kind;
  const std::size_t there = std::min(input.size(), part.size());
  if (input.substr(0, there) != part.substr(0, there)) return Kind::other;
  if (there < part.size()) return Kind::incomplete;
  input.remove_prefix(there);
  return Kind::repeat;
}

}  // namespace

RepeatRequest read_repeat(std::string_view input, std::string_view target) {
  using Kind = RepeatRequest::Kind;
  std::string_view rest = input;
  for (const std::string_view part :
       {std::string_view("GET "), target, std::string_view(" HTTP/1.1\r\n")}) {
    if (const Kind taken = take(rest, part); taken != Kind::repeat) return {taken, 0, {}};
  }
  RepeatRequest request;
  for (;;) {
    const auto end = rest.find(line_end);
    if (end == std::string_view::npos) return {Kind::incomplete, 0, {}};
    const std::string_view line = rest.substr(0, end);
    rest.remove_prefix(end + line_end.size());
    if (line.empty()) break;
    if (std::any_of(line.begin(), line.end(), is_control)) return {};
    const auto colon = line.find(':');
    if (colon == std::string_view::npos) return {};
    const std::string_view name = line.substr(0, colon);
    // The browser guard must see a browser's request. Its other signs are not among `harmless`.
    if (iequals(name, "User-Agent") && is_browser_agent(trim(line.substr(colon + 1)))) return {};
    if (iequals(name, "Range")) {
      if (request.range) return {};
      request.range = parse_range(trim(line.substr(colon + 1)));
      if (!request.range) return {};
    } else if (std::none_of(harmless.begin(), harmless.end(),
                            [&](std::string_view known) { return iequals(name, known); })) {
      return {};
    }
  }
  request.kind = Kind::repeat;
  request.bytes = input.size() - rest.size();
  return request;
}

}  // namespace waggle::mirror
