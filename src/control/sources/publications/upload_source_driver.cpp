// `waggle publish`: the job's one file is the caller's stream, which is stored as it arrives. The
// name moves only after the last byte.
#include "base/io/users_driver.hpp"
#include "control/engine/pins_driver.hpp"
#include "control/snapshots/local_versions.hpp"
#include "control/snapshots/snapshots_driver.hpp"
#include "control/sources/publications/base_room.hpp"
#include "control/sources/publications/bundler.hpp"
#include "control/sources/publications/delta.hpp"
#include "control/sources/publications/delta_files_driver.hpp"
#include "control/sources/publications/draft.hpp"
#include "control/sources/publications/publication_job_driver.hpp"
#include "control/sources/publications/publication_names_driver.hpp"
#include "node/blobs/local_blobs_driver.hpp"
#include "node/core/core_loop_driver.hpp"
#include "node/names/name_table_driver.hpp"

namespace waggle::node {

namespace {

using mirror::TreeEntry;
using mirror::TreeManifest;

constexpr const char* long_manifest_problem =
    "the list of files exceeds the limit of 128 MiB; publish an archive";

class UploadSource final : public JobSource {
 public:
  UploadSource(const JobContext& job, PublicationRequest request, Upload upload)
      : job_(job),
        request_(std::move(request)),
        upload_(std::move(upload)),
        next_{.publication = {.is_public = upload_.is_public},
              .keep = upload_.keep,
              .publisher = job.deps.core.distributor().self(),
              .awaits_copy = upload_.awaits_copy} {}

  JobStep resolve(JobVersion* version) override {
    beat();
    JobOutcome outcome = co_await blobs_.wait_until_ready();
    if (!outcome) outcome = co_await check_name();
    if (!outcome) outcome = co_await blobs_.close_cache(publication_.is_public);
    if (!outcome) outcome = co_await read_outline();
    if (outcome) co_return outcome;
    job_.core.add(manifest_.bytes());
    draft_.set_size(manifest_.bytes(), job_.deps.names.has_old_members());
    co_await find_previous();
    version->outline.pin.name = request_.name.name;
    version->replaced = outdated_by(Digest());
    version->spare = versions().spare(version->replaced, job_.deps.pins.table());
    const Estimate bytes = estimate();
    const std::uint64_t room = job_.deps.core.inventory().room_bytes();
    may_misjudge_room_ =
        bytes.presumed > 0 && bytes.certain + bytes.doubtful + bytes.presumed > room;
    const bool is_undecided = bytes.certain <= room && bytes.certain + bytes.doubtful > room;
    co_return trouble_if(upload_.can_hash && is_undecided ? Upload::needs_digests_problem : "");
  }

  /// Never 0, so that the uploads of one name take turns.
  std::uint64_t other_missing_bytes() override {
    const Estimate bytes = estimate();
    return std::max<std::uint64_t>(bytes.certain + bytes.unproven_twins, 1);
  }

  JobStep fetch(FileFetch* file) override {
    JobOutcome outcome = co_await read_files(file);
    if (outcome && upload_.can_hash && may_misjudge_room_) outcome = Upload::needs_digests_problem;
    co_return outcome;
  }

  JobStep read_files(const FileFetch* file) {
    const std::size_t count = manifest_.entries.size();
    for (std::size_t told_count = 0; next_entry_ < count;) {
      auto reading = manifest_.entries[next_entry_].size > Bundler::small_bytes_max
                         ? read_large(file)
                         : read_small(file);
      if (auto trouble = co_await std::move(reading)) co_return trouble;
      const std::size_t open_bytes = bundler_.open_bundle().size();
      if (open_bytes >= Bundler::full_bytes || (open_bytes > 0 && next_entry_ == count)) {
        content::Piece bundle;
        if (auto trouble = co_await blobs_.store(bundler_.open_bundle(), &bundle))
          co_return trouble;
        bundler_.close_bundle(bundle);
      }
      for (; told_count < manifest_.blobs.size(); ++told_count) {
        blobs_.adopt(manifest_.blobs[told_count].whole);
        draft_.add(manifest_.blobs[told_count]);
      }
    }
    // The command sends this byte when it has found all files unchanged.
    Bytes last;
    co_return co_await read(1, &last);
  }

