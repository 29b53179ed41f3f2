// Which range of a file waits for the proof.
#include "content/tail_guard.hpp"

#include <doctest/doctest.h>

using waggle::content::TailGuard;
using waggle::limits::MiB;

TEST_SUITE("content/tail_guard") {
  TEST_CASE("a client that reads a whole file waits in its final range, wherever it begins") {
    for (const std::uint64_t parts : {4U, 16U, 64U}) {
      for (std::uint64_t first = 0; first < parts; ++first) {
        TailGuard guard;
        auto wait = TailGuard::Wait::none;
        for (std::uint64_t i = 0; i < parts; ++i) {
          const std::uint64_t begin = (first + i) % parts * MiB;
          wait = guard.add(begin, begin + MiB, parts * MiB, true);
        }
        CHECK(wait != TailGuard::Wait::none);
      }
    }
  }

  TEST_CASE("the last slice of a large file does not wait, but that of a small one does") {
    CHECK(TailGuard().add(40 * MiB, 48 * MiB, 48 * MiB, true) == TailGuard::Wait::none);
    CHECK(TailGuard().add(4 * MiB, 6 * MiB, 6 * MiB, true) == TailGuard::Wait::at_file_end);
  }

  TEST_CASE("a footer waits only if the whole file is fetched in any case") {
    CHECK(TailGuard().add(5 * MiB, 6 * MiB, 6 * MiB, true) == TailGuard::Wait::none);
    CHECK(TailGuard().add(5 * MiB, 6 * MiB, 6 * MiB, false) == TailGuard::Wait::at_file_end);
  }
}
