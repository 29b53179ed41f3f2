// Versions in the User-Agent, and a message for each error code.
#include "mirror/huggingface/hub_text.hpp"

#include <cstdio>
#include <utility>

namespace waggle::mirror {

HubSizeRule hub_size_rule(std::string_view user_agent, std::uint64_t size) {
  constexpr std::uint64_t http_bytes_max = 50'000'000'000;
  constexpr std::string_view product = "hf_hub/";
  const std::size_t at = user_agent.find(product);
  if (size <= http_bytes_max || at == std::string_view::npos) return HubSizeRule::shown;
  std::pair<unsigned, unsigned> version;
  const std::string text(user_agent.substr(at + product.size(), 16));
  if (std::sscanf(text.c_str(), "%4u.%4u", &version.first, &version.second) != 2)
    return HubSizeRule::shown;
  return version >= std::pair(1U, 31U) ? HubSizeRule::hidden : HubSizeRule::needs_xet;
}

std::string_view implied_hub_error_code(unsigned status, std::string_view message) {
  const bool is_bad_token = message == "Invalid credentials in Authorization header";
  return status == 401 && !is_bad_token ? "RepoNotFound" : "";
}

std::string hub_refusal_message(const HubRecord& record, const HubRoute& route) {
  if (!record.message.empty() && record.needs_message()) return record.message;
  const std::string& code = record.error_code;
  const std::string& repository = route.repository;
  if (code == "EntryNotFound") return repository + " has no entry " + route.path;
  if (code == "RevisionNotFound") return repository + " has no revision " + route.revision;
  if (code == "GatedRepo")
    return repository + " is gated: accept its terms on the Hub, and send that account's token";
  if (record.status == 429) return "the Hub limits the rate of requests; wait, or send a token";
  if (code == "RepoNotFound")
    return repository + " does not exist, or it needs a token with access to it";
  if (record.status == 401) return "the Hub does not accept the token; it may have expired";
  return "the Hub answers " + std::to_string(record.status) + " for " + repository;
}

}  // namespace waggle::mirror
