// The two formats of the access keys file.
#include "mirror/s3/access_keys.hpp"

#include "base/user_text.hpp"
#include "http/text.hpp"

#include <algorithm>
#include <optional>
#include <utility>

namespace waggle::mirror::s3 {
namespace {

constexpr std::string_view key_separators = ":= \t";

/// Without a comment after a blank, and without enclosing quotes.
std::string_view plain_value(std::string_view text) {
  for (const char* mark : {" #", "\t#", " ;", "\t;"}) text = text.substr(0, text.find(mark));
  text = trim_pasted(text);
  const bool is_quoted = text.size() >= 2 && text.front() == text.back() &&
                         (text.front() == '"' || text.front() == '\'');
  return is_quoted ? text.substr(1, text.size() - 2) : text;
}

/// Splits at the first separator. Blanks may surround a colon or an equals sign.
std::pair<std::string_view, std::string_view> split_key_line(std::string_view line) {
  const std::size_t end = std::min(line.find_first_of(key_separators), line.size());
  std::string_view rest = line.substr(end);
  if (const auto next = trim(rest); next.starts_with(':') || next.starts_with('='))
    rest = next.substr(1);
  return {plain_value(line.substr(0, end)), plain_value(rest)};
}

bool is_visible_ascii(std::string_view text) {
  return std::all_of(text.begin(), text.end(), [](char c) { return c > ' ' && c < '\x7f'; });
}

class AccessKeysParser {
 public:
  std::variant<AccessKeys, std::string> parse(std::string_view text) {
    for (std::size_t number = 1; !text.empty() && !error_; ++number) {
      const std::size_t end = std::min(text.find('\n'), text.size());
      read_line(number, trim_pasted(text.substr(0, end)));
      text.remove_prefix(std::min(end + 1, text.size()));
    }
    end_profile();
    if (error_) return *error_;
    return std::move(keys_);
  }

 private:
  void read_line(std::size_t number, std::string_view line) {
    if (line.empty() || line.starts_with('#') || line.starts_with(';')) return;
    if (line.starts_with('[')) {
      is_in_section_ = true;
      return end_profile();
    }
    if (line.starts_with("export ")) line = trim(line.substr(line.find(' ')));
    const auto [name, value] = split_key_line(line);
    const bool is_access_key = iequals(name, "aws_access_key_id");
    if (is_access_key || iequals(name, "aws_secret_access_key")) {
      auto& field = is_access_key ? access_key_ : secret_;
      if (field) end_profile();
      if (!access_key_ && !secret_) profile_line_ = number;
      field = value;
    } else if (!is_setting(name)) {
      add(number, name, value);
    }
  }

  /// Other settings of the AWS tools, such as `region = eu-west-1`, must not become keys.
  [[nodiscard]] bool is_setting(std::string_view name) const {
    const std::string lower = to_lower(name);
    return is_in_section_ || lower.starts_with("aws_") || lower == "region" || lower == "output" ||
           lower == "endpoint_url";
  }

  void end_profile() {
    if (access_key_ && secret_) {
      add(profile_line_, *access_key_, *secret_);
    } else if (access_key_ || secret_) {
      fail(profile_line_, "a profile needs both aws_access_key_id and aws_secret_access_key");
    }
    access_key_.reset();
    secret_.reset();
  }

  void add(std::size_t number, std::string_view access_key, std::string_view secret) {
    if (access_key.empty() || secret.empty())
      return fail(number, "expected an access key and its secret, as in ACCESS_KEY:SECRET");
    if (!is_visible_ascii(access_key) || access_key.find_first_of(",/") != std::string_view::npos)
      return fail(number, "an access key must be ASCII without blanks, commas and slashes");
    if (secret.find_first_of(" \t") != std::string_view::npos)
      return fail(number, "a secret must not contain blanks; write one ACCESS_KEY:SECRET a line");
    const auto [entry, is_new] = keys_.emplace(access_key, secret);
    if (!is_new && entry->second != secret)
      fail(number, "this access key already has another secret; remove one of them");
  }

  void fail(std::size_t number, const char* problem) {
    if (!error_) error_ = "line " + std::to_string(number) + ": " + problem;
  }

  AccessKeys keys_;
  std::optional<std::string> error_;
  bool is_in_section_ = false;
  std::size_t profile_line_ = 0;
  std::optional<std::string> access_key_;
  std::optional<std::string> secret_;
};

}  // namespace

std::variant<AccessKeys, std::string> parse_access_keys(std::string_view text) {
  return AccessKeysParser().parse(decode_user_text(text));
}

}  // namespace waggle::mirror::s3
