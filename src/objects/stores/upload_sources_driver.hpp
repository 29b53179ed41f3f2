// The bodies that a node sends to a backing store: a client's as it arrives, or one from memory.
#pragma once

#include "base/bytes.hpp"
#include "objects/api/s3_call_driver.hpp"
#include "objects/stores/store_client_driver.hpp"
#include "objects/stores/store_messages.hpp"

#include <boost/asio/awaitable.hpp>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace waggle::mirror::s3 {

/// Appends to `text` until it has `bytes_max` or the body ends. Both must outlive the coroutine.
boost::asio::awaitable<std::optional<Error>> read_body_up_to(RequestBody* body, std::string* text,
                                                             std::size_t bytes_max);

class MemoryUpload final : public UploadSource {
 public:
  /// @param bytes  must outlive the object
  explicit MemoryUpload(std::string_view bytes) : bytes_(bytes) {}
  [[nodiscard]] std::uint64_t size() const override { return bytes_.size(); }
  boost::asio::awaitable<Result<std::size_t>> read(MutableByteView buffer) override;
  [[nodiscard]] bool rewind() override {
    offset_ = 0;
    return true;
  }

 private:
  std::string_view bytes_;
  std::size_t offset_ = 0;
};

/// Holds the last bytes back until the client's body has proved complete, so the store never gets
/// all of a body that fails.
class ClientUpload final : public UploadSource {
 public:
  /// @pre body.size() is known and not 0
  ClientUpload(RequestBody& body, std::optional<TrailerFraming> framing);
  [[nodiscard]] std::uint64_t size() const override;
  boost::asio::awaitable<Result<std::size_t>> read(MutableByteView buffer) override;
  [[nodiscard]] bool rewind() override { return !has_begun_; }

  /// Why read() has failed.
  [[nodiscard]] const std::optional<Error>& error() const { return error_; }
  [[nodiscard]] bool is_complete() const { return remaining_ == 0 && !error_; }

 private:
  /// The body's next bytes; 0 sets error_.
  boost::asio::awaitable<std::size_t> take(MutableByteView buffer);
  boost::asio::awaitable<void> frame_next_chunk();

  RequestBody& body_;
  std::optional<TrailerFraming> framing_;
  std::uint64_t remaining_;
  std::string chunk_;        ///< framed
  std::string_view unsent_;  ///< of chunk_
  std::optional<Error> error_;
  bool has_begun_ = false;
};

}  // namespace waggle::mirror::s3
