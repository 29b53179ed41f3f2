// The provenance of this node's blobs, and what has to be written to keep it.
#pragma once

#include "base/digest.hpp"
#include "base/time.hpp"
#include "node/access/provenance.hpp"
#include "node/system/journal_queue.hpp"

#include <functional>
#include <map>
#include <string>

namespace waggle::node {

/// No number of other records displaces that of a blob whose bytes are here.
class ProvenanceTable {
 public:
  /// A record may come before its bytes, or before containerd's store has been scanned.
  static constexpr Duration kept_without_bytes = std::chrono::minutes(10);
  static constexpr std::size_t changes_per_sweep_min = 4096;

  /// Null if the blob has no record. Valid until the next change.
  [[nodiscard]] const Provenance* find(const Digest& digest) const;
  /// @return true if the record has changed
  bool add(TimePoint now, const Digest& digest, const Supplier& supplier);
  /// See Provenance::replace(). It is not journaled.
  bool replace(const Digest& digest, const Supplier& supplier) {
    const auto found = entries_.find(digest);
    return found != entries_.end() && found->second.provenance.replace(supplier);
  }

  /// Drops the records of blobs that are gone. Does nothing until there have been as many changes
  /// as the last sweep left records, so its cost for each change is constant.
  /// @return true if most of the journal is outdated; the caller then rewrites it
  [[nodiscard]] bool sweep(TimePoint now, const std::function<bool(const Digest&)>& has_bytes);
  /// The whole table as a file.
  [[nodiscard]] std::string journal() const;
  /// The same in parts, without the header.
  [[nodiscard]] JournalSnapshot snapshot() const;

 private:
  struct Entry {
    Provenance provenance;
    TimePoint touched;
  };

  std::map<Digest, Entry> entries_;
  std::size_t journal_records_ = 0;
  std::size_t sweep_at_records_ = changes_per_sweep_min;
};

}  // namespace waggle::node
