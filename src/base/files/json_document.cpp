// The tree is built from SAX events, because only they allow a depth limit and tell positions.
#include "base/files/json_document.hpp"

#include "base/user_text.hpp"

#include <algorithm>
#include <sstream>
#include <utility>

namespace waggle::mirror {
namespace {

constexpr std::string_view json_blanks = " \t\n";

std::size_t line_at(std::string_view text, std::size_t offset) {
  return 1 + static_cast<std::size_t>(std::ranges::count(text.substr(0, offset), '\n'));
}

std::string problem_at(std::string_view text, std::size_t offset, const std::string& cause) {
  const std::size_t line_start = text.substr(0, offset).rfind('\n') + 1;
  return "line " + std::to_string(line_at(text, offset)) + ", column " +
         std::to_string(offset - line_start + 1) + ": " + cause;
}

/// @param offset   of the byte at which the parser stopped
/// @param message  the library's: "... while parsing value - CAUSE; last read: 'TEXT'"
std::string syntax_problem(std::string_view text, std::size_t offset, std::string_view message) {
  if (text.find_first_not_of(json_blanks) == std::string_view::npos) return "the file is empty";
  const char found = offset < text.size() ? text[offset] : ' ';
  const std::size_t before = text.substr(0, offset).find_last_not_of(json_blanks);
  if ((found == '}' || found == ']') && before != std::string_view::npos && text[before] == ',')
    return problem_at(text, before, "JSON allows no trailing comma; remove it");
  if (found == '\0') return problem_at(text, offset, "a NUL byte; save the file as UTF-8");
  message = message.substr(0, message.find("; last read"));
  const std::size_t dash = message.find(" - ");
  if (dash == std::string_view::npos) return problem_at(text, offset, "a number is out of range");
  const std::string cause(message.substr(dash + 3));
  if ((found == '/' || found == '#') && cause == "invalid literal")
    return problem_at(text, offset, "JSON allows no comments; remove this one");
  return problem_at(text, offset, "not valid JSON: " + cause);
}

class JsonReader final : public nlohmann::json_sax<nlohmann::json> {
 public:
  using Value = nlohmann::json;

  /// @param wanted  the path of the member whose line is noted
  JsonReader(std::string_view bytes, std::vector<std::string> wanted)
      : text_(decode_user_text(bytes)), input_(text_), wanted_(std::move(wanted)) {}

  JsonDocument read() {
    if (!Value::sax_parse(input_, this)) return {Value::object(), problem_};
    if (root_.is_object()) return {std::move(root_), {}};
    return {Value::object(), problem_at(text_, text_.find_first_not_of(json_blanks),
                                        "the top level is not an object in { }")};
  }
  [[nodiscard]] std::size_t wanted_line() const {
    return wanted_offset_ == 0 ? 0 : line_at(text_, wanted_offset_);
  }

  bool null() override { return store(nullptr); }
  bool boolean(bool value) override { return store(value); }
  bool number_integer(number_integer_t value) override { return store(value); }
  bool number_unsigned(number_unsigned_t value) override { return store(value); }
  bool number_float(number_float_t value, const string_t& /*text*/) override {
    return store(value);
  }
  bool string(string_t& value) override { return store(value); }
  bool binary(binary_t& /*value*/) override { return false; }
  bool start_object(std::size_t /*size*/) override { return open(Value::object()); }
  bool start_array(std::size_t /*size*/) override { return open(Value::array()); }
  bool end_object() override { return close(); }
  bool end_array() override { return close(); }
  bool key(string_t& name) override {
    path_.back() = name;
    if (path_ == wanted_) wanted_offset_ = offset();
    return true;
  }
  bool parse_error(std::size_t position, const std::string& /*token*/,
                   const Value::exception& error) override {
    problem_ = syntax_problem(text_, std::min(position - 1, text_.size()), error.what());
    return false;
  }

 private:
  /// How many bytes the parser has taken.
  std::size_t offset() {
    return static_cast<std::size_t>(input_.rdbuf()->pubseekoff(0, std::ios::cur, std::ios::in));
  }

  Value& next_slot() {
    if (open_.empty()) return root_;
    Value& parent = *open_.back();
    return parent.is_array() ? parent.emplace_back() : parent[path_.back()];
  }

  bool store(Value value) {
    next_slot() = std::move(value);
    return true;
  }

  bool open(Value empty) {
    if (open_.size() == json_depth_max) {
      problem_ = problem_at(
          text_, offset() - 1,
          "nested deeper than the limit of " + std::to_string(json_depth_max) + " levels");
      return false;
    }
    Value& slot = next_slot();
    const bool merges = open_.size() == 1 && slot.is_object() && empty.is_object();
    if (!merges) slot = std::move(empty);
    open_.push_back(&slot);
    path_.emplace_back();
    return true;
  }

  bool close() {
    open_.pop_back();
    path_.pop_back();
    return true;
  }

  std::string text_;
  std::istringstream input_;
  std::vector<std::string> wanted_;
  std::size_t wanted_offset_ = 0;
  Value root_;
  std::vector<Value*> open_;       ///< the objects and arrays that have not ended, outermost first
  std::vector<std::string> path_;  ///< the current key of each
  std::string problem_;
};

}  // namespace

JsonDocument parse_json_object(std::string_view bytes) { return JsonReader(bytes, {}).read(); }

std::size_t json_line_of(std::string_view bytes, const std::vector<std::string>& path) {
  JsonReader reader(bytes, path);
  (void)reader.read();
  return reader.wanted_line();
}

}  // namespace waggle::mirror
