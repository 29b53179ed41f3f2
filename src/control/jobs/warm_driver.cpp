// A job lets an ImageWalk list the image's blobs, reads several of them at a time, and records the
// snapshot.
#include "control/jobs/warm_driver.hpp"

#include "base/io/async_driver.hpp"
#include "content/origin_driver.hpp"
#include "control/jobs/pins_driver.hpp"
#include "control/snapshots/snapshots_driver.hpp"
#include "mirror/oci/image_walk_driver.hpp"
#include "mirror/oci/oci.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>
#include <vector>

namespace waggle::node {
namespace {

namespace asio = boost::asio;
using mirror::MirrorError;

constexpr std::size_t warm_blobs_at_once = 32;

/// Other digests are verified as they pass and never stored.
bool is_cacheable(const Digest& digest) { return digest.algorithm() == DigestAlgorithm::sha256; }

/// Pin files may spell a name in another way, such as with index.docker.io.
bool is_pinned_as(const cache::ImagePin& image, const std::string& name) {
  const auto parsed = mirror::ImageName::parse(image.name);
  return parsed && parsed->to_string() == name;
}

class ImageJob final : public CacheJob,
                       public std::enable_shared_from_this<ImageJob>,
                       private mirror::ImageWalk::Visitor {
 public:
  ImageJob(const JobDeps& deps, mirror::Registries& registries, const mirror::ImageName& image,
           const std::optional<WarmOptions>& options, std::shared_ptr<JobProgress> progress)
      : deps_(deps),
        registries_(registries),
        walk_(deps.executor, registries, image, warm_stall_time_max),
        unpins_(!options),
        progress_(std::move(progress)),
        blobs_(deps, *progress_, BlobPrefetcher::Sizes::added_on_open, options && options->mount),
        builder_(deps, options.value_or(WarmOptions()), progress_) {
    if (options && options->caller) walk_.act_for(*options->caller);
    if (options && options->is_offline) blobs_.avoid_origins();
  }

  void start() override { spawn(unpins_ ? &ImageJob::unpin : &ImageJob::fetch); }

  void cancel() override {
    blobs_.cancel();
    builder_.cancel();
    walk_.cancel();
  }

  bool stop(const std::string& problem) override {
    if (unpins_ || !builder_.stop(problem)) return false;
    blobs_.interrupt();
    walk_.cancel();
    waiting_.clear();
    return true;
  }

 private:
  using Step = asio::awaitable<void> (ImageJob::*)();
  struct Wanted {
    content::BlobRef blob;
    bool is_optional = true;
    std::uint64_t size = 0;
  };

  static asio::awaitable<void> run(std::shared_ptr<ImageJob> job, Step step) {
    if (!job->is_canceled()) co_await ((*job).*step)();
  }

  void spawn(Step step) { waggle::spawn(deps_.executor, run(shared_from_this(), step)); }

  void fail(const std::string& subject, const std::string& problem) {
    progress_->fail(subject, problem);
  }
  void fail(const std::string& subject, boost::system::error_code error, mirror::OciSubject kind) {
    if (is_canceled()) return;
    fail(subject, mirror::explain_error(error, kind, registries_.credential_problem()));
  }
  [[nodiscard]] bool has_failed() const { return progress_->has_failed(); }
  [[nodiscard]] bool is_canceled() const { return blobs_.is_canceled(); }

  asio::awaitable<Result<std::string>> read_document(content::BlobRef blob,
                                                     std::uint64_t bytes_max) override {
    hold(blob.digest);
    return blobs_.read(std::move(blob), bytes_max);
  }

  asio::awaitable<bool> wait_stored(Digest digest) override { return blobs_.wait_stored(digest); }

  void add_blob(content::BlobRef blob, const mirror::ImageBlob& entry) override {
    if (entry.is_layer && !builder_.options().filter.accepts(entry.path)) return;
    if (entry.is_layer) layers_.push_back({entry.path, entry.size, blob.digest});
    if (blob.digest == sha256_of({})) return;  // served without a file
    hold(blob.digest);
    Wanted& wanted = waiting_[blob.digest];
    wanted.blob = std::move(blob);
    wanted.is_optional = wanted.is_optional && entry.is_optional;
    wanted.size = entry.size;
  }

  void note_not_cached(const std::string& digest) override { progress_->note_not_cached(digest); }

  void hold(const Digest& digest) {
    if (is_canceled() || !is_cacheable(digest)) return;
    if (!unpins_) return builder_.hold(digest);
    const bool was_held = deps_.pins.table().is_pinned(digest);
    deps_.pins.change([&](cache::PinTable& table) { table.remove_bare(digest); });
    if (was_held) count_if_released(digest);
  }

  /// @param digest  of a blob that was pinned before this job's last change
  void count_if_released(const Digest& digest) {
    if (deps_.pins.table().is_pinned(digest) || deps_.storage_of(digest) == BlobStorage::absent)
      return;
    if (const auto known = deps_.store.known(digest)) released_bytes_ += known->size;
  }

  asio::awaitable<void> walk(mirror::ImageRoot root) {
    const std::string problem = co_await walk_.walk(root, this);
    if (!problem.empty()) fail({}, problem);
  }

  /// While the registry is down, an operator can still mount what this node has.
  [[nodiscard]] Result<mirror::ImageRoot> stored_root(boost::system::error_code error) const {
    const WarmOptions& options = builder_.options();
    if (!options.mount || options.caller || error == MirrorError::not_found ||
        mirror::is_unauthorized(error))
      return error;
    const auto stored = deps_.snapshots.offline_root(walk_.image().to_string(), options.is_offline);
    if (!stored) return error;
    return mirror::ImageRoot{*stored, false, true};
  }

  /// Sets root_. nullopt: the job has failed, or is canceled.
  asio::awaitable<std::optional<mirror::ImageRoot>> resolve() {
    const WarmOptions& options = builder_.options();
    Result<mirror::ImageRoot> root = MirrorError::unavailable;
    if (!options.is_offline || walk_.image().is_by_digest()) root = co_await walk_.resolve();
    if (is_canceled()) co_return std::nullopt;
    if (!root) root = stored_root(root.error());
    if (root) {
      root_ = root->digest;
      if (root->is_last_known) builder_.warn_last_known(root_.to_string(), "the registry");
      co_return *root;
    }
    if (options.is_offline) fail({}, std::string(unpinned_problem));
    if (options.caller && mirror::is_unauthorized(root.error()))
      fail(
          {},
          "the registry does not give it to this caller; it needs a .dockerconfigjson with access");
    if (root.error() == MirrorError::not_found) progress_->note_not_found();
    fail({}, root.error(), mirror::OciSubject::manifest);
    co_return std::nullopt;
  }

  [[nodiscard]] std::optional<std::uint64_t> missing_bytes() const {
    std::optional<std::uint64_t> bytes;
    for (const auto& [digest, wanted] : waiting_) {
      if (!wanted.is_optional && is_cacheable(digest) &&
          deps_.storage_of(digest) == BlobStorage::absent)
        bytes = bytes.value_or(0) + std::min(wanted.size, limits::blob_bytes_max);
    }
    return bytes;
  }

  [[nodiscard]] bool has_plain_files() const {
    return !layers_.empty() && std::ranges::none_of(layers_, [](const SnapshotEntry& layer) {
      return layer.path.empty();
    });
  }

  asio::awaitable<void> fetch() {
    const auto root = co_await resolve();
    if (!root) co_return co_await builder_.finish();
    co_await walk(*root);
    if (is_canceled()) co_return;
    if (builder_.options().mount && !has_plain_files()) {
      fail({}, layers_.empty()
                   ? "none of its layers is a file that matches"
                   : "its layers are archives; only an artifact of plain files can be mounted");
    }
    const Snapshot planned = outline();
    const SnapshotBuilder::Missing missing = [this] { return missing_bytes(); };
    co_await builder_.reserve(&planned, missing);
    if (is_canceled()) co_return;
    if (has_failed() || waiting_.empty()) co_return co_await finish_fetch();
    progress_->begin_fetching();
    worker_count_ = std::min(waiting_.size(), warm_blobs_at_once);
    for (std::size_t left = worker_count_; left > 0; --left) spawn(&ImageJob::work);
  }

  asio::awaitable<void> work() {
    while (!is_canceled() && !waiting_.empty()) {
      const auto next = waiting_.extract(waiting_.begin());
      const Wanted& wanted = next.mapped();
      if (builder_.options().caller) {
        co_await fetch_for_caller(&wanted);
      } else {
        co_await fetch_blob(wanted.blob, wanted.is_optional, wanted.size);
      }
    }
    if (!is_canceled() && --worker_count_ == 0) co_await finish_fetch();
  }

  /// A manifest can list any digest, so the caller's registry must answer for each blob, even for
  /// one that the cluster holds.
  asio::awaitable<void> fetch_for_caller(const Wanted* wanted) {
    const Digest digest = wanted->blob.digest;
    const auto head = co_await wanted->blob.origin->head();
    boost::system::error_code error = mirror::error_of(head);
    if (!error && !is_canceled()) {
      co_await fetch_blob(wanted->blob, wanted->is_optional, wanted->size);
      if (is_canceled() || !blobs_.stored().contains(digest)) co_return;
      const auto known = deps_.store.known(digest);
      const std::uint64_t size = known ? known->size : wanted->size;
      error = co_await blobs_.prove_origin(wanted->blob, size);
    }
    if (!error || is_canceled()) co_return;
    if (wanted->is_optional && !blobs_.stored().contains(digest))
      co_return note_not_cached(digest.to_string());
    fail(digest.to_string(), "the registry does not give it to this caller: " + error.message());
  }

  asio::awaitable<void> fetch_blob(content::BlobRef blob, bool is_optional, std::uint64_t size) {
    const Digest digest = blob.digest;
    Result<std::string> got = std::string();
    const bool is_doubtful = is_optional && !deps_.store.known(digest);
    if (is_doubtful || !is_cacheable(digest)) {
      content::BlobRef probe = blob;
      probe.policy.size_only = true;
      got = co_await blobs_.read(probe, std::nullopt);
    }
    const bool is_missing = !got && got.error() == MirrorError::not_found;
    if (is_cacheable(digest) && !is_missing) got = co_await blobs_.read(blob, std::nullopt);
    if (got && is_cacheable(digest)) {
      const bool is_stored = co_await wait_stored(digest);
      if (!is_stored && !is_canceled()) fail(digest.to_string(), deps_.why_not_kept(size));
    } else if (got || is_optional) {
      note_not_cached(digest.to_string());
    } else {
      fail(digest.to_string(), got.error(), mirror::OciSubject::blob);
    }
  }

  [[nodiscard]] Snapshot outline() const {
    const std::string filter = builder_.options().filter_text();
    const Digest pin_root =
        filter.empty() ? root_ : sha256_of(as_bytes(root_.to_string() + filter));
    return {{pin_root, walk_.image().to_string()}, root_.to_string()};
  }

  [[nodiscard]] Snapshot make_snapshot() {
    Snapshot snapshot = outline();
    for (const Digest& digest : blobs_.stored()) {
      const auto known = deps_.store.known(digest);
      snapshot.parts.push_back({"", known ? known->size : 0, digest});
      snapshot.bytes += snapshot.parts.back().size;
    }
    if (!builder_.options().mount) return snapshot;
    for (SnapshotEntry& layer : layers_) {
      const auto known = deps_.store.known(layer.digest);
      layer.size = known ? known->size : 0;
      if (!blobs_.stored().contains(layer.digest) && layer.digest != sha256_of({}))
        fail(mirror::quote_name(layer.path),
             "the cache cannot hold this layer, so it cannot be mounted");
    }
    snapshot.files = std::move(layers_);
    return snapshot;
  }

  asio::awaitable<void> finish_fetch() {
    blobs_.fail_if_lost("image");
    const SnapshotPtr snapshot = builder_.seal(make_snapshot());
    const cache::PinTable::Filter replaced = [own = snapshot->pin](const cache::ImagePin& image) {
      return image.root == own.root ? image.name.empty() : is_pinned_as(image, own.name);
    };
    builder_.add(snapshot, replaced);
    co_await builder_.finish();
  }

  bool remove_pins(const cache::PinTable::Filter& matches) {
    bool found = false;
    const auto pinned = deps_.pins.table().blobs();
    deps_.pins.change([&](cache::PinTable& table) { found = table.remove(matches); });
    for (const Digest& digest : pinned) count_if_released(digest);
    return found;
  }

  /// By the name it was pinned under, which needs no upstream; else by its digest.
  asio::awaitable<void> unpin() {
    const std::string name = walk_.image().to_string();
    if (remove_pins([&](const cache::ImagePin& image) { return is_pinned_as(image, name); }))
      co_return finish();
    const auto resolved = co_await walk_.resolve();
    if (is_canceled()) co_return;
    if (!resolved) {
      fail("no pin has this name, and the registry did not resolve it", resolved.error(),
           mirror::OciSubject::manifest);
      co_return finish();
    }
    const mirror::ImageRoot root{resolved->digest, false};
    const bool found = remove_pins([&](const cache::ImagePin& image) {
      const bool has_tag = !image.name.empty() && image.name.find('@') == std::string::npos;
      return image.root == root.digest && (walk_.image().is_by_digest() || !has_tag);
    });
    // Bare pins are left of an image whose root is not in the cache.
    if (!found && deps_.pins.table().has_bare_pins()) co_await walk(root);
    if (!is_canceled()) finish();
  }

  /// A job ends when its pins are on disk.
  void finish() {
    progress_->add_size(released_bytes_);
    progress_->add_present(released_bytes_);
    end_when_pins_are_saved(deps_.pins, progress_);
  }

  JobDeps deps_;
  mirror::Registries& registries_;
  mirror::ImageWalk walk_;
  bool unpins_;
  std::shared_ptr<JobProgress> progress_;
  BlobPrefetcher blobs_;
  SnapshotBuilder builder_;
  Digest root_;
  std::vector<SnapshotEntry> layers_;  ///< the selected ones; the path is empty for an archive
  std::map<Digest, Wanted> waiting_;
  std::uint64_t released_bytes_ = 0;  ///< of cached blobs that lost their last pin
  std::size_t worker_count_ = 0;
};

}  // namespace

std::shared_ptr<CacheJob> make_image_job(const JobDeps& deps, mirror::Registries& registries,
                                         const mirror::ImageName& image,
                                         const std::optional<WarmOptions>& options,
                                         std::shared_ptr<JobProgress> progress) {
  return std::make_shared<ImageJob>(deps, registries, image, options, std::move(progress));
}

}  // namespace waggle::node
