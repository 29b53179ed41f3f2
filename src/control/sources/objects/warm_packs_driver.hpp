// The packs of one warm of a backed bucket: those of its small objects, and those with the
// descriptions of its other objects, without which a read would have to ask the store.
#pragma once

#include "content/segments/object_records_driver.hpp"
#include "control/engine/job_source_driver.hpp"
#include "naming/object_reference.hpp"

#include <map>
#include <memory>
#include <vector>

namespace waggle::node {

/// The job holds them.
class WarmPacks : public std::enable_shared_from_this<WarmPacks> {
 public:
  /// So many small objects may be files. Those have the same digest on every node, so `who-has`
  /// finds all holders, and `rm` frees their space at once.
  static constexpr std::ptrdiff_t small_files_max = 1000;

  /// Both must outlive the object.
  WarmPacks(const JobContext& job, mirror::ObjectRecords& records) : job_(job), records_(records) {}
  /// Call it first.
  /// @param has_packs  see ObjectReads::has_packs()
  void plan(const cache::ImagePin& pin, const std::vector<mirror::SelectedObject>& objects,
            bool has_packs);

  /// True if the object is to stay in a pack.
  [[nodiscard]] bool takes(const mirror::SelectedObject& object) const;
  /// After the object was read. False if no pack has its bytes.
  [[nodiscard]] boost::asio::awaitable<bool> keep_object(const mirror::SourcedVersion& object);
  [[nodiscard]] boost::asio::awaitable<bool> keep_description(const mirror::SourcedVersion& object);
  /// The sizes of the packs with objects. They are all known once the records are flushed.
  [[nodiscard]] const std::map<Digest, std::uint64_t>& packs() const { return packs_; }

  /// True if the job pins, or a version of its objects is pinned.
  [[nodiscard]] bool is_pinning() const { return is_pinning_; }

 private:
  using Contents = mirror::ObjectRecords::Contents;

  [[nodiscard]] content::PackListener listener(
      void (WarmPacks::*add)(const Result<content::Piece>&));
  void add_objects(const Result<content::Piece>& pack);
  void add_descriptions(const Result<content::Piece>& pack);

  const JobContext& job_;
  mirror::ObjectRecords& records_;
  content::PackListener on_objects_;  ///< set if small objects go into packs
  content::PackListener on_descriptions_;
  std::map<Digest, std::uint64_t> packs_;
  std::uint64_t small_bytes_ = 0;
  bool is_pinning_ = false;
};

}  // namespace waggle::node
