// The store is written first, so no fault of the cluster can fail a write.
#include "objects/api/backed_writes_driver.hpp"

#include "base/io/async_driver.hpp"
#include "content/segments/shared_objects_driver.hpp"
#include "http/callback_gate_driver.hpp"
#include "objects/api/backed_listings_driver.hpp"
#include "objects/stores/backing_store_driver.hpp"
#include "objects/stores/store_write.hpp"

#include <boost/asio/post.hpp>
#include <boost/asio/this_coro.hpp>

#include <utility>

namespace waggle::mirror::s3 {
namespace {

boost::asio::awaitable<void> ask_for_description(SharedObjects* shared,
                                                 std::shared_ptr<const ObjectSource> source) {
  const ReadIntent intent{std::nullopt, false, true};
  static_cast<void>(co_await shared->versions().resolve(std::move(source), intent));
}

}  // namespace

BackedWrites::BackedWrites(SharedObjects& shared, const BackingStores& stores,
                           BackedListings& listings)
    : shared_(shared), stores_(stores), listings_(listings) {
  shared_.writes().on_notice([this](content::SubjectId notice) { handle_notice(notice); });
}

BackedWrites::~BackedWrites() { shared_.writes().on_notice({}); }

void BackedWrites::handle_notice(content::SubjectId notice) {
  content::SegmentCopies& copies = shared_.fetches().copies();
  const content::SubjectId object = content::plain_id(notice);
  if (notice == content::last_read_of(object)) return copies.expect_peer_reads(object);
  if (copies.is_being_read(object))
    static_cast<void>(shared_.writes().announce({content::last_read_of(object)}));
  copies.free_object(object);
}

boost::asio::awaitable<void> BackedWrites::forward(Call* call, BackingStore* store) {
  const auto observed_body = uploads_.observe(call, *store);
  if (observed_body && call->request.operation != Operation::upload_part &&
      store->config().stale_if_error > Duration::zero()) {
    call->on_store_document = [this, call, store, keep = std::move(call->on_store_document)](
                                  const HttpResponseHead& head, std::string_view document) {
      Call::Delay kept = keep(head, document);
      if (head.status != 200) return kept;
      return Call::Delay([this, call, store, kept] { return describe(call, store, kept); });
    };
  }
  call->on_store_write = [this, store](const StoreWrite& write, unsigned status) {
    return report(&store->config(), &write, status);
  };
  co_await store->forward(call);
}

boost::asio::awaitable<void> BackedWrites::report(const StoreConfig* store, const StoreWrite* write,
                                                  unsigned status) {
  std::vector<content::SubjectId> entries = write->entries(store->bucket, status);
  if (entries.empty()) co_return;
  listings_.tell_older_members(*store);
  // Several backed buckets may be names for one bucket of a store.
  for (const auto& [name, alias] : stores_) {
    if (status / 100 != 2 || alias->config().endpoint != store->endpoint ||
        alias->config().bucket != store->bucket)
      continue;
    for (const StoreWrite::Change& change : write->changes) {
      for (const bool is_paying : {false, true})
        shared_.versions().withdraw(*store_source(shared_, *alias, {change.key, "", is_paying}));
    }
  }
  co_await shared_.writes().announce(std::move(entries));
  // The notices are handled first, so that they free the old version and not the upload.
  const auto executor = co_await boost::asio::this_coro::executor;
  co_await boost::asio::post(executor, boost::asio::use_awaitable);
}

boost::asio::awaitable<bool> BackedWrites::describe(Call* call, BackingStore* store,
                                                    Call::Delay kept) {
  const StoreTarget target = StoreTarget::of(call->request, call->exchange->request().headers);
  auto source = store_source(shared_, *store, {target.key, "", target.is_requester_paying},
                             ReadPurpose::upload);
  const auto deadline = std::chrono::steady_clock::now() + describe_time_max;
  CallbackGate<void> described(call->exchange->executor());
  spawn(call->exchange->executor(), ask_for_description(&shared_, std::move(source)),
        [done = described.callback()] { done({}); });
  if (kept) co_await kept();
  co_return co_await described.is_done_by(deadline);
}

}  // namespace waggle::mirror::s3
