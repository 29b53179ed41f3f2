// The credentials for a name in a Kubernetes Secret, for volumes and Pins alike.
#pragma once

#include "naming/content_name.hpp"
#include "trees/file_error.hpp"

#include <map>
#include <string>

namespace waggle::mirror {

using SecretValues = std::map<std::string, std::string>;

/// Without the white space that pasting adds. Empty if there is no such key.
[[nodiscard]] std::string value_in(const SecretValues& values, const char* key);

/// The Authorization header of a command for this name. Empty if the Secret has nothing for it.
[[nodiscard]] FileResult<std::string> authorization_in_secret(const ContentName& name,
                                                              const SecretValues& secrets);

}  // namespace waggle::mirror
