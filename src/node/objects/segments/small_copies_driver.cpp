// The holder sends its file unchecked. If that is corrupt, the reader's swarm finds out who has it.
#include "node/objects/segments/small_copies_driver.hpp"

#include "http/callback_gate_driver.hpp"
#include "node/blobs/blob_writers_driver.hpp"
#include "node/blobs/local_blobs_driver.hpp"
#include "node/core/core_loop_driver.hpp"

#include <algorithm>
#include <utility>

namespace waggle::node {

SmallCopies::SmallCopies(const boost::asio::any_io_executor& executor, const PackStore::Deps& deps,
                         Directory& directory)
    : executor_(executor),
      core_(deps.core),
      directory_(directory),
      local_(deps.local),
      writers_(deps.writers) {}

boost::asio::awaitable<std::optional<std::string>> SmallCopies::copy(content::Piece blob) {
  std::vector<NodeId> holders = core_.distributor().holders_of(blob.digest);
  std::erase_if(holders, [this](const NodeId& node) {
    const gossip::Member* member = core_.distributor().gossip().find(node);
    return member == nullptr || member->is_self || member->version_max < directory_version ||
           member->state != gossip::MemberState::alive;
  });
  if (holders.empty()) co_return std::nullopt;
  const auto is_far = [this](const NodeId& node) {
    return !directory_.node().is_in_own_zone(node);
  };
  if (!std::ranges::all_of(holders, is_far)) std::erase_if(holders, is_far);
  const NodeId holder =
      holders[(core_.distributor().self().prefix() + ++copy_count_) % holders.size()];
  DirectoryMessage request{DirectoryMessage::Kind::read_blob, 0, {blob.size}};
  request.body = blob.digest.to_wire();
  auto reply = co_await directory_.call(holder, std::move(request));
  if (reply) core_.distributor().count_download(holder, reply->body.size());
  if (!reply || reply->body.size() != blob.size || sha256_of(reply->body) != blob.digest)
    co_return std::nullopt;
  const auto bytes = std::make_shared<const Bytes>(std::move(reply->body));
  if (core_.inventory().begin_writing(blob.digest)) {
    store(blob.digest, bytes);
    if (core_.inventory().being_written().size() > backlog_max) {
      mirror::CallbackGate<void> stored(executor_);
      waiting_.emplace(blob.digest, [done = stored.callback()] { done({}); });
      static_cast<void>(co_await stored.wait(content::no_deadline));
    }
  }
  co_return std::string(as_text(*bytes));
}

void SmallCopies::keep(const Digest& digest, std::shared_ptr<const Bytes> bytes,
                       std::function<void()> done) {
  waiting_.emplace(digest, std::move(done));
  if (core_.inventory().begin_writing(digest)) store(digest, std::move(bytes));
}

void SmallCopies::store(const Digest& digest, std::shared_ptr<const Bytes> bytes) {
  unwritten_.emplace(digest, bytes);
  writers_.store_copy(digest, std::move(bytes), [this, digest] {
    core_.inventory().end_writing(digest);
    unwritten_.erase(digest);
    while (const auto waiter = waiting_.extract(digest)) waiter.mapped()();
  });
}

boost::asio::awaitable<Bytes> SmallCopies::answer(DirectoryMessage request) {
  const auto digest = Digest::from_wire(request.body);
  const std::uint64_t size = request.values.front();
  if (!digest || size > bytes_max || core_.inventory().size_here(*digest) != size)
    co_return Bytes();
  core_.inventory().touch(core_.now(), *digest);
  co_return co_await local_.read(*digest, 0, size);
}

}  // namespace waggle::node
