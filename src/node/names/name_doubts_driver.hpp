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

  /// As KnownMembers::doubt(), and also if another process has this node's id.
  [[nodiscard]] std::string doubt();
  [[nodiscard]] bool is_complete() const { return known_.is_complete(); }
  /// As KnownMembers::absent().
  [[nodiscard]] std::string absent();

 private:
  boost::asio::awaitable<void> follow_members();
  void update();
  [[nodiscard]] std::uint64_t shared_epoch() const;

  CoreLoop& core_;
  const NameTable& table_;
  content::NameService& index_;
  StateWriter& writer_;
  std::string path_;
  KnownMembers known_;
};

}  // namespace waggle::node
