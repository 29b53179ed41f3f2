// Which links leave a tree, and what becomes of them.
#include "cli/publish/link_rules.hpp"

#include <doctest/doctest.h>

#include <map>

namespace waggle::cli {

TEST_SUITE("cli/publish/link_rules") {
  TEST_CASE("a link leaves the tree if any step of its way does") {
    const auto reach = [](const std::string& target) {
      std::map<std::string, std::string> links{
          {"a/link", target}, {"a/top", ".."}, {"deep", "a/b/c"}, {"out", "../x"}, {"usr", "/usr"}};
      return reach_of_link("a/link", [&](const std::string& path) { return links[path]; });
    };
    for (const char* target : {"x", "..", ".//../x/", "..x", "../out", "../deep/../../x", "link/x"})
      CHECK_MESSAGE(reach(target) == LinkReach::inside, target);
    for (const char* target : {"../..", "../../tree/x", "top/../x", "../out/x"})
      CHECK_MESSAGE(reach(target) == LinkReach::outside, target);
    CHECK(reach("/x") == LinkReach::absolute);
    CHECK(reach("../usr/bin") == LinkReach::absolute);
  }

  TEST_CASE("a public version takes a private file only with --links follow") {
    using Mode = LinkRules::Mode;
    const auto action = [](LinkRules rules) {
      return rules.action_for(LinkReach::outside, [] { return LinkRules::Target::private_file; });
    };
    CHECK(action({Mode::follow_files, false}) == LinkRules::Action::follow);
    CHECK(action({Mode::follow_files, true}) == LinkRules::Action::warn_private);
    CHECK(action({Mode::follow, true}) == LinkRules::Action::follow);
    CHECK(action({Mode::keep, true}) == LinkRules::Action::keep);
  }
}

}  // namespace waggle::cli
