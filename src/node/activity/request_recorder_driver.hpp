// Records each answered request of a protocol in the metrics, the activity record and the debug
// log.
#pragma once

#include "content/blob_answer_driver.hpp"
#include "node/activity/activity.hpp"
#include "node/system/log_driver.hpp"
#include "node/system/log_limiter.hpp"
#include "ops/metrics.hpp"

#include <string>
#include <utility>

namespace waggle::node {

/// @param metrics, activity  must outlive the callback
[[nodiscard]] inline mirror::ServedCallback request_recorder(content::Protocol protocol,
                                                             ops::Metrics& metrics,
                                                             Activity& activity) {
  LogModule module = LogModule::mirror;
  if (protocol == content::Protocol::huggingface) module = LogModule::huggingface;
  if (protocol == content::Protocol::object) module = LogModule::objects;
  return [protocol, module, &metrics, &activity](const mirror::ServedRequest& request) {
    metrics.count_request(protocol, request.status, request.first_byte.value_or(request.duration),
                          request.duration, request.times);
    if (request.failure) {
      Failure failure = *request.failure;
      // No reader has counted the body of a forwarded request.
      if (failure.kind == Failure::Kind::passed_through && request.status / 100 == 2)
        metrics.add_bytes(protocol, content::Source::upstream, request.body_bytes);
      failure.protocol = protocol;
      failure.status = request.status;
      activity.request_failed(std::move(failure));
    }
    if (!logger(module).is_enabled(Logger::Level::debug)) return;
    logger(module).debug(
        "{} {} -> {} {} bytes{} in {:.3f} s{}", request.method, loggable(request.target),
        request.status, request.body_bytes, request.cut ? " (cut)" : "",
        to_seconds(request.duration),
        request.times > 1 ? ", the mean of " + std::to_string(request.times) : std::string());
  };
}

}  // namespace waggle::node
