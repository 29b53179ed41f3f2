// Makes blobs of bytes that are in memory whole.
#pragma once

#include "content/blob_reader_driver.hpp"
#include "content/blob_store.hpp"
#include "content/blob_writer.hpp"
#include "http/callback_gate_driver.hpp"

#include <list>
#include <memory>
#include <utility>

namespace waggle::content {

/// Owns the writers, because the executor destroys suspended coroutines later than the cache.
class WholeWrites {
 public:
  /// @param store  must outlive the object
  WholeWrites(boost::asio::any_io_executor executor, BlobStore& store)
      : executor_(std::move(executor)), store_(store) {}

  /// Returns once the blob is committed. @param supply  without a place's name, none is recorded
  Async<Piece> write(std::unique_ptr<BlobWriter> own_writer, std::shared_ptr<const Bytes> bytes,
                     Supply supply) {
    const auto writer = writers_.insert(writers_.end(), std::move(own_writer));
    mirror::CallbackGate<void> written(executor_);
    (*writer)->async_write(std::move(bytes), written.callback());
    const auto result = co_await written.wait(no_deadline);
    Result<Piece> piece = mirror::MirrorError::not_stored;
    if (result) {
      store_.note_supplier((*writer)->written().digest, supply);
      mirror::CallbackGate<Piece> committed(executor_);
      (*writer)->async_commit(committed.callback());
      piece = co_await committed.wait(no_deadline);
    }
    writers_.erase(writer);
    co_return piece;
  }

 private:
  boost::asio::any_io_executor executor_;
  BlobStore& store_;
  std::list<std::unique_ptr<BlobWriter>> writers_;
};

}  // namespace waggle::content
