// The node's SegmentCopies: cache::SegmentOwners with a journal, applied to the inventory.
#pragma once

#include "cache/segment_owners.hpp"
#include "content/segments/segment_copies.hpp"
#include "node/objects/segments/owner_journal.hpp"
#include "node/system/journal_driver.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>

#include <map>
#include <string>
#include <vector>

namespace waggle::node {

class CacheWriters;
class CoreLoop;
class LocalBlobs;
class ProvenanceStore;

/// The journal is synced only for slices. If a part of it is lost, some blobs stay until they are
/// evicted, or are fetched again.
class CachedSegments final : public content::SegmentCopies {
 public:
  /// All must outlive the object.
  struct Deps {
    CoreLoop& core;
    LocalBlobs& local;
    CacheWriters& writers;
    ProvenanceStore& provenance;
    StateWriter& writer;
  };

  CachedSegments(const Deps& deps, std::string journal_path);
  ~CachedSegments() override;
  CachedSegments(const CachedSegments&) = delete;
  CachedSegments& operator=(const CachedSegments&) = delete;

  /// Loads the journal. Call it once, when the inventory has the blobs on disk and their kinds.
  void recover(const boost::asio::any_io_executor& executor);
  /// The cached blob consists of these, whose separate copies are deleted.
  boost::asio::awaitable<void> join(Digest whole, std::vector<content::Piece> pieces);

  [[nodiscard]] std::unique_ptr<content::BlobWriter> create_upload_writer() override;
  [[nodiscard]] Lease lease_upload(const Digest& blob) override;
  void release(const Digest& blob, Lease lease) override;
  void link(content::SubjectId object, const Digest& blob) override;
  [[nodiscard]] Lease lease_object(content::SubjectId object) override;
  void open_segment(content::SubjectId object, const Lease& read, const Digest& blob) override;
  void supersede(const Digest& partial, const Digest& blob) override;
  void free_object(content::SubjectId object) override;
  [[nodiscard]] bool is_being_read(content::SubjectId object) const override {
    return owners_.is_being_read(object);
  }
  void expect_peer_reads(content::SubjectId object) override;

 private:
  [[nodiscard]] bool is_unread(const Digest& blob) const;
  /// True if a file of a model or an image has the same bytes.
  [[nodiscard]] bool is_other_content(const Digest& blob) const;
  void keep_for_peers(content::SubjectId object, const std::vector<Digest>& blobs);
  void note_read(const Digest& blob);
  /// @param rest  of the journal; a whole takes its slices from there
  void replay(const OwnerChange& change, ByteView& rest);
  void discard(const Digest& blob);
  [[nodiscard]] bool has_partials(const Digest& digest) const;
  /// Spares those that have a reader or are being committed.
  void remove_partials(const Digest& digest);
  void remove_superseded();
  boost::asio::awaitable<void> maintain();
  void record(const OwnerChange& change);
  /// Also forgets the links of blobs that have gone.
  [[nodiscard]] JournalSnapshot snapshot();

  Deps deps_;
  cache::SegmentOwners owners_;
  std::map<Digest, Digest> superseded_;  ///< see supersede(); at most one for each partial file
  Journal journal_;
};

}  // namespace waggle::node
