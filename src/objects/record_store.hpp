// The one place where records enter a node: decides which record wins, journals it, and keeps the
// cache's holds in step with the table.
#pragma once

#include "base/bytes.hpp"
#include "base/error.hpp"
#include "objects/context.hpp"
#include "objects/journal_writer.hpp"
#include "objects/record_table.hpp"

#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace waggle::objects {

class RecordStore {
 public:
  explicit RecordStore(Context& context) : context_(context), journal_(context, table_) {}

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
  /// Drops tombstones that are too old or too many.
  void trim_tombstones();

  /// The names of records that changed and whose pieces this node keeps.
  [[nodiscard]] std::vector<std::string> take_changed() { return std::exchange(changed_, {}); }
  [[nodiscard]] const RecordTable& table() const { return table_; }
  [[nodiscard]] JournalWriter& journal() { return journal_; }
  [[nodiscard]] const JournalWriter& journal() const { return journal_; }

 private:
  /// @param has_copy  this node has the pieces of the record's version. True if the record won.
  bool apply(const Record& record, bool has_copy);
  void replace(Record record, bool is_held);

  Context& context_;
  RecordTable table_;
  JournalWriter journal_;
  std::vector<std::string> changed_;
};

}  // namespace waggle::objects
