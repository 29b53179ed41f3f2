// The short form of a version, as keys and messages have it.
#pragma once

#include "naming/publication_name.hpp"

#include <string>
#include <string_view>

namespace waggle::node {

[[nodiscard]] inline std::string key_digits_of(std::string_view version) {
  return std::string(
      version.substr(version.find(':') + 1, mirror::PublicationName::version_digits_min));
}

}  // namespace waggle::node
