// The pugixml wrapper.
#include "objects/s3/xml_document.hpp"

#include "objects/s3/xml.hpp"

#include <boost/locale/utf.hpp>

#include <charconv>
#include <cstdint>
#include <utility>

namespace waggle::mirror::s3 {
namespace {

constexpr std::uint32_t code_point_max = 0x10FFFF;

/// The length of the first character; 0 if it is not UTF-8. @source RFC 3629 section 4
std::size_t utf8_length(std::string_view text) {
  namespace utf = boost::locale::utf;
  const char* end = text.data();
  if (!utf::is_valid_codepoint(utf::utf_traits<char>::decode(end, end + text.size()))) return 0;
  return static_cast<std::size_t>(end - text.data());
}

/// pugixml turns "&#0;", and numbers that overflow to 0, into the end of the string. A request to
/// delete such a key would then name another key.
bool has_invalid_reference(std::string_view text) {
  for (auto at = text.find("&#"); at != std::string_view::npos; at = text.find("&#", at + 2)) {
    const bool is_hex = text.substr(at + 2).starts_with('x');
    const std::string_view rest = text.substr(at + (is_hex ? 3 : 2));
    std::uint32_t value = 0;
    const auto parsed =
        std::from_chars(rest.data(), rest.data() + rest.size(), value, is_hex ? 16 : 10);
    if (parsed.ec == std::errc::invalid_argument) continue;
    if (parsed.ec != std::errc{} || value == 0 || value > code_point_max) return true;
  }
  return false;
}

class StringWriter final : public pugi::xml_writer {
 public:
  std::string text = "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n";

  /// A parser would read a literal CR as LF, and pugixml does not escape it.
  void write(const void* data, std::size_t size) override {
    std::string_view rest(static_cast<const char*>(data), size);
    for (auto at = rest.find('\r'); at != std::string_view::npos; at = rest.find('\r')) {
      text.append(rest.substr(0, at)).append("&#13;");
      rest.remove_prefix(at + 1);
    }
    text.append(rest);
  }
};

}  // namespace

bool is_utf8(std::string_view text) {
  while (!text.empty()) {
    const std::size_t length = utf8_length(text);
    if (length == 0) return false;
    text.remove_prefix(length);
  }
  return true;
}

pugi::xml_node load_xml(pugi::xml_document& document, std::string_view text) {
  if (text.empty() || text.size() > xml_bytes_max || text.find('\0') != std::string_view::npos ||
      has_invalid_reference(text)) {
    return {};
  }
  const auto loaded = document.load_buffer(
      text.data(), text.size(), pugi::parse_default | pugi::parse_ws_pcdata, pugi::encoding_utf8);
  return loaded ? document.document_element() : pugi::xml_node();
}

std::string text_of(pugi::xml_node element) {
  std::string text;
  for (const pugi::xml_node child : element.children()) {
    if (child.type() == pugi::node_pcdata || child.type() == pugi::node_cdata)
      text += child.value();
  }
  return text;
}

Error malformed_xml(std::string_view expectation) {
  return {400, "MalformedXML", "The body must be well-formed XML: " + std::string(expectation)};
}

pugi::xml_node add_root(pugi::xml_document& document, const char* name) {
  pugi::xml_node root = document.append_child(name);
  root.append_attribute("xmlns") = s3_namespace;
  return root;
}

void add_text(pugi::xml_node parent, const char* name, std::string_view text) {
  std::string valid;
  if (text.find('\0') == std::string_view::npos && is_utf8(text)) valid = std::exchange(text, {});
  while (!text.empty()) {
    const std::size_t length = text[0] == '\0' ? 0 : utf8_length(text);
    valid += length == 0 ? std::string_view("\xEF\xBF\xBD") : text.substr(0, length);
    text.remove_prefix(length == 0 ? 1 : length);
  }
  parent.append_child(name).text().set(valid.c_str());
}

void add_owner(pugi::xml_node parent, const char* name) {
  const pugi::xml_node owner = parent.append_child(name);
  add_text(owner, "ID", "waggle");
  add_text(owner, "DisplayName", "waggle");
}

std::string save_xml(const pugi::xml_document& document) {
  StringWriter writer;
  document.save(writer, "",
                pugi::format_raw | pugi::format_no_declaration | pugi::format_no_empty_element_tags,
                pugi::encoding_utf8);
  return std::move(writer.text);
}

}  // namespace waggle::mirror::s3
