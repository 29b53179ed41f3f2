// Builds the tree from the parser's events. yaml-cpp's own tree has no merge keys, and its LoadAll
// never returns on some malformed texts.
#include "config/yaml_document.hpp"

#include "base/text.hpp"
#include "base/user_text.hpp"

#include <yaml-cpp/eventhandler.h>
#include <yaml-cpp/exceptions.h>
#include <yaml-cpp/parser.h>

#include <algorithm>
#include <map>
#include <set>
#include <sstream>
#include <utility>

namespace waggle::node {
namespace {

constexpr int yaml_documents_max = 64;  ///< searched for content

/// Replaces each `<<` entry by the entries of its maps that `map` does not have itself.
void apply_merge_keys(YamlNode& map) {
  std::set<std::string> present;
  for (const auto& entry : map.entries) present.insert(entry.key);
  if (!present.contains("<<")) return;
  std::vector<YamlNode::Entry> merged;
  std::vector<YamlNode::Entry> own;
  for (const auto& entry : map.entries) {
    const bool is_list = entry.value->kind == YamlNode::Kind::list;
    const auto sources = is_list ? entry.value->entries : std::vector{entry};
    const auto is_map = [](const auto& each) { return each.value->kind == YamlNode::Kind::map; };
    if (entry.key != "<<" || !std::ranges::all_of(sources, is_map)) {
      own.push_back(entry);
      continue;
    }
    for (const auto& source : sources) {
      for (const auto& inherited : source.value->entries) {
        if (present.insert(inherited.key).second) merged.push_back(inherited);
      }
    }
  }
  merged.insert(merged.end(), own.begin(), own.end());
  map.entries = std::move(merged);
}

class YamlTreeBuilder final : public YAML::EventHandler {
 public:
  [[nodiscard]] const YamlNode& root() const { return root_; }
  [[nodiscard]] int last_scalar_line() const { return last_scalar_line_; }

  void OnDocumentStart(const YAML::Mark&) override {}
  void OnDocumentEnd() override {}
  void OnNull(const YAML::Mark& mark, YAML::anchor_t anchor) override {
    begin(YamlNode::Kind::null, mark, anchor);
    end();
  }
  void OnScalar(const YAML::Mark& mark, const std::string&, YAML::anchor_t anchor,
                const std::string& text) override {
    begin(YamlNode::Kind::scalar, mark, anchor);
    last_scalar_line_ = mark.line + 1;
    open_.back().node.text = text;
    open_.back().bytes += text.size();
    end();
  }
  void OnAlias(const YAML::Mark& mark, YAML::anchor_t anchor) override {
    const auto found = anchors_.find(anchor);
    if (found == anchors_.end())
      throw YAML::ParserException(mark, "an alias refers to the value that contains it");
    alias_bytes_ += found->second.bytes;
    if (alias_bytes_ > yaml_alias_bytes_max)
      throw YAML::ParserException(mark, "aliases expand beyond the limit of 4 MiB");
    attach(found->second, mark.line + 1);
  }
  void OnSequenceStart(const YAML::Mark& mark, const std::string&, YAML::anchor_t anchor,
                       YAML::EmitterStyle::value) override {
    begin(YamlNode::Kind::list, mark, anchor);
  }
  void OnSequenceEnd() override { end(); }
  void OnMapStart(const YAML::Mark& mark, const std::string&, YAML::anchor_t anchor,
                  YAML::EmitterStyle::value) override {
    begin(YamlNode::Kind::map, mark, anchor);
  }
  void OnMapEnd() override {
    apply_merge_keys(open_.back().node);
    end();
  }

 private:
  struct Open {
    YamlNode node;
    YAML::anchor_t anchor = YAML::NullAnchor;
    std::size_t bytes = 1;  ///< with aliases expanded
  };
  struct Finished {
    std::shared_ptr<const YamlNode> node;
    std::size_t bytes = 0;
  };

  void begin(YamlNode::Kind kind, const YAML::Mark& mark, YAML::anchor_t anchor) {
    open_.push_back({{kind, mark.line + 1, {}, {}}, anchor, 1});
  }

  void end() {
    Open last = std::move(open_.back());
    open_.pop_back();
    const Finished finished{std::make_shared<const YamlNode>(std::move(last.node)), last.bytes};
    if (last.anchor != YAML::NullAnchor) anchors_[last.anchor] = finished;
    attach(finished, finished.node->line);
  }

  void attach(const Finished& child, int line) {
    if (open_.empty()) {
      root_ = *child.node;
      return;
    }
    open_.back().bytes += child.bytes;
    auto& entries = open_.back().node.entries;
    if (open_.back().node.kind == YamlNode::Kind::list) {
      entries.push_back({{}, line, child.node});
    } else if (entries.empty() || entries.back().value) {
      entries.push_back({child.node->text, line, nullptr});
    } else {
      entries.back().value = child.node;
    }
  }

