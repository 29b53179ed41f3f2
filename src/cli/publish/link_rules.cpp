// Resolves a path part by part, as path_resolution(7) describes.
#include "cli/publish/link_rules.hpp"

#include "base/assert.hpp"

#include <filesystem>

namespace waggle::cli {

LinkReach reach_of_link(const std::string& path,
                        const std::function<std::string(const std::string&)>& target_of) {
  WAGGLE_ASSERT(!path.empty() && !path.starts_with('/'));
  constexpr int hops_max = 40;  // then Linux gives up
  std::filesystem::path at = std::filesystem::path(path).parent_path();
  std::string rest = target_of(path);
  for (int hops = 0; !rest.empty() && hops < hops_max;) {
    if (rest.starts_with('/')) return LinkReach::absolute;
    const std::string part = rest.substr(0, rest.find('/'));
    rest.erase(0, rest.find_first_not_of('/', part.size()));
    if (part == ".") continue;
    if (part == "..") {
      if (at.empty()) return LinkReach::outside;
      at = at.parent_path();
    } else if (const std::string target = rest.empty() ? "" : target_of(at / part);
               target.empty()) {
      at /= part;
    } else {
      rest.insert(0, target + "/");
      ++hops;
    }
  }
  return LinkReach::inside;
}

LinkRules::Action LinkRules::action_for(LinkReach reach,
                                        const std::function<Target()>& target) const {
  if (mode == Mode::keep || reach == LinkReach::inside) return Action::keep;
  if (mode == Mode::follow) return Action::follow;
  if (reach == LinkReach::absolute) return Action::keep;
  const Target found = target();
  if (found == Target::other) return Action::warn_other;
  return is_public && found == Target::private_file ? Action::warn_private : Action::follow;
}

}  // namespace waggle::cli
