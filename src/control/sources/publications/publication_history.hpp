// The versions and the owner of one publication's name, and the rules that change them. A core.
// Design: docs/internals/names.md.
#pragma once

#include "control/snapshots/local_versions.hpp"
#include "control/sources/publications/version_access.hpp"

namespace waggle::node {

/// A view of one moment: make a new one after any wait. Its methods return changes, and apply none.
class PublicationHistory {
 public:
  /// A name with more than twice so many records is cut back to this number.
  static constexpr std::size_t recorded_min = 8;
  static constexpr std::size_t names_per_user_max = 4096;
  /// True if this node or a live member has the manifest.
  using IsHeld = std::function<bool(const Digest&)>;

  /// @param others  versions that may have no record: from the index, or of this node's snapshots
  PublicationHistory(NameRecords records, std::string name, IsHeld is_held,
                     const std::vector<PublishedVersion>& others = {});

  /// nullopt while the name is free. If two users have taken it in a partition, the earlier one.
  [[nodiscard]] std::optional<std::uint32_t> owner() const;
  /// Newest first: the owner's versions, or anybody's that begin so, as public as they are now. The
  /// earlier publications of a version follow its latest.
  [[nodiscard]] std::vector<PublishedVersion> versions(std::string_view prefix = {}) const;
  /// As its latest publication says.
  [[nodiscard]] bool is_public(const PublishedVersion& version) const {
    return access_.is_public(version);
  }
  /// False if nothing shows that the name has ever had a version.
  [[nodiscard]] bool has_existed() const;

  /// Gives the caller's next version its owner and its place in the order. @return the refusal, or
  /// empty
  /// @param prefix_owner  the user whose name is the first part of this one
  [[nodiscard]] std::string admit(PublishedVersion& next, const ops::LocalCaller& caller,
                                  std::optional<std::uint32_t> prefix_owner,
                                  std::uint64_t now_ms) const;
  /// @param holders_of  the other nodes with a manifest; each one's newest version keeps its record
  [[nodiscard]] NameChanges record(
      const PublishedVersion& next,
      const std::function<std::vector<NodeId>(const Digest&)>& holders_of = {}) const;
  /// A second node has pinned it.
  [[nodiscard]] NameChanges note_copy(const Publication& copied) const;
  /// For `rm --all`: the versions so far never count again. @param user  nullopt: those of all
  /// owners
  [[nodiscard]] NameChanges remove(std::string_view prefix, std::optional<std::uint32_t> user,
                                   std::uint64_t now_ms) const;
  /// Deletes the records of removed versions, and of those that begin so and have no copy. A
  /// version whose publisher is down stays.
  [[nodiscard]] NameChanges forget(std::string_view prefix,
                                   const std::function<bool(const NodeId&)>& is_live) const;

  // For a version that this node has.
  /// True if it was removed while this node was away, and has not been published again.
  [[nodiscard]] bool is_gone(const PublishedVersion& own) const;
  /// Its record, if that is missing. Beyond the short history, only a node's newest version gets
  /// one.
  [[nodiscard]] NameChanges adopt(const PublishedVersion& own, bool is_newest_here) const;
  /// What keeps its visibility when its records are gone.
  [[nodiscard]] NameChanges settle_access(const PublishedVersion& own) const;
  /// The sequence of its latest publication; 0 if it is gone.
  [[nodiscard]] std::uint64_t rank_of(const PublishedVersion& own) const;
  /// 0: never. The version's latest `--ttl` counts, but it does not shorten an operator's pin.
  [[nodiscard]] std::uint64_t pin_end_of(const PublishedVersion& own, Pinner pinner) const;
  /// True if live nodes hold as many newer versions as `--keep` asks for.
  [[nodiscard]] bool is_outdated(const PublishedVersion& own) const;

  /// Frees the names of a user at the limit whose pins have ended and whose copies are gone.
  [[nodiscard]] static NameChanges expired_of(NameRecords records, std::uint32_t user,
                                              std::uint64_t now_ms, const IsHeld& is_held);

 private:
  [[nodiscard]] std::string key_of(const Publication& publication) const;
  /// The sequence up to which such versions are removed.
  [[nodiscard]] std::uint64_t removed_through(const PublishedVersion& version) const;
  [[nodiscard]] const PublishedVersion* first_claim() const;
  [[nodiscard]] std::uint64_t claim_for(const Publication& publication) const;

  NameRecords records_;
  std::string name_;
  IsHeld is_held_;
  std::vector<PublishedVersion> all_;  ///< newest first, without the removed ones
  VersionAccess access_;
  NameChanges removed_;  ///< deletes their records
};

}  // namespace waggle::node
