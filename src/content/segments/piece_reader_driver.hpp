// Reads one blob of an object from the cache or from its holders, without ever waiting.
#pragma once

#include "content/read_report.hpp"
#include "content/segments/object_body_driver.hpp"
#include "content/small_blobs_driver.hpp"

#include <boost/asio/steady_timer.hpp>

#include <memory>
#include <optional>

namespace waggle::mirror {

/// The download begins with the object, so one that is not polled yet reads ahead.
class PieceReader {
 public:
  /// @param range  of the piece: what will be read
  /// @param wake   is canceled when poll() may have a result; must outlive the object
  PieceReader(content::BlobStore& store, BlobOwner object, const content::Piece& piece,
              const ByteRange& range, boost::asio::steady_timer& wake);
  PieceReader(const PieceReader&) = delete;
  PieceReader& operator=(const PieceReader&) = delete;

  /// Bytes from `offset` on, or nullopt if they have not come yet. The offset must not decrease.
  [[nodiscard]] std::optional<Result<BodyPart>> poll(std::uint64_t offset);

 private:
  void request(std::uint64_t offset);
  void complete(const Result<BodyPart>& part);

  content::Piece piece_;
  std::uint64_t end_;
  boost::asio::steady_timer& wake_;
  std::optional<content::Source> source_;  ///< set once the blob is open
  boost::system::error_code error_;
  std::optional<BodyPart> ready_;  ///< its file_offset is its place in the blob
  bool is_pending_ = true;
  Bytes buffer_;  ///< outlives the reader, which may be writing into it
  std::unique_ptr<content::BlobReader> reader_;
};

}  // namespace waggle::mirror
