// Finds the mirror that `waggle get` talks to, and the cache behind it.
#pragma once

#include "cli/get/downloads_driver.hpp"
#include "cli/get/get_options.hpp"
#include "trees/file_error.hpp"

#include <cstdint>

namespace waggle::cli {

enum class MirrorKind : std::uint8_t { huggingface, registry, objects };

/// The address is the first of: --endpoint; what the daemon at --api says; for Hugging Face, an
/// http:// HF_ENDPOINT; the default. The last two count only if waggle answers there to a request
/// without a token. The result has no token. For objects it has the credentials of the
/// variables AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, and --endpoint may be https://.
[[nodiscard]] mirror::FileResult<DownloadSettings> find_local_node(const Options& options,
                                                                   const GetOptions& get,
                                                                   MirrorKind kind);

}  // namespace waggle::cli
