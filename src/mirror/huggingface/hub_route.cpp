// A repository has one or two segments, so the word after it is looked for in both places.
#include "mirror/huggingface/hub_route.hpp"

#include "base/bytes.hpp"
#include "base/text.hpp"
#include "http/url.hpp"

#include <algorithm>
#include <array>
#include <span>
#include <vector>

namespace waggle::mirror {
namespace {

using HubSegments = std::span<const std::string>;

std::vector<std::string> split_hub_text(std::string_view text, char separator) {
  const auto parts = split_at(text, separator);
  return {parts.begin(), parts.end()};
}

std::string join_hub_text(HubSegments parts, std::string_view separator) {
  std::string text;
  for (const std::string& part : parts) text.append(text.empty() ? "" : separator).append(part);
  return text;
}

bool is_repository_type(std::string_view text) {
  return text == "models" || text == "datasets" || text == "spaces" || text == "kernels";
}

/// Python clients differ in how they write flags, and in whether they send those that are off.
std::string canonical_hub_query(std::string_view query) {
  std::vector<std::string> kept;
  for (const std::string& parameter : split_hub_text(query, '&')) {
    const std::string lower = to_lower(parameter);
    if (lower == "recursive=false" || lower == "expand=false" || lower.empty()) continue;
    kept.push_back(lower == "recursive=true" || lower == "expand=true" ? lower : parameter);
  }
  return join_hub_text(kept, "&");
}

/// Takes the revision and the path. "refs/pr/1" is one revision, encoded or not.
void take_revision_and_path(HubRoute& route, HubSegments rest) {
  const std::size_t length = rest.front() == "refs" && rest.size() >= 3 ? 3 : 1;
  route.revision = join_hub_text(rest.first(length), "%2F");
  route.path = join_hub_text(rest.subspan(length), "/");
}

/// Some servers decode twice, take a backslash for a slash, or end a segment at a semicolon.
bool may_be_dot_segment(const std::string& decoded) {
  std::string text = percent_decoded(decoded);
  std::ranges::replace(text, '\\', '/');
  return std::ranges::any_of(split_hub_text(text, '/'), [](std::string_view part) {
    part = trim_pasted(part.substr(0, part.find(';')));
    return part == "." || part == "..";
  });
}

/// False if the Hub could find a call that writes in what is taken for the repository here: in
/// "NAME/commit/paths-info/x", the repository is NAME and "paths-info/x" a branch.
bool is_certain_repository(const std::string& repository, bool is_read) {
  const auto parts = split_hub_text(to_lower(percent_decoded(repository)), '/');
  const auto is_plain = [](const std::string& part) { return encode_component(part) == part; };
  if (parts.size() > 2 || !std::ranges::all_of(parts, is_plain)) return false;
  constexpr std::array<std::string_view, 8> writes = {
      "commit",       "branch",      "tag",       "preupload",
      "super-squash", "discussions", "lfs-files", "user-access-request"};
  return parts.back() != "xet-write-token" &&
         (is_read || std::ranges::count(writes, parts.back()) == 0);
}

HubRoute parse_hub_api(HubRoute route, bool is_read, HubSegments rest) {
  using Kind = HubRoute::Kind;
  if (is_read && rest.size() <= 2) {
    route.kind = Kind::info;
    route.repository = join_hub_text(rest, "/");
    // The second of two segments may be a call about a repository of one segment.
    const bool is_call = rest.size() == 2 && (rest[1] == "refs" || rest[1] == "auth-check");
    if (is_call) {
      route.kind = Kind::read;
      route.repository = rest[0];
      route.call = rest[1];
    }
    return route;
  }
  for (const std::size_t length : {std::size_t{2}, std::size_t{1}}) {
    if (rest.size() <= length) continue;
    const std::string& call = rest[length];
    const HubSegments after = rest.subspan(length + 1);
    route.repository = join_hub_text(rest.first(length), "/");
    if (is_read && (call == "revision" || call == "tree") && !after.empty()) {
      take_revision_and_path(route, after);
      if (call == "tree" || route.path.empty())
        route.kind = call == "tree" ? Kind::tree : Kind::info;
      return route;
    }
    if ((call == "paths-info" && after.size() == 1) ||
        (is_read && (call == "refs" || call == "commits" || call == "auth-check"))) {
      route.kind = Kind::read;
      route.call = call;
      if (call == "paths-info") route.revision = after.front();
      return route;
    }
  }
  return route;
}

/// @huggingface/hub asks with a HEAD of the raw file whether it exists.
HubRoute parse_hub_file(HubSegments rest, bool is_head) {
  HubRoute route;
  if (is_repository_type(rest.front()) && rest.front() != "models") {
    route.type = rest.front();
    rest = rest.subspan(1);
  }
  for (const std::size_t length : {std::size_t{2}, std::size_t{1}}) {
    if (rest.size() < length + 3) continue;
    const bool is_raw = is_head && rest[length] == "raw";
    if (!is_raw && rest[length] != "resolve") continue;
    route.repository = join_hub_text(rest.first(length), "/");
    take_revision_and_path(route, rest.subspan(length + 1));
    if (route.path.empty()) break;
    route.kind = is_raw ? HubRoute::Kind::read : HubRoute::Kind::file;
    if (is_raw) route.call = "raw";
    break;
  }
  return route;
}

}  // namespace

std::string HubRoute::target() const {
  if (kind == Kind::file) {
    return "/" + (type == "models" ? repository : typed_repository()) + "/resolve/" + revision +
           "/" + path;
  }
  std::string text = "/api/" + typed_repository();
  if (!call.empty()) return text + "/" + call + (query.empty() ? "" : "?" + query);
  if (!revision.empty()) text += (kind == Kind::tree ? "/tree/" : "/revision/") + revision;
  if (!path.empty()) text += "/" + path;
  return query.empty() ? text : text + "?" + query;
}

std::string HubRoute::display_name() const {
  const std::string name = "hf:" + (type == "models" ? repository : typed_repository());
  return percent_decoded(kind == Kind::file ? name + "/" + path : name);
}

std::string HubRoute::plain_revision() const {
  return revision.empty() || revision == "HEAD" || revision == "refs%2Fheads%2Fmain" ? "main"
                                                                                     : revision;
}

HubRoute HubRoute::at(std::string_view other_revision) const {
  HubRoute route = *this;
  route.revision = other_revision;
  return route;
}

HubRoute parse_hub_route(std::string_view method, std::string_view target) {
  const std::size_t query_at = std::min(target.find('?'), target.size());
  const std::string_view query = target.substr(std::min(query_at + 1, target.size()));
  const bool is_read = method == "GET" || method == "HEAD";
  if (!is_read && method != "POST") return {};
  if (!target.starts_with('/') || target.find('#') < query_at || overrides_method(query)) return {};
  std::vector<std::string> segments = split_hub_text(target.substr(1, query_at - 1), '/');
  for (std::string& segment : segments) {
    const std::string plain = percent_decoded(segment);
    for (const std::string& part : split_hub_text(plain, '/')) {
      if (part.empty() || may_be_dot_segment(part)) return {};
    }
    segment = encode_component(plain);
  }
  HubRoute route;
  if (segments.front() != "api") {
    if (is_read) route = parse_hub_file(segments, method == "HEAD");
  } else if (segments.size() >= 3 && is_repository_type(segments[1])) {
    route.type = segments[1];
    route.query = canonical_hub_query(escape_illegal(query));
    route = parse_hub_api(std::move(route), is_read, HubSegments(segments).subspan(2));
  }
  return is_certain_repository(route.repository, is_read) ? route : HubRoute{};
}

std::string without_extra_slashes(std::string_view target) {
  while (target.starts_with("//")) target.remove_prefix(1);
  return std::string(target);
}

bool overrides_method(std::string_view fields) {
  const std::string text = "&" + to_lower(percent_decoded(fields));
  constexpr std::array<std::string_view, 3> forms = {"&_method", ";_method", "\"_method\""};
  return std::ranges::any_of(forms,
                             [&](auto form) { return text.find(form) != std::string::npos; });
}

}  // namespace waggle::mirror
