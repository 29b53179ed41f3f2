// overlaybd.json's `p2pConfig`, changed in place: text in, text out. Order, indentation and every
// other key stay as they are. overlaybd reads only UTF-8 without a byte order mark, so an edit
// converts the text to that.
#pragma once

#include <string>
#include <string_view>

namespace waggle::cli {

struct JsonEdit {
  std::string text;
  std::string problem;  ///< not empty: refused, and why; `text` is as it was
};

/// Sets `p2pConfig` to { "enable": true, "address": `address` }; unchanged text when it says so
/// already. @param address  "http://localhost:30000/blobs": with scheme, without a slash at the end
/// @source overlaybd's README and src/config.h
[[nodiscard]] JsonEdit set_p2p_address(std::string_view json, const std::string& address);

/// Gives `p2pConfig` the text that it has in `original`, or takes it out when there is none there.
/// If nothing else has changed, the result is `original` in its own encoding.
[[nodiscard]] JsonEdit restore_p2p(std::string_view json, std::string_view original);

/// The address that is enabled; empty when none is. @param problem  what is wrong with the text
[[nodiscard]] std::string p2p_address(std::string_view json, std::string& problem);

/// True if `certConfig` names a certificate file.
[[nodiscard]] bool has_client_certificate(std::string_view json);

inline constexpr const char* client_certificate_warning =
    "certConfig is set, but waggled presents no client certificate for /blobs, so images fail to "
    "open if the server of their layers requires one";

}  // namespace waggle::cli
