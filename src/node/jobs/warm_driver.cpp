// A job lets an ImageWalk list the image's blobs, reads several of them at a time, and keeps the
// pins.
#include "node/jobs/warm_driver.hpp"

#include "base/io/async_driver.hpp"
#include "base/limits.hpp"
#include "http/callback_gate_driver.hpp"
#include "mirror/oci/image_walk_driver.hpp"
#include "mirror/oci/oci.hpp"

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>
#include <boost/asio/steady_timer.hpp>

#include <algorithm>
#include <list>
#include <map>
#include <optional>
#include <set>
#include <utility>

namespace waggle::node {
namespace {

namespace asio = boost::asio;
using mirror::MirrorError;
using SteadyClock = std::chrono::steady_clock;

constexpr std::size_t warm_read_bytes = 256 * limits::KiB;
constexpr std::size_t warm_blobs_at_once = 32;
/// The last resort for one read or commit. A download that has no source fails by itself earlier.
constexpr auto warm_stall_time_max = std::chrono::minutes(5);
constexpr auto commit_poll_period = std::chrono::milliseconds(10);

/// Other digests are verified as they pass and never stored.
bool is_cacheable(const Digest& digest) { return digest.algorithm() == DigestAlgorithm::sha256; }

/// Pin files may spell a name in another way, such as with index.docker.io.
bool is_pinned_as(const cache::ImagePin& image, const std::string& name) {
  const auto parsed = mirror::ImageName::parse(image.name);
  return parsed && parsed->to_string() == name;
}

}  // namespace

/// Its coroutines keep it alive. After cancel() they no longer use the dependencies.
class WarmDriver::Job final : public std::enable_shared_from_this<Job>,
                              private mirror::ImageWalk::Visitor {
 public:
  Job(const Deps& deps, const std::string& text, const mirror::ImageName& image, Mode mode)
      : deps_(deps),
        walk_(deps.executor, deps.registries, image, warm_stall_time_max),
        mode_(mode) {
    info_.image = text;
    info_.state = "resolving";
  }

  void start() { spawn(mode_ == Mode::unpin ? &Job::unpin : &Job::fetch); }

  void cancel() {
    is_canceled_ = true;
    walk_.cancel();
    readers_.clear();
  }

  [[nodiscard]] const ops::WarmInfo& info() const { return info_; }
  [[nodiscard]] bool has_ended() const { return info_.state == "done" || info_.state == "failed"; }

 private:
  using Step = asio::awaitable<void> (Job::*)();
  struct Wanted {
    content::BlobRef blob;
    bool is_optional = true;
  };

  static asio::awaitable<void> run(std::shared_ptr<Job> job, Step step) {
    if (!job->is_canceled_) co_await ((*job).*step)();
  }

  void spawn(Step step) {
    asio::co_spawn(deps_.executor, run(shared_from_this(), step), asio::detached);
  }

  void fail(const std::string& subject, const std::string& problem) {
    if (!has_failed()) info_.problem = subject.empty() ? problem : subject + ": " + problem;
  }
  void fail(const std::string& subject, boost::system::error_code error, mirror::OciSubject kind) {
    if (is_canceled_) return;
    fail(subject, mirror::explain_error(error, kind, deps_.registries.credential_problem()));
  }
  [[nodiscard]] bool has_failed() const { return !info_.problem.empty(); }

  template <typename T, typename Operation>
  asio::awaitable<Result<T>> call(Operation operation) {
    if (is_canceled_) co_return MirrorError::canceled;
    mirror::CallbackGate<T> gate(deps_.executor);
    operation(gate.callback());
    auto result = co_await gate.wait(SteadyClock::now() + warm_stall_time_max);
    if (is_canceled_) co_return MirrorError::canceled;
    co_return result;
  }

  /// Reads the blob to its end, as a client does.
  /// @param text_bytes_max  set: the blob is returned, and fails if it is larger
  asio::awaitable<Result<std::string>> read(content::BlobRef blob,
                                            std::optional<std::uint64_t> text_bytes_max) {
    if (is_canceled_) co_return MirrorError::canceled;
    Bytes buffer(warm_read_bytes);
    const auto place = readers_.insert(readers_.end(), deps_.store.open(blob, std::nullopt));
    const auto close_reader = std::shared_ptr<void>(nullptr, [this, place](void*) {
      if (!is_canceled_) readers_.erase(place);
    });
    content::BlobReader* const reader = place->get();
    const auto open = [&](auto done) { reader->async_open(std::move(done)); };
    const auto info = co_await call<content::BlobInfo>(open);
    if (!info) co_return info.error();
    if (text_bytes_max && info->size > *text_bytes_max) co_return MirrorError::too_large;
    std::string text;
    if (blob.policy.size_only) co_return text;
    info_.size += info->size;
    // A blob that is complete here need not be read.
    if (!text_bytes_max && reader->complete_file_descriptor()) {
      info_.have_bytes += info->size;
      co_return text;
    }
    for (std::uint64_t at = 0; at < info->size;) {
      const auto read_some = [&](auto done) { reader->async_read(at, buffer, std::move(done)); };
      const auto count = co_await call<std::size_t>(read_some);
      if (!count) co_return count.error();
      if (text_bytes_max) text += as_text(ByteView(buffer).first(*count));
      at += *count;
      info_.have_bytes += *count;
    }
    co_return text;
  }

  asio::awaitable<Result<std::string>> read_document(content::BlobRef blob,
                                                     std::uint64_t bytes_max) override {
    hold(blob.digest);
    return read(std::move(blob), bytes_max);
  }

  asio::awaitable<bool> wait_stored(Digest digest) override {
    asio::steady_timer timer(deps_.executor);
    const auto deadline = SteadyClock::now() + warm_stall_time_max;
    while (!is_canceled_ && deps_.storage_of(digest) == Storage::committing &&
           SteadyClock::now() < deadline) {
      timer.expires_after(commit_poll_period);
      (void)co_await timer.async_wait(no_throw);
    }
    if (is_canceled_ || deps_.storage_of(digest) != Storage::complete) co_return false;
    stored_.insert(digest);
    co_return true;
  }

  void add_blob(content::BlobRef blob, bool is_optional) override {
    if (blob.digest == sha256_of({})) return;  // served without a file
    hold(blob.digest);
    Wanted& wanted = waiting_[blob.digest];
    wanted.blob = std::move(blob);
    wanted.is_optional = wanted.is_optional && is_optional;
  }

  void note_not_cached(const std::string& digest) override { info_.not_cached.push_back(digest); }

  /// Pins before the download, so that the image's later blobs do not evict its earlier ones.
  void hold(const Digest& digest) {
    if (is_canceled_ || mode_ == Mode::fetch || !is_cacheable(digest)) return;
    const bool was_held = deps_.pins.table().is_pinned(digest);
    deps_.pins.change([&](cache::PinTable& table) {
      if (mode_ == Mode::unpin) return table.remove_bare(digest);
      table.add(pin_, digest);
    });
    if (was_held) count_if_released(digest);
  }

  /// @param digest  of a blob that was pinned before this job's last change
  void count_if_released(const Digest& digest) {
    if (deps_.pins.table().is_pinned(digest) || deps_.storage_of(digest) == Storage::absent) return;
    if (const auto known = deps_.store.known(digest)) released_bytes_ += known->size;
  }

  asio::awaitable<void> walk(mirror::ImageRoot root) {
    const std::string problem = co_await walk_.walk(root, this);
    if (!problem.empty()) fail({}, problem);
  }

  asio::awaitable<void> fetch() {
    const auto root = co_await walk_.resolve();
    if (is_canceled_) co_return;
    if (!root) {
      fail({}, root.error(), mirror::OciSubject::manifest);
      co_return finish();
    }
    pin_ = {root->digest, walk_.image().to_string()};
    was_pinned_ = deps_.pins.table().contains(pin_);
    co_await walk(*root);
    if (is_canceled_) co_return;
    if (has_failed() || waiting_.empty()) co_return finish_fetch();
    info_.state = "fetching";
    worker_count_ = std::min(waiting_.size(), warm_blobs_at_once);
    for (std::size_t left = worker_count_; left > 0; --left) spawn(&Job::work);
  }

  asio::awaitable<void> work() {
    while (!is_canceled_ && !waiting_.empty()) {
      const auto next = waiting_.extract(waiting_.begin());
      co_await fetch_blob(next.mapped().blob, next.mapped().is_optional);
    }
    if (!is_canceled_ && --worker_count_ == 0) finish_fetch();
  }

  asio::awaitable<void> fetch_blob(content::BlobRef blob, bool is_optional) {
    const Digest digest = blob.digest;
    Result<std::string> got = std::string();
    const bool is_doubtful = is_optional && !deps_.store.known(digest);
    if (is_doubtful || !is_cacheable(digest)) {
      content::BlobRef probe = blob;
      probe.policy.size_only = true;
      got = co_await read(probe, std::nullopt);
    }
    const bool is_missing = !got && got.error() == MirrorError::not_found;
    if (is_cacheable(digest) && !is_missing) got = co_await read(blob, std::nullopt);
    if (got && is_cacheable(digest)) {
      const bool is_stored = co_await wait_stored(digest);
      if (!is_stored)
        fail(digest.to_string(),
             "read, but not kept: the cache has no room for it, or the disk refuses it");
    } else if (got || is_optional) {
      note_not_cached(digest.to_string());
    } else {
      fail(digest.to_string(), got.error(), mirror::OciSubject::blob);
    }
  }

  void finish_fetch() {
    for (const Digest& digest : stored_) {
      if (deps_.storage_of(digest) == Storage::absent)
        fail(digest.to_string(), "evicted again: the cache has no room for the whole image");
    }
    if (mode_ != Mode::fetch_and_pin) return finish();
    deps_.pins.change([this](cache::PinTable& table) {
      table.remove([this](const cache::ImagePin& image) {
        if (has_failed()) return image == pin_ && !was_pinned_;
        return image.root == pin_.root ? image.name.empty() : is_pinned_as(image, pin_.name);
      });
      if (has_failed()) return;
      // Another job for the same image may have failed and taken its pins back.
      for (const Digest& digest : stored_) table.add(pin_, digest);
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
    if (is_canceled_) co_return;
    if (!resolved) {
      fail("no pin has this name, and it does not resolve", resolved.error(),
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
    if (!is_canceled_) finish();
  }

  /// A job ends when its pins are on disk.
  void finish() {
    if (mode_ == Mode::unpin) info_.size = info_.have_bytes = released_bytes_;
    const auto end = [job = shared_from_this()](const Result<void>& saved) {
      if (!saved) job->fail("cannot write the pins to disk", saved.error().message());
      job->info_.state = job->has_failed() ? "failed" : "done";
    };
    if (mode_ == Mode::fetch) return end({});
    deps_.pins.save(end);
  }

  Deps deps_;
  mirror::ImageWalk walk_;
  Mode mode_;
  ops::WarmInfo info_;
  cache::ImagePin pin_;
  bool was_pinned_ = false;  ///< pin_ existed before this job
  std::map<Digest, Wanted> waiting_;
  std::set<Digest> stored_;           ///< the parts of the image that are in the cache
  std::uint64_t released_bytes_ = 0;  ///< of cached blobs that lost their last pin
  std::size_t worker_count_ = 0;
  /// Owned here and not by the coroutines, which may outlive the BlobStore.
  std::list<std::unique_ptr<content::BlobReader>> readers_;
  bool is_canceled_ = false;
};

WarmDriver::WarmDriver(asio::any_io_executor executor, content::BlobStore& store,
                       mirror::Registries& registries, PinsDriver& pins, StorageOf storage_of)
    : deps_{std::move(executor), store, registries, pins, std::move(storage_of)} {}

WarmDriver::~WarmDriver() {
  for (const auto& job : jobs_) job->cancel();
}

bool WarmDriver::start(const std::string& text, const mirror::ImageName& image, Mode mode) {
  if (jobs_.size() >= jobs_max) {
    const auto ended =
        std::find_if(jobs_.begin(), jobs_.end(), [](const auto& job) { return job->has_ended(); });
    if (ended == jobs_.end()) return false;
    jobs_.erase(ended);
  }
  jobs_.push_back(std::make_shared<Job>(deps_, text, image, mode));
  jobs_.back()->start();
  return true;
}

std::vector<ops::WarmInfo> WarmDriver::jobs() const {
  std::vector<ops::WarmInfo> infos;
  for (const auto& job : jobs_) infos.push_back(job->info());
  return infos;
}

}  // namespace waggle::node
