// Which query parameters of a URL only sign it, and which may select its content. Design:
// docs/internals/objects.md.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace waggle::mirror {

/// mirror.signature_parameters: each NAME or HOST_GLOB:NAME.
using SignatureParameters = std::span<const std::string>;

/// The URL without the parameters of the known signing schemes, and without the configured ones.
[[nodiscard]] std::string url_identity(std::string_view url, SignatureParameters configured = {});
/// The same for a response with this ETag. A signed URL may have further parameters for each
/// request, such as a trace id. They are left out if the ETag is a hash. Other parameters stay,
/// because a server may give a transformed file the ETag of its original.
[[nodiscard]] std::string response_identity(std::string_view url, std::string_view etag,
                                            SignatureParameters configured = {});
/// The names of the URL's parameters, for messages. One without a value may be a secret, and is
/// shown as "(unnamed)".
[[nodiscard]] std::vector<std::string> parameter_names(std::string_view url);

}  // namespace waggle::mirror
