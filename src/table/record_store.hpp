// The one place where records enter a node: decides which record wins, journals it, and keeps the
// host's holds in step with the table.
#pragma once

#include "base/bytes.hpp"
#include "base/error.hpp"
#include "table/context.hpp"
#include "table/format/history.hpp"
#include "table/journal_writer.hpp"
#include "table/record_table.hpp"

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace waggle::objects {

class RecordStore {
 public:
  explicit RecordStore(Context& context) : context_(context), journal_(context, table_, state_) {}

  /// Fills the table from the journal's bytes. Errors as read_journal.
  [[nodiscard]] Result<JournalSummary> load(ByteView file);
  /// Takes a record that is durable on another node. True if it changed the table.
  bool merge(const Record& record);
  /// Journals the records and only then takes them, so no node sees a record that is on no disk.
  /// `done` gets done, superseded or no_room.
  void commit(std::vector<Record> records, std::function<void(Answer)> done);
  /// Releases pieces that this node keeps although `record` names other holders. Does nothing if
  /// the table has another record by now.
  void release_surplus(const Record& record);
  /// Holds the pieces, although the record does not name this node. Invalidates the entry.
  void keep_copy(const RecordTable::Entry& entry);
  /// Removes a record that was deleted while this node was away, and whose tombstone is gone.
  void purge(const Record& record);
  /// Drops tombstones that are too old or too many.
  void trim_tombstones();

  /// Asks the host about every held piece. Until the first call, no copy counts as lacking.
  void check_all_copies();
  /// Asks the host about the entry's pieces. True if it has them all.
  bool check_copy(const RecordTable::Entry& entry);
  void piece_lost(const Digest& digest);
  /// The name hashes of the held records of which this node has no good copy.
  [[nodiscard]] const std::set<std::uint64_t>& lacking() const { return lacking_; }
  /// Their XOR.
  [[nodiscard]] std::uint64_t lacking_hash() const { return lacking_hash_; }

  [[nodiscard]] bool is_partial() const { return state_.is_partial; }
  void set_whole() { state_.is_partial = false; }
  [[nodiscard]] const History& history() const { return state_.history; }
  /// As History::note_received and History::adopt. The records must have been merged.
  void note_received(const Version& version) { state_.history.note_received(version); }
  void adopt(const History& other) { state_.history.adopt(other); }
  /// Notes that the table has this node's own finished writes, and returns how far they reach.
  Version note_own_writes();

  /// The names of held records that changed or lost a piece.
  [[nodiscard]] std::vector<std::string> take_changed() { return std::exchange(changed_, {}); }
  [[nodiscard]] const RecordTable& table() const { return table_; }
  [[nodiscard]] JournalWriter& journal() { return journal_; }
  [[nodiscard]] const JournalWriter& journal() const { return journal_; }

 private:
  void restore_state(const JournalSummary& summary);
  [[nodiscard]] bool was_deleted(const Record& record) const;
  /// @param has_copy  this node has the pieces of the record's version. True if the record won.
  bool apply(const Record& record, bool has_copy);
  void replace(Record record, bool is_held);
  void release_pieces(const Record& record);
  void set_lacking(std::uint64_t name_hash, bool is_lacking);

  Context& context_;
  RecordTable table_;
  TableState state_;
  JournalWriter journal_;
  std::vector<std::string> changed_;
  bool knows_copies_ = false;
  std::set<std::uint64_t> lacking_;
  std::uint64_t lacking_hash_ = 0;
};

}  // namespace waggle::objects