  YamlNode root_;
  std::vector<Open> open_;
  std::map<YAML::anchor_t, Finished> anchors_;
  std::size_t alias_bytes_ = 0;
  int last_scalar_line_ = 0;
};

/// Text copied from a web page has no-break spaces where YAML needs spaces, and joined files have
/// byte order marks inside. Those within a value stay. yaml-cpp also refuses a tab before a
/// comment.
std::string with_plain_spaces(std::string_view text) {
  constexpr std::string_view no_break_space = "\xc2\xa0";
  const auto is_in = [](char c, std::string_view set) { return set.find(c) != set.npos; };
  std::string out;
  while (!text.empty()) {
    const char before = out.empty() ? '\n' : out.back();
    if (before == '\n' && text.starts_with("\xef\xbb\xbf")) {
      text.remove_prefix(3);
      continue;
    }
    const std::size_t indent = before == '\n' ? text.find_first_not_of(" \t") : 0;
    if (indent > 0 && (indent == text.npos || is_in(text[indent], "#\n"))) {
      const std::size_t blanks = std::min(indent, text.size());
      out.append(blanks, ' ');
      text.remove_prefix(blanks);
      continue;
    }
    std::size_t size = 0;
    std::size_t count = 0;
    for (; text.substr(size).starts_with(' ') || text.substr(size).starts_with(no_break_space);
         ++count) {
      size += text[size] == ' ' ? 1 : no_break_space.size();
    }
    const char after = size < text.size() ? text[size] : '\n';
    const bool is_syntax = count > 0 && (is_in(before, "\n:,-[]{}\"'") || is_in(after, "#[]{}"));
    size = std::max<std::size_t>(size, 1);
    out += is_syntax ? std::string(count, ' ') : std::string(text.substr(0, size));
    text.remove_prefix(size);
  }
  return out;
}

std::string key_on_line(std::string_view line) {
  line = mirror::trim(line);
  const auto end = line.find_first_not_of("abcdefghijklmnopqrstuvwxyz_.");
  const bool is_key = end != 0 && end != std::string_view::npos && line[end] == ':';
  return is_key ? std::string(line.substr(0, end)) : "(document)";
}

/// The parser's message, with the usual causes that it does not name.
YamlProblem explain_syntax_error(const std::string& text, const YAML::Exception& error) {
  const int error_line = std::max(error.mark.line, 0) + 1;
  std::istringstream lines(text);
  std::string line;
  int number = 0;
  for (std::string next; number < error_line && std::getline(lines, next); ++number) line = next;
  const auto indent = line.substr(0, line.find_first_not_of(" \t"));
  if (indent.find('\t') != std::string::npos)
    return {number, key_on_line(line), "the line is indented with a tab; YAML needs spaces"};
  const auto has = [&](std::string_view part) { return line.find(part) != std::string::npos; };
  std::string advice;
  if (has("\xe2\x80\x9c") || has("\xe2\x80\x9d") || has("\xe2\x80\x98")) {
    advice = "; replace the typographic quotes with straight ones";
  } else if (has("```")) {
    advice = "; remove the Markdown code fence";
  } else if (error.msg == YAML::ErrorMsg::BAD_FILE) {
    advice = "; lists and maps are nested too deeply";
  } else if (has("]:") || has("[:") || has(" *") || has("[*")) {
    advice = "; put a value that starts with [ or * in quotes, as in \"[::]:7947\"";
  } else if (error.msg == YAML::ErrorMsg::MAP_VALUE || error.msg == YAML::ErrorMsg::END_OF_MAP) {
    advice = "; check the indentation, and the space after each colon, here and on the line above";
  }
  return {std::max(number, 1), key_on_line(line), "not valid YAML: " + error.msg + advice};
}

/// yaml-cpp lets a quote that is never closed take the rest of a text that ends in a line end.
bool ends_inside_quotes(const std::string& text) {
  try {
    std::istringstream stream(text + "\n#");
    YamlTreeBuilder builder;
    YAML::Parser(stream).HandleNextDocument(builder);
  } catch (const YAML::Exception& error) {
    return error.msg == YAML::ErrorMsg::EOF_IN_SCALAR;
  }
  return false;
}

YamlDocument read_yaml_documents(const std::string& text) {
  const auto ignored = [](int line) {
    return YamlProblem{line, "(document)",
                       "a second document is ignored from this line on; remove the '---' "
                       "above it, or indent all sections alike"};
  };
  YamlDocument document;
  try {
    std::istringstream stream(text);
    YAML::Parser parser(stream);
    for (int index = 0; index < yaml_documents_max && !document.ignored; ++index) {
      YamlTreeBuilder builder;
      const bool has_document = parser.HandleNextDocument(builder);
      const YamlNode& root = builder.root();
      if (index == 0) document.looks_empty = root.kind == YamlNode::Kind::null;
      if (!has_document) break;
      if (document.root.kind == YamlNode::Kind::null) {
        document.root = root;
        if (index == 0 && ends_inside_quotes(text)) {
          document.ignored = {builder.last_scalar_line(), "(document)",
                              "a quote is not closed: the rest of the file is part of this value"};
        }
      } else if (!root.entries.empty() || !root.text.empty()) {
        document.ignored = ignored(root.line);
      }
    }
  } catch (const YAML::Exception& error) {
    const YamlProblem problem = explain_syntax_error(text, error);
    if (document.root.kind == YamlNode::Kind::null) {
      document.error = problem;
    } else {
      document.ignored = {problem.line, problem.key,
                          "a second document is ignored: " + problem.message};
    }
  }
  return document;
}

}  // namespace

YamlDocument read_yaml(std::string_view bytes) {
  const std::string text = decode_user_text(bytes);
  // UTF-32, or UTF-16 without a byte order mark: yaml-cpp recognises these itself.
  if (text.find('\0') != std::string::npos) return read_yaml_documents(std::string(bytes));
  YamlDocument document = read_yaml_documents(with_plain_spaces(text));
  if (bytes.find('\r') != std::string_view::npos) {
    // To yaml-cpp 0.7 a CR alone is an ordinary character; 0.8 ends the line there.
    std::string as_older(bytes);
    for (std::size_t i = 0; i < as_older.size(); ++i) {
      if (as_older[i] == '\r' && bytes.substr(i + 1, 1) != "\n") as_older[i] = '_';
    }
    document.looks_empty = read_yaml_documents(as_older).looks_empty;
  }
  return document;
}

}  // namespace waggle::node
