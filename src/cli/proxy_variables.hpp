// Whether a user's proxy variables would send hf_xet's requests for this node to the proxy.
#pragma once

#include "base/text.hpp"

#include <algorithm>
#include <string>
#include <string_view>

namespace waggle::cli {

/// Python also understands `*` and HOST:PORT in no_proxy, but hf_xet only hosts and networks.
/// @param host  as in HF_ENDPOINT
[[nodiscard]] inline bool is_xet_sent_to_proxy(std::string_view proxy, std::string_view no_proxy,
                                               std::string_view host) {
  const auto exempts = [host](std::string_view entry) {
    entry = mirror::trim(entry);
    if (entry.starts_with('.')) entry.remove_prefix(1);
    if (entry.starts_with("127.") && entry.find('/') != std::string_view::npos)
      return host.starts_with("127.");
    return !entry.empty() &&
           (mirror::iequals(entry, host) || host.ends_with("." + std::string(entry)));
  };
  return !proxy.empty() && std::ranges::none_of(mirror::split_at(no_proxy, ','), exempts);
}

}  // namespace waggle::cli
