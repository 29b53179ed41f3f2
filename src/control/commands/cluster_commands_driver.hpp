// Runs operators' commands on the nodes that they select, and obeys those of other nodes: joins
// CommandSender and CommandReceiver to gossip, a timer and this node's jobs.
#pragma once

#include "base/crypto/identity.hpp"
#include "base/io/waits_driver.hpp"
#include "control/commands/command_receiver.hpp"
#include "control/commands/command_sender.hpp"
#include "control/commands/round_trip.hpp"
#include "node/names/name_records.hpp"
#include "ops/commands.hpp"
#include "ops/http_api.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>
#include <boost/asio/steady_timer.hpp>

#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace waggle::gossip {
struct Member;
}

namespace waggle::node {

class ContentJobs;
class CoreLoop;
class JobProgress;
class NodeSelector;
struct CommandOrigin;
struct Config;
struct JobStart;

/// The outcome for a name in a selector that no live member has.
[[nodiscard]] ops::NodeProgress missing_node(const std::string& name);

/// All calls on the executor's thread.
class ClusterCommands {
 public:
  /// So many commands are remembered; the oldest that has ended is dropped first.
  static constexpr std::size_t commands_max = 128;

  /// All must outlive the object.
  struct Deps {
    const Config& config;
    const Identity& identity;
    RandomSource& random;
    CoreLoop& core;
    ContentJobs& jobs;
  };

  ClusterCommands(const boost::asio::any_io_executor& executor, const Deps& deps);

  /// Selects among the live members that are not draining. This node obeys its own operator
  /// whatever cluster.accept says.
  /// @param authorization  the caller's for the Hub; used only by a command without a selector
  [[nodiscard]] ops::CommandStart start(const ops::NodeCommand& command,
                                        std::string_view authorization);
  /// Sends the command, unchecked, to one other member. @pre command.nodes has only label terms
  [[nodiscard]] ops::CommandStart start_on(const NodeId& node, const ops::NodeCommand& command);
  /// Counts as a sign of life of the command's caller.
  [[nodiscard]] std::optional<ops::CommandInfo> find(std::uint64_t id) const;
  /// See JobTable::watch_caller(). Ignores a request of another user than the command's.
  void watch_caller(std::uint64_t id, const ops::ApiRequest& request, int pid) const;
  /// Returns when the command has ended or is unknown, or after `patience`.
  boost::asio::awaitable<bool> wait_for_end(std::uint64_t id, Duration patience) const;

 private:
  struct Remote {
    std::string name;
    RoundTrip round_trip{};
  };
  struct Started {
    std::uint64_t id = 0;
    ops::NodeCommand command;
    std::vector<ops::NodeProgress> settled{};      ///< nodes whose outcome was known at once
    std::shared_ptr<const JobProgress> own_job{};  ///< null if this node has none
    std::uint64_t job = 0;                         ///< its id
    std::map<NodeId, Remote> remote{};             ///< the sender's nodes
    std::unique_ptr<CommandSender> sender{};
    /// Of a LastingCommand: this node is not done until that is recorded.
    std::shared_ptr<JobProgress> conclusion{};

    [[nodiscard]] bool have_nodes_ended() const;
  };

  [[nodiscard]] CommandReceiver::Callbacks receiver_callbacks();
  [[nodiscard]] std::string origin_of(const NodeId& sender) const;
  [[nodiscard]] bool make_room();
  /// @return what is wrong with the command, or empty
  [[nodiscard]] std::string start_on_selected(Started& started);
  /// Fills `settled` and `remote`. @return whether this node is selected
  [[nodiscard]] bool select(const NodeSelector& selector, Started& started) const;
  static void add_remote(const gossip::Member& member, Started& started);
  /// Creates the sender for `remote`. @return what is wrong with the command, or empty
  [[nodiscard]] std::string begin_sending(const ops::NodeCommand& sent, Started& started) const;
  [[nodiscard]] ops::CommandInfo info_of(const Started& started) const;
  void receive(const NodeId& from, const CommandMessage& message);
  /// Starts a job whose end is told to those who wait for it.
  [[nodiscard]] JobStart start_job(const ops::NodeCommand& command, std::string_view authorization,
                                   const std::optional<CommandOrigin>& origin);
  /// Records a LastingCommand, unless a node has failed or refused it.
  boost::asio::awaitable<void> conclude(const Started* started, NameChanges records);
  void drain();
  boost::asio::awaitable<void> deliver_timeouts();

  Deps deps_;
  CommandReceiver receiver_;
  std::list<Started> started_;  ///< oldest first
  std::optional<TimePoint> forgery_logged_at_;
  boost::asio::steady_timer timer_;
  Waits ends_{timer_.get_executor()};
};

}  // namespace waggle::node
