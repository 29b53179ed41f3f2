// nlohmann's parser judges the text; where a member of the outermost object lies is found here,
// since the library does not tell.
#include "cli/runtimes/overlaybd_json.hpp"

#include "base/files/json_document.hpp"
#include "base/files/json_text.hpp"
#include "base/text.hpp"
#include "base/user_text.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <optional>
#include <vector>

namespace waggle::cli {
namespace {

using Json = nlohmann::ordered_json;
constexpr std::string_view key_name = "p2pConfig";

/// UTF-8 without a byte order mark. The line ends of a UTF-8 text stay.
std::string as_overlaybd_reads(std::string_view bytes) {
  if (bytes.starts_with("\xFF\xFE") || bytes.starts_with("\xFE\xFF"))
    return as_overlaybd_reads(decode_user_text(bytes));
  while (bytes.starts_with(mirror::utf8_byte_order_mark))
    bytes.remove_prefix(mirror::utf8_byte_order_mark.size());
  return std::string(bytes);
}

struct Member {
  std::string name;
  std::size_t begin = 0;  ///< of the name's quote
  std::size_t value = 0;
  std::size_t end = 0;  ///< behind the value
};

/// Walks over valid JSON: strings are skipped, brackets are counted.
class Scanner {
 public:
  explicit Scanner(std::string_view text) : text_(text) {}

  std::vector<Member> members() {
    std::vector<Member> found;
    skip_blanks();
    ++at_;  // the outermost brace
    for (skip_blanks(); text_[at_] != '}'; skip_blanks()) {
      if (text_[at_] == ',') {
        ++at_;
        continue;
      }
      Member member;
      member.begin = at_;
      skip_value();
      member.name =
          parse_ordered_json(text_.substr(member.begin, at_ - member.begin)).get<std::string>();
      skip_blanks();
      ++at_;  // the colon
      skip_blanks();
      member.value = at_;
      skip_value();
      member.end = at_;
      found.push_back(std::move(member));
    }
    return found;
  }
  /// After members(): of the closing brace.
  [[nodiscard]] std::size_t end() const { return at_; }

 private:
  void skip_blanks() { at_ = text_.find_first_not_of(" \t\r\n", at_); }
  void skip_string() {
    for (++at_; text_[at_] != '"'; ++at_) at_ += text_[at_] == '\\' ? 1 : 0;
    ++at_;
  }
  void skip_value() {
    const char first = text_[at_];
    if (first == '"') return skip_string();
    if (first != '{' && first != '[') {
      at_ = text_.find_first_of(",}] \t\r\n", at_);
      return;
    }
    int depth = 0;
    do {
      const char c = text_[at_];
      if (c == '"') {
        skip_string();
        continue;
      }
      if (c == '{' || c == '[') ++depth;
      if (c == '}' || c == ']') --depth;
      ++at_;
    } while (depth > 0);
  }

  std::string_view text_;
  std::size_t at_ = 0;
};

std::optional<Member> find_p2p(const std::vector<Member>& members) {
  for (const auto& member : members) {
    if (member.name == key_name) return member;
  }
  return std::nullopt;
}

/// With the value `value`, in its place or as the last member, indented like the others.
std::string with_p2p(std::string_view json, std::string_view value) {
  Scanner scanner(json);
  const auto members = scanner.members();
  std::string text(json);
  if (const auto old = find_p2p(members)) {
    return text.replace(old->value, old->end - old->value, value);
  }
  const std::string member = fmt::format("\"{}\": {}", key_name, value);
  if (members.empty()) return text.insert(scanner.end(), member);
  const auto& first = members.front();
  const auto blanks = json.find('{') + 1;
  return text.insert(members.back().end,
                     fmt::format(",{}{}", json.substr(blanks, first.begin - blanks), member));
}

std::string without_p2p(std::string_view json) {
  Scanner scanner(json);
  const auto members = scanner.members();
  std::string text(json);
  for (std::size_t i = 0; i < members.size(); ++i) {
    if (members[i].name != key_name) continue;
    if (i > 0) return text.erase(members[i - 1].end, members[i].end - members[i - 1].end);
    const auto end = members.size() > 1 ? members[1].begin : members[i].end;
    return text.erase(members[i].begin, end - members[i].begin);
  }
  return text;
}

}  // namespace

JsonEdit set_p2p_address(std::string_view json, const std::string& address) {
  std::string problem;
  const bool is_set = p2p_address(json, problem) == address;
  if (!problem.empty()) return {std::string(json), problem};
  const std::string text = as_overlaybd_reads(json);
  if (is_set) return {text, {}};
  const Json value = {{"enable", true}, {"address", address}};
  return {with_p2p(text, dump_json(value)), {}};
}

JsonEdit restore_p2p(std::string_view json, std::string_view original) {
  const std::string now = as_overlaybd_reads(json);
  const std::string then = as_overlaybd_reads(original);
  for (const std::string* text : {&now, &then}) {
    const std::string problem = mirror::parse_json_object(*text).problem;
    if (!problem.empty()) return {std::string(json), problem};
  }
  const auto before = find_p2p(Scanner(then).members());
  const std::string restored =
      before ? with_p2p(now, then.substr(before->value, before->end - before->value))
             : without_p2p(now);
  return {restored == then ? std::string(original) : restored, {}};
}

std::string p2p_address(std::string_view json, std::string& problem) {
  const std::string text = as_overlaybd_reads(json);
  problem = mirror::parse_json_object(text).problem;
  // Of two members with this name overlaybd reads the first.
  const auto member = problem.empty() ? find_p2p(Scanner(text).members()) : std::nullopt;
  if (!member) return {};
  auto config =
      mirror::parse_json_object(text.substr(member->value, member->end - member->value)).root;
  const bool is_on = config["enable"] == true && config["address"].is_string();
  return is_on ? config["address"].get<std::string>() : "";
}

bool has_client_certificate(std::string_view json) {
  auto config = mirror::parse_json_object(json).root["certConfig"];
  if (!config.is_object()) return false;
  const auto& file = config["certFile"];
  return file.is_string() && !file.get<std::string>().empty();
}

}  // namespace waggle::cli
