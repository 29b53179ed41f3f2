// The members claim a vacant role in the order of their ids, which are random. Twice as many get
// their turn in each step, so a few able ones among thousands do not wait long.
#include "control/declared/reporter_role.hpp"

#include "base/text.hpp"

#include <algorithm>
#include <bit>

namespace waggle::node {

ReporterRole::Claim ReporterRole::Claim::parse(std::string_view text) {
  const auto node = NodeId::parse(mirror::take_until(text, ' '));
  unsigned long long incarnation = 0;
  return node && mirror::parse_decimal(text, incarnation) ? Claim{*node, incarnation} : Claim();
}

std::optional<ReporterRole::Claim> ReporterRole::see(TimePoint now, const View& view) {
  if (view.is_able) able_at_ = now;
  if (view.is_claim_valid && view.claim != view.self) {
    is_reporter_ = false;
    claim_at_.reset();
    return std::nullopt;
  }
  if (is_reporter_ && now - able_at_ >= inability_max) {
    is_reporter_ = false;
    rest_end_ = now + rest_time;
    return Claim();
  }
  if (!is_reporter_) {
    if (!view.is_able || now < rest_end_) {
      claim_at_.reset();
      return std::nullopt;
    }
    if (!claim_at_) {
      const auto ahead = static_cast<std::size_t>(std::ranges::count_if(
          view.members, [&view](const NodeId& member) { return member < view.self.node; }));
      claim_at_ = now + claim_step * (1 + std::bit_width(ahead));
    }
    if (now < *claim_at_) return std::nullopt;
    claim_at_.reset();
    is_reporter_ = true;
  }
  return view.claim == view.self ? std::nullopt : std::optional(view.self);
}

}  // namespace waggle::node
