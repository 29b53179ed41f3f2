// A line is split the same way for all files; each reader decides which names it knows.
#include "base/files/secret_text.hpp"

#include "base/text.hpp"
#include "base/user_text.hpp"

#include <algorithm>
#include <array>

namespace waggle::mirror {
namespace {

/// Removes `prefix`, in any letter case, and the blanks after it.
std::string_view after_word(std::string_view text, std::string_view prefix) {
  const bool has_prefix = iequals(text.substr(0, prefix.size()), prefix);
  return has_prefix ? trim_pasted(text.substr(prefix.size())) : text;
}

/// Without quotes, and without a comment that follows a blank outside them.
std::string_view secret_value(std::string_view text) {
  const std::string_view trimmed = trim_pasted(text);
  if (trimmed.starts_with('"') || trimmed.starts_with('\'')) {
    const std::size_t end = trimmed.find(trimmed.front(), 1);
    if (end != std::string_view::npos) {
      const std::string_view rest = trim_pasted(trimmed.substr(end + 1));
      if (rest.empty() || rest == "," || rest.starts_with('#') || rest.starts_with(';'))
        return trim_pasted(trimmed.substr(1, end - 1));
    }
  }
  text = trimmed;
  for (const char* mark : {" #", "\t#", " ;", "\t;"}) text = text.substr(0, text.find(mark));
  return unwrapped(text);
}

SecretLine split_secret_line(std::size_t number, std::string_view text) {
  for (const char* command : {"export ", "export\t", "set ", "declare -x ", "$env:"}) {
    const std::string_view rest = after_word(text, command);
    if (rest.find('=') != std::string_view::npos && !rest.starts_with('=')) text = rest;
  }
  SecretLine line;
  line.number = number;
  line.text = secret_value(text);
  if (!text.starts_with(line.text)) text = line.text;  // the whole line was in quotes
  const std::size_t end = std::min(text.find_first_of(":= \t"), text.size());
  line.name = unwrapped(text.substr(0, end));
  std::string_view rest = trim_pasted(text.substr(end));
  if (rest.starts_with(':') || rest.starts_with('=')) {
    line.separator = rest.starts_with(": ") || rest.starts_with(":\t") ? '=' : rest.front();
    rest.remove_prefix(1);
  } else if (rest.starts_with('#') || rest.starts_with(';')) {
    rest = {};
  }
  if (!rest.starts_with(" # ")) line.value = secret_value(rest);
  return line;
}

/// A token in base64 may end in "=", which makes no assignment.
bool assigns_token(const SecretLine& line) {
  if (line.separator == ' ' || line.value.starts_with('=')) return false;
  const std::string name = line.folded_name();
  // Not GITHUB_TOKEN and the like: a file of variables may hold the secrets of other services.
  constexpr std::array names = {"token",    "accesstoken", "authorization",
                                "hf*token", "hub*token",   "hugging*token",
                                "key",      "*clusterkey", "wagglekey"};
  return std::ranges::any_of(names, [&](const char* glob) { return glob_matches(glob, name); }) ||
         (line.value.starts_with("hf_") && !line.name.starts_with("hf_"));
}

ParsedToken checked_token(const SecretLine& line, std::string_view text) {
  const std::string_view token = unwrapped(after_word(after_word(text, "Bearer "), "Bearer\t"));
  if (token.empty() || iequals(token, "Bearer")) return {{}, line.note("the token is missing")};
  // The tokens of other servers than the Hub may have more kinds of characters.
  const bool is_of_hub = token.starts_with("hf_");
  const std::string_view foreign = is_of_hub ? "\"'`<>{}[](),;:#\\*" : "\"'`<>{}";
  const auto is_wrong = [&](char c) {
    return c <= ' ' || c > '~' || foreign.find(c) != std::string_view::npos;
  };
  if (token.starts_with('$') || token.starts_with('[') || std::ranges::any_of(token, is_wrong))
    return {{}, line.note("has a space or a character that no token has; write the token alone")};
  return {std::string(token), {}};
}

}  // namespace

std::string SecretLine::note(std::string_view message) const {
  return "line " + std::to_string(number) + ": " + std::string(message);
}

std::string SecretLine::folded_name() const {
  std::string folded = to_lower(name);
  std::erase_if(folded, [](char c) { return c == '_' || c == '-' || c == '.'; });
  return folded;
}

bool SecretLine::sets_variable() const {
  return separator == '=' && name.find('_') != std::string::npos &&
         name.find_first_not_of("ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_") == std::string::npos;
}

std::vector<SecretLine> secret_lines(std::string_view bytes) {
  const std::string decoded = decode_user_text(bytes);
  std::string_view rest = decoded;
  std::vector<SecretLine> lines;
  for (std::size_t number = 1; !rest.empty(); ++number) {
    const std::string_view text = trim_pasted(take_until(rest, '\n'));
    if (text.empty() || text.starts_with('#') || text.starts_with(';') || text == "---") continue;
    lines.push_back(split_secret_line(number, text));
  }
  return lines;
}

ParsedToken parse_token(std::string_view bytes) {
  std::vector<SecretLine> lines = secret_lines(bytes);
  if (lines.empty()) return {};
  const bool is_named = std::ranges::any_of(lines, assigns_token);
  if (is_named) {
    std::erase_if(lines, [](const SecretLine& line) {
      return !assigns_token(line) && (line.separator == '=' || line.text.starts_with('['));
    });
  }
  ParsedToken found;
  for (const SecretLine& line : lines) {
    const bool names_secret =
        line.separator == '=' && !line.value.empty() &&
        (line.folded_name().ends_with("token") || line.folded_name().ends_with("apikey"));
    if (!is_named && (line.sets_variable() || names_secret))
      return {{}, line.note("sets another variable than HF_TOKEN; write the token alone")};
    ParsedToken parsed = checked_token(line, assigns_token(line) ? line.value : line.text);
    if (!parsed.problem.empty()) return parsed;
    if (!found.token.empty() && found.token != parsed.token)
      return {{}, line.note("is a second token; keep one, and begin comments with #")};
    found = std::move(parsed);
  }
  return found;
}

std::string_view doubtful_password_part(std::string_view password, std::string_view username) {
  if (password.starts_with('{')) return {};  // the JSON key of a Google service account
  if (password.find('\n') != std::string_view::npos) return "all lines, also comments,";
  if (unwrapped(password) != password) return "the spaces or quotes around the password";
  const SecretLine line = split_secret_line(1, password);
  const std::string name = line.folded_name();
  const bool names_secret = name.ends_with("password") || name.ends_with("pass") ||
                            name.ends_with("token") || name.ends_with("secret");
  if (!line.value.empty()) {
    if (line.sets_variable() || (line.separator == '=' && names_secret))
      return "the variable's name and the sign after it";
    if (line.separator == ':' && line.name == username) return "the user name and the colon";
    if (name == "bearer" || name == "basic" || name == "authorization")
      return "the words of the Authorization header";
  }
  return line.text == password ? "" : "the words of the comment or command";
}

}  // namespace waggle::mirror
