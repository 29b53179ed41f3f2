// What the mirror says to Hugging Face clients where it cannot pass the Hub's own words on.
#pragma once

#include "mirror/huggingface/hub_record.hpp"
#include "mirror/huggingface/hub_route.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace waggle::mirror {

/// huggingface_hub refuses to download a file of more than 50 GB over plain HTTP.
enum class HubSizeRule : std::uint8_t {
  shown,
  hidden,     ///< from version 1.31 on, it accepts a HEAD without a size
  needs_xet,  ///< older versions can only fetch it from the xet store
};
[[nodiscard]] HubSizeRule hub_size_rule(std::string_view user_agent, std::uint64_t size);

/// The X-Error-Code for a response about a repository that has none; may be empty. The Hub answers
/// 401 for a missing or private repository, which huggingface_hub knows only of https:// URLs.
/// @param message  the response's X-Error-Message
[[nodiscard]] std::string_view implied_hub_error_code(unsigned status, std::string_view message);

/// The text of a refusal. Nodes share its status and code, but not the Hub's message.
[[nodiscard]] std::string hub_refusal_message(const HubRecord& record, const HubRoute& route);

/// huggingface_hub before 1.0 resumes a download that is silent for 10 s, but not one that is
/// closed.
[[nodiscard]] inline bool resumes_only_after_timeout(std::string_view user_agent) {
  return user_agent.find("hf_hub/0.") != std::string_view::npos;
}

/// From 1.0 on, huggingface_hub needs less time with xet. Version 0.36 needs three times more.
[[nodiscard]] inline bool gains_by_xet(std::string_view user_agent) {
  return user_agent.find("hf_hub/") != std::string_view::npos &&
         !resumes_only_after_timeout(user_agent);
}

/// Later versions resume a body that is shorter than its length, and 1.x does not after a reset.
[[nodiscard]] inline bool resumes_after_close(std::string_view user_agent) {
  return gains_by_xet(user_agent);
}

}  // namespace waggle::mirror
