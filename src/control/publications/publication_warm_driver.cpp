// `waggle warm` and `mount` of a publication, which may still be a draft.
#include "base/io/async_driver.hpp"
#include "control/jobs/pins_driver.hpp"
#include "control/publications/delta_files_driver.hpp"
#include "control/publications/draft.hpp"
#include "control/publications/local_versions.hpp"
#include "control/publications/publication_copy_driver.hpp"
#include "control/snapshots/snapshots_driver.hpp"
#include "mirror/content_name.hpp"

#include <deque>
#include <set>

namespace waggle::node {
namespace {

namespace asio = boost::asio;

constexpr std::size_t publication_blobs_at_once = 16;
constexpr Duration publication_poll_period = std::chrono::milliseconds(5);

class PublicationWarm final : public CacheJob,
                              public std::enable_shared_from_this<PublicationWarm> {
 public:
  PublicationWarm(PublicationDeps deps, PublicationRequest request,
                  std::shared_ptr<JobProgress> progress)
      : deps_(std::move(deps)), request_(std::move(request)), progress_(std::move(progress)) {}

  void start() override {
    spawn(deps_.job.executor, run(shared_from_this(), &PublicationWarm::warm));
  }
  void cancel() override {
    blobs_.cancel();
    builder_.cancel();
    if (copy_) copy_->cancel();
  }
  bool stop(const std::string& problem) override {
    if (!builder_.stop(problem)) return false;
    blobs_.interrupt();
    if (copy_) copy_->interrupt();
    return true;
  }

 private:
  using Step = asio::awaitable<void> (PublicationWarm::*)();
  static asio::awaitable<void> run(std::shared_ptr<PublicationWarm> job, Step step) {
    co_await ((*job).*step)();
  }

  [[nodiscard]] bool is_over() const { return blobs_.is_over(); }
  /// The job's first run has found a damaged blob, and has dropped it.
  [[nodiscard]] bool is_repair() const { return !request_.options.start_again; }

  asio::awaitable<void> warm() {
    co_await blobs_.wait_until_ready();
    if (request_.command.draft.empty()) {
      resolve();
    } else {
      co_await follow_draft();
    }
    if (!is_over()) co_await read_manifest();
    if (!is_over() && request_.command.draft.empty() && !is_all_available() && fall_back())
      co_await read_manifest();
    if (!is_over()) co_await fetch_all();
    if (is_over()) blobs_.interrupt();
    while (worker_count_ > 0) co_await sleep_for(publication_poll_period);
    if (!is_over() && copy_target_) {
      copy_ = std::make_unique<PublicationCopy>(blobs_, manifest_);
      const std::string warning = co_await copy_->run(*copy_target_, publication_);
      if (!warning.empty()) progress_->warn(warning);
    }
    if (!is_over()) add_snapshot();
    co_await builder_.finish();
  }

  void resolve() {
    const auto found = Publication::find(deps_.job.lookups, request_.name);
    if (!found) {
      progress_->note_not_found();
      return blobs_.fail("no node has it; `waggle ls --names --all` lists the publications");
    }
    publication_ = *found;
    if (!may_read(publication_))
      return blobs_.fail(publication_.refusal() + ", and " +
                         (request_.name.version.empty() ? "its newest" : "this") +
                         " version is not public");
    if (!deps_.job.store.is_available(found->manifest.digest)) fall_back();
    const auto is_of_other_owner = [this](const LocalVersions::Version& version) {
      return version.publication.owner != publication_.owner;
    };
    if (std::ranges::any_of(versions().all(), is_of_other_owner))
      progress_->warn("its owner has changed; " + publication_.refusal());
  }

  [[nodiscard]] LocalVersions versions() const {
    return {deps_.job.snapshots.all(), request_.name.name};
  }

  [[nodiscard]] bool may_read(const Publication& publication) const {
    const ops::NodeCommand& command = request_.command;
    return command.as_caller ? publication.is_public : publication.is_readable_by(command.caller);
  }

  [[nodiscard]] bool is_all_available() const {
    return std::ranges::all_of(manifest_->blobs, [this](const mirror::TreeBlob& blob) {
      return deps_.job.store.is_available(blob.whole.digest);
    });
  }

  /// Takes the newest matching version that this node has whole. @return whether there is one
  bool fall_back() {
    if (is_repair()) return false;
    const Publication wanted = publication_;
    mirror::PublicationName taken{request_.name.name};
    for (const auto& [other, snapshot] : versions().of_owner(wanted.owner)) {
      if (!mirror::is_named_by(request_.name, snapshot->pin.name, snapshot->version) ||
          !may_read(other) || !deps_.job.snapshots.state_of(*snapshot).is_complete)
        continue;
      publication_ = other;
      taken.version = snapshot->version;
      break;
    }
    if (taken.version.empty()) return false;
    // The same version may have been published again, with other times or rights.
    if (Publication::find(deps_.job.lookups, taken) == wanted) {
      publication_.is_public = publication_.is_public && wanted.is_public;
    } else {
      progress_->warn("no live node has the newest version, so this is " + taken.version);
    }
    return true;
  }

  /// Its blobs count as private until the end.
  asio::awaitable<void> follow_draft() {
    co_await blobs_.set_publication(publication_);
    Draft draft(deps_.job.lookups, request_.command.draft);
    std::uint64_t missing_bytes = 0;
    for (TimePoint heard = steady_now(); !is_over();) {
      while (const auto blob = is_over() ? std::nullopt : draft.take_blob()) {
        if (!blobs_.is_here(blob->whole.digest)) missing_bytes += blob->whole.size;
        co_await builder_.wait_until_evictable(missing_bytes);
        want(*blob);
      }
      if (is_over()) break;
      if (const auto result = draft.result()) {
        publication_ = Publication::decode(*result).value_or(Publication());
        if (publication_.manifest.size == 0) blobs_.fail("the publication has failed");
        break;
      }
      if (draft.take_beat()) heard = steady_now();
      if (steady_now() - heard > Draft::silence_max)
        blobs_.fail("the publishing node has been silent for 30 s");
      co_await sleep_for(publication_poll_period);
    }
  }

  asio::awaitable<void> read_manifest() {
    co_await blobs_.set_publication(publication_);
    manifest_.reset();
    // The first read may find the cached copy damaged, and drop it.
    for (int attempt = 0; attempt < 2 && !manifest_ && !is_over(); ++attempt) {
      const std::string problem = co_await blobs_.fetch(publication_.manifest);
      if (!problem.empty()) co_return blobs_.fail(problem);
      progress_->take_back(publication_.manifest.size);
      manifest_ = co_await blobs_.read_manifest(publication_.manifest);
    }
    if (!manifest_) co_return blobs_.fail("its manifest is damaged, or of a newer waggled");
    const auto version = std::make_shared<Digest>();
    const std::function<bool()> hash = [version, manifest = manifest_] {
      *version = manifest->version();
      return true;
    };
    co_await blobs_.on_worker(hash);
    if (!version->to_string().starts_with(request_.name.version))
      co_return blobs_.fail("no node has this version");
    content::Piece shown = publication_.manifest;
    if (!request_.options.selection().empty()) {
      manifest_ =
          std::make_shared<mirror::TreeManifest>(manifest_->select(request_.options.filter));
      if (manifest_->entries.empty())
        blobs_.fail("no file matches; a pattern must match the whole path, as '*.json' does");
      const std::string text = manifest_->encode();
      // Drops a damaged copy, which store() would keep if a mount holds it.
      shown = {sha256_of(as_bytes(text)), text.size()};
      co_await blobs_.read_manifest(shown);
      shown = co_await blobs_.store(as_bytes(text));
    }
    snapshot_ = publication_.snapshot(request_.name.name, *version, *manifest_, shown);
  }

  asio::awaitable<void> fetch_all() {
    for (const mirror::TreeBlob& blob : manifest_->blobs) blobs_.adopt(blob.whole.digest);
    const SnapshotBuilder::Missing missing = [this] {
      std::optional<std::uint64_t> bytes;
      for (const mirror::TreeBlob& blob : manifest_->blobs) {
        if (!blobs_.is_here(blob.whole.digest)) bytes = bytes.value_or(0) + blob.whole.size;
      }
      return bytes;
    };
    co_await builder_.reserve(&snapshot_, missing);
    for (const mirror::TreeBlob& blob : manifest_->blobs) want(blob);
    while (worker_count_ > 0 && !is_over()) co_await sleep_for(publication_poll_period);
  }

  void want(const mirror::TreeBlob& blob) {
    if (is_over() || !wanted_.insert(blob.whole.digest).second) return;
    builder_.hold(blob.whole.digest);
    progress_->add_size(blob.whole.size);
    progress_->begin_fetching();
    if (blobs_.is_here(blob.whole.digest)) return progress_->add_present(blob.whole.size);
    queue_.push_back(blob);
    if (worker_count_ == publication_blobs_at_once) return;
    ++worker_count_;
    spawn(deps_.job.executor, run(shared_from_this(), &PublicationWarm::work));
  }

  asio::awaitable<void> work() {
    while (!is_over() && !queue_.empty()) {
      const mirror::TreeBlob blob = queue_.front();
      queue_.pop_front();
      // On a full cache, the bases of running rebuilds have to make room first.
      while (!is_over() && rebuild_count_ > 0 &&
             begun_bytes_ + 2 * blob.whole.size + blob.delta.size > blobs_.room_bytes())
        co_await sleep_for(publication_poll_period);
      begun_bytes_ += blob.whole.size;
      const bool is_rebuilt = co_await rebuild(blob);
      std::string problem;
      if (!is_rebuilt) problem = co_await blobs_.fetch(blob.whole);
      if (!problem.empty())
        blobs_.fail((is_repair() ? "a cached file was damaged; " : "") + problem);
      begun_bytes_ -= blob.whole.size;
    }
    --worker_count_;
  }

  asio::awaitable<bool> rebuild(mirror::TreeBlob blob) {
    if (is_over() || blob.delta.size == 0 || !blobs_.is_here(blob.base) ||
        !blobs_.may_hold({blob.base, blob.whole.size}, begun_bytes_ + blob.delta.size))
      co_return false;
    builder_.hold_briefly(blob.base);
    ++rebuild_count_;
    const std::string problem = co_await blobs_.fetch(blob.delta);
    bool is_rebuilt = false;
    if (problem.empty()) {
      is_rebuilt = co_await rebuild_from_delta(&blobs_, blob);
      progress_->take_back(blob.delta.size);
    }
    --rebuild_count_;
    builder_.release(blob.base);
    if (is_rebuilt) progress_->add_fetched(steady_now(), blob.whole.size);
    co_return is_rebuilt;
  }

  void add_snapshot() {
    for (const mirror::TreeBlob& blob : manifest_->blobs) {
      if (blob.delta.size > 0 && blobs_.is_here(blob.delta.digest))
        snapshot_.parts.push_back({"", blob.delta.size, blob.delta.digest});
      if (!blobs_.is_here(blob.whole.digest))
        blobs_.fail("a file was lost during the download; run the command again");
    }
    // A pin of the name moves to the newest version; a pin of one version leaves the others alone.
    const bool moves_pin = request_.options.pin && request_.name.version.empty() &&
                           request_.options.selection().empty();
    SnapshotPtr made = deps_.job.snapshots.find(snapshot_.id());
    const bool is_pinned = made && deps_.job.snapshots.state_of(*made).is_pinned;
    if (!made || made->files != snapshot_.files || made->names != snapshot_.names)
      made = builder_.seal(std::move(snapshot_));
    cache::PinTable::Filter replaced = [](const cache::ImagePin&) { return false; };
    if (moves_pin && !is_pinned)
      replaced =
          versions().outdated_by(made->pin.root, publication_.owner, 1, deps_.job.pins.table());
    const bool is_fixed = request_.options.pin && !request_.name.version.empty();
    builder_.add(made, replaced, is_fixed ? std::optional(fixed_pin_of(*made)) : std::nullopt);
  }

  PublicationDeps deps_;
  PublicationRequest request_;
  std::shared_ptr<JobProgress> progress_;
  /// Taken from the options, because the builder must hold all blobs until they are copied.
  std::optional<WarmDirectory> copy_target_ = std::exchange(request_.options.to, std::nullopt);
  SnapshotBuilder builder_{deps_.job, request_.options, progress_};
  PublicationBlobs blobs_{deps_, request_.name.name, builder_, *progress_};
  Publication publication_;
  std::shared_ptr<const mirror::TreeManifest> manifest_;
  Snapshot snapshot_;
  std::unique_ptr<PublicationCopy> copy_;
  std::set<Digest> wanted_;
  std::deque<mirror::TreeBlob> queue_;
  std::size_t worker_count_ = 0;
  std::size_t rebuild_count_ = 0;
  std::uint64_t begun_bytes_ = 0;  ///< of the blobs that the workers are storing
};

}  // namespace

std::shared_ptr<CacheJob> make_publication_warm(const PublicationDeps& deps,
                                                PublicationRequest request,
                                                std::shared_ptr<JobProgress> progress) {
  return std::make_shared<PublicationWarm>(deps, std::move(request), std::move(progress));
}

}  // namespace waggle::node
