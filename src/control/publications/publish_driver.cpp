// `waggle publish`: stores the files as they arrive. The name moves only after the last byte.
#include "base/io/async_driver.hpp"
#include "control/jobs/pins_driver.hpp"
#include "control/publications/bundler.hpp"
#include "control/publications/delta.hpp"
#include "control/publications/delta_files_driver.hpp"
#include "control/publications/draft.hpp"
#include "control/publications/local_versions.hpp"
#include "control/snapshots/snapshots_driver.hpp"

#include <algorithm>
#include <set>

namespace waggle::node {
namespace {

namespace asio = boost::asio;
using mirror::TreeEntry;
using mirror::TreeManifest;

class Publish final : public CacheJob, public std::enable_shared_from_this<Publish> {
 public:
  Publish(PublicationDeps deps, PublicationRequest request, Upload upload,
          std::shared_ptr<JobProgress> progress)
      : deps_(std::move(deps)),
        request_(std::move(request)),
        upload_(std::move(upload)),
        progress_(std::move(progress)),
        publication_{.owner = request_.command.caller.uid, .is_public = upload_.is_public} {}

  void start() override {
    spawn(deps_.job.executor, run(shared_from_this()));
    spawn(deps_.job.executor, beat(weak_from_this()));
  }
  void cancel() override {
    blobs_.cancel();
    builder_.cancel();
  }
  bool stop(const std::string& problem) override { return builder_.stop(problem); }

 private:
  static asio::awaitable<void> run(std::shared_ptr<Publish> job) { co_await job->publish(); }
  static asio::awaitable<void> beat(std::weak_ptr<Publish> weak) {
    while (!weak.expired() && !weak.lock()->is_over()) {
      weak.lock()->draft_.beat();
      co_await sleep_for(Draft::beat_period);
    }
  }

  [[nodiscard]] bool is_over() const { return blobs_.is_over(); }

  asio::awaitable<void> publish() {
    co_await blobs_.wait_until_ready();
    follow_newest();
    if (!is_over()) co_await blobs_.set_publication(publication_);
    co_await read_outline();
    if (!is_over()) co_await find_previous();
    co_await reserve();
    progress_->begin_fetching();
    co_await read_files();
    SnapshotPtr snapshot;
    if (!is_over()) snapshot = co_await make_snapshot();
    co_await builder_.finish();
    while (!progress_->has_ended()) co_await sleep_for(std::chrono::milliseconds(2));
    // After a failure to write the pins, the version is announced nevertheless.
    const bool is_listed = snapshot && deps_.job.snapshots.find(snapshot->id()) == snapshot;
    draft_.end(is_listed ? std::optional(publication_) : std::nullopt);
    if (!is_listed) blobs_.discard_written();
    upload_.done(is_over() ? nullptr : snapshot);
  }

  void follow_newest() {
    const Publication newest =
        Publication::find(deps_.job.lookups, request_.name).value_or(publication_);
    if (newest.owner != publication_.owner) blobs_.fail(newest.refusal() + "; choose another one");
    publication_.sequence = std::max(unix_now_ms(), newest.sequence + 1);
  }

  asio::awaitable<std::shared_ptr<Bytes>> read(std::uint64_t size) {
    auto bytes = std::make_shared<Bytes>();
    // The memory grows with what has arrived, and not with what the caller has announced.
    while (bytes->size() < size && !is_over()) {
      const std::size_t count = std::min<std::uint64_t>(size - bytes->size(), limits::MiB);
      bytes->resize(bytes->size() + count);
      const bool is_read = co_await upload_.read(MutableByteView(*bytes).last(count));
      if (!is_read) blobs_.fail("the command has ended or stalled before its last file");
    }
    co_return bytes;
  }

  asio::awaitable<void> read_outline() {
    auto bytes = co_await read(sizeof(std::uint64_t));
    const std::uint64_t size = is_over() ? 0 : load_le<std::uint64_t>(*bytes);
    check_manifest_size(size);
    bytes = co_await read(size);
    const std::function<bool()> decode = [bytes, manifest = manifest_] {
      auto outline = TreeManifest::decode_outline(as_text(*bytes));
      if (outline) manifest->entries = std::move(outline->entries);
      return outline.has_value();
    };
    const bool is_valid = co_await blobs_.on_worker(decode);
    if (!is_valid)
      blobs_.fail("the list of files is malformed; use a `waggle` of waggled's version");
    progress_->add_size(manifest_->bytes());
  }

