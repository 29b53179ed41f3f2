// The tables of `waggle warm --nodes`, and which arguments are models.
#include "cli/commands/progress_table.hpp"

#include "naming/content_name.hpp"

#include <doctest/doctest.h>

#include <ostream>
#include <string_view>

using namespace waggle::cli;

TEST_SUITE("cli/commands") {
  TEST_CASE("progress shows rate and time left, and of too many nodes those that need attention") {
    const auto nodes = nlohmann::ordered_json::parse(R"([
      {"name": "n1", "state": "done", "size": 4096, "have_bytes": 4096},
      {"name": "n2", "state": "fetching", "size": 4096, "have_bytes": 1024,
       "bytes_per_second": 32, "seconds_left": 96},
      {"name": "n3", "state": "too_old", "problem": "upgrade it", "seconds_left": null}])");
    CHECK(format_progress(nodes, 2) ==
          "NODE  STATE     SIZE                RATE    LEFT\n"
          "n3    too old   -                   -       -\n"
          "n2    fetching  1.0 KiB of 4.0 KiB  32 B/s  1m36s\n"
          "and 1 more; 1 of 3 nodes done\n");
    CHECK(format_outcome(nodes).ends_with("upgrade it\n1 of 3 nodes done\n"));
  }

  TEST_CASE("images in registries named hf or hf.co stay images") {
    for (const std::string_view model :
         {"hf:gpt2", "hf:org/m@v1", "hf://org/m", " HF:Org/M", "hf:a b",
          "https://huggingface.co/org/m", "huggingface.co/org/m", "huggingface.co/a/b/tree/main",
          "hf.co/a/b/tree/main"})
      CHECK_MESSAGE(waggle::mirror::names_model(model), model);
    for (const std::string_view image :
         {"nginx", "hf.co/org/m", "hf.co/org/m:Q4_K_M", "hf:5000/team/app",
          "https://hf.co/org/m:v1", "docker://hf:5000/app"})
      CHECK_MESSAGE(!waggle::mirror::names_model(image), image);
  }
}
