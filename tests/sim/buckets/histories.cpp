// histories FIRST LAST: prints the history of each of these seeds.
#include "base/text.hpp"
#include "sim/buckets/history_run.hpp"

#include <iostream>
#include <span>

int main(int argc, char** argv) {
  const std::span arguments(argv, static_cast<std::size_t>(argc));
  unsigned long long first = 0;
  unsigned long long last = 0;
  if (arguments.size() != 3 || !waggle::mirror::parse_decimal(arguments[1], first) ||
      !waggle::mirror::parse_decimal(arguments[2], last)) {
    std::cerr << "usage: histories FIRST_SEED LAST_SEED\n";
    return 2;
  }
  for (; first <= last; ++first) std::cout << waggle::sim::run_history(first) << '\n' << std::flush;
}