  JobStep describe(JobVersion* version) override {
    manifest_.name = request_.name.name;
    std::string text;
    Digest digest;
    const std::function<bool()> encode = [&] {
      text = manifest_.encode();
      digest = manifest_.version();
      return text.size() <= TreeManifest::bytes_max;
    };
    const bool fits = co_await blobs_.on_worker(encode);
    if (!fits) co_return long_manifest_problem;
    if (auto trouble = co_await blobs_.store(as_bytes(text), &publication_.manifest))
      co_return trouble;
    next_.version = digest.to_string();
    next_.bytes = manifest_.bytes();
    if (auto trouble = co_await take_name()) co_return trouble;
    Snapshot made =
        publication_.snapshot(request_.name.name, digest, manifest_, publication_.manifest);
    names_.set_terms(made, Pinner::publish, next_.pins_end_ms);
    for (const mirror::TreeBlob& blob : manifest_.blobs) {
      if (blob.delta.size > 0 && job_.deps.is_here(blob.delta.digest))
        made.parts.push_back({"", blob.delta.size, blob.delta.digest});
    }
    // The stream cannot be read twice, so a second run would not help.
    if (!job_.deps.snapshots.state_of(made).is_complete)
      co_return "a file was lost from the cache meanwhile; publish again";
    snapshot_ = version->snapshot = job_.seal(std::move(made));
    version->replaced = outdated_by(digest);
    co_return std::nullopt;
  }

  // The members know the blobs by now, so none of them takes the version for lost.
  boost::asio::awaitable<void> finished() override {
    job_.deps.names.change(names_.history(request_.name)
                               .record(next_, std::bind_front(&Distributor::holders_of,
                                                              &job_.deps.core.distributor())));
    const bool is_written = co_await job_.deps.names.written();
    if (!is_written) job_.progress.warn("its record is not on the disk yet; see `waggle doctor`");
    static_cast<void>(names_.reconcile(request_.name.name));
    upload_.on_transfer_bytes(manifest_.bytes_beyond(previous_.get()) + publication_.manifest.size);
  }

  void ended() override {
    lock_.reset();
    // After a failure to write the pins, the version is announced nevertheless.
    const SnapshotPtr listed = snapshot_ ? job_.deps.snapshots.find(snapshot_->id()) : nullptr;
    const bool is_listed = listed && Publication::of(*listed)->sequence == publication_.sequence;
    draft_.end(is_listed ? std::optional(publication_) : std::nullopt);
    if (!is_listed) blobs_.discard_written();
  }

 private:
  /// The room that the version takes.
  struct Estimate {
    std::uint64_t certain = 0;
    /// Besides, unless their digests show that the files are here already.
    std::uint64_t doubtful = 0;
    std::uint64_t unproven_twins = 0;  ///< of those, the files that only have the size of others
    std::uint64_t presumed = 0;        ///< the files that seem unchanged by their size and time
  };

  void beat() {
    draft_.beat();
    beat_timer_.expires_after(Draft::beat_period);
    on_timer(beat_timer_, [this, owner = job_.owner](boost::system::error_code) {
      if (!owner.expired() && !job_.progress.has_ended()) beat();
    });
  }

  JobOutcome admit() {
    return trouble_if(
        names_.history(request_.name)
            .admit(next_, request_.command.caller, prefix_owner_, job_.deps.names.agreed_ms()));
  }

  /// Refuses before the first file is read.
  JobStep check_name() {
    NameTable& table = job_.deps.names;
    const std::function<bool()> look_up = [this] {
      return (prefix_owner_ = uid_of(request_.name.user_part())).has_value();
    };
    co_await blobs_.on_worker(look_up);
    if (const auto user = request_.command.caller.user(); user && admit()) {
      table.change(PublicationHistory::expired_of(table.records(), *user, table.agreed_ms(),
                                                  names_.is_held()));
      co_await table.written();
    }
    co_return admit();
  }

