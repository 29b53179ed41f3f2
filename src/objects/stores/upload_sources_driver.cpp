// Without framing, a client's bytes are read straight into the buffer of the store's connection.
#include "objects/stores/upload_sources_driver.hpp"

#include "http/error.hpp"

#include <algorithm>
#include <array>
#include <cstring>
#include <span>
#include <utility>
#include <variant>

namespace waggle::mirror::s3 {
namespace {

namespace asio = boost::asio;

MutableByteView bytes_from(std::string& text, std::size_t offset) {
  return std::as_writable_bytes(std::span(text)).subspan(offset);
}

std::size_t copy_to_buffer(std::string_view bytes, MutableByteView buffer) {
  const std::size_t count = std::min(bytes.size(), buffer.size());
  if (count > 0) std::memcpy(buffer.data(), bytes.data(), count);
  return count;
}

}  // namespace

asio::awaitable<std::optional<Error>> read_body_up_to(RequestBody* body, std::string* text,
                                                      std::size_t bytes_max) {
  const std::size_t step = std::min<std::uint64_t>(
      body->size().value_or(TrailerFraming::chunk_bytes), TrailerFraming::chunk_bytes);
  while (text->size() < bytes_max) {
    const std::size_t before = text->size();
    text->resize(std::min(before + std::max<std::size_t>(step, 1), bytes_max));
    auto read = co_await body->read(bytes_from(*text, before));
    if (auto* error = std::get_if<Error>(&read)) co_return std::move(*error);
    text->resize(before + std::get<std::size_t>(read));
    if (text->size() == before) break;
  }
  co_return std::nullopt;
}

asio::awaitable<Result<std::size_t>> MemoryUpload::read(MutableByteView buffer) {
  const std::size_t count = copy_to_buffer(bytes_.substr(offset_), buffer);
  offset_ += count;
  co_return count;
}

ClientUpload::ClientUpload(RequestBody& body, std::optional<TrailerFraming> framing)
    : body_(body), framing_(std::move(framing)), remaining_(body.size().value_or(0)) {}

std::uint64_t ClientUpload::size() const {
  return framing_ ? framing_->framed_bytes() : body_.size().value_or(0);
}

asio::awaitable<std::size_t> ClientUpload::take(MutableByteView buffer) {
  has_begun_ = true;
  const std::size_t wanted = std::min<std::uint64_t>(buffer.size(), remaining_);
  auto read = co_await body_.read(buffer.first(wanted));
  const auto* count = std::get_if<std::size_t>(&read);
  bool has_length = count != nullptr && *count == wanted;
  if (has_length && wanted == remaining_) {
    std::array<std::byte, 1> beyond{};
    read = co_await body_.read(beyond);
    count = std::get_if<std::size_t>(&read);
    has_length = count != nullptr && *count == 0;
  }
  if (has_length) {
    remaining_ -= wanted;
    co_return wanted;
  }
  if (auto* error = std::get_if<Error>(&read)) {
    error_ = std::move(*error);
  } else {
    error_ = Error{400, "IncompleteBody", "the body does not have the announced length"};
  }
  co_return 0;
}

asio::awaitable<void> ClientUpload::frame_next_chunk() {
  const std::size_t size = std::min<std::uint64_t>(TrailerFraming::chunk_bytes, remaining_);
  chunk_ = TrailerFraming::chunk_head(size);
  const std::size_t head_bytes = chunk_.size();
  chunk_.resize(head_bytes + size);
  co_await take(bytes_from(chunk_, head_bytes));
  chunk_ += "\r\n";
  if (remaining_ == 0) {
    const auto ending = framing_->ending(body_.trailers());
    if (!ending) {
      error_ = Error{400, "MalformedTrailerError",
                     "the checksum that x-amz-trailer names is missing or has a wrong length"};
    }
    chunk_ += ending.value_or("");
  }
  unsent_ = chunk_;
}

asio::awaitable<Result<std::size_t>> ClientUpload::read(MutableByteView buffer) {
  std::size_t count = 0;
  if (framing_) {
    if (unsent_.empty()) co_await frame_next_chunk();
    count = copy_to_buffer(unsent_, buffer);
    unsent_.remove_prefix(count);
  } else {
    count = co_await take(buffer);
  }
  if (error_) co_return MirrorError::canceled;
  co_return count;
}

}  // namespace waggle::mirror::s3
