// Joins the parts of an object into one blob of the cache, which a mount can link to.
#pragma once

#include "content/blob_reader_driver.hpp"
#include "content/blob_writer.hpp"
#include "http/callback_gate_driver.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>

#include <memory>
#include <optional>
#include <utility>

namespace waggle::node {

/// One call at a time, on the executor's thread.
class WholeBlob {
 public:
  WholeBlob(boost::asio::any_io_executor executor, content::BlobWriters& writers)
      : executor_(std::move(executor)), writer_(writers.create({})) {}

  /// False if the cache cannot take it.
  [[nodiscard]] boost::asio::awaitable<bool> append(content::BodyPart part);
  /// Keeps a copy of the part for the next append() or flush(). False if it cannot be read.
  [[nodiscard]] bool buffer(const content::BodyPart& part);
  [[nodiscard]] boost::asio::awaitable<bool> flush();
  /// Appends the block while the caller prepares the next. The next call must be end_write().
  /// @param hints  see sha256_in_steps()
  void begin_write(std::shared_ptr<const Bytes> block, std::span<const Midstate> hints = {});
  /// Waits for that write, if there is one. False if the cache cannot take it.
  [[nodiscard]] boost::asio::awaitable<bool> end_write();
  [[nodiscard]] std::span<const Midstate> last_steps() const { return writer_->last_steps(); }
  [[nodiscard]] content::Piece written() const { return writer_->written(); }
  /// nullopt if the cache cannot take it. @param is_cached  it has these bytes already
  [[nodiscard]] boost::asio::awaitable<std::optional<content::Piece>> commit(bool is_cached);

 private:
  boost::asio::any_io_executor executor_;
  std::unique_ptr<content::BlobWriter> writer_;
  std::optional<mirror::CallbackGate<void>> writing_;
  std::shared_ptr<Bytes> buffered_ = std::make_shared<Bytes>();
};

}  // namespace waggle::node
