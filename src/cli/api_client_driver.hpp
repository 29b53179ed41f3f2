// Blocking client of the ops API: a unix socket path or an http:// URL.
#pragma once

#include "base/error.hpp"

#include <functional>
#include <string>
#include <string_view>

namespace waggle::cli {

struct ApiReply {
  unsigned status = 0;
  std::string body;
};

/// One request, at most 10 s. @param api  "/run/waggle/waggle.sock" or "http://127.0.0.1:30004"
/// Errors: whatever the system says of connecting, reading and writing; malformed for an `api` of
/// neither form. @param authorization  the header's value; sent over a unix socket only
/// @param is_cancelled  asked while waiting; true fails the call with operation_aborted
[[nodiscard]] Result<ApiReply> call_api(const std::string& api, const std::string& method,
                                        const std::string& path,
                                        const std::string& authorization = {},
                                        const std::function<bool()>& is_cancelled = {});

/// GETs a stream of server-sent events. After the status 200, `take` gets an empty piece and then
/// each piece of the body, until it returns false or nothing arrives for 45 s. The body of any
/// other status is returned. Errors as for call_api.
[[nodiscard]] Result<ApiReply> stream_api(const std::string& api, const std::string& path,
                                          const std::string& last_event_id,
                                          const std::function<bool(std::string_view)>& take,
                                          const std::function<bool()>& is_cancelled);

}  // namespace waggle::cli
