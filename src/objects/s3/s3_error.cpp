// The error document.
#include "objects/s3/s3_error.hpp"

#include "objects/s3/xml_document.hpp"

#include <algorithm>

namespace waggle::mirror::s3 {
namespace {

/// XML 1.0 parsers refuse references to control characters, and an error must be readable.
std::string without_controls(std::string_view text) {
  std::string shown(text);
  std::replace_if(
      shown.begin(), shown.end(), [](char c) { return static_cast<unsigned char>(c) < ' '; }, '?');
  return shown;
}

}  // namespace

Error not_implemented(std::string_view feature) {
  return {501, "NotImplemented", std::string(feature) + " is not supported by waggle."};
}

std::string error_xml(const Error& error, std::string_view resource, std::string_view request_id) {
  pugi::xml_document document;
  const pugi::xml_node root = document.append_child("Error");
  add_text(root, "Code", without_controls(error.code));
  add_text(root, "Message", without_controls(error.message));
  for (const auto& [name, text] : error.details)
    add_text(root, name.c_str(), without_controls(text));
  add_text(root, "Resource", without_controls(resource));
  add_text(root, "RequestId", without_controls(request_id));
  return save_xml(document);
}

}  // namespace waggle::mirror::s3
