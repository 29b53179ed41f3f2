// A job lets an ImageWalk list the image's blobs, reads several of them at a time, and keeps the
// pins.
#include "control/jobs/warm_driver.hpp"

#include "base/io/async_driver.hpp"
#include "control/jobs/pins_driver.hpp"
#include "mirror/oci/image_walk_driver.hpp"
#include "mirror/oci/oci.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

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
  using Mode = ImageJobMode;

  ImageJob(const JobDeps& deps, mirror::Registries& registries, const mirror::ImageName& image,
           Mode mode, std::shared_ptr<JobProgress> progress)
      : deps_(deps),
        registries_(registries),
        walk_(deps.executor, registries, image, warm_stall_time_max),
        mode_(mode),
        progress_(std::move(progress)),
        blobs_(deps, *progress_, BlobPrefetcher::Sizes::added_on_open) {}

  void start() override { spawn(mode_ == Mode::unpin ? &ImageJob::unpin : &ImageJob::fetch); }

  void cancel() override {
    blobs_.cancel();
    walk_.cancel();
  }

 private:
  using Step = asio::awaitable<void> (ImageJob::*)();
  struct Wanted {
    content::BlobRef blob;
    bool is_optional = true;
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

  void add_blob(content::BlobRef blob, bool is_optional) override {
    if (blob.digest == sha256_of({})) return;  // served without a file
    hold(blob.digest);
    Wanted& wanted = waiting_[blob.digest];
    wanted.blob = std::move(blob);
    wanted.is_optional = wanted.is_optional && is_optional;
  }

  void note_not_cached(const std::string& digest) override { progress_->note_not_cached(digest); }

  /// Pins before the download, so that the image's later blobs do not evict its earlier ones.
  void hold(const Digest& digest) {
    if (is_canceled() || mode_ == Mode::fetch || !is_cacheable(digest)) return;
    const bool was_held = deps_.pins.table().is_pinned(digest);
    deps_.pins.change([&](cache::PinTable& table) {
      if (mode_ == Mode::unpin) return table.remove_bare(digest);
      table.add(pin_, digest);
    });
    if (was_held && mode_ == Mode::unpin) count_if_released(digest);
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

  asio::awaitable<void> fetch() {
    const auto root = co_await walk_.resolve();
    if (is_canceled()) co_return;
    if (!root) {
      fail({}, root.error(), mirror::OciSubject::manifest);
      co_return finish();
    }
    pin_ = {root->digest, walk_.image().to_string()};
    was_pinned_ = deps_.pins.table().contains(pin_);
    co_await walk(*root);
    if (is_canceled()) co_return;
    if (has_failed() || waiting_.empty()) co_return finish_fetch();
    progress_->begin_fetching();
    worker_count_ = std::min(waiting_.size(), warm_blobs_at_once);
    for (std::size_t left = worker_count_; left > 0; --left) spawn(&ImageJob::work);
  }

  asio::awaitable<void> work() {
    while (!is_canceled() && !waiting_.empty()) {
      const auto next = waiting_.extract(waiting_.begin());
      co_await fetch_blob(next.mapped().blob, next.mapped().is_optional);
    }
    if (!is_canceled() && --worker_count_ == 0) finish_fetch();
  }

  asio::awaitable<void> fetch_blob(content::BlobRef blob, bool is_optional) {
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
      if (!is_stored) fail(digest.to_string(), std::string(warm_not_kept_problem));
    } else if (got || is_optional) {
      note_not_cached(digest.to_string());
    } else {
      fail(digest.to_string(), got.error(), mirror::OciSubject::blob);
    }
  }

  void finish_fetch() {
    blobs_.fail_if_evicted("image");
    if (mode_ != Mode::fetch_and_pin) return finish();
    deps_.pins.change([this](cache::PinTable& table) {
      table.remove([this](const cache::ImagePin& image) {
        if (has_failed()) return image == pin_ && !was_pinned_;
        return image.root == pin_.root ? image.name.empty() : is_pinned_as(image, pin_.name);
      });
      if (has_failed()) return;
      // Another job for the same image may have failed and taken its pins back.
      for (const Digest& digest : blobs_.stored()) table.add(pin_, digest);
    });
    finish();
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
    if (mode_ == Mode::fetch) return progress_->end(steady_now());
    end_when_pins_are_saved(deps_.pins, progress_);
  }

  JobDeps deps_;
  mirror::Registries& registries_;
  mirror::ImageWalk walk_;
  Mode mode_;
  std::shared_ptr<JobProgress> progress_;
  BlobPrefetcher blobs_;
  cache::ImagePin pin_;
  bool was_pinned_ = false;  ///< pin_ existed before this job
  std::map<Digest, Wanted> waiting_;
  std::uint64_t released_bytes_ = 0;  ///< of cached blobs that lost their last pin
  std::size_t worker_count_ = 0;
};

}  // namespace

std::shared_ptr<CacheJob> make_image_job(const JobDeps& deps, mirror::Registries& registries,
                                         const mirror::ImageName& image, ImageJobMode mode,
                                         std::shared_ptr<JobProgress> progress) {
  return std::make_shared<ImageJob>(deps, registries, image, mode, std::move(progress));
}

}  // namespace waggle::node
