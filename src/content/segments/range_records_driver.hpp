// Keeps and shares the short ranges that containers read, as records of 256 KiB. They need no room
// for the whole content and no open swarm. Design: docs/internals/streaming.md.
#pragma once

#include "content/blob_reader_driver.hpp"
#include "content/origin_control_driver.hpp"
#include "content/read_report.hpp"
#include "content/segments/record_cache_driver.hpp"
#include "content/segments/record_checksums.hpp"

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace waggle::mirror {

/// Content that does not change under its name.
struct RangeSource {
  /// Callers with the same name share bytes. Only hashes of it leave the node.
  std::string name;
  content::ContentLabel label;  ///< with the size, if that is known
  content::Supply supply;
  /// Returns a reader of this range from the server, which is not open yet. Its parts are in
  /// memory.
  std::function<std::unique_ptr<content::BlobReader>(const ByteRange&)> fetch;
  /// May be empty. Is told the content's size and the bytes of each record from the server.
  std::function<void(std::uint64_t size, std::uint64_t bytes)> on_fetched{};
  /// May be empty. Gives null until the content has been proven.
  std::function<boost::asio::awaitable<std::shared_ptr<const RecordChecksums>>()> checksums{};
  /// May be empty. A record has contradicted its checksum.
  std::function<void()> on_wrong{};
};

/// All calls on the executor's thread.
class RangeRecords {
 public:
  static constexpr std::uint64_t record_bytes = RecordChecksums::record_bytes;
  /// A record without a checksum is then fetched again, so that a wrong byte does not last.
  static constexpr Duration unproven_lifetime = std::chrono::hours(1);
  /// A longer range is part of a download.
  static constexpr std::uint64_t read_bytes_max = 4 * limits::MiB;

  /// The references must outlive the object.
  struct Deps {
    content::BlobStore& store;
    content::RecordCache& cache;
    content::OriginControl& control;
    std::function<void(content::Protocol, content::Source, std::uint64_t)> on_bytes;
    std::weak_ptr<content::ReadObserver> observer;
  };

  RangeRecords(boost::asio::any_io_executor executor, Deps deps)
      : executor_(std::move(executor)), deps_(std::move(deps)) {}

  /// False if the range is too long, or records can be neither stored nor shared now.
  [[nodiscard]] bool takes(const ByteRange& range) const;
  /// True if this node has all of the range, or is getting it. Does no I/O.
  [[nodiscard]] bool has(const std::string& name, const ByteRange& range) const;
  /// The reader needs no open(). It may fail because of another
  /// caller's URL, so its owner should then try the server itself.
  /// @param run  see ReadRuns::add(). Nothing is read ahead beyond the offset `ahead_end`.
  [[nodiscard]] std::unique_ptr<content::BlobReader> read(RangeSource source,
                                                          const ByteRange& range, std::uint64_t run,
                                                          std::uint64_t ahead_end);

  /// For each record of the range, whether some node has it. Late answers count as no.
  boost::asio::awaitable<std::vector<bool>> locate(std::string name, ByteRange range);
  /// The record at this offset from any node, or null.
  boost::asio::awaitable<std::shared_ptr<const content::CachedRecord>> recall(
      const RangeSource* source, std::uint64_t offset);
  /// Removes this node's records of the content.
  void remove(const std::string& name, std::uint64_t size);
  /// Cancels the requests to servers.
  void stop();

 private:
  struct Load;
  class Reader;

  using Loads = std::vector<std::shared_ptr<Load>>;

  /// The loads of the range's records. The new ones form a group, which shares requests to the
  /// server.
  Loads load(const std::shared_ptr<const RangeSource>& source, const ByteRange& range);
  boost::asio::awaitable<void> look_up(std::shared_ptr<Load> load, Loads group);
  /// Starts a request for each run of adjacent records that are missing.
  void fetch_missing(const Loads& loads);
  /// Gives a request of their own to those that wait behind other records in `upstream`.
  void fetch_apart(const Loads& loads, const content::BlobReader* upstream);
  /// @param span  adjacent records that no node has
  boost::asio::awaitable<void> fetch(Loads span);
  /// Sets `first->upstream`, and returns the content's size.
  content::Async<std::uint64_t> open_upstream(Load* first, ByteRange range);
  boost::asio::awaitable<boost::system::error_code> fill(Load* load, std::uint64_t size);
  void finish(Load& load, boost::system::error_code error);

  boost::asio::any_io_executor executor_;
  Deps deps_;
  std::map<Digest, std::shared_ptr<Load>> loads_;
  bool is_stopped_ = false;
};

}  // namespace waggle::mirror
