// waggle who-has: the holders of a digest, from this node's memory.
#include "base/user_text.hpp"
#include "cli/arguments.hpp"
#include "cli/commands/cluster_verbs.hpp"
#include "cli/verb.hpp"

#include <fmt/format.h>

namespace waggle::cli {

int run_who_has(const Options& options, const std::string& digest) {
  // REPOSITORY@DIGEST is an image if a node lists it, and otherwise one blob of that repository.
  if (!names_blob(digest) && (digest.starts_with("waggle://") || !parse_digest_argument(digest) ||
                              is_listed_name(options, digest)))
    return run_who_has_name(options, digest);
  const auto resolved = resolve_digest(options, digest);
  if (!resolved) return exit_failed;
  return show_reply(options, fetch(options, "/api/v1/blobs/" + *resolved),
                    [](const nlohmann::ordered_json& blob) {
                      for (const auto& holder : blob.at("holders"))
                        fmt::print("{}\n", holder.get<std::string>());
                      if (!blob.value("complete", false)) {
                        fmt::print(stderr, "this node has {} of the blob\n",
                                   format_bytes(blob.value("have_bytes", std::uint64_t{0})));
                      }
                    });
}

}  // namespace waggle::cli
