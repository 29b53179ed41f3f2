// A reply is delivered as an event of its own, as it is to a coroutine of the daemon.
#include "sim/directory_host.hpp"

#include <utility>

namespace waggle::sim {

DirectoryHost::DirectoryHost(Node& node, node::DirectoryNode::Holdings holdings,
                             ReadHandler on_read)
    : node_(node),
      core_(node.core().gossip(), node.core().self(), std::move(holdings),
            node.simulator().life_of(node.index()) << 32U, node.now()),
      on_read_(std::move(on_read)) {
  schedule_upkeep();
}

void DirectoryHost::call(std::optional<NodeId> to, node::DirectoryMessage request, Reply done) {
  waiting_.emplace(core_.call(node_.now(), to, std::move(request)), std::move(done));
  drain();
}

void DirectoryHost::receive(const gossip::AppMessage& message) {
  core_.handle_payload(node_.now(), message.from, message.payload);
  drain();
}

void DirectoryHost::drain() {
  using Core = node::DirectoryNode;
  while (auto output = core_.poll_output()) {
    if (const auto* send = std::get_if<Core::Send>(&*output)) {
      node_.send_on_session(send->to, node::AppKind::directory, send->message.encode());
    } else if (const auto* read = std::get_if<Core::Read>(&*output)) {
      node_.send_on_session(read->from, node::AppKind::directory, on_read_(read->request).encode());
    } else {
      auto& done = std::get<Core::Done>(*output);
      node_.simulator().at_node(node_.index(), {},
                                [deliver = waiting_.extract(done.call).mapped(),
                                 reply = std::move(done.reply)](Node&) { deliver(reply); });
    }
  }
}

void DirectoryHost::schedule_upkeep() {
  node_.simulator().at_node(node_.index(), core_.upkeep_delay(), [this](Node&) {
    core_.handle_timeout(node_.now(), node_.now());
    drain();
    schedule_upkeep();
  });
}

}  // namespace waggle::sim
