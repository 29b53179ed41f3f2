// The events of downloads and failed requests, with their messages for the log.
#pragma once

#include "content/failure.hpp"
#include "node/activity/downloads.hpp"
#include "ops/activity_info.hpp"

namespace waggle::node {

[[nodiscard]] ops::Event started_event(const Download& download);
/// @pre the download has ended, and was not replaced
[[nodiscard]] ops::Event ended_event(const Download& download);
[[nodiscard]] ops::Event failure_event(const content::Failure& failure);

}  // namespace waggle::node
