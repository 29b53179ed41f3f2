// waggle who-has: the holders of a digest, from this node's memory.
#include "base/user_text.hpp"
#include "cli/terminal/terminal_driver.hpp"
#include "cli/verb.hpp"

#include <fmt/format.h>

namespace waggle::cli {

int run_who_has(const Options& options, const std::string& digest) {
  const auto resolved = resolve_digest(options, digest);
  if (!resolved) return exit_failed;
  const auto blob = fetch(options, "/api/v1/blobs/" + *resolved);
  if (!blob) return exit_failed;
  if (options.json) {
    print_json(*blob);
    return exit_ok;
  }
  for (const auto& holder : blob->at("holders")) fmt::print("{}\n", holder.get<std::string>());
  if (!blob->value("complete", false)) {
    fmt::print(stderr, "this node has {} of the blob\n",
               format_bytes(blob->value("have_bytes", std::uint64_t{0})));
  }
  return exit_ok;
}

}  // namespace waggle::cli