  void check_manifest_size(std::uint64_t size) {
    if (size > TreeManifest::bytes_max)
      blobs_.fail("the list of files exceeds the limit of 128 MiB; publish an archive");
  }

  [[nodiscard]] LocalVersions versions() const {
    return {deps_.job.snapshots.all(), request_.name.name};
  }

  /// Bundles and deltas tell of the previous version, so a public one takes none from a private
  /// one.
  asio::awaitable<void> find_previous() {
    const auto earlier = versions().of_owner(publication_.owner);
    if (earlier.empty() || (publication_.is_public && !earlier.front().publication.is_public))
      co_return;
    previous_ = co_await blobs_.read_manifest(earlier.front().publication.manifest);
    if (!previous_) co_return;
    std::set<std::size_t> bundles;
    for (const TreeEntry& entry : previous_->entries) {
      if (entry.size > 0 && entry.size <= Bundler::small_bytes_max) bundles.insert(entry.blob);
    }
    // Reading a bundle verifies it.
    for (const std::size_t index : bundles) {
      const content::Piece& bundle = previous_->blobs[index].whole;
      if (is_over() || !blobs_.is_here(bundle.digest)) continue;
      const std::string problem = co_await blobs_.fetch(bundle);
      if (problem.empty()) progress_->take_back(bundle.size);
    }
    bundler_.offer(*previous_, [this](const Digest& bundle) { return blobs_.is_here(bundle); });
  }

  /// The previous version's file of the same path and size, if it is here. A single file may have
  /// changed its name, as step-100.pt does.
  [[nodiscard]] const TreeEntry* base_of(const TreeEntry& entry) const {
    if (!previous_ || entry.size == 0) return nullptr;
    const TreeEntry* base =
        previous_->entries.size() == 1 ? previous_->entries.data() : previous_->find(entry.path);
    return base != nullptr && base->size == entry.size &&
                   blobs_.is_here(previous_->blobs[base->blob].whole.digest)
               ? base
               : nullptr;
  }

  [[nodiscard]] cache::PinTable::Filter outdated_by(const Digest& version) const {
    return versions().outdated_by(version, publication_.owner, upload_.keep,
                                  deps_.job.pins.table());
  }

  asio::awaitable<void> reserve() {
    const Snapshot outline{{Digest(), request_.name.name}, ""};
    const SnapshotBuilder::Missing missing = [this] {
      std::uint64_t bytes = 0;
      for (const TreeEntry& entry : manifest_->entries)
        bytes += base_of(entry) == nullptr ? entry.size : 0;
      return bytes;
    };
    builder_.expect_to_replace(outdated_by(Digest()));
    co_await builder_.reserve(&outline, missing);
  }

  asio::awaitable<void> read_files() {
    for (std::size_t next = 0; next < manifest_->entries.size() && !is_over();) {
      if (manifest_->entries[next].size > Bundler::small_bytes_max) {
        co_await read_large(&manifest_->entries[next++]);
      } else {
        next = co_await read_small(next);
      }
      const std::size_t open_bytes = bundler_.open_bundle().size();
      if (open_bytes >= Bundler::full_bytes ||
          (open_bytes > 0 && next == manifest_->entries.size())) {
        const content::Piece bundle = co_await blobs_.store(bundler_.open_bundle());
        if (!is_over()) bundler_.close_bundle(bundle);
      }
      for (; !is_over() && told_count_ < manifest_->blobs.size(); ++told_count_) {
        blobs_.adopt(manifest_->blobs[told_count_].whole.digest);
        draft_.add(manifest_->blobs[told_count_]);
      }
    }
    // The command sends this byte when it has found all files unchanged.
    co_await read(1);
  }

  asio::awaitable<void> read_large(TreeEntry* entry) {
    const TreeEntry* base = base_of(*entry);
    cache::BlobHandle base_file;
    // The delta takes up to half of the file's size.
    if (base != nullptr &&
        !blobs_.may_hold({base->digest, base->size}, entry->size + entry->size / 2))
      base = nullptr;
    if (base != nullptr) {
      builder_.hold_briefly(base->digest);
      base_file = co_await blobs_.open(base->digest, base->size);
    }
    FileIntake intake(blobs_, base_file, base == nullptr ? Digest() : base->digest);
    for (std::uint64_t at = 0; at < entry->size && !is_over(); at += delta_block_bytes) {
      const auto block =
          co_await read(std::min<std::uint64_t>(delta_block_bytes, entry->size - at));
      if (!is_over()) co_await intake.add(block);
      progress_->add_fetched(steady_now(), block->size());
    }
    mirror::TreeBlob blob = co_await intake.finish();
    builder_.hold(blob.whole.digest);
    if (base != nullptr) builder_.release(base->digest);
    if (base != nullptr && blob.whole.digest == base->digest)
      keep_delta(previous_->blobs[base->blob], blob);
    if (!is_over()) bundler_.add_large(*entry, blob);
  }

