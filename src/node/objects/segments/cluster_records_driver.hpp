// The RecordCache of a node: searches its packs, then the directory, then the holders, and answers
// the reads of other nodes.
#pragma once

#include "base/io/shared_rate_limit_driver.hpp"
#include "content/segments/record_cache_driver.hpp"
#include "node/names/kept_names_driver.hpp"
#include "node/objects/segments/directory_driver.hpp"
#include "node/objects/segments/pack_store_driver.hpp"
#include "node/objects/segments/record_lookup.hpp"
#include "node/objects/segments/small_copies_driver.hpp"

#include <map>
#include <memory>
#include <vector>

namespace waggle::node {

class ClusterLookups;
class WriteSyncDriver;

/// All calls on the executor's thread.
class ClusterRecords final : public content::RecordCache {
 public:
  /// Beyond this, a record has the time at which it was stored.
  static constexpr std::size_t renewals_max = 131'072;

  /// @param lookups  has the names of this node's segments; must outlive the object
  ClusterRecords(const boost::asio::any_io_executor& executor, const PackStore::Deps& deps,
                 ClusterLookups& lookups, const TransferLimits& limits, const std::string& data_dir,
                 bool zones_use_origin);
  ~ClusterRecords() override;
  ClusterRecords(const ClusterRecords&) = delete;
  ClusterRecords& operator=(const ClusterRecords&) = delete;

  /// See PackStore::recover().
  void recover();
  /// See WriteSyncDriver::close().
  void close();
  [[nodiscard]] SmallCopies& small_copies() { return small_copies_; }

  [[nodiscard]] content::ClusterWrites& writes() override;
  [[nodiscard]] bool is_shared() override;
  [[nodiscard]] bool contains(const Digest& name) override {
    return packs_.index().find(directory_key(name)).has_value();
  }
  boost::asio::awaitable<content::RecordSearch> find(content::RecordQuery query) override;
  void put(const content::CachedRecord& record, const content::Supply& supply,
           bool is_claimed) override;
  boost::asio::awaitable<bool> keep(content::RecordQuery query, content::PackListener listener,
                                    bool is_for_pin) override;
  boost::asio::awaitable<void> flush() override { return packs_.flush(); }
  void confirm(std::span<const content::Confirmation> confirmations, TimePoint at) override;
  void renew(const Digest& name, const content::RecordSearch& search, TimePoint confirmed) override;
  boost::asio::awaitable<TimePoint> last_confirmation(Digest name) override;
  boost::asio::awaitable<std::vector<NodeId>> holders(Digest name) override;
  boost::asio::awaitable<std::optional<content::HeldSegment>> locate(std::string name) override;
  boost::asio::awaitable<std::uint64_t> remove(
      std::function<bool(std::string_view)> matches) override {
    return packs_.remove(std::move(matches));
  }

  [[nodiscard]] std::map<Digest, bool> packs() override;

 private:
  /// A search of this node for a key, and the fetch that may follow it.
  struct Attempt;
  using Attempts = std::map<DirectoryKey, std::weak_ptr<Attempt>>;

  boost::asio::awaitable<std::optional<HeldRecord>> read_local(DirectoryKey key);
  /// Returns when this node's attempt at the key is over, or after a short while.
  /// @param reader  the peer that asks, if any; see may_delay_read()
  boost::asio::awaitable<void> await_attempt(DirectoryKey key, std::optional<NodeId> reader);
  /// Answers a `read` or a `read_blob`.
  boost::asio::awaitable<void> answer_read(NodeId from, DirectoryMessage request);
  /// Waits until transfer.max_upload allows so many more bytes. False if that is after `deadline`.
  boost::asio::awaitable<bool> await_upload(std::uint64_t bytes, TimePoint deadline);
  /// True if the node wrote the key after that time, when it ran 0.3.0.
  [[nodiscard]] bool is_written_since(DirectoryKey key, TimePoint confirmed) const;
  /// The value of a segment's name, if its blob is here.
  [[nodiscard]] const content::NamedBlob* held_segment(DirectoryKey key) const;
  [[nodiscard]] DirectoryNode::Holdings holdings();

  boost::asio::any_io_executor executor_;
  CoreLoop& core_;
  ClusterLookups& lookups_;
  bool zones_use_origin_;
  std::shared_ptr<SharedRateLimit> upload_limit_;
  std::unique_ptr<WriteSyncDriver> writes_;
  const KeptNames written_;  ///< see is_written_since()
  /// If that file is damaged, any key may have been written until its last change. Else 0.
  const std::uint64_t distrusted_until_ms_;
  /// Later confirmations of records. The digest names the time that the record has in its pack.
  KeptNames renewals_;
  PackStore packs_;
  Directory directory_;
  SmallCopies small_copies_;
  std::shared_ptr<Attempts> attempts_ = std::make_shared<Attempts>();
};

}  // namespace waggle::node
