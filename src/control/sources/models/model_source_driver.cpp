// The files of a Hugging Face repository. LFS files are blobs, and git files are small enough for
// memory.
#include "base/io/async_driver.hpp"
#include "base/io/descriptor_driver.hpp"
#include "cache/store_paths.hpp"
#include "content/origin_driver.hpp"
#include "control/engine/whole_blob_driver.hpp"
#include "control/snapshots/snapshots_driver.hpp"
#include "control/sources/models/model_import_driver.hpp"
#include "control/sources/models/model_job_driver.hpp"
#include "control/sources/models/model_pins.hpp"
#include "control/sources/models/model_snapshot_driver.hpp"
#include "node/core/core_loop_driver.hpp"
#include "trees/file_hasher_driver.hpp"
#include "trees/file_names.hpp"

#include <fcntl.h>

namespace waggle::node {

namespace {

namespace asio = boost::asio;

class ModelSource final : public JobSource {
 public:
  ModelSource(const JobContext& job, mirror::HubClient& hub, ModelRequest request)
      : job_(job), deps_{job.deps, hub}, request_(std::move(request)) {
    // A warm or a pin prepares the cluster for clients, which may ask about any file.
    if (job.options.mount && !job.options.pin) request_.caller.folder = request_.model.path;
    if (!request_.from.empty()) import_ = std::make_unique<ModelImport>(request_.from);
  }

  JobStep resolve(JobVersion* version) override {
    std::string problem;
    if (import_) problem = co_await import_->check();
    if (!problem.empty()) co_return problem;
    JobOutcome outcome = co_await list(resolve_model);
    if (listed_.is_not_found) job_.progress.note_not_found();
    if (outcome) co_return outcome;
    if (!request_.is_further) job_.progress.set_commit(commit());
    if (listed_.is_last_known)
      job_.warn_last_known(request_.model.repository + "@" + commit(), "the Hub");
    version->outline = snapshots_.outline(listed_.listing);
    if (!job_.options.to) version->snapshot = co_await take_stored(&version->outline);
    if (version->snapshot) co_return std::nullopt;
    outcome = co_await list(list_model_files);
    if (outcome) co_return outcome;
    // Largest first: the link is busy from the start, and all nodes want the same files at once.
    std::ranges::sort(listed_.files, [](const auto& a, const auto& b) {
      return std::tie(b.size, a.path) < std::tie(a.size, b.path);
    });
    for (const mirror::TreeFile& file : listed_.files) job_.core.add(file.size, file.digest());
    digests_.resize(listed_.files.size(), sha256_of({}));
    co_await snapshots_.add_refs(&listed_);
    if (job_.options.needs_cache()) co_await find_unchanged();
    co_return std::nullopt;
  }

  std::uint64_t other_missing_bytes() override {
    const Inventory& inventory = job_.deps.core.inventory();
    std::set<std::string_view> hashes;
    std::uint64_t bytes = 0;
    for (const mirror::TreeFile& file : listed_.files) {
      if (file.digest() || unchanged_.contains(file.path) ||
          (!file.hash.empty() && !hashes.insert(file.hash).second))
        continue;
      const auto cached = cached_git_file(file);
      if (cached) job_.core.hold(*cached);
      bytes += cached ? 0 : inventory.space_of(file.size);
    }
    const bool may_overdraw = job_.options.mount && inventory.quota_room_bytes() == 0 &&
                              bytes <= Inventory::overdraft_bytes_max;
    return may_overdraw ? 0 : bytes;
  }

  JobStep fetch(FileFetch* file) override {
    const mirror::TreeFile& listed = listed_.files[file->index()];
    JobOutcome outcome = co_await fetch_file(file, listed);
    co_return about(mirror::quote_name(listed.path), std::move(outcome));
  }

  JobStep describe(JobVersion* version) override {
    if (!version->snapshot) {
      if (auto trouble = co_await make_snapshot(version))
        co_return about("the list of files", trouble);
    }
    if (!job_.options.is_offline) co_await snapshots_.announce(version->snapshot);
    version->replaced = [own = version->snapshot->pin](const cache::ImagePin& pin) {
      return is_outdated_by(pin, own);
    };
    listed_ = {};
    co_return std::nullopt;
  }

  [[nodiscard]] std::string subject() const override {
    return request_.is_further ? request_.model.to_string() : "";
  }

