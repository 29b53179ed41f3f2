// A line is a whole key, a named half of one, or another program's setting. A name must never
// become a login, because its value may be easy to guess.
#include "objects/s3/access_keys.hpp"

#include "base/text.hpp"

#include <algorithm>
#include <initializer_list>
#include <set>
#include <utility>

namespace waggle::mirror::s3 {
namespace {

/// More would only fill the log if the wrong file is named.
constexpr std::size_t key_file_notes_max = 10;

bool name_matches(const SecretLine& line, std::initializer_list<std::string_view> globs) {
  const std::string name = line.folded_name();
  return std::ranges::any_of(globs, [&](auto glob) { return glob_matches(glob, name); });
}

bool is_aws_setting(const SecretLine& line) { return glob_matches("aws_*", line.name); }

/// Outside an assignment, names such as "ci-user" and "top-secret" are access keys.
KeyPart possible_key_part(const SecretLine& line) {
  const bool may_be_name =
      line.separator == '=' ||
      name_matches(line, {"*accesskey*", "*secretkey", "user", "username", "password"});
  return may_be_name ? named_key_part(line) : KeyPart::none;
}

bool is_access_key_text(std::string_view text) {
  return std::ranges::all_of(text, [](char c) { return c > ' ' && c < '\x7f'; }) &&
         text.find_first_of(",/\"'`<{") == std::string_view::npos && text != "-" && text != "*";
}

/// A template that was not filled in leaves a secret that anybody can guess.
std::string doubt_about_variable(const SecretLine& line) {
  const std::string& value = line.value;
  const bool is_variable =
      glob_matches("${*}", value) || glob_matches("$(*)", value) || glob_matches("{{*}}", value) ||
      glob_matches("<*>", value) ||
      (value.size() > 1 && value.front() == '$' &&
       value.find_first_not_of("ABCDEFGHIJKLMNOPQRSTUVWXYZ_", 1) == std::string::npos);
  return is_variable ? line.note("variables are not expanded, so this text itself is the secret")
                     : "";
}

class AccessKeysParser {
 public:
  explicit AccessKeysParser(std::string_view text) : lines_(secret_lines(text)) {
    for (const SecretLine& line : lines_) forms_.emplace(possible_key_part(line), line.separator);
    for (const SecretLine& line : lines_) {
      if (part_of(line) == KeyPart::none) continue;
      has_named_keys_ = true;
      if (!is_aws_setting(line)) is_of_other_program_ = true;
    }
  }

  ParsedAccessKeys parse(const AccessKeys& in_use) {
    if (!lines_.empty() && lines_.front().text.starts_with('{')) {
      fail(lines_.front(), "JSON is not read; write one ACCESS_KEY:SECRET a line");
      return std::move(result_);
    }
    for (const SecretLine& line : lines_) read_line(line);
    end_profile();
    std::erase_if(result_.keys, [&](const auto& key) {
      return disputed_.contains(key.first) ||
             (!result_.problems.empty() && without_colon_.contains(key.first) &&
              !in_use.contains(key.first));
    });
    return std::move(result_);
  }

 private:
  /// "my-access-key:secret" is a whole key, unless the other half is written the same way.
  [[nodiscard]] KeyPart part_of(const SecretLine& line) const {
    const KeyPart part = possible_key_part(line);
    if (is_aws_setting(line))
      return name_matches(line, {"*accesskey*", "*secretkey"}) ? part : KeyPart::none;
    const KeyPart other = part == KeyPart::secret ? KeyPart::access_key : KeyPart::secret;
    const bool has_other_half = forms_.contains({other, line.separator});
    const bool is_usual_name =
        name_matches(line, {"accesskey", "accesskeyid", "secret*key", "password"});
    // CI_USER=secret is a whole key; S3_USER=name is what a removed password has left.
    const bool may_be_login =
        name_matches(line, {"*user"}) &&
        !name_matches(line, {"*s3*", "*minio*", "*root*", "*rclone*", "*stor*"});
    const bool is_named = has_other_half || (line.separator == '=' && is_usual_name) ||
                          (line.sets_variable() && !may_be_login);
    return is_named ? part : KeyPart::none;
  }

  [[nodiscard]] bool is_setting(const SecretLine& line) const {
    if (is_in_section_ || is_aws_setting(line) ||
        name_matches(line, {"region", "output", "endpointurl"}))
      return true;
    if (line.separator != '=') return false;
    const bool is_usual = name_matches(line, {"*region", "*endpoint", "*url", "*bucket", "*host"});
    return is_of_other_program_ ||
           (has_named_keys_ ? is_usual || line.sets_variable() : is_usual && line.sets_variable());
  }

  void read_line(const SecretLine& line) {
    if (line.text.starts_with('[')) {
      is_in_section_ = true;
      end_profile();
    } else if (const KeyPart part = part_of(line); part != KeyPart::none) {
      const SecretLine*& half = part == KeyPart::secret ? secret_ : access_key_;
      if (half != nullptr) end_profile();
      half = &line;
    } else if (!is_setting(line)) {
      read_pair(line);
    } else if (line.separator == ':' && !line.value.empty()) {
      doubt(line.note("is read as a setting, not as a key; put keys before the first [section]"));
    }
  }

