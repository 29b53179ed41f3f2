// One node of the directory: its table, its requests to other nodes, and the publishing of the keys
// that it holds. Sans-IO. Messages: docs/internals/wire-directory.md.
#pragma once

#include "content/segments/record.hpp"
#include "node/objects/segments/directory_homes.hpp"
#include "node/objects/segments/directory_table.hpp"

#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <variant>
#include <vector>

namespace waggle::gossip {
class Gossip;
}

namespace waggle::node {

/// After each input, drain poll_output(). Call handle_timeout() again after upkeep_delay().
class DirectoryNode {
 public:
  /// A node that leaves a request unanswered for this long is passed over for `silent_for`.
  static constexpr Duration reply_time_max = std::chrono::seconds(1);
  static constexpr Duration silent_for = std::chrono::seconds(5);
  /// While transfer.max_download keeps this node from reading, the reply may take this long.
  static constexpr Duration queued_reply_time_max = std::chrono::seconds(3);

  /// What the node holds.
  struct Holdings {
    DirectoryHomes::KeySource keys;
    std::function<bool(DirectoryKey)> has;
  };
  using CallId = std::uint64_t;

  struct Send {
    NodeId to;
    DirectoryMessage message;
  };
  /// A `read` or `read_blob` that the owner answers.
  struct Read {
    NodeId from;
    DirectoryMessage request;
  };
  /// The end of a call().
  struct Done {
    CallId call = 0;
    std::optional<DirectoryMessage> reply;  ///< nullopt: the node is silent
  };
  using Output = std::variant<Send, Read, Done>;

  /// @param gossip  must outlive the object  @param first_id  should differ between a node's runs
  DirectoryNode(const gossip::Gossip& gossip, const NodeId& self, Holdings holdings,
                CallId first_id, TimePoint now);
  DirectoryNode(const DirectoryNode&) = delete;
  DirectoryNode& operator=(const DirectoryNode&) = delete;

  /// @param to  nullopt: the home of the key of an `ask` or a `claim`
  CallId call(TimePoint now, std::optional<NodeId> to, DirectoryMessage request);
  /// This node has begun to hold the key without a claim.
  void publish(TimePoint now, DirectoryKey key);
  void confirm(TimePoint now, std::span<const content::Confirmation> confirmations, TimePoint at);
  /// @param payload  empty if a session with that node has ended
  void handle_payload(TimePoint now, const NodeId& from, ByteView payload);
  /// @param next_read  when transfer.max_download lets this node read from its sessions again
  void handle_timeout(TimePoint now, TimePoint next_read);

  [[nodiscard]] std::optional<Output> poll_output();
  [[nodiscard]] Duration upkeep_delay() const;

  [[nodiscard]] bool do_all_members_take_part(TimePoint now);
  [[nodiscard]] NodeId home_of(TimePoint now, DirectoryKey key);
  /// The other members that answer a `read`.
  [[nodiscard]] std::vector<NodeId> others(std::size_t count_max) const;
  [[nodiscard]] const NodeId& self() const { return self_; }
  [[nodiscard]] bool is_in_own_zone(const NodeId& node) const;
  [[nodiscard]] std::size_t table_size() const { return table_.size(); }

 private:
  enum class Purpose : std::uint8_t { notice, batch, direct, home, former_home };
  /// A request without a reply yet.
  struct Call {
    Purpose purpose = Purpose::notice;
    NodeId to;
    DirectoryMessage request;
    TimePoint sent{};
    TimePoint deadline{};
    DirectoryMessage home_reply{};  ///< while the former home is asked
  };

  CallId begin(TimePoint now, Purpose purpose, const NodeId& to, DirectoryMessage request);
  /// Sends the call, or answers it here.
  void start(TimePoint now, Call call);
  /// Returns true if `call` goes on, at the former home.
  [[nodiscard]] bool finish(TimePoint now, Call& call, std::optional<DirectoryMessage> reply);
  void repeat_calls(TimePoint now, const NodeId& to);
  void expire_calls(TimePoint now, TimePoint next_read);
  [[nodiscard]] DirectoryMessage answer(TimePoint now, const NodeId& from,
                                        const DirectoryMessage& request);
  void refresh_members(TimePoint now);
  [[nodiscard]] bool is_silent(TimePoint now, const NodeId& node) const;
  void publish_batch(TimePoint now);
  void forget_foreign_partitions();

  const gossip::Gossip& gossip_;
  NodeId self_;
  Holdings holdings_;
  DirectoryHomes homes_;
  DirectoryTable table_;
  std::optional<TimePoint> refreshed_at_;
  TimePoint changed_at_{};  ///< of the members
  std::optional<std::uint64_t> members_version_;
  TimePoint republished_at_;
  TimePoint swept_at_;
  bool do_all_take_part_ = true;
  bool is_publishing_ = true;
  std::optional<DirectoryHomes::Batch> batch_;  ///< under way
  CallId last_id_;
  std::map<CallId, Call> calls_;
  std::map<NodeId, TimePoint> silent_until_;
  std::deque<Output> outputs_;
};

}  // namespace waggle::node
