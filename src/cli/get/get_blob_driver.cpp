// `waggle get DIGEST`: the registry mirror serves any blob that the cluster holds, whatever
// repository a request names.
#include "base/text.hpp"
#include "cli/get/get_options.hpp"
#include "cli/get/local_node_driver.hpp"
#include "cli/get/mirror_client_driver.hpp"
#include "cli/http_client_driver.hpp"
#include "cli/terminal/terminal_driver.hpp"
#include "mirror/oci/api_paths.hpp"
#include "trees/file_error.hpp"

#include <filesystem>

namespace waggle::cli {
namespace {

/// Without a holder the mirror would ask its default registry. If the ops API is closed to this
/// user, the mirror's answer decides.
bool has_no_holder(const Options& options, const Digest& digest) {
  const auto reply = call_api(options.api, "GET", "/api/v1/blobs/" + digest.to_string());
  return reply && reply->status == 404;
}

}  // namespace

mirror::FileResult<void> get_blob(const Options& options, const GetOptions& get,
                                  const Digest& digest) {
  auto settings = find_local_node(options, get, MirrorKind::registry);
  if (!settings) return settings.error();
  if (has_no_holder(options, digest))
    return mirror::FileError{"no node holds " + digest.to_string() +
                             "\n  Pull its image first, or run `waggle warm IMAGE`."};
  Progress progress(options, "downloading " + digest.to_string());
  MirrorClient client(settings->access, progress);
  const std::string target = mirror::blob_path("waggle", digest);
  const auto head = client.head(target);
  if (!head) {
    const char* hint = client.access().has_answered
                           ? "\n  Under `access: challenge` a digest alone opens nothing; pull the "
                             "image, or get the file by its name."
                           : "";
    return mirror::FileError{digest.to_string() + ": " + head.error().message + hint};
  }
  unsigned long long size = 0;
  if (!mirror::parse_decimal(head->header("content-length"), size))
    return mirror::FileError{"the mirror gives no size for " + digest.to_string()};
  settings->access = client.access();

  const std::filesystem::path path = file_destination(get.output, digest.hex());
  Download download{{"", size, digest.hex()}, "", target};
  if (auto done = download_file(download, path, *settings, progress); !done) return done;
  const nlohmann::ordered_json result = {{"digest", digest.to_string()},
                                         {"path", path.string()},
                                         {"size", size},
                                         {"fetched_bytes", progress.fetched_bytes()},
                                         {"source", to_text(download.source)}};
  progress.clear();
  if (options.json) {
    print_json(result);
  } else {
    print_path(path.string());
  }
  return {};
}

}  // namespace waggle::cli