  void read_pair(const SecretLine& line) {
    if (is_s3fs_line(line))
      return fail(line, "every key opens every bucket; remove BUCKET: before ACCESS_KEY:SECRET");
    if (line.separator == '=' && line.value.find(':') != std::string::npos &&
        (line.sets_variable() || name_matches(line, {"*keys", "*credentials"})))
      return fail(line, "remove the variable's name before ACCESS_KEY:SECRET");
    if (!add(line, line.name, line.value)) return;
    if (line.separator != ':') without_colon_.insert(line.name);
    const bool is_heading = glob_matches("access_key*:secret*", line.text) ||
                            (line.separator != ':' && forms_.contains({KeyPart::none, ':'}));
    if (is_heading || line.sets_variable()) {
      doubt(line.note("is read as an access key and its secret; if it is none, begin it with #"));
    } else {
      doubt(doubt_about_pair(line));
    }
  }

  void end_profile() {
    if (access_key_ != nullptr && secret_ != nullptr) {
      add(*access_key_, access_key_->value, secret_->value);
      if (secret_->number < access_key_->number) {
        after_secret_.insert(access_key_->value);
        if (leading_secret_ == nullptr) leading_secret_ = secret_;
      }
      doubt(doubt_about_variable(*secret_));
    } else if (access_key_ != nullptr) {
      fail(*access_key_,
           "this access key has no line with its secret key; add one, or write ACCESS_KEY:SECRET");
    } else if (secret_ != nullptr) {
      // The secret before a key may then be that of a key whose line was removed.
      disputed_.merge(after_secret_);
      if (const SecretLine* first = std::exchange(leading_secret_, nullptr))
        fail(*first,
             "from here on, one secret key has no line with its access key; remove that secret");
      fail(*secret_, "this secret key has no line with its access key");
    }
    access_key_ = secret_ = nullptr;
  }

  bool add(const SecretLine& line, const std::string& access_key, const std::string& secret) {
    if (access_key.empty() || secret.empty()) {
      fail(line, "expected an access key and its secret, as in ACCESS_KEY:SECRET");
    } else if (!is_access_key_text(access_key)) {
      fail(line,
           "an access key must be ASCII without blanks, quotes, commas, slashes or a list mark");
    } else if (secret.find_first_of(" \t") != std::string::npos) {
      fail(line, "a secret must not contain blanks; write one ACCESS_KEY:SECRET a line");
    } else if (result_.keys.emplace(access_key, secret).first->second != secret) {
      disputed_.insert(access_key);
      fail(line, "this access key already has another secret; remove one of them");
    } else {
      return true;
    }
    return false;
  }

  void fail(const SecretLine& line, const char* problem) {
    if (result_.problems.size() < key_file_notes_max)
      result_.problems.push_back(line.note(problem));
  }

  void doubt(std::string note) {
    if (!note.empty() && result_.doubts.size() < key_file_notes_max)
      result_.doubts.push_back(std::move(note));
  }

  std::vector<SecretLine> lines_;
  std::set<std::pair<KeyPart, char>> forms_;  ///< the kinds of names, with their separators
  bool has_named_keys_ = false;
  bool is_of_other_program_ = false;  ///< its settings may have any name
  bool is_in_section_ = false;
  const SecretLine* access_key_ = nullptr;
  const SecretLine* secret_ = nullptr;
  const SecretLine* leading_secret_ = nullptr;  ///< the first that stands before its access key
  std::set<std::string> without_colon_;
  std::set<std::string> after_secret_;
  std::set<std::string> disputed_;
  ParsedAccessKeys result_;
};

}  // namespace

ParsedAccessKeys parse_access_keys(std::string_view text, const AccessKeys& in_use) {
  return AccessKeysParser(text).parse(in_use);
}

KeyPart named_key_part(const SecretLine& line) {
  if (name_matches(line, {"*secretaccesskey*", "*secretkey*", "*secret", "*password", "pass"}))
    return KeyPart::secret;
  const bool is_access_key =
      name_matches(line, {"*accesskey", "*accesskey?", "*keyid", "*keyid?", "*user", "*username",
                          "key", "s3key", "access", "id"});
  return is_access_key ? KeyPart::access_key : KeyPart::none;
}

bool is_s3fs_line(const SecretLine& line) {
  const std::size_t end = line.value.find_first_not_of("ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789");
  return line.separator == ':' && line.name == to_lower(line.name) && end != std::string::npos &&
         line.value[end] == ':' &&
         (end == 20 || line.value.starts_with("AKIA") || line.value.starts_with("ASIA"));
}

std::string doubt_about_pair(const SecretLine& line) {
  if (line.value.find(':') != std::string::npos) {
    return line.note(
        "the second colon is read as part of the secret; if the line is BUCKET:ACCESS_KEY:SECRET, "
        "remove the bucket");
  }
  const bool has_stray_mark =
      !line.value.empty() && (line.value.find_last_of(",;\"'") == line.value.size() - 1 ||
                              line.value.find_first_of("\"'") == 0);
  return has_stray_mark ? line.note("a quote, comma or semicolon is read as part of the secret")
                        : doubt_about_variable(line);
}

}  // namespace waggle::mirror::s3
