// Whether the versions of one publication are public. A core. Design: docs/internals/names.md.
#pragma once

#include "control/sources/publications/published_version.hpp"

namespace waggle::node {

/// A version's latest publication decides. Records and copies come and go, so a change of its
/// visibility also leaves a *mark*, which stays.
class VersionAccess {
 public:
  VersionAccess(NameRecords records, std::string name)
      : records_(records), name_(std::move(name)) {}

  /// Anything that tells of a publication: a record, a snapshot, or a name in the index.
  void add(const PublishedVersion& known) { known_.push_back(known); }

  [[nodiscard]] bool is_public(const PublishedVersion& version) const {
    return !latest(version).is_private;
  }
  /// The marks that are missing. @pre the version's digits are known
  [[nodiscard]] NameChanges marks_for(const PublishedVersion& version) const;

 private:
  /// The greater one counts, so of two with one sequence the private one does.
  struct Statement {
    std::uint64_t sequence = 0;
    bool is_private = false;
    auto operator<=>(const Statement&) const = default;
  };

  [[nodiscard]] Statement latest(const PublishedVersion& version) const;
  [[nodiscard]] std::optional<Statement> marked(const PublishedVersion& version) const;
  [[nodiscard]] std::string prefix_of(const PublishedVersion& version) const;

  NameRecords records_;
  std::string name_;
  std::vector<PublishedVersion> known_;
};

}  // namespace waggle::node