  JobStep take_name() {
    NameTable& table = job_.deps.names;
    // Another user may be taking a free name on another node.
    if (!names_.history(request_.name).owner()) {
      lock_ = table.lock(request_.name.name, [this] {
        is_locked_ = true;
        job_.deps.core.waits().notify();
      });
      const auto is_locked = [this] { return is_locked_; };
      co_await job_.blobs.until(is_locked);
    }
    const std::uint32_t owner = publication_.owner;
    if (auto trouble = admit()) co_return trouble;
    if (publication_.owner != owner)
      co_return "the name's owner has changed meanwhile; publish again";
    if (upload_.ttl_ms > 0) next_.pins_end_ms = table.agreed_ms() + upload_.ttl_ms;
    if (owner != request_.command.caller.uid)
      job_.progress.warn(publication_.refusal() + ", who can read and remove this version");
    const auto earlier = names_.history(request_.name).versions();
    if (!publication_.is_public && !earlier.empty() && earlier.front().publication.is_public)
      job_.progress.warn(
          "the previous version was public and this one is not, so other users and pods cannot "
          "follow the name; add --public");
    co_return std::nullopt;
  }

  /// The memory grows with what has arrived, and not with what the caller has announced.
  JobStep read(std::uint64_t size, Bytes* bytes) {
    for (bytes->clear(); bytes->size() < size && !job_.core.has_failed();) {
      const std::size_t count = std::min<std::uint64_t>(size - bytes->size(), limits::MiB);
      bytes->resize(bytes->size() + count);
      const bool is_read = co_await upload_.read(MutableByteView(*bytes).last(count));
      if (!is_read) co_return "the command has ended or stalled before its last file";
    }
    co_return job_.blobs.stopped();
  }

  JobStep read_outline() {
    Bytes bytes;
    if (auto trouble = co_await read(sizeof(std::uint64_t), &bytes)) co_return trouble;
    const auto size = load_le<std::uint64_t>(bytes);
    if (size > TreeManifest::bytes_max) co_return long_manifest_problem;
    if (auto trouble = co_await read(size, &bytes)) co_return trouble;
    const std::function<bool()> decode = [&] {
      auto outline = TreeManifest::decode_outline(as_text(bytes));
      if (outline) manifest_.entries = std::move(outline->entries);
      return outline.has_value();
    };
    const bool is_valid = co_await blobs_.on_worker(decode);
    co_return trouble_if(
        is_valid ? "" : "the list of files is malformed; use a `waggle` of waggled's version");
  }

  [[nodiscard]] LocalVersions versions() const { return names_.local(request_.name.name); }
  [[nodiscard]] cache::PinTable::Filter outdated_by(const Digest& version) const {
    return versions().outdated_by(version, publication_.owner, upload_.keep,
                                  job_.deps.pins.table());
  }

  /// Members of 0.5.0 serve a public version's bundles and deltas whole, so it takes none from a
  /// private one.
  boost::asio::awaitable<void> find_previous() {
    const auto earlier = versions().of_owner(publication_.owner);
    if (earlier.empty()) co_return;
    const Publication previous = earlier.front().publication;
    if ((publication_.is_public && !previous.is_public) ||
        !job_.deps.is_here(previous.manifest.digest))
      co_return;
    const auto manifest = co_await blobs_.read_manifest(previous.manifest);
    if (!manifest || !*manifest) co_return;
    previous_ = *manifest;
    previous_seconds_ = previous.sequence / 1000;
    std::set<Digest> bundles;
    for (const TreeEntry& entry : previous_->entries) {
      if (entry.size > 0 && entry.size <= Bundler::small_bytes_max)
        bundles.insert(previous_->blobs[entry.blob].whole.digest);
      if (entry.size > Bundler::small_bytes_max && job_.deps.is_here(entry.digest))
        previous_large_.push_back(&entry);
    }
    for (const Digest& bundle : bundles) {
      job_.core.hold(bundle);
      co_await job_.deps.local.verify(bundle);
    }
    bundler_.offer(*previous_, [this](const Digest& bundle) { return job_.deps.is_here(bundle); });
  }

