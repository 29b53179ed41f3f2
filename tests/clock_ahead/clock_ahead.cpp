// Preloaded into waggled, this sets its wall clock a day ahead. libfaketime cannot be used: it
// makes timerfd_settime() fail for a timer that is already due, and Asio's timers then stop.
#include <sys/syscall.h>
#include <unistd.h>

#include <ctime>

extern "C" int clock_gettime(clockid_t clock, timespec* time) noexcept {
  constexpr std::time_t day_seconds = 86'400;
  const auto result = static_cast<int>(::syscall(SYS_clock_gettime, clock, time));
  if (result == 0 && clock == CLOCK_REALTIME) time->tv_sec += day_seconds;
  return result;
}
