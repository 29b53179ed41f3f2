// This node's copy of the name records. Design: docs/internals/names.md.
#pragma once

#include "node/names/name_records.hpp"
#include "node/tables/table_host_driver.hpp"

#include <boost/asio/awaitable.hpp>

namespace waggle::node {

/// All calls on the executor's thread. CoreLoop::waits() is notified of each change.
class NameTable final : public TableHost {
 public:
  /// Reads the journal. @param loop, payload  must outlive the object  @throws StartError
  NameTable(const boost::asio::any_io_executor& executor, CoreLoop& loop, PayloadDriver& payload,
            const Config& config);

  [[nodiscard]] NameRecords records() const { return NameRecords(core().table()); }
  /// True once it has what the members had when this node started.
  [[nodiscard]] bool is_synced() const { return core().is_synced(); }
  /// True if records() also shows all changes of this node.
  [[nodiscard]] bool is_current() const { return is_synced() && open_writes_.empty(); }
  /// True if it has been compared with the members that have returned so far.
  [[nodiscard]] bool has_caught_up() const;
  /// True if the latest change could not be stored.
  [[nodiscard]] bool is_failing() const { return is_failing_; }
  /// True while a member of 0.4.0 or earlier is live, which knows only the index's names.
  [[nodiscard]] bool has_old_members() const;
  /// Writes in the background. A failure is logged.
  void change(const NameChanges& changes);
  /// Waits for the changes so far. False if one of them fails or takes too long.
  boost::asio::awaitable<bool> written();

  // No record has pieces.
  void handle_transfer(const NodeId& /*from*/, objects::Message /*message*/) override {}
  [[nodiscard]] bool has(const content::Piece& /*piece*/) const override { return false; }
  void hold(const Digest& /*digest*/) override {}
  void release(const Digest& /*digest*/, std::uint64_t /*object_bytes*/) override {}
  void check_files() override {}
  void start_copy(objects::CopyId /*id*/, const content::Piece& /*piece*/,
                  std::vector<NodeId> /*sources*/, bool /*is_repair*/) override {}
  void cancel_copy(objects::CopyId /*id*/) override {}

 private:
  [[nodiscard]] bool expects_members() const override {
    return !loop_.distributor().ready(loop_.now());
  }
  void after_input() override;

  CoreLoop& loop_;
  std::set<std::uint64_t> open_writes_;
  std::uint64_t write_count_ = 0;
  std::uint64_t failure_count_ = 0;
  bool is_failing_ = false;
  std::tuple<bool, bool, std::size_t, std::uint64_t> notified_{};
};

}  // namespace waggle::node
