// System calls on users' directories, whose file systems may hang for ever. They run on threads
// that nobody joins, so a call must own all that it touches. Design: docs/internals/snapshots.md.
#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace waggle::node {

/// For one thread at a time.
class DirectoryCalls {
 public:
  static constexpr std::chrono::milliseconds patience{500};
  /// While so many threads of run() hang, it begins no call.
  static constexpr std::size_t threads_max = 1024;

  struct Call {
    std::string directory;
    std::function<void()> work;
  };

  /// Begins the call on a thread of its own. False if the system refuses the thread.
  [[nodiscard]] static bool start(Call call);
  /// Blocks until each call has returned or has had its patience. Leaves out the directories on
  /// which an earlier call still hangs. Takes one thread unless calls are slow.
  void run(std::vector<Call> calls);

 private:
  std::multimap<std::string, std::weak_ptr<const Call>> unfinished_;  ///< by directory
};

}  // namespace waggle::node
