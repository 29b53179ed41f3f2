// A job's files are the manifest's blobs. Each is rebuilt from its delta, or else read from its
// holders.
#include "base/user_text.hpp"
#include "control/engine/pins_driver.hpp"
#include "control/snapshots/local_versions.hpp"
#include "control/snapshots/snapshots_driver.hpp"
#include "control/sources/publications/base_room.hpp"
#include "control/sources/publications/delta_files_driver.hpp"
#include "control/sources/publications/draft.hpp"
#include "control/sources/publications/publication_job_driver.hpp"
#include "control/sources/publications/version_finder_driver.hpp"
#include "naming/content_name.hpp"
#include "node/blobs/local_blobs_driver.hpp"
#include "node/core/core_loop_driver.hpp"
#include "node/names/name_table_driver.hpp"

namespace waggle::node {

namespace {

JobStep skip_part(content::BodyPart /*part*/) { co_return std::nullopt; }

class PublicationSource final : public JobSource {
 public:
  PublicationSource(const JobContext& job, PublicationRequest request)
      : job_(job), request_(std::move(request)) {}

  JobStep resolve(JobVersion* version) override {
    const bool is_draft = !request_.command.draft.empty();
    JobOutcome outcome = co_await blobs_.wait_until_ready();
    if (!outcome && is_draft) outcome = co_await follow_draft();
    if (!outcome && !is_draft) outcome = co_await finder_.choose(&chosen_);
    if (!outcome) outcome = co_await read_manifest(version);
    if (outcome) co_return outcome;
    const auto is_of_other_owner = [this](const LocalVersions::Version& one) {
      return one.publication.owner != publication_.owner;
    };
    if (std::ranges::any_of(versions().all(), is_of_other_owner))
      job_.progress.warn("its owner has changed; " + publication_.refusal());
    if (!is_draft) co_await finder_.learn_skipped(publication_);
    if (request_.command.is_copy) find_replaced(version);
    if (job_.options.has_target()) {
      placed_ = manifest_->files_by_blob();
      version->tree = {manifest_, publication_.sole_reader()};
      version->tree.guard = co_await finder_.guard_for(manifest_.get());
      version->tree.guard.may_be_last_copy =
          std::ranges::any_of(manifest_->blobs, [this](const mirror::TreeBlob& blob) {
            return !job_.deps.store.is_available(blob.whole.digest);
          });
    }
    std::vector<Digest> cached;
    for (const mirror::TreeBlob& blob : manifest_->blobs) {
      blobs_.adopt(blob.whole);
      if (!drafted_.contains(blob.whole.digest)) cached.push_back(blob.whole.digest);
    }
    // A node that is drained relies on this pin, which may be an old one.
    const bool is_pinned_again = job_.options.pin && !request_.name.version.empty() &&
                                 job_.deps.snapshots.find(version->outline.id());
    co_await job_.blobs.check_cached(cached, is_pinned_again);
    is_resolved_ = !is_draft;
    for (const mirror::TreeBlob& blob : manifest_->blobs) {
      if (!drafted_.contains(blob.whole.digest)) add(blob);
    }
    co_return std::nullopt;
  }

  JobStep fetch(FileFetch* file) override {
    mirror::TreeBlob blob = files_[file->index()];
    const bool was_here = job_.deps.is_here(blob.whole.digest);
    file->hold(blob.whole.digest);
    if (!placed_.empty()) {
      if (auto trouble = co_await file->begin(placed_[file->index()])) co_return trouble;
    }
    const bool cannot_be_cached =
        !job_.options.needs_cache() && !job_.deps.store.is_available(blob.whole.digest);
    if (file->is_needless() || ((was_here || cannot_be_cached) && !file->is_copied()))
      co_return std::nullopt;
    const std::vector<mirror::TreeBlob> chain = finder_.chain_to(blob);
    blob.base = chain.front().base;
    const auto has_room = [&] { return was_here || room_.may_begin(blob); };
    co_await job_.blobs.until(has_room);
    const bool rebuilds = !was_here && file->is_first_attempt() && room_.may_use_base(blob);
    BaseRoom::Use room = room_.begin(blob, rebuilds);
    if (rebuilds) co_await rebuild(file, chain);
    if (file->is_first_attempt()) co_await job_.blobs.announced(blob.whole.digest);
    const content::BlobRef held = blobs_.adopt(blob.whole);
    JobOutcome outcome;
    if (file->is_copied() || !job_.deps.is_here(held.digest)) outcome = co_await file->read(held);
    room = {};
    job_.deps.core.waits().notify();
    if (!outcome || !outcome->error) co_return outcome;
    has_damage_ = has_damage_ || was_here || job_.core.is_lost(held.digest);
    outcome->problem =
        std::string(has_damage_ ? "a cached file was damaged; " : "") + no_holder_problem;
    co_return outcome;
  }

