// `waggle get DIGEST`: the registry mirror serves any blob that the cluster holds, whatever
// repository a request names.
#include "cli/api_client_driver.hpp"
#include "cli/get/get_options.hpp"
#include "cli/get/local_node_driver.hpp"
#include "cli/get/mirror_client_driver.hpp"
#include "http/text.hpp"
#include "mirror/oci/api_paths.hpp"

#include <fmt/format.h>

#include <filesystem>

namespace waggle::cli {
namespace {

/// Without a holder the mirror would ask its default registry. If the ops API is closed to this
/// user, the mirror's answer decides.
bool has_no_holder(const Options& options, const Digest& digest) {
  const auto reply = call_api(options.api, "GET", "/api/v1/blobs/" + digest.to_string());
  return reply && reply->status == 404;
}

/// A link that the user names is followed, as `cp` does.
std::filesystem::path blob_destination(const std::string& output, const Digest& digest) {
  namespace fs = std::filesystem;
  fs::path path = fs::absolute(output.empty() ? "." : output);
  std::error_code error;
  if (!path.has_filename() || fs::is_directory(path, error)) path /= digest.hex();
  const fs::path resolved = fs::weakly_canonical(path, error);
  return error ? path : resolved;
}

}  // namespace

mirror::ModelResult<void> get_blob(const Options& options, const GetOptions& get,
                                   const Digest& digest) {
  auto settings = find_local_node(options, get, MirrorKind::registry);
  if (!settings) return settings.error();
  if (has_no_holder(options, digest))
    return mirror::ModelError{"no node holds " + digest.to_string()};
  Progress progress;
  MirrorClient client(settings->access, progress);
  const std::string target = mirror::blob_path("waggle", digest);
  const auto head = client.head(target);
  if (!head) return mirror::ModelError{digest.to_string() + ": " + head.error().message};
  unsigned long long size = 0;
  if (!mirror::parse_decimal(head->header("content-length"), size))
    return mirror::ModelError{"the mirror gives no size for " + digest.to_string()};
  settings->access = client.access();

  const std::filesystem::path path = blob_destination(get.output, digest);
  const std::string name = path.filename().string();
  std::vector<Download> downloads{{{name, size, digest.hex()}, name, target}};
  mirror::SnapshotOptions staging;
  staging.staging_name += "-" + sha256_of(as_bytes(name)).hex().substr(0, 16);
  if (auto done = download_all(downloads, path.parent_path(), staging, *settings, progress); !done)
    return done;
  const nlohmann::ordered_json result = {{"digest", digest.to_string()},
                                         {"path", path.string()},
                                         {"size", size},
                                         {"fetched_bytes", progress.fetched_bytes()},
                                         {"source", to_text(downloads.front().source)}};
  fmt::print("{}\n", options.json
                         ? result.dump(2, ' ', false, nlohmann::json::error_handler_t::replace)
                         : path.string());
  return {};
}

}  // namespace waggle::cli
