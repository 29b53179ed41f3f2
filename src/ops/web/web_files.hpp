// The files of the web page, and api/openapi.yaml. embed.py compiles them into the program.
#pragma once

#include <span>
#include <string_view>

namespace waggle::ops {

struct WebFile {
  std::string_view path;  ///< of the URL: "/", "/web/page.css", "/openapi.yaml"
  std::string_view content_type;
  std::string_view body;
};

[[nodiscard]] std::span<const WebFile> web_files();

/// The page loads only its own files and API. Trusted Types make the browser refuse any string
/// that a script passes as HTML.
inline constexpr std::string_view web_content_security_policy =
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
    "require-trusted-types-for 'script'; trusted-types 'none'";

}  // namespace waggle::ops
