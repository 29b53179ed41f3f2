// Takes the body of a request out of its transfer coding, piece by piece. Private to the server.
#pragma once

#include "base/bytes.hpp"
#include "base/error.hpp"

#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstring>

namespace waggle::mirror {

using RequestParser = boost::beast::http::request_parser<boost::beast::http::string_body>;

/// A body with a length bypasses the parser, so the caller can read it straight from the socket.
class RequestBodyDecoder {
 public:
  /// @param parser  has read the head and nothing more; it must not parse after this object's end
  explicit RequestBodyDecoder(RequestParser& parser)
      : parser_(parser), remaining_(parser.content_length().value_or(0)) {
    parser_.on_chunk_body(sink_);
  }
  RequestBodyDecoder(const RequestBodyDecoder&) = delete;
  RequestBodyDecoder& operator=(const RequestBodyDecoder&) = delete;

  [[nodiscard]] bool is_done() const {
    return parser_.chunked() ? parser_.is_done() : remaining_ == 0;
  }
  /// How many of the next bytes on the socket are body and nothing else; 0 for a chunked body.
  [[nodiscard]] std::uint64_t direct_bytes() const { return remaining_; }
  /// The caller has read `count` of direct_bytes() itself.
  void skip(std::size_t count) { remaining_ -= count; }

  /// Moves body bytes from `input` to `output`.
  /// @return how many; 0 if the body is complete or more input is needed; or the parser's error
  [[nodiscard]] Result<std::size_t> decode(boost::beast::flat_buffer& input,
                                           MutableByteView output) {
    if (!parser_.chunked()) {
      const std::size_t count = boost::asio::buffer_copy(
          boost::asio::buffer(output.data(), output.size()), input.data(), remaining_);
      input.consume(count);
      skip(count);
      return count;
    }
    sink_.room = output;
    while (input.size() > 0 && !sink_.room.empty() && !parser_.is_done()) {
      boost::system::error_code error;
      input.consume(parser_.put(input.data(), error));
      if (error == boost::beast::http::error::need_more) break;
      if (error) return error;
    }
    return output.size() - sink_.room.size();
  }

 private:
  struct ChunkSink {
    MutableByteView room;
    std::size_t operator()(std::uint64_t /*remaining*/, boost::beast::string_view bytes,
                           boost::system::error_code& /*error*/) {
      const std::size_t count = std::min(bytes.size(), room.size());
      std::memcpy(room.data(), bytes.data(), count);
      room = room.subspan(count);
      return count;
    }
  };

  RequestParser& parser_;
  std::uint64_t remaining_;
  ChunkSink sink_;
};

}  // namespace waggle::mirror