 private:
  [[nodiscard]] JobOutcome trouble_of(const Result<mirror::HubAnswer>& answer,
                                      const mirror::HubRoute& route) const {
    return hub_trouble(answer, route, deps_, request_.caller);
  }

  using Listing = asio::awaitable<std::string> (*)(const ModelJobDeps*, const ModelRequest*,
                                                   ListedModel*);

  JobStep list_once(Listing listing) {
    listed_.trouble.reset();
    std::string problem = co_await listing(&deps_, &request_, &listed_);
    if (problem.empty()) co_return std::nullopt;
    Trouble trouble = listed_.trouble.value_or(Trouble(problem));
    trouble.problem = std::move(problem);
    co_return trouble;
  }

  JobStep list(Listing listing) {
    return job_.blobs.persist([this, listing] { return list_once(listing); });
  }

  using Answer = Result<mirror::HubAnswer>;

  [[nodiscard]] const std::string& commit() const { return listed_.listing.commit; }
  [[nodiscard]] mirror::HubRoute route_of(const mirror::TreeFile& file) const {
    return request_.model.file_route(commit(), file.path);
  }
  [[nodiscard]] JobStep keep_small(const Digest& digest, mirror::SharedText bytes) const {
    return job_.blobs.keep_small(deps_.hub.owner_of(request_.model.info_route(), request_.caller),
                                 digest, std::move(bytes));
  }

  [[nodiscard]] std::optional<Digest> cached_git_file(const mirror::TreeFile& file) const {
    const auto kept =
        deps_.hub.kept(deps_.hub.git_name(request_.model.info_route(), file.hub_id(), file.size));
    return kept && kept->digest && job_.deps.is_here(*kept->digest) ? kept->digest : std::nullopt;
  }

  /// The cluster may have forgotten the blob of a git file that a pin or a mount holds.
  asio::awaitable<void> find_unchanged() {
    std::map<std::pair<std::string, std::uint64_t>, std::set<Digest>> earlier;
    for (const auto& [id, snapshot] : job_.deps.snapshots.all()) {
      if (snapshot->pin.name.find(request_.model.repository) == std::string::npos) continue;
      for (const SnapshotEntry& file : snapshot->files) {
        if (job_.deps.core.inventory().holds().is_protected(file.digest))
          earlier[{file.path, file.size}].insert(file.digest);
      }
    }
    for (const mirror::TreeFile& file : listed_.files) {
      const auto found = earlier.find({file.path, file.size});
      if (found == earlier.end() || file.digest() || cached_git_file(file)) continue;
      const std::function<bool()> compare = [&] {
        // Larger ones are not in git, and would take long.
        return file.hash.empty() || file.size > mirror::marked_file_bytes_min ||
               std::ranges::any_of(found->second, [&](const Digest& blob) {
                 return mirror::has_hash(
                     Descriptor(::open(job_.deps.disks.path_of(blob).c_str(), O_RDONLY | O_CLOEXEC))
                         .get(),
                     file, {});
               });
      };
      const bool is_same = co_await run_blocking(job_.deps.workers, compare);
      if (is_same) unchanged_.insert(file.path);
    }
  }

  /// Null unless this node has all of the snapshot.
  asio::awaitable<SnapshotPtr> take_stored(const Snapshot* outline) {
    SnapshotPtr stored = co_await snapshots_.find_stored(*outline);
    if (!stored) co_return nullptr;
    const std::vector<Digest> blobs = stored->blobs();
    for (const Digest& blob : blobs) job_.core.hold(blob);
    co_await job_.blobs.check_cached(blobs);
    if (std::ranges::any_of(blobs, [this](const Digest& blob) { return job_.core.is_lost(blob); }))
      co_return nullptr;
    job_.progress.add_size(stored->bytes);
    job_.progress.add_present(stored->bytes);
    co_return stored;
  }

