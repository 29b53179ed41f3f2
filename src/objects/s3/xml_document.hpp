// Reads and writes XML with pugixml, so that any key stays the text that it is.
#pragma once

#include "objects/s3/s3_error.hpp"

#include <pugixml.hpp>

#include <string>
#include <string_view>

namespace waggle::mirror::s3 {

inline constexpr const char* s3_namespace = "http://s3.amazonaws.com/doc/2006-03-01/";

[[nodiscard]] bool is_utf8(std::string_view text);

/// The root element. Null if the text is longer than xml_bytes_max, is not XML, or holds a
/// character that would end a string early. No DTD or entity declaration is evaluated.
[[nodiscard]] pugi::xml_node load_xml(pugi::xml_document& document, std::string_view text);
/// All text directly inside the element, with its white space.
[[nodiscard]] std::string text_of(pugi::xml_node element);
[[nodiscard]] Error malformed_xml(std::string_view expectation);

/// Adds the root element of a response.
pugi::xml_node add_root(pugi::xml_document& document, const char* name);
/// NUL and bytes that are not UTF-8 become U+FFFD. Other control characters are written as
/// character references, as S3 does.
void add_text(pugi::xml_node parent, const char* name, std::string_view text);
/// Adds the one account that owns everything in local buckets.
void add_owner(pugi::xml_node parent, const char* name = "Owner");
[[nodiscard]] std::string save_xml(const pugi::xml_document& document);

}  // namespace waggle::mirror::s3
