// The handler runs once, so a second signal ends the process.
#include "cli/terminal/interrupt_driver.hpp"

#include <atomic>
#include <csignal>

namespace waggle::cli {
namespace {

std::atomic<int> caught_signal = 0;

}  // namespace

void catch_interruption() {
  struct sigaction action {};
  action.sa_handler = [](int number) { caught_signal = number; };
  action.sa_flags = static_cast<int>(SA_RESETHAND);
  for (const int number : {SIGINT, SIGTERM}) ::sigaction(number, &action, nullptr);
  // nohup(1) ignores this one.
  if (std::signal(SIGHUP, SIG_IGN) != SIG_IGN) ::sigaction(SIGHUP, &action, nullptr);
}

bool is_interrupted() { return caught_signal != 0; }

void forget_interruption() { caught_signal = 0; }

void end_by_interruption() { static_cast<void>(std::raise(caught_signal)); }

}  // namespace waggle::cli