  /// The previous version's file of the same path and size, if it is here. A single file may have
  /// changed its name, as step-100.pt does.
  [[nodiscard]] const TreeEntry* same_file_before(const TreeEntry& entry) const {
    if (!previous_ || entry.size == 0) return nullptr;
    const TreeEntry* base =
        previous_->entries.size() == 1 ? previous_->entries.data() : previous_->find(entry.path);
    return base != nullptr && base->size == entry.size &&
                   job_.deps.is_here(previous_->blobs[base->blob].whole.digest)
               ? base
               : nullptr;
  }

  /// Sizes and digests. Each size also comes without a digest, as the entries of an outline do.
  [[nodiscard]] std::set<std::pair<std::uint64_t, Digest>> protected_files() const {
    std::set<std::pair<std::uint64_t, Digest>> files;
    for (const auto& [id, snapshot] : job_.deps.snapshots.all()) {
      for (const SnapshotEntry& file : snapshot->files) {
        if (file.size > Bundler::small_bytes_max &&
            job_.deps.core.inventory().holds().is_protected(file.digest))
          files.insert({{file.size, file.digest}, {file.size, Digest()}});
      }
    }
    return files;
  }

  /// True if a pinned or mounted version of any name may have the same bundles. With digests, it
  /// has the same files.
  [[nodiscard]] bool has_twin_tree() const {
    const std::string version = has_digests() ? manifest_.version().to_string() : "";
    const cache::Holds& holds = job_.deps.core.inventory().holds();
    return std::ranges::any_of(job_.deps.snapshots.all(),
                               [&, bytes = manifest_.bytes()](const auto& entry) {
                                 const Snapshot& other = *entry.second;
                                 return other.bytes == bytes && Publication::of(other) &&
                                        other.version.starts_with(version) &&
                                        holds.is_protected(other.files.front().digest);
                               });
  }

  [[nodiscard]] bool has_digests() const {
    return std::ranges::any_of(manifest_.entries,
                               [](const TreeEntry& entry) { return entry.digest != Digest(); });
  }

  /// A file that is here already is compared, and not written.
  [[nodiscard]] Estimate estimate() const {
    Estimate bytes;
    std::set<std::pair<std::uint64_t, Digest>> kept = protected_files();
    const bool has_bundles = has_twin_tree();
    for (const TreeEntry& entry : manifest_.entries) {
      const TreeEntry* base = same_file_before(entry);
      const bool has_digest = entry.digest != Digest();
      if (base == nullptr || (has_digest && entry.digest != base->digest) ||
          !job_.deps.core.inventory().holds().is_protected(
              previous_->blobs[base->blob].whole.digest)) {
        const bool is_twin = !kept.emplace(entry.size, entry.digest).second ||
                             (has_bundles && entry.size <= Bundler::small_bytes_max);
        if (!is_twin || !has_digest) (is_twin ? bytes.unproven_twins : bytes.certain) += entry.size;
      } else if (!has_digest && (entry.modified_seconds != base->modified_seconds ||
                                 entry.modified_seconds + 1 >= previous_seconds_)) {
        bytes.doubtful += entry.size;
      } else if (!has_digest) {
        bytes.presumed += entry.size;
      }
    }
    bytes.doubtful += bytes.unproven_twins;
    return bytes;
  }

