// An object's description and its last bytes as one record of the RecordCache. The tail of a small
// object is all of it; that of a large one is where formats such as Parquet and ZIP keep their
// index.
#pragma once

#include "content/segments/object_source_driver.hpp"
#include "content/segments/record_cache_driver.hpp"

#include <memory>
#include <optional>

namespace waggle::mirror {

/// All calls on the node's thread.
class ObjectRecords {
 public:
  static constexpr std::uint64_t tail_bytes_max = 256 * limits::KiB;
  /// Readers often take the last few bytes, and then the footer whose length those tell.
  static constexpr std::uint64_t tail_bytes_min = 64 * limits::KiB;

  /// What the cluster has, or else the claim to fetch it.
  struct Recalled {
    std::optional<ObjectVersion> version;
    Excerpt tail;
    content::RecordSearch search;
  };

  /// @param cache  must outlive the object
  explicit ObjectRecords(content::RecordCache& cache) : cache_(cache) {}

  /// True if bytes of this source may be kept in records.
  [[nodiscard]] bool keeps_bytes(const ObjectSource& source) const {
    return source.is_dataset && cache_.is_shared();
  }
  /// What to fetch for a read in the object's tail; nullopt for any other read.
  [[nodiscard]] static std::optional<ByteRange> tail_for(const ByteRange& range,
                                                         std::uint64_t size);

  boost::asio::awaitable<Recalled> find(content::RecordQuery query);
  /// A record of this version that has these bytes.
  /// @param can_use_server  as in RecordQuery
  boost::asio::awaitable<Recalled> recall_bytes(SourcedVersion object, ByteRange range,
                                                bool can_use_server = true);
  /// Reads the stream to its end. `stream` must outlive the coroutine.
  static boost::asio::awaitable<Result<Excerpt>> download(RangeStream* stream);
  /// The excerpt is kept only if it is a tail.
  void keep(const ObjectSource& source, const KnownVersion& known, const Excerpt& excerpt,
            bool is_claimed);

  /// What a record must have. That of a pinned object has no bytes, so that its pack stays small.
  enum class Contents : std::uint8_t { anything, pinned_description, whole_object };
  /// As RecordCache::keep(). A record that needs no bytes is stored if it is missing.
  boost::asio::awaitable<bool> keep_for_job(SourcedVersion object, Contents contents,
                                            content::PackListener listener);

  [[nodiscard]] content::RecordCache& cache() { return cache_; }

 private:
  content::RecordCache& cache_;
};

}  // namespace waggle::mirror
