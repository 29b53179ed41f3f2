// Requests with one reply between the object drivers of two nodes, for the messages that carry
// bytes of pieces. Format: docs/internals/objects-format.md.
#pragma once

#include "base/error.hpp"
#include "base/ids.hpp"
#include "base/time.hpp"
#include "table/format/message.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>

#include <cstdint>
#include <functional>
#include <map>
#include <string_view>
#include <utility>
#include <vector>

namespace waggle::node {

/// All calls on the executor's thread.
class PeerCalls {
 public:
  struct Network {
    std::function<void(const NodeId&, objects::Message)> send;
    /// True for another live member that knows these messages.
    std::function<bool(const NodeId&)> can_call;
    /// As objects::Roster::candidates.
    std::function<std::vector<NodeId>(std::string_view placement)> candidates;
  };

  /// @param first_id  should differ between the runs of a node
  PeerCalls(boost::asio::any_io_executor executor, Network network, std::uint64_t first_id)
      : executor_(std::move(executor)), network_(std::move(network)), last_id_(first_id) {}

  /// Errors: MirrorError::timeout.
  boost::asio::awaitable<Result<objects::Message>> call(NodeId to, objects::Message request,
                                                        Duration timeout);
  /// A message without a reply.
  void tell(const NodeId& to, objects::Message message) { network_.send(to, std::move(message)); }
  /// Sets the reply's kind and id.
  void reply(const NodeId& to, std::uint64_t request_id, objects::Answer answer,
             objects::Message message = {});
  void handle_reply(const NodeId& from, objects::Message message);

  [[nodiscard]] bool can_call(const NodeId& node) const { return network_.can_call(node); }
  /// A bounded number of members that can be called and are not draining, best first.
  [[nodiscard]] std::vector<NodeId> members(std::string_view placement) const;
  [[nodiscard]] std::uint64_t next_id() { return ++last_id_; }
  [[nodiscard]] const boost::asio::any_io_executor& executor() const { return executor_; }

 private:
  boost::asio::any_io_executor executor_;
  Network network_;
  std::uint64_t last_id_;
  std::map<std::pair<NodeId, std::uint64_t>, std::function<void(Result<objects::Message>)>>
      waiting_;
};

}  // namespace waggle::node