  JobStep fetch_file(FileFetch* fetch, mirror::TreeFile file) {
    const mirror::HubRoute route = route_of(file);
    if (!file.digest()) {
      const mirror::HubRecord listed{
          .commit = commit(), .git_id = file.hub_id(), .size = file.size};
      const auto fetched =
          co_await deps_.hub.new_git_file(route, request_.caller, listed, warm_stall_time_max);
      if (fetched) co_return co_await take_git_file(fetch, file, *fetched);
    }
    Answer described = co_await deps_.hub.describe(route, request_.caller, warm_stall_time_max);
    if (described && described->record.status == 200 && !described->record.is_cacheable()) {
      if (!described->record.git_id.empty() && !file.digest())
        file.set_git_id(described->record.git_id);
      described = co_await find_sha256(*fetch, file);
    }
    if (!described && described.error() == mirror::MirrorError::not_stored)
      co_return Trouble(job_.deps.why_not_kept(file.size), FailureCause::no_room);
    if (auto trouble = trouble_of(described, route)) co_return trouble;
    const mirror::HubRecord& record = described->record;
    if (record.size != file.size) co_return "the Hub reports two different sizes for the file";
    if (file.size == 0) co_return co_await begin(fetch, file, sha256_of({}));
    if (record.digest) {
      const content::BlobRef blob = deps_.hub.lfs_file(route, request_.caller, record);
      co_return co_await fetch_lfs_file(fetch, file, blob);
    }
    const Answer fetched =
        co_await deps_.hub.git_file(route, request_.caller, record, warm_stall_time_max);
    co_return co_await take_git_file(fetch, file, fetched);
  }

  /// @param digest  of what the mirror serves under the file's path
  JobStep begin(FileFetch* fetch, const mirror::TreeFile& file, const Digest& digest) {
    digests_[fetch->index()] = digest;
    fetch->hold(digest);
    return fetch->begin(mirror::TreeFile{file.path, file.size, digest.hex()});
  }

  JobStep take_git_file(FileFetch* fetch, mirror::TreeFile file, Answer answer) {
    if (file.size == 0) co_return co_await begin(fetch, file, sha256_of({}));
    if (auto trouble = trouble_of(answer, route_of(file))) co_return trouble;
    if (answer->body->size() != file.size)
      co_return "the Hub reports two different sizes for the file";
    const Digest digest = answer->record.digest.value();
    content::BodyPart part = content::BodyPart::of(as_bytes(*answer->body));
    part.source = answer->source;
    JobOutcome outcome = co_await begin(fetch, file, digest);
    if (!outcome) outcome = co_await keep_small(digest, answer->body);
    if (!outcome) outcome = co_await fetch->take(part);
    co_return outcome;
  }

  JobStep fetch_lfs_file(FileFetch* fetch, mirror::TreeFile file, content::BlobRef blob) {
    if (auto trouble = co_await begin(fetch, file, blob.digest)) co_return trouble;
    file.hash = blob.digest.hex();
    if (import_ && fetch->is_first_attempt()) co_await import_file(fetch, &file, &blob);
    JobOutcome outcome = co_await fetch->read(blob);
    if (!outcome || !outcome->error) co_return outcome;
    if (job_.options.is_offline) co_return unpinned_file();
    // The Hub has just approved the file, so it is its storage that refuses.
    if (outcome->retry == Trouble::Retry::once) outcome->retry = Trouble::Retry::later;
    outcome->pause = deps_.hub.endpoint().pause_left(request_.caller.scope());
    co_return about(deps_.hub.endpoint().url(), outcome);
  }

  /// @param hasher  may be null
  JobStep write_part(const FileFetch* fetch, WholeBlob* blob, mirror::FileHasher* hasher,
                     content::BodyPart part) {
    if (auto trouble = job_.blobs.stopped()) co_return trouble;
    if (hasher != nullptr) hasher->update(part.memory);
    fetch->count(part.size);
    co_return co_await blob->append(part.memory);
  }

  /// Puts the file into the cache, if the directory of --from has it with the right hash.
  asio::awaitable<void> import_file(const FileFetch* fetch, const mirror::TreeFile* file,
                                    const content::BlobRef* blob) {
    const auto paths = co_await import_->find(request_.model, commit(), *file);
    has_import_candidate_ = has_import_candidate_ || !paths.empty();
    for (const std::string& path : paths) {
      if (job_.deps.storage_of(blob->digest) != BlobStorage::absent ||
          file->size > job_.deps.core.inventory().room_bytes())
        break;
      WholeBlob copy(job_.deps);
      const JobBlobs::Sink sink =
          std::bind_front(&ModelSource::write_part, this, fetch, &copy, nullptr);
      const JobOutcome outcome = co_await import_->read(path, file->size, sink);
      if (job_.core.has_failed()) break;
      if (outcome || copy.written().digest != blob->digest) {
        job_.progress.warn(mirror::quote_name(file->path) + " was not taken from --from, because " +
                           (outcome ? "it could not be copied" : "its hash differs"));
        continue;
      }
      job_.deps.store.note_supplier(blob->digest, blob->origin->supply());
      static_cast<void>(co_await copy.commit());
    }
  }

