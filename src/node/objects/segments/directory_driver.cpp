// Each call is a coroutine that waits for the core's result.
#include "node/objects/segments/directory_driver.hpp"

#include "base/io/async_driver.hpp"
#include "http/callback_gate_driver.hpp"
#include "node/core/core_loop_driver.hpp"

#include <random>
#include <utility>

namespace waggle::node {

Directory::Directory(const boost::asio::any_io_executor& executor, CoreLoop& core,
                     std::shared_ptr<RateLimit> download_limit, DirectoryNode::Holdings holdings,
                     ReadHandler on_read)
    : executor_(executor),
      core_(core),
      download_limit_(std::move(download_limit)),
      on_read_(std::move(on_read)),
      node_(core.distributor().gossip(), core.distributor().self(), std::move(holdings),
            std::random_device()(), steady_now()) {
  core_.on_app(AppKind::directory, [this](const NodeId& from, ByteView payload) {
    node_.handle_payload(steady_now(), from, payload);
    drain();
  });
}

Directory::~Directory() {
  core_.on_app(AppKind::directory, [](const NodeId&, ByteView) {});
}

void Directory::start() { spawn(executor_, maintain()); }

boost::asio::awaitable<Result<DirectoryMessage>> Directory::call(std::optional<NodeId> to,
                                                                 DirectoryMessage request) {
  mirror::CallbackGate<DirectoryMessage> gate(executor_);
  waiting_.emplace(node_.call(steady_now(), to, std::move(request)), gate.callback());
  drain();
  co_return co_await gate.wait(std::chrono::steady_clock::time_point::max());
}

boost::asio::awaitable<Result<DirectoryMessage>> Directory::ask_home(DirectoryKey key) {
  return call(std::nullopt, {DirectoryMessage::Kind::ask, 0, {key}});
}

void Directory::send(const NodeId& to, const DirectoryMessage& message) {
  core_.send_on_session(to, AppKind::directory, message.encode(), message.body.size());
}

void Directory::publish(DirectoryKey key) {
  node_.publish(steady_now(), key);
  drain();
}

void Directory::confirm(std::span<const content::Confirmation> confirmations, TimePoint at) {
  node_.confirm(steady_now(), confirmations, at);
  drain();
}

void Directory::drain() {
  while (auto output = node_.poll_output()) {
    if (const auto* next = std::get_if<DirectoryNode::Send>(&*output)) {
      send(next->to, next->message);
    } else if (auto* read = std::get_if<DirectoryNode::Read>(&*output)) {
      on_read_(std::move(*read));
    } else {
      auto& done = std::get<DirectoryNode::Done>(*output);
      Result<DirectoryMessage> reply = mirror::MirrorError::timeout;
      if (done.reply) reply = *std::move(done.reply);
      waiting_.extract(done.call).mapped()(std::move(reply));
    }
  }
}

boost::asio::awaitable<void> Directory::maintain() {
  for (;;) {
    co_await sleep_for(node_.upkeep_delay());
    const TimePoint now = steady_now();
    node_.handle_timeout(now, download_limit_->spend(now, 0));
    drain();
  }
}

}  // namespace waggle::node
