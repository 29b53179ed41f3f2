// A request is sent once: a session loses nothing unless it ends.
#include "node/objects/buckets/peer_calls_driver.hpp"

#include "http/callback_gate_driver.hpp"

#include <chrono>

namespace waggle::node {

boost::asio::awaitable<Result<objects::Message>> PeerCalls::call(NodeId to,
                                                                 objects::Message request,
                                                                 Duration timeout) {
  mirror::CallbackGate<objects::Message> gate(executor_);
  request.id = next_id();
  const std::pair key(to, request.id);
  waiting_[key] = gate.callback();
  network_.send(to, std::move(request));
  Result<objects::Message> reply = co_await gate.wait(std::chrono::steady_clock::now() + timeout);
  waiting_.erase(key);
  co_return reply;
}

void PeerCalls::reply(const NodeId& to, std::uint64_t request_id, objects::Answer answer,
                      objects::Message message) {
  message.kind = objects::Message::Kind::data;
  message.id = request_id;
  message.answer = answer;
  network_.send(to, std::move(message));
}

std::vector<NodeId> PeerCalls::members(std::string_view placement) const {
  std::vector<NodeId> nodes = network_.candidates(placement);
  std::erase_if(nodes, [this](const NodeId& node) { return !can_call(node); });
  return nodes;
}

void PeerCalls::handle_reply(const NodeId& from, objects::Message message) {
  const auto found = waiting_.find({from, message.id});
  if (found != waiting_.end()) found->second(std::move(message));
}

}  // namespace waggle::node
