// The records in memory, ordered by name, with the indexes that are derived from them: hashes for
// anti-entropy, holders by piece, tombstones by age, and totals.
#pragma once

#include "base/digest.hpp"
#include "base/ids.hpp"
#include "table/format/record.hpp"
#include "table/table_status.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace waggle::objects {

/// A name's hash chooses its bucket. The hash of a bucket, of a range of buckets and of the table
/// is the XOR of the hashes of its records.
inline constexpr std::size_t range_count = 256;
inline constexpr std::size_t buckets_per_range = 64;
inline constexpr std::size_t bucket_count = range_count * buckets_per_range;

class RecordTable {
 public:
  struct Entry {
    Record record;
    bool is_held = false;  ///< this node keeps the pieces, even if the record names other holders
    std::uint64_t name_hash = 0;
    Entry* next_in_bucket = nullptr;
  };
  using Entries = std::map<std::string_view, std::unique_ptr<Entry>>;

  struct Totals {
    std::uint64_t objects = 0;
    std::uint64_t object_memory_bytes = 0;
    std::uint64_t tombstones = 0;
    std::uint64_t tombstone_memory_bytes = 0;
    std::uint64_t encoded_bytes = 0;
    std::uint64_t inline_objects = 0;  ///< without pieces, and in a bucket
    std::uint64_t held_objects = 0;
    std::uint64_t held_bytes = 0;
  };

  /// Inserts or replaces, whichever record wins. @pre sealed
  void assign(Record record, bool is_held);
  /// @pre there is one
  void erase_oldest_tombstone();

  /// Pointers and iterators are valid until the next change.
  [[nodiscard]] const Entry* find(std::string_view name) const;
  [[nodiscard]] const Entry* find_by_hash(std::uint64_t name_hash) const;
  /// The held entries that have this piece.
  [[nodiscard]] std::vector<const Entry*> held_with(const Digest& digest) const;
  [[nodiscard]] const Entries& entries() const { return entries_; }
  /// Without the tombstones.
  [[nodiscard]] const std::map<std::string_view, const Record*>& objects() const {
    return objects_;
  }
  /// @pre there is one
  [[nodiscard]] std::uint64_t oldest_tombstone_clock() const { return tombstones_.begin()->first; }
  /// The holders of all objects that have this piece, and of recently replaced ones.
  [[nodiscard]] std::vector<NodeId> holders_of(const Digest& digest) const;

  [[nodiscard]] std::uint64_t root_hash() const { return root_hash_; }
  [[nodiscard]] const std::vector<std::uint64_t>& range_hashes() const { return range_hashes_; }
  [[nodiscard]] std::uint64_t bucket_hash(std::size_t bucket) const;
  [[nodiscard]] const Entry* first_in_bucket(std::size_t bucket) const;

  [[nodiscard]] const Totals& totals() const { return totals_; }
  [[nodiscard]] const auto& spaces() const { return spaces_; }
  /// The number of objects for each set of holders.
  [[nodiscard]] const auto& holder_sets() const { return holder_sets_; }
  /// An estimate of the heap that the record takes in the table.
  [[nodiscard]] static std::uint64_t memory_bytes(const Record& record);

 private:
  struct Bucket {
    std::uint64_t hash = 0;
    Entry* first = nullptr;
  };
  using Location = std::pair<std::uint64_t, NodeId>;  ///< a digest's first bytes, and a holder

  /// @param is_retired  keeps the locations of its pieces for a while, for reads under way
  void erase(Entries::iterator position, bool is_retired);
  /// Adds the record's hash to its bucket, range and root, or takes it out.
  Bucket& toggle_hash(const Entry& entry);
  /// @param sign  +1 or -1
  void count(const Entry& entry, int sign);
  void forget_location(const Location& location);

  Entries entries_;
  std::map<std::string_view, const Record*> objects_;
  std::vector<Bucket> buckets_;  ///< empty until the first record
  std::vector<std::uint64_t> range_hashes_ = std::vector<std::uint64_t>(range_count);
  std::uint64_t root_hash_ = 0;
  std::set<std::pair<std::uint64_t, std::string_view>> tombstones_;
  std::map<Location, std::uint32_t> locations_;  ///< counted
  std::deque<Location> retired_;
  std::set<std::pair<std::uint64_t, std::string_view>>
      held_pieces_;  ///< a digest's first bytes, and a name
  std::map<std::string, SpaceUsage, std::less<>> spaces_;
  std::map<std::vector<NodeId>, std::uint64_t> holder_sets_;
  Totals totals_;
};

}  // namespace waggle::objects
