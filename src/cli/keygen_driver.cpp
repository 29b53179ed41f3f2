// waggle keygen: a new cluster key, as base64 in a file that only its owner reads.
#include "base/crypto/keys.hpp"
#include "base/crypto/random_source.hpp"
#include "cli/terminal/terminal_driver.hpp"
#include "cli/verb.hpp"

#include <fmt/format.h>

#include <cerrno>
#include <cstring>

#include <fcntl.h>
#include <unistd.h>

namespace waggle::cli {

int run_keygen(const Options& options, const std::string& file) {
  SystemRandomSource random;
  const std::string key = ClusterKey::generate(random).to_base64();
  const std::string text = key + "\n";
  if (file.empty() || file == "-") {
    if (options.json) {
      print_json({{"key", key}});
    } else {
      fmt::print("{}", text);
    }
    return exit_ok;
  }
  const int descriptor = ::open(file.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
  if (descriptor < 0) {
    const int error = errno;
    print_error(fmt::format(
        "cannot create the key file {}: {}\n  {}", file, std::strerror(error),
        error == EEXIST ? "It exists already; a key is never overwritten. Choose another name."
                        : "Choose a path in a directory that you may write to."));
    return exit_failed;
  }
  const bool written =
      ::write(descriptor, text.data(), text.size()) == static_cast<ssize_t>(text.size()) &&
      ::fsync(descriptor) == 0;
  ::close(descriptor);
  if (!written) {
    print_error(fmt::format("cannot write {}: {}", file, std::strerror(errno)));
    return exit_failed;
  }
  if (options.json) print_json({{"file", file}});
  return exit_ok;
}

}  // namespace waggle::cli
