// The variables of the process's environment.
#pragma once

#include <cstdlib>
#include <initializer_list>
#include <string>

namespace waggle {

/// The value of the first of these variables that is set and not empty; else empty.
[[nodiscard]] inline std::string first_variable(std::initializer_list<const char*> names) {
  for (const char* name : names) {
    if (const char* value = std::getenv(name); value != nullptr && *value != '\0') return value;
  }
  return {};
}

}  // namespace waggle