  /// Describes a file whose hash is not enough for the cache.
  asio::awaitable<Answer> find_sha256(FileFetch fetch, mirror::TreeFile file) {
    const mirror::HubRoute route = route_of(file);
    const decltype(mirror::HubQuestion::fetch) download = [this, alive = job_.owner.lock(), fetch,
                                                           file, route] {
      return store_unhashed(fetch, file, route);
    };
    Answer answer = mirror::MirrorError::canceled;
    // Another job may have begun the download, and may be canceled.
    while (!job_.core.has_failed() && !answer && answer.error() == mirror::MirrorError::canceled)
      answer = co_await deps_.hub.hash_file(route, request_.caller, download);
    if (answer && answer->record.digest) co_await job_.blobs.announced(*answer->record.digest);
    co_return answer;
  }

  /// Downloads the file into the cache, and checks it against its hash if it has one.
  asio::awaitable<Answer> store_unhashed(FileFetch fetch, mirror::TreeFile file,
                                         mirror::HubRoute route) {
    mirror::HubAnswer answer;
    answer.record = {.commit = route.revision,
                     .error_code = {},
                     .git_id = {},
                     .digest = sha256_of({}),
                     .size = file.size};
    if (file.size == 0) co_return answer;
    const auto origin = deps_.hub.origin_of(route, request_.caller);
    WholeBlob blob(job_.deps);
    mirror::FileHasher hasher(file);
    const JobBlobs::Sink sink = std::bind_front(&ModelSource::write_part, this, &fetch, &blob,
                                                file.hash.empty() ? nullptr : &hasher);
    JobOutcome outcome =
        co_await job_.blobs.read_origin(origin, content::Protocol::huggingface, file.size, sink);
    if (outcome && outcome->error) co_return outcome->error;
    if (outcome) co_return mirror::MirrorError::not_stored;
    if (!file.hash.empty() && !hasher.matches()) co_return mirror::MirrorError::rejected;
    const Digest digest = answer.record.digest.emplace(blob.written().digest);
    fetch.hold(digest);
    job_.deps.store.note_supplier(digest, origin->supply());
    if (job_.deps.storage_of(digest) == BlobStorage::absent) outcome = co_await blob.commit();
    if (outcome) co_return mirror::MirrorError::not_stored;
    co_return answer;
  }

  JobStep make_snapshot(JobVersion* version) {
    if (import_ && !has_import_candidate_)
      job_.progress.warn("--from has none of the large files of " + request_.model.repository);
    Snapshot snapshot = version->outline;
    for (std::size_t i = 0; i < digests_.size(); ++i) {
      snapshot.files.push_back({listed_.files[i].path, listed_.files[i].size, digests_[i]});
      snapshot.bytes += listed_.files[i].size;
    }
    std::ranges::sort(snapshot.files, {}, &SnapshotEntry::path);
    const auto documents = std::exchange(listed_.documents, {});
    for (const auto& document : documents) {
      snapshot.parts.push_back({"", document.second->size(), document.first});
      if (auto trouble = co_await keep_small(document.first, document.second)) co_return trouble;
    }
    co_await snapshots_.add_stored_files(snapshot.scope, &listed_.listing);
    if (const mirror::SharedText listing = snapshots_.describe(snapshot, listed_.listing)) {
      if (auto trouble = co_await keep_small(snapshot.parts.back().digest, listing))
        co_return trouble;
    }
    std::optional<std::uint64_t> known_ms;
    if (listed_.is_last_known) known_ms = co_await snapshots_.time_of(commit());
    version->snapshot = job_.seal(std::move(snapshot), known_ms);
    co_return std::nullopt;
  }

  const JobContext& job_;
  ModelJobDeps deps_;
  ModelRequest request_;
  ModelSnapshots snapshots_{deps_, request_};
  std::unique_ptr<ModelImport> import_;  ///< with --from
  bool has_import_candidate_ = false;
  ListedModel listed_;
  std::set<std::string> unchanged_;  ///< paths, from find_unchanged()
  std::vector<Digest> digests_;      ///< of the listed files
};

}  // namespace

std::unique_ptr<JobSource> make_model_source(const JobContext& job, mirror::HubClient& hub,
                                             ModelRequest request) {
  return std::make_unique<ModelSource>(job, hub, std::move(request));
}

}  // namespace waggle::node
