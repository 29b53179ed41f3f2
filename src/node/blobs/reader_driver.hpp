// The two ways through a blob: a complete file of this node, and a swarm that is still filling.
#pragma once

#include "cache/io/store_driver.hpp"
#include "content/content_source.hpp"
#include "http/error.hpp"
#include "node/blobs/content_driver.hpp"
#include "node/blobs/early_bytes.hpp"

#include <memory>
#include <optional>

namespace waggle::node {

/// A blob that is complete here, in either store. Each chunk is checked before it is given out,
/// unless it was lately; a corrupt blob is discarded and its reader ends with MirrorError::rotten.
class LocalReader final : public mirror::BlobReader {
 public:
  /// @param range  what the client asked for; null: all
  /// @param retained  the catalog keeps the blob for this reader: it lies in the own store
  LocalReader(cache::BlobHandle blob, const Digest& digest, const mirror::RangeSpec* range,
              bool retained, ops::Protocol protocol, ContentDriver& content);
  ~LocalReader() override;
  void async_open(mirror::Callback<mirror::BlobInfo> done) override;
  void async_read(std::uint64_t offset, MutableByteView buffer,
                  mirror::Callback<std::size_t> done) override;
  [[nodiscard]] bool is_in_file() const override { return true; }
  void async_locate(std::uint64_t offset, std::uint64_t size_max,
                    mirror::Callback<mirror::FileSpan> done) override;
  [[nodiscard]] std::optional<int> complete_file_descriptor() const override;
  [[nodiscard]] std::optional<mirror::LastingFile> lasting_file() const override;
  void file_bytes_sent(std::uint64_t bytes) override;

 private:
  [[nodiscard]] bool is_sound(std::uint64_t offset, std::uint64_t size) const;
  /// Goes on once it is known whether the chunk of `offset` is good. @return its end
  void check(std::uint64_t offset, const std::function<void(Result<std::uint64_t>)>& next);

  Reading counted_;
  cache::BlobHandle blob_;
  Digest digest_;
  std::optional<mirror::ByteRange> asked_;
  bool retained_;
  ops::Protocol protocol_;
  ContentDriver& content_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

/// The size of a blob that neither this node nor the index knows: asked of upstream, nothing is
/// fetched.
class SizeReader final : public mirror::BlobReader {
 public:
  SizeReader(ContentDriver& content, mirror::BlobRequest request);
  ~SizeReader() override;
  void async_open(mirror::Callback<mirror::BlobInfo> done) override;
  void async_read(std::uint64_t offset, MutableByteView buffer,
                  mirror::Callback<std::size_t> done) override;

 private:
  ContentDriver& content_;
  mirror::BlobRequest request_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

/// A blob in a swarm. Gives out only verified chunks, and of a whole body the last
/// limits::held_tail_bytes only when the digest is proven. Its very first bytes need not wait for a
/// whole chunk: this node's own from upstream, or a head that their fetcher signed. A blob that was
/// proven before this reader came, but is still on its way to the disk, is local like a stored one.
class SwarmReader final : public mirror::BlobReader {
 public:
  /// @param range  as the client wrote it; a range from 0 (or none) holds the tail back
  /// @param lazy  a range on /blobs: never held back, and its chunk is fetched at once
  SwarmReader(ContentDriver& content, const Digest& digest, SwarmId swarm,
              const mirror::RangeSpec* range, bool lazy, ops::Protocol protocol);
  ~SwarmReader() override;
  void async_open(mirror::Callback<mirror::BlobInfo> done) override;
  void async_read(std::uint64_t offset, MutableByteView buffer,
                  mirror::Callback<std::size_t> done) override;
  [[nodiscard]] bool is_in_file() const override { return first_.empty(); }
  void async_locate(std::uint64_t offset, std::uint64_t size_max,
                    mirror::Callback<mirror::FileSpan> done) override;

  [[nodiscard]] std::string refused() const override;
  [[nodiscard]] boost::system::error_code upstream_error() const override;

  /// Bytes of the blob from `offset` on, in no file yet: keeps some if it waits for its first
  /// there.
  [[nodiscard]] bool take_first(const ContentDriver::Swarm& swarm, std::uint64_t offset,
                                ByteView bytes, mirror::Source source);
  /// Something changed in the swarm: goes on if it can.
  void advance();
  void fail(const boost::system::error_code& error, FetchFailure failure = {});
  /// The swarm's bytes turned out worthless. What was given out cannot be called back: then this
  /// reader ends.
  void discarded();

 private:
  [[nodiscard]] EarlyRule early_rule(const ContentDriver::Swarm& swarm) const;
  [[nodiscard]] std::uint64_t readable_until(const ContentDriver::Swarm& swarm,
                                             std::uint64_t offset) const;
  [[nodiscard]] FetchFailure failure() const;
  void finish_open(const ContentDriver::Swarm& swarm);
  /// How far the bytes must be here before the answer begins.
  [[nodiscard]] std::uint64_t needed_until(const BlobLayout& layout) const;
  /// Says where this reader waits now.
  void wait_at(std::uint64_t offset);
  void move(std::uint64_t offset);
  void give_first();
  /// The swarm's file as it is now; the last one it had, once it has ended.
  void hold_partial();
  void start_read(std::uint64_t bytes);
  void start_locate(std::uint64_t bytes);
  void located(Result<void> checked, std::uint64_t bytes);
  void file_bytes_given(std::uint64_t bytes);

  ContentDriver& content_;
  Reading counted_;
  cache::PartialHandle partial_;  ///< kept: the swarm may close while this reads on
  SwarmId swarm_;
  ReaderId id_;
  std::optional<mirror::RangeSpec> range_;
  bool lazy_;
  ops::Protocol protocol_;
  bool was_here_;  ///< all of it, proven, when this reader came
  std::uint64_t offset_ = 0;
  std::uint64_t waits_at_ = 0;  ///< as the exchange knows it
  std::optional<boost::system::error_code> error_;
  FetchFailure failure_;  ///< as the swarm knew it when it ended
  mirror::Callback<mirror::BlobInfo> opening_;
  mirror::Callback<std::size_t> reading_;
  MutableByteView buffer_;
  mirror::Callback<mirror::FileSpan> locating_;
  cache::PartialHandle located_;  ///< keeps the descriptor that was given out open
  std::uint64_t span_bytes_max_ = 0;
  bool busy_ = false;
  bool gave_bytes_ = false;
  Bytes first_;  ///< to be given out at offset_, before anything from a file
  mirror::Source first_source_ = mirror::Source::upstream;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

/// What a failed swarm tells its readers.
[[nodiscard]] mirror::MirrorError error_of(transfer::SwarmError error);

}  // namespace waggle::node
