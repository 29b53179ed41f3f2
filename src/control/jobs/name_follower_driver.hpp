// Records `rm --all` and `unpin --all` for the nodes that are down, and makes this node follow the
// name records. Design: docs/internals/names.md.
#pragma once

#include "control/sources/publications/publication_names_driver.hpp"
#include "node/names/unpin_records.hpp"

namespace waggle::node {

/// What a command for all nodes leaves in the records, once the live nodes have obeyed it.
struct LastingCommand {
  NameChanges records;
  std::string warning{};
};

/// All calls on the executor's thread.
class NameFollower {
 public:
  /// @param deps, accepted  must outlive the object; the second is cluster.accept
  /// @param start  runs a command on this node
  NameFollower(const JobDeps& deps, const std::vector<std::string>& accepted,
               std::function<void(const ops::NodeCommand&)> start,
               std::function<void()> recheck_jobs);

  /// Empty for other commands.
  [[nodiscard]] LastingCommand lasting(const ops::NodeCommand& command) const;
  /// False if the records cannot be stored.
  [[nodiscard]] boost::asio::awaitable<bool> record(ops::NodeCommand command, NameChanges records);
  /// Runs by itself after each change of the records. Call it periodically too, for what time ends.
  void upkeep();

 private:
  boost::asio::awaitable<void> follow_records();
  [[nodiscard]] bool is_in_use(const mirror::PublicationName& version) const;
  void obey(const Unpin& unpin) const;

  const JobDeps& deps_;
  const std::vector<std::string>& accepted_;
  std::function<void(const ops::NodeCommand&)> start_;
  std::function<void()> recheck_jobs_;
  PublicationNames publications_{deps_};
  std::set<Unpin> obeyed_;
};

}  // namespace waggle::node
