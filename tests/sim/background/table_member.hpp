// Connects a replicated table to a simulated node, as TableHost does in the daemon. Its disk takes
// everything at once, and every copy succeeds.
#pragma once

#include "sim/simulator.hpp"
#include "table/table_core.hpp"

#include <functional>
#include <set>

namespace waggle::sim {

/// For one life of the node.
class TableMember final : private objects::Host {
 public:
  using Input = std::function<void(objects::TableCore&, TimePoint)>;

  TableMember(Node& node, node::AppKind kind, const objects::TableConfig& config);

  void input(const Input& apply);
  void receive(const gossip::AppMessage& message);
  void add_blob(const Digest& digest) { blobs_.insert(digest); }
  [[nodiscard]] const objects::TableCore& core() const { return core_; }

 private:
  [[nodiscard]] std::uint64_t wall_ms() const override;
  void send(const NodeId& to, Route route, const Bytes& message) override;
  [[nodiscard]] std::uint8_t message_version(const NodeId& /*node*/) const override {
    return objects::Message::format_version;
  }
  void handle_transfer(const NodeId& /*from*/, objects::Message /*message*/) override {}
  [[nodiscard]] bool has(const content::Piece& piece) const override {
    return blobs_.contains(piece.digest);
  }
  void hold(const Digest& /*digest*/) override {}
  void release(const Digest& /*digest*/, std::uint64_t /*object_bytes*/) override {}
  void check_files() override;
  void start_copy(objects::CopyId id, const content::Piece& piece, std::vector<NodeId> sources,
                  bool is_repair) override;
  void cancel_copy(objects::CopyId id) override { copies_.erase(id); }
  void write_journal(objects::JournalWrite write) override;

  void later(Duration delay, Input apply);
  void refresh_members();

  Node& node_;
  node::AppKind kind_;
  objects::TableCore core_;
  std::set<Digest> blobs_;
  std::set<objects::CopyId> copies_;
  std::uint64_t members_version_ = 0;
  TimePoint wake_ = objects::never;
};

}  // namespace waggle::sim
