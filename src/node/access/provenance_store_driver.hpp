// What this node knows about the suppliers of blobs: its table, kept in data_dir/provenance, and
// what follows for blobs without a record from the store that they lie in.
#pragma once

#include "content/shared_lookups.hpp"
#include "node/access/provenance_table.hpp"
#include "node/system/journal_driver.hpp"

#include <set>
#include <string>

namespace waggle::node {

class CoreLoop;

/// All calls on the node's thread.
class ProvenanceStore {
 public:
  struct Settings {
    std::string path;
    content::AccessPolicy policy;
    std::string hub_server;  ///< content::Origin::id() of the Hugging Face Hub
  };

  /// Reads the journal. @param writer, core, lookups  must outlive the object
  ProvenanceStore(StateWriter& writer, CoreLoop& core, content::SharedLookups& lookups,
                  Settings settings);

  [[nodiscard]] const content::AccessPolicy& policy() const { return settings_.policy; }
  [[nodiscard]] const std::string& hub_server() const { return settings_.hub_server; }

  /// Empty if nothing is known. Valid until the next change. Does no I/O.
  [[nodiscard]] const Provenance& of(const Digest& digest) const;
  void add(const Digest& digest, const Supplier& supplier);
  /// The place has delivered the blob, under the present settings.
  void add(const Digest& digest, content::Supply supply);
  /// The place has changed who may read these blobs.
  void replace(const std::set<Digest>& blobs, content::Supply supply);

  /// Turns the marks that gossip protocol 3 keeps in the name journal into records.
  /// @pre the cache has been scanned
  void adopt_marks();
  /// Drops outdated records, and replaces a journal that was cut or deleted.
  void upkeep();

 private:
  [[nodiscard]] bool is_marked(const Digest& digest) const;

  CoreLoop& core_;
  content::SharedLookups& lookups_;
  Settings settings_;
  ProvenanceTable table_;
  Provenance marked_;  ///< what a mark means
  Journal journal_;
};

}  // namespace waggle::node
