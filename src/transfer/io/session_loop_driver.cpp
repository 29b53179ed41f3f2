// Calls that cross from the driver's thread to a session's socket.
#include "transfer/io/session_loop_driver.hpp"

#include "base/io/async_driver.hpp"
#include "transfer/error.hpp"
#include "transfer/io/tcp_session_driver.hpp"

#include <boost/asio/dispatch.hpp>

#include <utility>

namespace waggle::transfer {

SessionLoop::SessionLoop(boost::asio::any_io_executor home,
                         const boost::asio::any_io_executor& executor,
                         std::shared_ptr<TcpShared> shared)
    : home_(std::move(home)), executor_(executor), resources_(std::make_shared<LoopResources>()) {
  resources_->executor = executor;
  resources_->poll = std::make_shared<SocketPoll>(executor, shared->config.tuning.reads);
  resources_->shared = std::move(shared);
}

void SessionLoop::open(SessionId id, Descriptor socket, const SessionSecrets& secrets,
                       std::shared_ptr<SendQueue> queue) {
  ++session_count_;
  post_task(executor_, [self = shared_from_this(), id, socket = std::move(socket), secrets,
                        queue = std::move(queue)]() mutable {
    const auto session = std::make_shared<TcpSession>(id, std::move(socket), secrets,
                                                      std::move(queue), self->resources_);
    self->sessions_.emplace(id, session);
    session->start();
  });
}

void SessionLoop::wake(SessionId id) {
  woken_.push_back(id);
  if (woken_.size() > 1) return;
  // Not an owner: the driver's event loop may hold this handler until the loop's thread is gone.
  post_task(home_, [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->pass_wake_ups();
  });
}

void SessionLoop::pass_wake_ups() {
  boost::asio::dispatch(executor_, [self = shared_from_this(), ids = std::exchange(woken_, {})] {
    for (const SessionId id : ids) {
      const auto session = self->sessions_.find(id);
      if (session != self->sessions_.end()) session->second->wake();
    }
  });
}

void SessionLoop::abandon(SessionId id) {
  post_task(executor_, [self = shared_from_this(), id] { self->sessions_.at(id)->abandon(); });
}

void SessionLoop::close(SessionId id) {
  --session_count_;
  post_task(executor_, [self = shared_from_this(), id] {
    self->sessions_.at(id)->close();
    self->sessions_.erase(id);
  });
}

SessionHandle::SessionHandle(SessionId id, Descriptor socket, const SessionSecrets& secrets,
                             bool outgoing, const Endpoint& remote,
                             const std::shared_ptr<SessionLoop>& loop,
                             std::shared_ptr<TcpShared> shared, Closed closed)
    : id_(id),
      outgoing_(outgoing),
      remote_(remote),
      peer_(secrets.peer),
      psk_(secrets.psk),
      loop_(loop),
      queue_(std::make_shared<SendQueue>(std::move(shared))),
      on_closed_(std::move(closed)) {
  loop->open(id, std::move(socket), secrets, queue_);
}

void SessionHandle::send_control(Bytes message) {
  if (!closed_) after_push(queue_->push_control(std::move(message)));
}

void SessionHandle::send_payload(const PayloadHeader& header, PayloadSource source) {
  if (!closed_) after_push(queue_->push_payload({header, std::move(source)}));
}

void SessionHandle::after_push(SendQueue::Pushed pushed) {
  if (pushed == SendQueue::Pushed::over_limit) return close(TransferError::queue_full);
  if (pushed != SendQueue::Pushed::wake_writer) return;
  if (const auto loop = loop_.lock()) loop->wake(id_);
}

void SessionHandle::close(boost::system::error_code reason) {
  if (closed_) return;
  reason_ = reason;
  close_silently();
  on_closed_(id_, reason);
}

void SessionHandle::close_silently() {
  closed_ = true;
  queue_->clear();
  if (const auto loop = std::exchange(loop_, {}).lock()) loop->close(id_);
}

void SessionHandle::abandon() {
  closed_ = true;
  queue_->clear();
  if (const auto loop = loop_.lock()) loop->abandon(id_);
}

}  // namespace waggle::transfer
