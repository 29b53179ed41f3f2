// Where each of this node's records lies: a table in memory, and a journal from which it is loaded.
#pragma once

#include "node/objects/segments/pack_format.hpp"
#include "node/system/journal_driver.hpp"

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace waggle::node {

/// The journal is not synced: a crash may lose its end, and so the latest packs.
class PackIndex {
 public:
  using PackId = std::uint32_t;
  struct Location {
    PackId pack = 0;
    std::uint32_t offset = 0;
    std::uint32_t size = 0;
  };
  struct Pack {
    std::optional<PackHead> head;  ///< nullopt until it is a blob
    std::size_t record_count = 0;
  };

  /// @param writer  must outlive the object
  PackIndex(StateWriter& writer, std::string path);
  /// Reads the journal, before any other call.
  /// @param is_stored  false for a pack that has left the cache
  void load(const std::function<bool(const Digest&)>& is_stored);

  [[nodiscard]] PackId add_pack();
  /// Replaces an earlier record with that key.
  void add_record(PackId pack, const PackEntry& entry);
  /// The pack has become a blob. Those of its entries that are still current are journalled.
  void seal(PackId pack, const PackHead& head, std::vector<PackEntry> entries);
  void remove_record(DirectoryKey key);
  /// Its records are not found any more; upkeep() frees their memory.
  void remove_pack(PackId pack);
  /// Frees some entries of removed packs.
  void upkeep();

  [[nodiscard]] std::optional<Location> find(DirectoryKey key);
  void append_keys(std::size_t partition, std::vector<DirectoryKey>& keys) const;
  /// The current entries of each pack. Costs O(records).
  [[nodiscard]] std::map<PackId, std::vector<PackEntry>> entries_by_pack() const;
  /// The oldest first.
  [[nodiscard]] const std::map<PackId, Pack>& packs() const { return packs_; }
  [[nodiscard]] std::size_t record_count() const { return record_count_; }

 private:
  /// Returns true if the record was in a blob.
  bool unlist(DirectoryKey key);
  [[nodiscard]] JournalSnapshot snapshot() const;

  Journal journal_;
  PartitionedMap<Location> locations_;
  std::map<PackId, Pack> packs_;
  PackId last_pack_ = 0;
  std::size_t record_count_ = 0;
  std::size_t swept_partition_ = 0;
};

}  // namespace waggle::node
