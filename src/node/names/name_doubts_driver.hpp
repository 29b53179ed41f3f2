// Says when this node's name records may lack what the cluster has written.
#pragma once

#include "content/name_service.hpp"
#include "node/names/known_members.hpp"

#include <boost/asio/awaitable.hpp>

namespace waggle::node {

class CoreLoop;
class NameTable;
class StateWriter;

/// All calls on the writer's executor.
class NameDoubts {
 public:
  /// Reads the file. All references must outlive the object.
  NameDoubts(CoreLoop& core, const NameTable& table, content::NameService& index,
             StateWriter& writer, std::string path);

  /// As KnownMembers::doubt(), also of a member if this node is new, and if another process has
  /// this node's id.
  [[nodiscard]] std::string doubt();
  [[nodiscard]] bool is_complete() const { return known_.is_complete(); }
  /// Wall clock.
  [[nodiscard]] std::uint64_t started_ms() const { return started_ms_; }
  /// As KnownMembers::absent().
  [[nodiscard]] std::string absent();
  /// Has the members forget this node when it leaves.
  void announce_drained();
  /// Takes that back. @pre the node is no longer draining
  void withdraw_drained() { update(); }

 private:
  boost::asio::awaitable<void> follow_members();
  void update();
  void share_doubt();
  [[nodiscard]] std::uint64_t shared_epoch() const;
  [[nodiscard]] bool is_drained(const NodeId& node) const;

  struct Doubter {
    NodeId id;
    std::uint64_t epoch = 0;
    bool operator==(const Doubter&) const = default;
  };
  /// A live node that says that its records may be incomplete.
  [[nodiscard]] std::optional<Doubter> doubter() const;

  CoreLoop& core_;
  const NameTable& table_;
  content::NameService& index_;
  StateWriter& writer_;
  std::string path_;
  std::uint64_t started_ms_;
  KnownMembers known_;
  std::optional<Doubter> answered_;
};

}  // namespace waggle::node
