// When the local writer fails, the bytes that it has are sent first, and then its file is deleted.
#include "node/objects/buckets/upload_writers_driver.hpp"

#include "base/io/async_driver.hpp"
#include "base/io/descriptor_driver.hpp"
#include "cache/io/file_ops_driver.hpp"
#include "http/error.hpp"
#include "node/blobs/blob_writers_driver.hpp"

#include <algorithm>
#include <chrono>
#include <string>

#include <fcntl.h>

namespace waggle::node {
namespace {

constexpr Duration spool_open_timeout = std::chrono::seconds(2);
constexpr Duration spool_write_timeout = std::chrono::seconds(30);
/// The commit gets further time, as for a disk of this rate.
constexpr std::uint64_t spool_sync_bytes_per_second = 10'000'000;
constexpr std::size_t silent_spools_max = 4;
constexpr std::size_t spool_block_bytes = objects::Message::block_bytes_max;

/// Passes each byte to the observer once, whichever writer takes it.
struct ObservedBytes {
  content::BlobWriters::Observer observer;
  std::uint64_t count = 0;

  void add(ByteView bytes) {
    if (observer) observer(bytes);
    count += bytes.size();
  }
};

}  // namespace

/// A spool on another node. Its coroutines keep it alive, so its destructor touches nothing else.
class UploadWriters::Remote {
 public:
  struct Step {
    std::shared_ptr<const Bytes> block;  ///< null: commit
    std::shared_ptr<ObservedBytes> observed;
    std::uint64_t size = 0;  ///< of the blob with this block
  };

  /// @param local  the bytes that were written here
  Remote(UploadWriters& owner, const content::BlobWriter& local, std::uint64_t expected_bytes)
      : owner_(owner),
        id_(owner.calls_.next_id()),
        expected_bytes_(expected_bytes),
        local_bytes_(local.written().size),
        local_digest_(local.written().digest),
        local_file_(local_bytes_ > 0 ? ::fcntl(local.descriptor(), F_DUPFD_CLOEXEC, 0) : -1) {}

  static boost::asio::awaitable<bool> run(std::shared_ptr<Remote> self, Step step) {
    bool is_good = true;
    if (!self->node_) {
      is_good = co_await self->open(step.size);
      if (is_good) is_good = co_await send_local_bytes(self);
    }
    if (!is_good) co_return false;
    if (!step.block) {
      objects::Message commit{objects::Message::Kind::spool_commit};
      const auto syncing = std::chrono::seconds(step.size / spool_sync_bytes_per_second);
      co_return co_await self->request(std::move(commit), spool_write_timeout + syncing);
    }
    const std::function<bool()> observe = [step] {
      if (step.observed->count < step.size) step.observed->add(*step.block);
      return true;
    };
    co_await run_blocking(self->owner_.workers_, observe);
    for (ByteView rest = *step.block; is_good && !rest.empty();) {
      const ByteView part = rest.first(std::min(rest.size(), spool_block_bytes));
      is_good = co_await self->send(part);
      rest = rest.subspan(part.size());
    }
    co_return is_good && self->written_.size == step.size;
  }

  void close() {
    is_closed_ = true;
    if (node_) tell_closed(*node_);
  }
  [[nodiscard]] bool is_closed() const { return is_closed_; }
  [[nodiscard]] const content::Piece& written() const { return written_; }
  [[nodiscard]] const NodeId& node() const { return node_.value(); }

 private:
  boost::asio::awaitable<bool> open(std::uint64_t size) {
    objects::Message message{objects::Message::Kind::spool_open};
    message.values = {id_, std::max(size, expected_bytes_)};
    const std::vector<NodeId> members = owner_.calls_.members(std::to_string(id_));
    std::size_t silent_count = 0;
    for (const NodeId& member : members) {
      const auto reply = co_await owner_.calls_.call(member, message, spool_open_timeout);
      if (reply && reply->answer == objects::Answer::done && !is_closed_) {
        node_ = member;
        co_return true;
      }
      tell_closed(member);
      if (is_closed_ || (!reply && ++silent_count >= silent_spools_max)) break;
    }
    co_return false;
  }

  static boost::asio::awaitable<bool> send_local_bytes(std::shared_ptr<Remote> self) {
    const auto block = std::make_shared<Bytes>();
    for (std::uint64_t at = 0; at < self->local_bytes_; at += block->size()) {
      block->resize(std::min<std::uint64_t>(spool_block_bytes, self->local_bytes_ - at));
      const std::function<bool()> read = [self, block, at] {
        const auto count = cache::posix_file_ops().pread(self->local_file_.get(), *block, at);
        return count && *count == block->size();
      };
      bool is_sent = co_await run_blocking(self->owner_.readers_, read);
      if (is_sent) is_sent = co_await self->send(*block);
      if (!is_sent) co_return false;
    }
    self->local_file_.reset();
    co_return self->local_bytes_ == 0 || self->written_.digest == self->local_digest_;
  }