  [[nodiscard]] std::string withdrawal() const override {
    if (!is_resolved_) return {};
    const PublicationHistory history = names_.history(request_.name);
    if (history.is_gone(chosen_)) return "it has been removed meanwhile";
    Publication now = publication_;
    now.is_public = now.is_public && history.is_public(chosen_);
    const JobOutcome refusal = finder_.refusal(now);
    return refusal ? refusal->problem : "";
  }

  JobStep describe(JobVersion* version) override {
    const WarmOptions& options = job_.options;
    Snapshot snapshot = version->outline;
    if (auto trouble =
            co_await job_.blobs.kept(publication_.manifest.digest, publication_.manifest.size))
      co_return trouble;
    if (!selection_.empty()) {
      // Drops a damaged copy, which store() would keep if a mount holds it.
      co_await job_.deps.local.verify(snapshot.files.front().digest);
      content::Piece stored;
      JobOutcome outcome = co_await blobs_.store(as_bytes(selection_), &stored);
      if (outcome && options.needs_cache()) co_return outcome;
    }
    for (const mirror::TreeBlob& blob : manifest_->blobs) {
      if (blob.delta.size > 0 && job_.deps.is_here(blob.delta.digest))
        snapshot.parts.push_back({"", blob.delta.size, blob.delta.digest});
    }
    SnapshotPtr& made = version->snapshot = job_.deps.snapshots.find(snapshot.id());
    names_.set_terms(snapshot, pinner(), chosen_.pins_end_ms);
    if (!made || made->files != snapshot.files || made->names != snapshot.names ||
        made->pins_end_ms != snapshot.pins_end_ms || made->follows_keep != snapshot.follows_keep)
      made = job_.seal(std::move(snapshot));
    if (pinner() == Pinner::nobody || pinner() == Pinner::publish) co_return std::nullopt;
    if (const std::uint64_t now_ms = job_.deps.names.agreed_ms(); made->pins_end_ms > now_ms)
      job_.progress.warn("the pin ends in " +
                         format_seconds(static_cast<double>(made->pins_end_ms - now_ms) / 1000) +
                         ", by the publisher's --ttl");
    version->is_pin_fixed = pinner() == Pinner::version;
    if (selection_.empty()) find_replaced(version);
    co_return std::nullopt;
  }

  boost::asio::awaitable<void> finished() override {
    if (request_.command.is_copy)
      job_.deps.names.change(names_.history(request_.name).note_copy(publication_));
    static_cast<void>(names_.reconcile(request_.name.name));
    co_return;
  }

 private:
  [[nodiscard]] Pinner pinner() const {
    if (!job_.options.pin || !job_.options.order.owner.empty()) return Pinner::nobody;
    if (request_.command.is_copy) return Pinner::publish;
    return request_.name.version.empty() ? Pinner::name : Pinner::version;
  }

  void find_replaced(JobVersion* version) const {
    const cache::PinTable& pins = job_.deps.pins.table();
    const LocalVersions local = versions();
    version->replaced =
        pins_replaced_by(chosen_, pinner(), names_.history({request_.name.name}), local, pins);
    if (version->replaced) version->spare = local.spare(version->replaced, pins);
  }

  [[nodiscard]] LocalVersions versions() const { return names_.local(request_.name.name); }

  void add(const mirror::TreeBlob& blob) {
    files_.push_back(blob);
    job_.core.add(blob.whole.size, blob.whole.digest);
  }

  JobStep follow_draft() {
    if (auto trouble = co_await blobs_.close_cache(false)) co_return trouble;
    co_await finder_.learn_skipped(std::nullopt);
    const gossip::Gossip& gossip = job_.deps.core.distributor().gossip();
    Draft draft(job_.deps.lookups, request_.command.draft);
    for (TimePoint heard = steady_now();;) {
      if (const auto result = draft.result()) {
        publication_ = Publication::decode(*result).value_or(Publication());
        co_return trouble_if(publication_.manifest.size > 0 ? "" : "the publication has failed");
      }
      take_drafted(draft);
      if (draft.take_beat()) heard = steady_now();
      const auto has_news = [&gossip, seen = gossip.name_write_count()] {
        return gossip.name_write_count() != seen;
      };
      const bool is_heard =
          co_await job_.blobs.until(has_news, heard + Draft::silence_max - steady_now());
      if (!is_heard) co_return "the publishing node has been silent for 30 s";
    }
  }

