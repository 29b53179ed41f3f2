// The kinds of values: each checks the shape of its YAML node and parses the text.
#include "config/key_spec.hpp"

#include "base/host_list.hpp"
#include "base/text.hpp"

#include <algorithm>
#include <utility>

namespace waggle::node::key_kind {
namespace {

using Problem = std::optional<std::string>;
using Shape = KeySpec::Shape;

bool is_collection(const YamlNode& node) {
  return node.kind == YamlNode::Kind::list || node.kind == YamlNode::Kind::map;
}

std::string value_text(const std::string& value) { return value; }
std::string value_text(std::uint64_t value) { return std::to_string(value); }
std::string value_text(bool value) { return value ? "true" : "false"; }
std::string value_text(Duration value) {
  return std::to_string(std::chrono::nanoseconds(value).count()) + "ns";
}
std::string value_text(const std::optional<Duration>& value) {
  return value ? value_text(*value) : "never";
}
std::string value_text(const SizeOrPercent& value) {
  return value.is_percent ? std::to_string(value.percent) + "%" : value_text(value.bytes);
}
std::string value_text(const std::vector<std::string>& items) {
  std::string text;
  for (const std::string& item : items) text += (text.empty() ? "" : ", ") + item;
  return "[" + text + "]";
}
std::string value_text(const std::map<std::string, std::string>& entries) {
  std::string text;
  for (const auto& [key, value] : entries) text += (text.empty() ? "" : ", ") + key + ": " + value;
  return "{" + text + "}";
}

template <typename Value>
std::function<std::string()> getter(const Value& field) {
  return [&field] { return value_text(field); };
}

template <typename Value>
KeySpec one_value(const Value& field, Shape shape, std::function<Problem(const std::string&)> set) {
  return {shape,
          [set = std::move(set)](const YamlNode& node) -> Problem {
            if (is_collection(node)) return "expected one value, got a list or map";
            return set(node.text);
          },
          getter(field)};
}

template <typename Value, typename Parse>
KeySpec parsed_value(Value& field, Parse parse) {
  return one_value(field, Shape::scalar, [&field, parse](const std::string& typed) -> Problem {
    const auto value = parse(unwrapped(typed));
    if (!value) return in_quotes(typed) + " " + value.error().reason;
    field = *value;
    return std::nullopt;
  });
}

KeySpec list_value(std::vector<std::string>& field,
                   std::function<std::vector<std::string>(const std::string&)> split) {
  return {Shape::list,
          [&field, split = std::move(split)](const YamlNode& node) -> Problem {
            if (node.kind == YamlNode::Kind::map) return "expected a list, got a map";
            field = split(node.text);
            for (const auto& item : node.entries) {
              if (is_collection(*item.value)) {
                return "expected a list of plain values; put an item that has brackets or a colon "
                       "in quotes, as in [\"[::]:7947\", \":7947\"]";
              }
              for (std::string& part : split(item.value->text)) field.push_back(std::move(part));
            }
            return std::nullopt;
          },
          getter(field)};
}

std::string plain_path(const std::string& text, TypedPaths& typed) {
  std::string plain(unwrapped(text));
  if (plain != text) typed[plain] = text;
  return plain;
}

}  // namespace

KeySpec text(std::string& field) {
  return one_value(field, Shape::text, [&field](const std::string& typed) {
    field = unwrapped(typed);
    return Problem();
  });
}

KeySpec exact_text(std::string& field) {
  return one_value(field, Shape::text, [&field](const std::string& typed) {
    field = typed;
    return Problem();
  });
}

KeySpec path(std::string& field, TypedPaths& typed) {
  return one_value(field, Shape::text, [&field, &typed](const std::string& given) {
    field = plain_path(given, typed);
    return Problem();
  });
}

KeySpec url(std::string& field) {
  return one_value(field, Shape::text, [&field](const std::string& typed) -> Problem {
    const std::string given(unwrapped(typed));
    const auto end = given.find("://");
    const bool has_scheme = end != std::string::npos;
    const std::string scheme = has_scheme ? mirror::to_lower(given.substr(0, end)) : "https";
    const std::string rest = has_scheme ? given.substr(end + 3) : given;
    const bool is_mistyped =
        !has_scheme && (given.find(":/") != given.npos || given.find("//") != given.npos);
    if (is_mistyped || (scheme != "http" && scheme != "https"))
      return in_quotes(given) + " does not start with http:// or https://";
    field = given.empty() ? "" : scheme + "://" + rest;
    return std::nullopt;
  });
}

KeySpec choice(std::string& field, std::vector<std::string> allowed) {
  return parsed_value(field, [allowed = std::move(allowed)](std::string_view given) {
    return parse_choice(given, allowed);
  });
}

KeySpec size(std::uint64_t& field) { return parsed_value(field, parse_size); }
KeySpec size_or_percent(SizeOrPercent& field) { return parsed_value(field, parse_size_or_percent); }
KeySpec rate(std::uint64_t& field) { return parsed_value(field, parse_rate); }
KeySpec count(std::uint64_t& field) { return parsed_value(field, parse_count); }
KeySpec duration(Duration& field) { return parsed_value(field, parse_duration); }
KeySpec flag(bool& field) { return parsed_value(field, parse_bool); }
KeySpec words(std::vector<std::string>& field) { return list_value(field, split_items); }

KeySpec host_lists(std::vector<std::string>& field) {
  return list_value(field, [](const std::string& given) {
    std::vector<std::string> items;
    for (const std::string_view item : split_outside_brackets(unwrapped(given), ",; \t\r\n")) {
      if (!unwrapped(item).empty()) items.emplace_back(unwrapped(item));
    }
    return items;
  });
}

KeySpec duration_or_never(std::optional<Duration>& field) {
  return one_value(field, Shape::scalar, [&field](const std::string& typed) -> Problem {
    const std::string_view given = unwrapped(typed);
    const auto value = parse_duration(given);
    if (!value) return in_quotes(typed) + " " + value.error().reason + "; or write never";
    field = *value;
    if (given.find_first_of("0123456789") == std::string_view::npos) field.reset();
    return std::nullopt;
  });
}

KeySpec paths(std::vector<std::string>& field, TypedPaths& typed) {
  return list_value(field, [&typed](const std::string& given) {
    std::vector<std::string> parts = split_items(given);
    const auto is_absolute = [](const std::string& part) { return part.starts_with('/'); };
    if (parts.size() != 1 && std::ranges::all_of(parts, is_absolute)) return parts;
    return std::vector{plain_path(given, typed)};
  });
}

KeySpec texts(std::vector<std::string>& field) {
  return {Shape::list,
          [&field](const YamlNode& node) -> Problem {
            const char* const expected = R"(expected a list of plain values, such as ["a", "b"])";
            if (node.kind == YamlNode::Kind::map || node.text.find(',') != std::string::npos)
              return expected;
            field.clear();
            if (!unwrapped(node.text).empty()) field.emplace_back(unwrapped(node.text));
            for (const auto& item : node.entries) {
              if (is_collection(*item.value)) return expected;
              field.emplace_back(unwrapped(item.value->text));
            }
            return std::nullopt;
          },
          getter(field)};
}

KeySpec text_map(std::map<std::string, std::string>& field) {
  return {Shape::map,
          [&field](const YamlNode& node) -> Problem {
            if (node.kind == YamlNode::Kind::list || !node.text.empty())
              return "expected a map of plain values";
            for (const auto& entry : node.entries) {
              if (is_collection(*entry.value)) return "expected a map of plain values";
              field[entry.key] = entry.value->text;
            }
            return std::nullopt;
          },
          getter(field)};
}

}  // namespace waggle::node::key_kind
