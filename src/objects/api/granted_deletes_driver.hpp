// DeleteObjects on a backed bucket, for an access key that has a grant.
#pragma once

#include "objects/api/s3_call_driver.hpp"

#include <boost/asio/awaitable.hpp>

#include <functional>
#include <optional>

namespace waggle::mirror::s3 {

class Grant;

/// Reads the body, and checks its keys. If it returns an error, it has not answered.
/// @param forward  passes `call` to the store
boost::asio::awaitable<std::optional<Error>> delete_granted(
    Call* call, const Grant* grant,
    std::function<boost::asio::awaitable<std::optional<Error>>()> forward);

}  // namespace waggle::mirror::s3
