// What this node knows about the suppliers of blobs: its table, kept in data_dir/provenance, and
// what follows for blobs without a record from the store that they lie in.
#pragma once

#include "content/shared_lookups.hpp"
#include "node/access/provenance_table.hpp"
#include "node/system/journal_driver.hpp"

#include <deque>
#include <map>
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
  /// False if of() only infers its answer, as for a blob that containerd has pulled by itself.
  [[nodiscard]] bool has_record(const Digest& digest) const {
    return table_.find(digest) != nullptr;
  }
  void add(const Digest& digest, const Supplier& supplier);
  /// The place has delivered the blob, under the present settings.
  void add(const Digest& digest, content::Supply supply);
  /// A holder has named this supplier.
  void add_told(const Digest& digest, const Supplier& supplier);
  /// What this node may tell others.
  [[nodiscard]] std::vector<Supplier> suppliers_to_tell(const Digest& digest) const;

  // A publication's blobs are recorded as closed, because a version can be removed or made private.
  /// Opens exactly these blobs of a publication, until the next call or restart.
  void open_publication(const std::string& name, std::set<Digest> blobs);
  /// Those that have open blobs.
  [[nodiscard]] std::vector<std::string> open_publications() const;

  /// Turns the marks that gossip protocol 3 keeps in the name journal into records.
  /// @pre the cache has been scanned
  void adopt_marks();
  /// Drops outdated records, and replaces a journal that was cut or deleted.
  void upkeep();

 private:
  /// A blob that is open on a holder's word, for the read that has asked.
  struct Lent {
    Digest digest;
    content::Place place;
    TimePoint since;
  };

  [[nodiscard]] bool is_marked(const Digest& digest) const;
  /// The supplier as this node's own versions justify it.
  [[nodiscard]] Supplier own_view(const Digest& digest, const Supplier& supplier) const;

  CoreLoop& core_;
  content::SharedLookups& lookups_;
  Settings settings_;
  ProvenanceTable table_;
  std::map<std::string, std::set<Digest>> open_;  ///< by the publication's name
  std::deque<Lent> lent_;                         ///< oldest first
  Provenance marked_;                             ///< what a mark means
  Journal journal_;
};

}  // namespace waggle::node
