// The parts of warm jobs that do no I/O: the rate, the allowed directories, and the pins of models.
#include "control/engine/job_progress.hpp"
#include "control/jobs/removal_driver.hpp"
#include "control/snapshots/warm_directory.hpp"
#include "control/sources/models/model_pins.hpp"

#include <doctest/doctest.h>

using namespace waggle;
using namespace waggle::node;
using namespace std::chrono_literals;

TEST_SUITE("control/jobs") {
  TEST_CASE("the rate is that of recent downloads, and the average at the end") {
    JobProgress progress(TimePoint(0s), "x");
    progress.begin_fetching();
    progress.add_size(100'000);
    progress.add_present(50'000);
    CHECK(!progress.at(TimePoint(0s)).seconds_left());
    for (int second = 0; second < 20; ++second)
      progress.add_fetched(TimePoint(second * 1s + 500ms), second < 10 ? 3000 : 1000);
    CHECK(progress.at(TimePoint(20s)).bytes_per_second == 1000);
    CHECK(progress.at(TimePoint(20s)).seconds_left() == 10);
    CHECK(progress.at(TimePoint(30s)).bytes_per_second == 0);
    progress.end(TimePoint(40s));
    CHECK(progress.at(TimePoint(50s)).bytes_per_second == 1000);
  }

  TEST_CASE("--to may name an allowed directory or what is below it, and nothing else") {
    const auto place = [](const std::string& target) {
      std::string problem;
      const auto found =
          find_warm_directory(target, {"/srv/models/", "/srv/models/x/ssd"}, problem);
      CHECK(found.has_value() == problem.empty());
      return found ? found->root + " " + found->relative : "refused";
    };
    CHECK(place("/srv/models/a/b") == "/srv/models a/b");
    CHECK(place("/srv//models/./a/") == "/srv/models a");
    CHECK(place("/srv/models") == "/srv/models ");
    CHECK(place("/srv/models/x/ssd/a") == "/srv/models/x/ssd a");
    for (const char* target : {"/srv/models2", "/srv", "/srv/models/..", "/srv/models/a/../../b",
                               "srv/models/a", "/", ""})
      CHECK(place(target) == "refused");
  }

  TEST_CASE("a model's pin is found by name or commit, and only another commit outdates it") {
    const auto model = [](const std::string& text) { return *mirror::ModelReference::parse(text); };
    const std::string commit(40, 'a');
    const cache::ImagePin pin = model_pin(model("hf:org/m"), commit, {});
    const cache::ImagePin part = model_pin(model("hf:org/m"), commit, {{"*.json"}, {}});
    CHECK(pin != part);
    CHECK(!is_outdated_by(pin, part));
    CHECK(is_outdated_by(part, model_pin(model("hf:org/m"), std::string(40, 'b'), {})));
    CHECK(!is_outdated_by(pin, model_pin(model("hf:org/m@v2"), std::string(40, 'b'), {})));
    CHECK(pins_named(model("hf:org/m@main"), {})(part));
    CHECK(pins_named(model("hf:org/m@" + commit), {})(part));
    for (const char* other : {"hf:org/m@v2", "hf:org/m2", "hf:datasets/org/m"})
      CHECK(!pins_named(model(other), {})(pin));
  }
}
