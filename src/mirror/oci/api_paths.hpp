// Request paths and the Accept header for asking a registry.
// Source: OCI distribution-spec v1.1, "Endpoints".
#pragma once

#include "base/digest.hpp"

#include <string>
#include <string_view>

namespace waggle::mirror {

/// A registry answers this path to show that it implements the API.
inline constexpr std::string_view ping_path = "/v2/";
[[nodiscard]] std::string blob_path(std::string_view repository, const Digest& digest);
/// @param reference  a tag or a digest
[[nodiscard]] std::string manifest_path(std::string_view repository, std::string_view reference);
/// The Accept value for manifests: docker v2 and OCI, single and list.
extern const char* const manifest_accept;

}  // namespace waggle::mirror
