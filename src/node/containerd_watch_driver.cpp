// Passes changes in containerd's content store on to the core.
#include "node/containerd_watch_driver.hpp"

#include "base/crypto/sha256.hpp"
#include "base/io/page_cache_driver.hpp"
#include "cache/io/content_store_driver.hpp"
#include "config/config.hpp"
#include "node/blobs/payload_driver.hpp"
#include "node/content_path_driver.hpp"
#include "node/core/core_loop_driver.hpp"
#include "node/system/log_driver.hpp"

#include <string>
#include <utility>

namespace waggle::node {
namespace {

/// A smaller blob is hashed in some milliseconds when a peer asks for it.
constexpr std::uint64_t listed_ahead_bytes_min = 16 * limits::MiB;
/// A blob that so many other nodes hold has as a rule come from them, and they have its list.
constexpr std::size_t listed_ahead_holders_max = 3;

}  // namespace

ContainerdWatch::ContainerdWatch(const boost::asio::any_io_executor& executor, const Config& config,
                                 CoreLoop& core, ContentPath& content)
    : core_(core), content_(content) {
  if (!config.cache.containerd_content_store.empty()) watch_content_store(executor, config);
  if (!config.cache.containerd_images.empty())
    logger(LogModule::cache).warn("cache.containerd.images is ignored; remove the key");
}

ContainerdWatch::~ContainerdWatch() = default;

void ContainerdWatch::watch_content_store(const boost::asio::any_io_executor& executor,
                                          const Config& config) {
  const std::string& root = config.cache.containerd_content_store;
  cache::ContentStoreDriver::Callbacks callbacks;
  callbacks.found = [this](const Digest& digest, std::uint64_t size) { blob_found(digest, size); };
  callbacks.lost = [this](const Digest& digest) { blob_lost(digest); };
  callbacks.state = [root](const std::string& problem) {
    if (problem.empty())
      return logger(LogModule::cache).info("sharing containerd's content store {}", root);
    logger(LogModule::cache)
        .warn(
            "cannot share containerd's content store {}: {}; `waggle doctor` says how to give "
            "waggled access. Set cache.containerd.content_store to \"\" to share nothing",
            root, problem);
  };
  content_store_ = std::make_unique<cache::ContentStoreDriver>(
      executor, content_.payload().readers(), root, std::move(callbacks));
  content_store_->start();
}

void ContainerdWatch::blob_found(const Digest& digest, std::uint64_t size) {
  found_[digest] = size;
  content_.payload().read_disk<std::optional<std::uint64_t>>(
      [&store = content_.payload().disks(), digest] { return store.proven_size(digest); },
      [this, digest](std::optional<std::uint64_t> proven) {
        if (const auto found = found_.extract(digest)) add_blob(digest, found.mapped(), proven);
      },
      std::nullopt);
}

void ContainerdWatch::add_blob(const Digest& digest, std::uint64_t size,
                               std::optional<std::uint64_t> proven) {
  // Without a proven size, only one thing can be checked: exactly one digest has an empty blob.
  if (proven ? size != *proven : (size == 0) != (digest == sha256_of({}))) {
    return logger(LogModule::cache)
        .error(
            "blob {} has the wrong size in containerd's store; not serving that copy. Remove the "
            "image and pull it again",
            digest.to_string());
  }
  core_.inventory().other_store_found(core_.now(), digest, size);
  core_.pump();
  if (proven || size < listed_ahead_bytes_min) return;
  unlisted_.push_back(digest);
  if (unlisted_.size() == 1) list_next();
}

// A peer gets no byte before the list exists. Blobs that are not in the page cache wait for a
// peer, because reading a whole store would slow the pulls that share its disk.
void ContainerdWatch::list_next() {
  if (unlisted_.empty()) return;
  const Digest digest = unlisted_.front();
  const auto go_on = [this](const auto& /*list*/) {
    unlisted_.pop_front();
    list_next();
  };
  const bool is_scarce = core_.distributor().holders_of(digest).size() < listed_ahead_holders_max;
  PayloadDriver& payload = content_.payload();
  payload.read_disk<bool>(
      [&payload, digest, is_scarce] {
        if (!is_scarce) return false;
        const auto blob = payload.open_anywhere(digest);
        return blob && is_in_page_cache((*blob)->fd(), 0, (*blob)->size());
      },
      [&payload, digest, go_on](bool is_cheap) {
        if (!is_cheap) return go_on(false);
        payload.load_midstates(digest, go_on);
      },
      false);
}

void ContainerdWatch::blob_lost(const Digest& digest) {
  found_.erase(digest);
  content_.payload().forget_blob(digest);
  core_.inventory().other_store_lost(core_.now(), digest);
  core_.pump();
}

}  // namespace waggle::node
