// What the verbs for objects share: listing, parallel requests, and stopping in good order.
#pragma once

#include "cli/get/mirror_client_driver.hpp"
#include "cli/terminal/interrupt_driver.hpp"
#include "objects/s3/listing.hpp"
#include "trees/file_error.hpp"

#include <functional>
#include <string>

namespace waggle::cli {

/// Hands each key below the prefix to `take`, until that returns false.
[[nodiscard]] mirror::FileResult<void> list_objects(
    MirrorClient& client, const mirror::s3::ObjectName& prefix,
    const std::function<bool(const mirror::s3::ListedObject&)>& take);

/// Is called until it returns Step::end or fails.
enum class Step : std::uint8_t { more, end };
using ClientStep = std::function<mirror::FileResult<Step>(MirrorClient&)>;

/// Runs `step` on several threads, each with its own client. The first failure, or an interruption,
/// stops all.
[[nodiscard]] mirror::FileResult<void> run_clients(const MirrorAccess& access, Progress& progress,
                                                   unsigned count, const ClientStep& step);

}  // namespace waggle::cli