  /// If the version may not fit, its blobs wait for the manifest and the job's admission.
  void take_drafted(Draft& draft) {
    const Inventory& inventory = job_.deps.core.inventory();
    if (drafted_.empty() &&
        (draft.size() > inventory.room_bytes() ||
         !inventory.can_make_room(draft.size() > 0 ? 2 * draft.size() : UINT64_MAX)))
      return;
    while (const auto blob = draft.take_blob()) {
      job_.core.hold(blob->whole.digest);
      if (job_.deps.is_here(blob->whole.digest) || !drafted_.insert(blob->whole.digest).second)
        continue;
      add(*blob);
      job_.fetch_early();
    }
  }

  JobStep read_manifest(JobVersion* version) {
    if (auto trouble = co_await finder_.read_manifest(publication_, &manifest_)) co_return trouble;
    Digest digest;
    content::Piece shown = publication_.manifest;
    const std::function<bool()> select = [&] {
      if (!manifest_) return false;
      digest = manifest_->version();
      if (job_.options.selection().empty()) return true;
      manifest_ = std::make_shared<mirror::TreeManifest>(manifest_->select(job_.options.filter));
      selection_ = manifest_->encode();
      shown = {sha256_of(as_bytes(selection_)), selection_.size()};
      return true;
    };
    const bool is_decoded = co_await blobs_.on_worker(select);
    if (!is_decoded) co_return "its manifest is damaged, or of a newer waggled";
    if (!digest.to_string().starts_with(request_.name.version))
      co_return "no node has this version";
    // The index does not tell which version the name's newest publication is.
    chosen_.version = digest.to_string();
    if (publication_.is_public && !names_.history(request_.name).is_public(chosen_)) {
      publication_.is_public = false;
      if (auto trouble = finder_.refusal(publication_)) co_return trouble;
    }
    if (!selection_.empty() && manifest_->entries.empty())
      co_return "no file matches; a pattern must match the whole path, as '*.json' does";
    version->outline = publication_.snapshot(request_.name.name, digest, *manifest_, shown);
    co_return std::nullopt;
  }

  /// After a failure the blob is read whole.
  boost::asio::awaitable<void> rebuild(const FileFetch* file, std::vector<mirror::TreeBlob> chain) {
    const auto base = job_.deps.core.inventory().keep(chain.front().base);
    for (const mirror::TreeBlob& blob : chain) {
      file->hold(blob.delta.digest);
      co_await job_.blobs.announced(blob.delta.digest);
      const content::BlobRef delta = blobs_.adopt(blob.delta);
      auto opened = co_await job_.blobs.open(delta);
      if (!opened) co_return;
      const JobBlobs::Sink sink = skip_part;
      if (const auto trouble =
              co_await job_.blobs.drain(std::move(opened->reader), 0, opened->info.size, sink))
        co_return;
      co_await job_.blobs.stored(delta.digest);
    }
    const bool is_rebuilt = co_await rebuild_from_deltas(&blobs_, chain);
    if (is_rebuilt) file->count(chain.back().whole.size);
  }

  const JobContext& job_;
  PublicationRequest request_;
  PublicationBlobs blobs_{job_, request_.name.name};
  PublicationNames names_{job_.deps};
  BaseRoom room_{job_.deps.core.inventory()};
  VersionFinder finder_{job_, request_, blobs_};
  PublishedVersion chosen_;
  Publication& publication_ = chosen_.publication;
  PublicationBlobs::Manifest manifest_;
  std::string selection_;  ///< the manifest as a blob, if it is not the version's own
  std::vector<mirror::TreeBlob> files_;
  std::vector<std::vector<mirror::PlacedFile>> placed_;  ///< of each, if the job has a target
  std::set<Digest> drafted_;  ///< the files that were added before the manifest was known
  bool is_resolved_ = false;  ///< by its record
  bool has_damage_ = job_.core.is_second_run();
};

}  // namespace

std::unique_ptr<JobSource> make_publication_source(const JobContext& job,
                                                   PublicationRequest request) {
  return std::make_unique<PublicationSource>(job, std::move(request));
}

}  // namespace waggle::node
