// Objects as the protocol handlers read them: those of a server, shared in segments, and those
// whose blobs are known.
#pragma once

#include "content/blob_reader_driver.hpp"
#include "content/read_report.hpp"
#include "content/segments/object_versions_driver.hpp"
#include "content/segments/range_records_driver.hpp"
#include "content/segments/segment_fetches_driver.hpp"

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace waggle::mirror {

/// All calls on the executor's thread. Bodies must be destroyed before the object.
class SharedObjects {
 public:
  using PieceListener = std::function<void(const content::Piece&)>;

  struct Settings {
    bool is_shared = true;  ///< mirror.share_unproven
    /// For metrics.
    std::function<void(const Result<UpstreamHead>&)> on_response;
    std::function<void(content::Protocol, content::Source, std::uint64_t)> on_bytes;
    std::function<void(std::uint64_t)> on_inline;  ///< is also told the bytes of count_inline()
    std::weak_ptr<content::ReadObserver> observer;
  };

  SharedObjects(const boost::asio::any_io_executor& executor, const SegmentFetches::Deps& deps,
                Settings settings);

  [[nodiscard]] bool is_shared() const { return settings_.is_shared; }
  [[nodiscard]] ObjectVersions& versions() { return versions_; }
  [[nodiscard]] ObjectRecords& records() { return records_; }
  [[nodiscard]] content::ClusterWrites& writes() { return records_.cache().writes(); }
  [[nodiscard]] RangeRecords& ranges() { return ranges_; }
  [[nodiscard]] SegmentFetches& fetches() { return fetches_; }
  [[nodiscard]] content::BlobStore& store() { return store_; }
  /// If a record has the whole object, makes its bytes the object's segment as well.
  boost::asio::awaitable<void> unpack(SourcedVersion object);
  /// Reads of origins' objects that are under way. They hold no reader of a blob while they fetch.
  [[nodiscard]] std::size_t open_readers() const {
    return static_cast<std::size_t>(readers_.use_count() - 1);
  }

  /// Counts as such a read until it is destroyed, so that a shutdown waits for it.
  [[nodiscard]] std::shared_ptr<void> count_as_reader() const { return readers_; }

  /// Completes a source with the counting and the control of its traffic.
  [[nodiscard]] std::shared_ptr<const ObjectSource> counted(ObjectSource source) const;
  /// Counts bytes of an object that is kept in the object table itself.
  void count_inline(std::uint64_t bytes) const {
    settings_.on_bytes(content::Protocol::object, content::Source::local, bytes);
    if (settings_.on_inline) settings_.on_inline(bytes);
  }

  /// The reader needs no open(), sets its own deadlines, and must outlive its operations. Each
  /// next() is given the rest of `range`. MirrorError::changed: the object was overwritten or
  /// deleted, and the rest of this version cannot be had.
  /// @param on_piece  may be empty. It learns of a piece in the next() after the piece's last byte,
  ///                  so an empty rest is allowed, and gives an empty part.
  [[nodiscard]] std::unique_ptr<content::BlobReader> read(const SourcedVersion& object,
                                                          const ByteRange& range,
                                                          PieceListener on_piece);
  /// A reader of a container's range from RangeRecords. Null if segments suit the read better.
  [[nodiscard]] std::unique_ptr<content::BlobReader> read_scattered(const SourcedVersion& object,
                                                                    const ByteRange& range);
  /// Like the first, for any range of an object whose blobs are known.
  /// @param pieces  the object's blobs, in order
  /// @param locate  is called before a piece is opened
  [[nodiscard]] std::unique_ptr<content::BlobReader> read(
      content::ContentLabel label, std::shared_ptr<const std::vector<content::Piece>> pieces,
      PieceListener locate, PieceListener on_piece);

 private:
  [[nodiscard]] std::unique_ptr<content::BlobReader> read_segments(const SourcedVersion& object,
                                                                   const ByteRange& range,
                                                                   PieceListener on_piece);
  [[nodiscard]] bool is_kept(const SourcedVersion& object) const;

  boost::asio::any_io_executor executor_;
  content::BlobStore& store_;
  content::OriginControl& control_;
  Settings settings_;
  SegmentFetches fetches_;
  ObjectRecords records_;
  RangeRecords ranges_;
  ObjectVersions versions_;
  /// Versions whose ETag does not identify their bytes. They are read from the server alone.
  std::vector<std::string> refuted_;
  static constexpr std::size_t refuted_max = 64;
  std::shared_ptr<int> readers_ = std::make_shared<int>();  ///< each such read has a copy
};

}  // namespace waggle::mirror