  boost::asio::awaitable<bool> send(ByteView bytes) {
    objects::Message message{objects::Message::Kind::spool_block};
    message.bytes = to_bytes(bytes);
    return request(std::move(message), spool_write_timeout);
  }

  boost::asio::awaitable<bool> request(objects::Message message, Duration timeout) {
    if (is_closed_) co_return false;
    message.values.push_back(id_);
    const auto reply = co_await owner_.calls_.call(node(), std::move(message), timeout);
    if (!reply || reply->answer != objects::Answer::done || reply->pieces.size() != 1)
      co_return false;
    written_ = reply->pieces.front();
    co_return true;
  }

  void tell_closed(const NodeId& member) {
    objects::Message message{objects::Message::Kind::spool_close};
    message.values = {id_};
    owner_.calls_.tell(member, std::move(message));
  }

  UploadWriters& owner_;
  std::uint64_t id_;
  std::uint64_t expected_bytes_;
  std::uint64_t local_bytes_;
  Digest local_digest_;
  Descriptor local_file_;
  std::optional<NodeId> node_;
  content::Piece written_;
  bool is_closed_ = false;
};

class UploadWriters::Writer final : public content::BlobWriter {
 public:
  Writer(UploadWriters& owner, Observer observer)
      : owner_(owner),
        observed_(std::make_shared<ObservedBytes>(ObservedBytes{std::move(observer)})),
        local_(owner.local_.create_piece(
            [observed = observed_](ByteView bytes) { observed->add(bytes); })) {}
  ~Writer() override {
    if (remote_) remote_->close();
    if (spooled_) owner_.spooled_.erase(*spooled_);
    if (stored_) owner_.stored_.erase(*stored_);
  }
  Writer(const Writer&) = delete;
  Writer& operator=(const Writer&) = delete;

  void expect(std::uint64_t size) override {
    expected_bytes_ = size;
    local_->expect(size);
  }

  void async_write(std::shared_ptr<const Bytes> block, content::Callback<void> done) override {
    size_ += block->size();
    if (remote_) return run_remote(block, std::move(done));
    local_->async_write(block, [this, block, done = std::move(done)](const Result<void>& written) {
      if (written) return done(written);
      run_remote(block, done);
    });
  }

  [[nodiscard]] int descriptor() const override { return -1; }
  [[nodiscard]] content::Piece written() const override {
    return remote_ ? remote_->written() : local_->written();
  }

  void async_commit(content::Callback<content::Piece> done) override {
    content::Callback<void> spooled = [this, done](const Result<void>& committed) {
      if (!committed) return done(committed.error());
      spooled_ = owner_.spooled_.emplace(written().digest, remote_->node());
      done(written());
    };
    if (remote_) return run_remote(nullptr, std::move(spooled));
    local_->async_commit([this, done, spooled](const Result<content::Piece>& piece) {
      if (!piece) return run_remote(nullptr, spooled);
      stored_ = owner_.stored_.insert(piece->digest);
      done(piece);
    });
  }

 private:
  void run_remote(std::shared_ptr<const Bytes> block, content::Callback<void> done) {
    if (!remote_) remote_ = std::make_shared<Remote>(owner_, *local_, expected_bytes_);
    spawn(owner_.calls_.executor(), Remote::run(remote_, {std::move(block), observed_, size_}),
          [this, remote = remote_, done = std::move(done)](bool is_good) {
            if (remote->is_closed()) return;
            local_.reset();
            if (is_good) return done({});
            const bool may_retry = owner_.local_.has_other_disk(std::max(size_, expected_bytes_));
            done(may_retry ? mirror::MirrorError::unavailable : mirror::MirrorError::not_stored);
          });
  }

  UploadWriters& owner_;
  std::shared_ptr<ObservedBytes> observed_;
  std::unique_ptr<content::BlobWriter> local_;
  std::shared_ptr<Remote> remote_;
  std::optional<std::multimap<Digest, NodeId>::iterator> spooled_;
  std::optional<std::multiset<Digest>::iterator> stored_;
  std::uint64_t size_ = 0;
  std::uint64_t expected_bytes_ = 0;
};

std::unique_ptr<content::BlobWriter> UploadWriters::create(Observer observer) {
  return std::make_unique<Writer>(*this, std::move(observer));
}

std::optional<NodeId> UploadWriters::spool_of(const Digest& digest) const {
  const auto found = spooled_.find(digest);
  return found == spooled_.end() ? std::nullopt : std::optional(found->second);
}

}  // namespace waggle::node
