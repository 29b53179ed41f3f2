// Signals are blocked and read from a descriptor, so no work happens in a signal handler.
#include "cli/terminal/full_screen_driver.hpp"

#include <fmt/format.h>
#include <poll.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstdio>
#include <string_view>
#include <system_error>

namespace waggle::cli {
namespace {

// The alternate screen, the cursor, and automatic wrapping (xterm's private modes 1049, 25 and 7).
constexpr const char* enter_full_screen = "\x1b[?1049h\x1b[?25l\x1b[?7l";
constexpr const char* leave_full_screen = "\x1b[?7h\x1b[?25h\x1b[?1049l";

/// A terminal that has hung up is noticed by wait().
void send_to_terminal(std::string_view text) {
  (void)std::fwrite(text.data(), 1, text.size(), stdout);
  (void)std::fflush(stdout);
}

}  // namespace

FullScreen::FullScreen() {
  sigset_t watched;
  ::sigemptyset(&watched);
  for (const int number : {SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGTSTP, SIGWINCH})
    ::sigaddset(&watched, number);
  signals_ = Descriptor(::signalfd(-1, &watched, SFD_CLOEXEC));
  if (!signals_.is_open())
    throw std::system_error(errno, std::generic_category(), "cannot watch for signals");
  ::pthread_sigmask(SIG_BLOCK, &watched, &saved_mask_);
  enter();
}

FullScreen::~FullScreen() {
  leave();
  ::pthread_sigmask(SIG_SETMASK, &saved_mask_, nullptr);
}

void FullScreen::enter() {
  termios modes{};
  if (::tcgetattr(STDIN_FILENO, &modes) == 0) {
    if (!saved_modes_) saved_modes_ = modes;
    modes = *saved_modes_;
    modes.c_lflag &= ~static_cast<tcflag_t>(ICANON | ECHO);
    modes.c_cc[VMIN] = 1;
    modes.c_cc[VTIME] = 0;
    ::tcsetattr(STDIN_FILENO, TCSANOW, &modes);
  }
  send_to_terminal(enter_full_screen);
}

void FullScreen::leave() {
  if (saved_modes_) ::tcsetattr(STDIN_FILENO, TCSANOW, &*saved_modes_);
  send_to_terminal(leave_full_screen);
}

void FullScreen::draw(const std::vector<std::string>& lines) {
  std::string text;
  for (std::size_t row = 0; row < lines.size(); ++row)
    text += fmt::format("\x1b[{}H\x1b[K{}", row + 1, lines[row]);
  send_to_terminal(text);
}

FullScreen::Input FullScreen::wait(std::chrono::milliseconds timeout) {
  std::array<pollfd, 3> watched = {pollfd{signals_.get(), POLLIN, 0},
                                   pollfd{saved_modes_ ? STDIN_FILENO : -1, POLLIN, 0},
                                   pollfd{STDOUT_FILENO, 0, 0}};
  if (::poll(watched.data(), watched.size(), static_cast<int>(timeout.count())) <= 0)
    return Input::none;
  if (watched[0].revents != 0) return read_signal();
  char key = 0;
  if (watched[2].revents != 0 || ::read(STDIN_FILENO, &key, 1) != 1) return Input::quit;
  return key == 'q' || key == 'Q' ? Input::quit : Input::redraw;
}

FullScreen::Input FullScreen::read_signal() {
  signalfd_siginfo received{};
  if (::read(signals_.get(), &received, sizeof received) <= 0) return Input::none;
  if (received.ssi_signo == SIGWINCH) return Input::redraw;
  if (received.ssi_signo != SIGTSTP) return Input::quit;
  leave();
  // Stops in the call that unblocks the signal, unless no shell could continue the job.
  sigset_t suspend;
  ::sigemptyset(&suspend);
  ::sigaddset(&suspend, SIGTSTP);
  (void)std::raise(SIGTSTP);
  ::pthread_sigmask(SIG_UNBLOCK, &suspend, nullptr);
  ::pthread_sigmask(SIG_BLOCK, &suspend, nullptr);
  enter();
  return Input::redraw;
}

}  // namespace waggle::cli
