// One node's share of the replicated object table: joins the parts and routes between them.
// Mechanism: docs/internals/local-buckets.md.
#pragma once

#include "base/bytes.hpp"
#include "base/error.hpp"
#include "base/ids.hpp"
#include "base/time.hpp"
#include "content/object_table.hpp"
#include "table/anti_entropy.hpp"
#include "table/broadcaster.hpp"
#include "table/context.hpp"
#include "table/coordinator.hpp"
#include "table/holder.hpp"
#include "table/host.hpp"
#include "table/name_locks.hpp"
#include "table/record_store.hpp"
#include "table/repair/census.hpp"
#include "table/repair/handover.hpp"
#include "table/repair/repairer.hpp"
#include "table/roster.hpp"
#include "table/table_status.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace waggle::objects {

/// Contract: outputs go to the Host during an input; read deadline() again after each. Callbacks
/// run inside an input, maybe the one that took them, and must not call the core. Time never runs
/// backwards. The same seed and inputs give the same outputs.
class TableCore {
 public:
  using Written = content::ObjectTable::Written;

  /// @param host  must outlive the object
  TableCore(const TableConfig& config, Host& host, TimePoint now);
  TableCore(const TableCore&) = delete;
  TableCore& operator=(const TableCore&) = delete;

  /// Reads the journal and holds this node's replicas. Errors as read_journal.
  /// @pre no input yet
  [[nodiscard]] Result<JournalSummary> load(ByteView journal);

  // Inputs. The cache must be scanned before the first.
  /// @param members  as Roster::update
  /// @param expects_members  the node is configured to join others
  void set_members(TimePoint now, std::vector<Member> members, bool expects_members);
  /// Malformed messages are dropped.
  void handle_message(TimePoint now, const NodeId& from, ByteView bytes);
  void handle_timeout(TimePoint now);
  void copy_finished(TimePoint now, CopyId id, CopyResult result);
  void journal_written(TimePoint now, JournalResult result);
  /// Host::has has become false for a blob that is held.
  void piece_lost(TimePoint now, const Digest& digest);
  void files_checked(TimePoint now);
  /// As content::ObjectTable. Writes wait until the table is synced.
  /// @param spool  the node that has the object's new piece, if this one has not
  void put(TimePoint now, std::string_view space, std::string_view key, StoredObject object,
           std::string_view placement, Written done, std::optional<NodeId> spool = std::nullopt);
  void remove(TimePoint now, std::string_view space, const std::vector<std::string>& keys,
              Written done);
  /// Checks this node's copy of the object soon, if it keeps one.
  void check_copy(TimePoint now, std::string_view space, std::string_view key);
  /// As NameLocks.
  [[nodiscard]] LockId lock(TimePoint now, std::string_view name, std::function<void()> granted);
  void unlock(TimePoint now, LockId id);
  /// Asks all holders about their copies. When `done` runs, status() is up to date.
  void refresh_status(TimePoint now, std::function<void()> done);
  /// As Handover::begin. The caller marks the node as draining.
  void begin_handover(TimePoint now);
  /// As Handover::cancel.
  void cancel_handover(TimePoint now);
  /// Sends a message of a kind that Host::handle_transfer takes.
  void send_transfer(TimePoint now, const NodeId& to, Message message);
  /// The cluster's Unix time.
  [[nodiscard]] std::uint64_t agreed_ms(TimePoint now);

  // Memory reads.
  [[nodiscard]] TimePoint deadline() const;
  [[nodiscard]] bool is_synced() const { return anti_entropy_.is_synced(); }
  [[nodiscard]] bool is_comparing() const { return !anti_entropy_.is_idle(); }
  [[nodiscard]] content::ObjectTable::Object find(std::string_view space,
                                                  std::string_view key) const;
  void scan(std::string_view space, std::string_view first_key,
            const content::ObjectTable::Visitor& visit) const;
  [[nodiscard]] const RecordTable& table() const { return store_.table(); }
  [[nodiscard]] const Roster& roster() const { return roster_; }
  /// By the holders' last reports, which are a few seconds old.
  [[nodiscard]] TableStatus status() const;
  /// As Replication::lost_names.
  [[nodiscard]] std::vector<std::string> lost_names(std::size_t count_max) const;
  [[nodiscard]] HandoverStatus handover() const { return handover_.status(); }

 private:
  struct Write {
    std::vector<Record> records;
    std::string placement;
    Written done;
    std::optional<NodeId> spool{};
  };

  void submit(Write write);
  void start(Write write);
  /// The nodes that may hold the write, best first.
  [[nodiscard]] std::vector<NodeId> candidates_for(const Write& write) const;
  /// The refusal of a new object if the table has no room for it.
  [[nodiscard]] std::optional<content::ObjectWriteFailure> check_room(const Record& record) const;
  void route(const NodeId& from, Message message);
  /// Runs what is due, and delivers this node's messages to itself.
  void settle();

  Context context_;
  Roster roster_;
  RecordStore store_;
  Holder holder_;
  Coordinator coordinator_;
  Broadcaster broadcaster_;
  AntiEntropy anti_entropy_;
  Census census_;
  Repairer repairer_;
  Handover handover_;
  NameLocks locks_;
  std::vector<Write> waiting_;
  std::size_t write_count_ = 0;         ///< waiting or under way
  std::uint64_t new_object_count_ = 0;  ///< those of them that add an object
};

}  // namespace waggle::objects