  JobStep read_large(const FileFetch* file) {
    TreeEntry& entry = manifest_.entries[next_entry_++];
    auto block = std::make_shared<Bytes>();
    if (auto trouble =
            co_await read(std::min<std::uint64_t>(delta_block_bytes, entry.size), block.get()))
      co_return trouble;
    // The caller's digest only names a blob to compare with, which may be anybody's.
    const TreeEntry claimed = entry;
    const bool is_twin = job_.deps.core.inventory().size_here(claimed.digest) == claimed.size;
    const TreeEntry* base = &claimed;
    const auto candidates = likely_bases(previous_large_, entry);
    if (!is_twin) base = co_await find_base(&blobs_, candidates, &entry, *block);
    // The delta takes up to half of the file's size.
    if (base != nullptr && !is_twin &&
        !BaseRoom(job_.deps.core.inventory())
             .may_use_base({{Digest(), entry.size}, {Digest(), entry.size / 2}, base->digest}))
      base = nullptr;
    const auto held =
        base != nullptr ? job_.deps.core.inventory().keep(base->digest) : Inventory::Hold();
    cache::BlobHandle base_file;
    if (base != nullptr) base_file = co_await blobs_.open(base->digest);
    if (base_file && base_file->size() != base->size) base_file = nullptr;
    FileIntake intake(blobs_, entry.size, base_file, base == nullptr ? Digest() : base->digest,
                      !is_twin);
    for (std::uint64_t left = entry.size; left > 0;) {
      if (auto trouble = co_await intake.add(block)) co_return trouble;
      file->count(block->size());
      left -= std::exchange(block, std::make_shared<Bytes>())->size();
      if (auto trouble =
              co_await read(std::min<std::uint64_t>(delta_block_bytes, left), block.get()))
        co_return trouble;
    }
    mirror::TreeBlob blob;
    if (auto trouble = co_await intake.finish(&blob)) co_return trouble;
    job_.core.hold(blob.whole.digest);
    const TreeEntry* earlier = is_twin ? same_file_before(entry) : base;
    if (earlier != nullptr) keep_delta(previous_->blobs[earlier->blob], blob);
    bundler_.add_large(entry, blob);
    co_return std::nullopt;
  }

  /// An unchanged file keeps its delta, for the nodes that have missed the previous version.
  void keep_delta(const mirror::TreeBlob& earlier, mirror::TreeBlob& blob) {
    if (earlier.whole != blob.whole || earlier.delta.size == 0 ||
        !job_.deps.is_here(earlier.delta.digest) || !job_.deps.is_here(earlier.base))
      return;
    blobs_.adopt(earlier.delta);
    blob = earlier;
  }

  /// Reads a run of small files at once.
  JobStep read_small(const FileFetch* file) {
    std::vector<TreeEntry>& entries = manifest_.entries;
    const std::size_t first = next_entry_;
    std::uint64_t size = 0;
    while (next_entry_ < entries.size() && entries[next_entry_].size <= Bundler::small_bytes_max &&
           size < limits::MiB)
      size += entries[next_entry_++].size;
    Bytes bytes;
    if (auto trouble = co_await read(size, &bytes)) co_return trouble;
    const std::function<bool()> hash = [&] {
      for (std::size_t i = first, at = 0; i < next_entry_; at += entries[i++].size)
        entries[i].digest = sha256_of(ByteView(bytes).subspan(at, entries[i].size));
      return true;
    };
    const bool is_hashed = co_await blobs_.on_worker(hash);
    if (!is_hashed) co_return job_.blobs.stopped();
    for (std::size_t i = first, at = 0; i < next_entry_; at += entries[i++].size)
      bundler_.add_small(entries[i], ByteView(bytes).subspan(at, entries[i].size));
    file->count(size);
    co_return std::nullopt;
  }

  const JobContext& job_;
  PublicationRequest request_;
  Upload upload_;
  PublishedVersion next_;
  Publication& publication_ = next_.publication;
  PublicationNames names_{job_.deps};
  std::optional<std::uint32_t> prefix_owner_;
  content::ObjectTable::Lock lock_;
  bool is_locked_ = false;
  bool may_misjudge_room_ = false;
  PublicationBlobs blobs_{job_, request_.name.name};
  Draft draft_{job_.deps.lookups, request_.command.draft};
  boost::asio::steady_timer beat_timer_{job_.deps.executor};
  TreeManifest manifest_;
  std::size_t next_entry_ = 0;
  Bundler bundler_{manifest_};
  PublicationBlobs::Manifest previous_;
  std::vector<const TreeEntry*> previous_large_;
  std::uint64_t previous_seconds_ = 0;  ///< when it was published
  SnapshotPtr snapshot_;
};

}  // namespace

std::unique_ptr<JobSource> make_upload_source(const JobContext& job, PublicationRequest request,
                                              Upload upload) {
  return std::make_unique<UploadSource>(job, std::move(request), std::move(upload));
}

}  // namespace waggle::node
