// The store knows a blob by its origin, so a blob without a server is given a stand-in.
#include "content/small_blobs_driver.hpp"

#include "base/io/async_driver.hpp"
#include "content/blob_reader_driver.hpp"
#include "content/origin_driver.hpp"
#include "http/callback_gate_driver.hpp"

#include <boost/asio/this_coro.hpp>

#include <chrono>
#include <utility>

namespace waggle::mirror {
namespace {

namespace asio = boost::asio;

class AbsentRequest final : public UpstreamRequest {
 public:
  asio::awaitable<Result<UpstreamHead>> start() override {
    UpstreamHead head;
    head.is_counted = true;
    head.status = 404;
    co_return head;
  }
  asio::awaitable<Result<std::size_t>> read_some(MutableByteView) override { co_return 0; }
  void cancel() override {}
  [[nodiscard]] std::uint64_t unread() const override { return 0; }
  [[nodiscard]] std::string refused() const override { return {}; }
};

/// It has nothing, so the blob can come only from holders.
class MemoryOrigin final : public content::Origin {
 public:
  MemoryOrigin(BlobOwner owner, bool is_part) : owner_(std::move(owner)), is_part_(is_part) {}

  /// Part of the swarm's tag, which older nodes must compute alike.
  [[nodiscard]] Result<std::string> id() const override { return std::string("memory://reader:0"); }
  [[nodiscard]] std::string host() const override { return "memory"; }
  [[nodiscard]] std::string name() const override { return owner_.name; }
  [[nodiscard]] content::Supply supply() const override { return owner_.supply; }
  [[nodiscard]] content::Protocol protocol() const { return owner_.protocol; }
  [[nodiscard]] bool is_part() const override { return is_part_; }
  [[nodiscard]] bool is_server() const override { return false; }
  [[nodiscard]] bool is_same(const content::Origin& other) const override { return &other == this; }
  [[nodiscard]] asio::awaitable<Result<UpstreamHead>> head() const override {
    co_return MirrorError::not_found;
  }
  [[nodiscard]] std::unique_ptr<UpstreamRequest> get(const std::optional<RangeSpec>&,
                                                     std::optional<std::uint64_t>) const override {
    return std::make_unique<AbsentRequest>();
  }
  [[nodiscard]] boost::system::error_code known_failure() const override {
    return MirrorError::not_found;
  }

 private:
  BlobOwner owner_;
  bool is_part_;
};

asio::awaitable<Result<SmallBlob>> read_whole_blob(content::BlobStore* store, content::BlobRef blob,
                                                   Duration time_max) {
  const auto deadline = std::chrono::steady_clock::now() + time_max;
  blob.policy.delivery = content::Delivery::memory;
  const auto reader = store->open(blob, std::nullopt);
  const std::uint64_t size = blob.size.value_or(0);
  const auto info = co_await reader->open(deadline);
  if (!info) co_return info.error();
  if (info->size != size) co_return MirrorError::rejected;
  auto text = co_await content::read_text(reader.get(), 0, size, deadline);
  if (!text) co_return text.error();
  co_return SmallBlob{std::make_shared<std::string>(*std::move(text)), info->source};
}

content::BlobRef memory_blob(const Digest& digest, std::uint64_t size, MemoryOrigin origin) {
  const content::Protocol protocol = origin.protocol();
  content::BlobRef blob{digest, size, std::make_shared<MemoryOrigin>(std::move(origin)), {}};
  blob.policy.protocol = protocol;
  blob.policy.client = content::ReadClient::falls_back;
  return blob;
}

constexpr Duration index_poll_interval = std::chrono::milliseconds(2);

}  // namespace

content::BlobRef blob_of_holders(const Digest& digest, std::uint64_t size, BlobOwner owner) {
  content::BlobRef blob = memory_blob(digest, size, MemoryOrigin(owner, true));
  if (owner.fallback) blob.origin = std::move(owner.fallback);
  if (owner.is_sparse) blob.policy.kind = content::ReadKind::scattered;
  blob.policy.urgency = owner.urgency;
  return blob;
}

asio::awaitable<void> store_small_blob(content::BlobStore* store, BlobOwner owner, SharedText bytes,
                                       Digest digest) {
  constexpr Duration time_max = std::chrono::seconds(2);
  store->note_supplier(digest, owner.supply);
  const auto known = store->known(digest);
  if ((known && known->source == content::Source::local) || !store->can_store()) co_return;
  CallbackGate<void> stored(co_await asio::this_coro::executor);
  store->put(memory_blob(digest, bytes->size(), MemoryOrigin(std::move(owner), false)), bytes,
             [done = stored.callback()] { done({}); });
  static_cast<void>(co_await stored.wait(std::chrono::steady_clock::now() + time_max));
}

asio::awaitable<Result<SmallBlob>> read_small_blob(content::BlobStore* store, BlobOwner owner,
                                                   content::NamedBlob blob, bool is_new) {
  const TimePoint announced_by = steady_now() + std::chrono::seconds(1);
  while (is_new && !store->known(blob.digest) && steady_now() < announced_by)
    co_await sleep_for(index_poll_interval);
  const content::BlobRef held =
      memory_blob(blob.digest, blob.size, MemoryOrigin(std::move(owner), false));
  co_return co_await read_whole_blob(store, held, std::chrono::seconds(3));
}

}  // namespace waggle::mirror
