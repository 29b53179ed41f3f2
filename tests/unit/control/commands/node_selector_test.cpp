// Which nodes a selector names.
#include "control/commands/node_selector.hpp"

#include <doctest/doctest.h>

using waggle::node::NodeSelector;

namespace {

NodeSelector selector_of(std::string_view text) {
  std::string problem;
  return NodeSelector::parse(text, problem).value();
}

}  // namespace

TEST_SUITE("control/commands/node_selector") {
  TEST_CASE("names are alternatives, zones are alternatives, and both must hold") {
    const NodeSelector selector = selector_of("gpu-*, cpu-1,zone=a,zone=b");
    CHECK(selector.matches_member("gpu-7", "a"));
    CHECK(selector.matches_member("CPU-1", "b"));
    CHECK(!selector.matches_member("cpu-10", "a"));
    CHECK(!selector.matches_member("gpu-7", "c"));
    CHECK(!selector.matches_member("gpu-7", ""));
    CHECK(selector.exact_names() == std::vector<std::string>{"cpu-1"});
    CHECK(selector.label_terms().empty());
    CHECK(selector_of("*").matches_member("any", ""));
  }

  TEST_CASE("brackets match one of their characters, as in the shell") {
    CHECK(selector_of("gpu-[12]").matches_member("gpu-2", ""));
    CHECK(!selector_of("gpu-[12]").matches_member("gpu-3", ""));
    CHECK(selector_of("gpu-[12]").exact_names().empty());
  }

  TEST_CASE("a host list names what `scontrol show hostnames` prints, and a glob stays a glob") {
    const std::vector<std::string> members{"gpu1",  "gpu2",  "gpu01", "gpu02", "gpu10",
                                           "gpu11", "gpu12", "r1n1",  "r1n2",  "r2n1"};
    for (const auto& [list, expected] :
         std::map<std::string, std::string>{{"gpu[10-12]", " gpu10 gpu11 gpu12"},
                                            {"gpu[01-02]", " gpu01 gpu02"},
                                            {"gpu[01,10-11],r2n1", " gpu01 gpu10 gpu11 r2n1"},
                                            {"r[1-2]n1", " r1n1 r2n1"},
                                            {"gpu[2-10]", " gpu2 gpu10"},
                                            {"gpu[12]", " gpu1 gpu2"},
                                            {"g*[11-12]", " gpu11 gpu12"}}) {
      std::string selected;
      for (const std::string& name : members)
        selected += selector_of(list).matches_member(name, "") ? " " + name : "";
      CHECK(selected == expected);
    }
    CHECK(selector_of("gpu[12]").warning(members).ends_with("Slurm would mean gpu12"));
    CHECK(selector_of("gpu[1-3]").warning(members).ends_with("gpu3, which is no live member"));
    CHECK(selector_of("gpu[1-2]").warning(members).empty());
    std::string problem;
    CHECK_FALSE(NodeSelector::parse("a[1-999]b[1-999]", problem));
    CHECK_FALSE(NodeSelector::parse("gpu[12-10]", problem));
    CHECK(problem.find("the range 12-10") != std::string::npos);
  }

  TEST_CASE("values of one label are alternatives, and all labels must hold") {
    const std::string terms =
        selector_of("n*,label=gpu=h100,label=gpu=a100,label=k8s.io/pool=a=b").label_terms();
    CHECK(terms == "label=gpu=a100,label=gpu=h100,label=k8s.io/pool=a=b");
    const NodeSelector selector = selector_of(terms);
    CHECK(selector.matches_member("any", "any"));
    CHECK(selector.matches_labels({{"gpu", "a100"}, {"k8s.io/pool", "a=b"}, {"other", "x"}}));
    CHECK(!selector.matches_labels({{"gpu", "a100"}}));
    CHECK(!selector.matches_labels({{"gpu", "t4"}, {"k8s.io/pool", "a=b"}}));
    CHECK(selector_of("label=spot=").matches_labels({{"spot", ""}}));
    CHECK(!selector_of("label=spot=").matches_labels({}));
  }

  TEST_CASE("an empty or misspelt term is an error, and never means all nodes") {
    for (const char* text : {"", ",", "n1,", "zone=", "label=gpu", "label==x", "gpu=h100"}) {
      CAPTURE(text);
      std::string problem;
      CHECK(!NodeSelector::parse(text, problem));
      CHECK(problem.find("label=KEY=VALUE") != std::string::npos);
    }
  }
}
