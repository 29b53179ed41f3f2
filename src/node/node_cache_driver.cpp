// What an operator does with the cache: delete, collect, check, bring here, pin.
#include "base/io/async_driver.hpp"
#include "mirror/oci/image.hpp"
#include "node/node_driver.hpp"

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>

namespace waggle::node {
namespace {

namespace asio = boost::asio;

WarmDriver::Storage storage_of(const Distributor& distributor, const Digest& digest) {
  if (distributor.size_here(digest)) return WarmDriver::Storage::complete;
  const auto& copies = distributor.catalog().copies();
  for (auto copy = copies.lower_bound({digest, std::nullopt});
       copy != copies.end() && copy->first.digest == digest; ++copy) {
    if (copy->second.users > 0 && copy->second.held.all()) return WarmDriver::Storage::committing;
  }
  return WarmDriver::Storage::absent;
}

}  // namespace

void NodeDriver::open_cache_jobs() {
  VerifyDriver::Callbacks callbacks;
  callbacks.blobs = [this] {
    std::vector<VerifyDriver::Blob> blobs;
    for (const auto& [key, copy] : distributor_->catalog().copies()) {
      const bool is_checked = key.digest.algorithm() == DigestAlgorithm::sha256;
      if (!key.origin && is_checked) blobs.push_back({key.digest, copy.size});
    }
    return blobs;
  };
  callbacks.open = [this](const Digest& digest) { return local_->open(digest); };
  callbacks.rotten = [this](const Digest& digest, const cache::BlobFile& file) {
    local_->report_corrupt(digest, file);
  };
  callbacks.is_stored = [this](const Digest& digest) {
    return distributor_->catalog().find_blob(digest) != nullptr;
  };
  const auto executor = context_.get_executor();
  verify_ = std::make_unique<VerifyDriver>(executor, *payload_, std::move(callbacks));
  warm_ = std::make_unique<WarmDriver>(executor, *content_, *pins_, [this](const Digest& digest) {
    return storage_of(*distributor_, digest);
  });
  // As a scrub without pauses, so that `waggle verify` may take its place.
  if (!unproven_.empty()) (void)verify_->start(std::exchange(unproven_, {}), Duration{1});
  if (config_.config.cache.scrub > Duration::zero())
    asio::co_spawn(context_, scrub(), asio::detached);
}

// One pass a period; it begins late, for a node that starts has better to do.
asio::awaitable<void> NodeDriver::scrub() {
  const Duration period = config_.config.cache.scrub;
  asio::steady_timer timer(context_);
  for (;;) {
    timer.expires_after(period / 10);
    if (const auto [stopped] = co_await timer.async_wait(no_throw); stopped) co_return;
    (void)verify_->start({}, period * 8 / 10);
    timer.expires_after(period * 9 / 10);
    if (const auto [stopped] = co_await timer.async_wait(no_throw); stopped) co_return;
  }
}

void NodeDriver::drop_pins(const Digest& digest) {
  pins_->change([&](cache::PinTable& table) { table.remove_blob(digest); });
  pins_->save();
}

ops::CacheChange NodeDriver::remove_blob(std::string_view text) {
  const auto digest = Digest::parse(text);
  const auto freed = distributor_->remove(now(), *digest);
  pump();
  if (freed) drop_pins(*digest);
  if (freed) return {{}, *freed};
  const bool elsewhere = distributor_->other_store().contains(*digest);
  return {elsewhere ? "it lies in containerd's store: remove the image there"
                    : "no copy of it is here, or it is being downloaded",
          0};
}

ops::CacheChange NodeDriver::collect_garbage() {
  const std::uint64_t freed = distributor_->collect_garbage(now());
  pump();
  return {{}, freed};
}

std::string NodeDriver::start_verify(std::string_view text) {
  std::vector<VerifyDriver::Blob> blobs;
  if (!text.empty()) {
    blobs.push_back({*Digest::parse(text), 0});
    if (distributor_->catalog().find_blob(blobs.front().digest) == nullptr)
      return "no complete copy of it is in waggle's store";
  }
  return verify_->start(std::move(blobs), Duration::zero()) ? "" : "another check is under way";
}

std::string NodeDriver::start_image(std::string_view text, WarmDriver::Mode mode) {
  const auto image = mirror::ImageName::parse(text);
  if (!image) return "'" + std::string(text) + "' is no image name";
  return warm_->start(std::string(text), *image, mode) ? "" : "too many images are being fetched";
}

std::string NodeDriver::start_warm(std::string_view image, bool pin) {
  return start_image(image, pin ? WarmDriver::Mode::fetch_and_pin : WarmDriver::Mode::fetch);
}

std::string NodeDriver::unpin(std::string_view text) {
  if (const auto digest = Digest::parse(text)) {
    drop_pins(*digest);
    return {};
  }
  return start_image(text, WarmDriver::Mode::unpin);
}

}  // namespace waggle::node