  /// An unchanged file keeps its delta, for the nodes that have missed the previous version.
  void keep_delta(const mirror::TreeBlob& earlier, mirror::TreeBlob& blob) {
    if (earlier.whole != blob.whole || earlier.delta.size == 0 ||
        !blobs_.is_here(earlier.delta.digest) || !blobs_.is_here(earlier.base))
      return;
    blobs_.adopt(earlier.delta.digest);
    blob = earlier;
  }

  /// Reads a run of small files at once. @return the index after it
  asio::awaitable<std::size_t> read_small(std::size_t first) {
    std::vector<TreeEntry>& entries = manifest_->entries;
    std::size_t end = first;
    std::uint64_t size = 0;
    for (; end < entries.size() && entries[end].size <= Bundler::small_bytes_max &&
           size < limits::MiB;
         ++end)
      size += entries[end].size;
    const auto bytes = co_await read(size);
    if (is_over()) co_return end;
    const std::function<bool()> hash = [bytes, manifest = manifest_, first, end] {
      for (std::size_t i = first, at = 0; i < end; at += manifest->entries[i++].size)
        manifest->entries[i].digest =
            sha256_of(ByteView(*bytes).subspan(at, manifest->entries[i].size));
      return true;
    };
    co_await blobs_.on_worker(hash);
    for (std::size_t i = first, at = 0; i < end; at += entries[i++].size)
      bundler_.add_small(entries[i], ByteView(*bytes).subspan(at, entries[i].size));
    progress_->add_fetched(steady_now(), size);
    co_return end;
  }

  asio::awaitable<SnapshotPtr> make_snapshot() {
    manifest_->name = request_.name.name;
    const auto encoded = std::make_shared<std::pair<std::string, Digest>>();
    const std::function<bool()> encode = [encoded, manifest = manifest_] {
      *encoded = {manifest->encode(), manifest->version()};
      return true;
    };
    co_await blobs_.on_worker(encode);
    check_manifest_size(encoded->first.size());
    publication_.manifest = co_await blobs_.store(as_bytes(encoded->first));
    follow_newest();
    Snapshot made = publication_.snapshot(request_.name.name, encoded->second, *manifest_,
                                          publication_.manifest);
    for (const mirror::TreeBlob& blob : manifest_->blobs) {
      if (blob.delta.size > 0) made.parts.push_back({"", blob.delta.size, blob.delta.digest});
      if (!blobs_.is_here(blob.whole.digest))
        blobs_.fail("a file was lost from the cache meanwhile; publish again");
    }
    SnapshotPtr snapshot = builder_.seal(std::move(made));
    builder_.expect_to_replace(outdated_by(encoded->second));
    builder_.add(snapshot, outdated_by(encoded->second));
    co_return snapshot;
  }

  PublicationDeps deps_;
  PublicationRequest request_;
  Upload upload_;
  std::shared_ptr<JobProgress> progress_;
  Publication publication_;
  SnapshotBuilder builder_{deps_.job, request_.options, progress_};
  PublicationBlobs blobs_{deps_, request_.name.name, builder_, *progress_};
  Draft draft_{deps_.job.lookups, request_.command.draft};
  std::shared_ptr<TreeManifest> manifest_ = std::make_shared<TreeManifest>();
  std::shared_ptr<const TreeManifest> previous_;
  Bundler bundler_{*manifest_};
  std::size_t told_count_ = 0;  ///< of the manifest's blobs, to the draft
};

}  // namespace

std::shared_ptr<CacheJob> make_publish(const PublicationDeps& deps, PublicationRequest request,
                                       Upload upload, std::shared_ptr<JobProgress> progress) {
  return std::make_shared<Publish>(deps, std::move(request), std::move(upload),
                                   std::move(progress));
}

}  // namespace waggle::node
