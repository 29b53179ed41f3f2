// Reads a response body into memory, up to a limit.
#pragma once

#include "base/bytes.hpp"
#include "base/limits.hpp"
#include "http/error.hpp"

#include <boost/asio/awaitable.hpp>

#include <cstdint>
#include <string>

namespace waggle::mirror {

/// Appends the rest of the body to `text`. After an error, `text` keeps what has arrived.
/// @param body  an UpstreamRequest or UpstreamChannel; it and `text` must outlive the coroutine
/// @return      the read error, or MirrorError::too_large once `text` exceeds `bytes_max`
template <typename Body>
boost::asio::awaitable<boost::system::error_code> append_body(Body* body, std::string* text,
                                                              std::uint64_t bytes_max) {
  Bytes piece(16 * limits::KiB);
  while (text->size() <= bytes_max) {
    const auto count = co_await body->read_some(piece);
    if (!count) co_return count.error();
    if (*count == 0) co_return boost::system::error_code();
    *text += as_text(ByteView(piece).first(*count));
  }
  co_return make_error_code(MirrorError::too_large);
}

}  // namespace waggle::mirror
