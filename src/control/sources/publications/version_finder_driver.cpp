// A holder that has just failed still looks alive. The job then waits until the members have
// noticed, so that all nodes choose the same version.
#include "control/sources/publications/version_finder_driver.hpp"

#include "control/snapshots/local_versions.hpp"
#include "control/snapshots/snapshots_driver.hpp"
#include "node/core/core_loop_driver.hpp"
#include "node/names/name_doubts_driver.hpp"

namespace waggle::node {

JobOutcome VersionFinder::refusal(const Publication& publication) const {
  const ops::NodeCommand& command = request_.command;
  if (command.is_copy && command.caller.is_user && publication.owner != command.caller.uid)
    return publication.refusal();
  if (command.as_caller ? publication.is_public : publication.is_readable_by(command.caller))
    return std::nullopt;
  return Trouble(publication.refusal() + ", and " +
                     (request_.name.version.empty() ? "its newest" : "this") +
                     " version is not public",
                 FailureCause::denied);
}

std::string VersionFinder::not_found() const {
  job_.progress.note_not_found();
  const std::string& name = request_.name.name;
  for (std::size_t slash = name.rfind('/'); slash > mirror::PublicationName::scheme.size();
       slash = name.rfind('/', slash - 1)) {
    const auto versions = names_.history({name.substr(0, slash)}).versions();
    if (!versions.empty() && !refusal(versions.front().publication))
      return "no publication has this name; for one file, write " + name.substr(0, slash) +
             " --include " + name.substr(slash + 1);
  }
  return "no node has it; `waggle ls --names --all` lists the publications";
}

JobStep VersionFinder::read_manifest(Publication publication,
                                     PublicationBlobs::Manifest* manifest) {
  if (auto trouble = co_await blobs_.close_cache(publication.is_public)) co_return trouble;
  const content::Piece& blob = publication.manifest;
  for (int attempt = 0; last_read_.first != blob.digest; ++attempt) {
    if (attempt == JobCore::attempts_max) co_return no_holder_problem;
    co_await job_.blobs.announced(blob.digest);
    blobs_.adopt(blob);
    const auto read = co_await blobs_.read_manifest(blob);
    if (read) last_read_ = {blob.digest, *read};
  }
  *manifest = last_read_.second;
  co_return std::nullopt;
}

boost::asio::awaitable<content::Holding> VersionFinder::examine(Publication publication,
                                                                bool is_arriving, Digest* weakest) {
  using content::Holding;
  Distributor& distributor = job_.deps.core.distributor();
  *weakest = publication.manifest.digest;
  if (is_arriving) co_await job_.blobs.announced(*weakest);
  Holding holding = distributor.holding_of(*weakest);
  if (holding != Holding::whole) co_return holding;
  PublicationBlobs::Manifest manifest;
  const JobOutcome unread = co_await read_manifest(publication, &manifest);
  if (unread) co_return std::min(Holding::doubtful, distributor.holding_of(*weakest));
  if (!manifest) co_return holding;  // the job reports that
  for (const mirror::TreeBlob& blob : manifest->blobs) {
    if (is_arriving && holding == Holding::whole && !distributor.is_available(blob.whole.digest))
      co_await job_.blobs.announced(blob.whole.digest);
    const Holding its = distributor.holding_of(blob.whole.digest);
    if (its < holding) *weakest = blob.whole.digest;
    holding = std::min(holding, its);
  }
  if (holding == Holding::whole || job_.target == nullptr || job_.options.needs_cache())
    co_return holding;
  // The directory may be the last copy.
  TargetTree tree{std::make_shared<mirror::TreeManifest>(manifest->select(job_.options.filter)),
                  publication.sole_reader()};
  tree.guard.may_be_last_copy = true;
  const bool has_all = co_await job_.target->may_have_all(&tree);
  co_return has_all ? Holding::whole : holding;
}

boost::asio::awaitable<PublicationBlobs::Manifest> VersionFinder::manifest_if_held(
    Publication publication) {
  if (refusal(publication) || !job_.deps.store.is_available(publication.manifest.digest))
    co_return nullptr;
  blobs_.adopt(publication.manifest);
  const auto manifest = co_await blobs_.read_manifest(publication.manifest);
  co_return manifest ? *manifest : nullptr;
}

boost::asio::awaitable<mirror::TreeGuard> VersionFinder::guard_for(
    const mirror::TreeManifest* chosen) {
  if (newer_.empty() && !may_lack_newer_) co_return mirror::TreeGuard();
  std::vector<PublicationBlobs::Manifest> manifests;
  for (const PublishedVersion& one : newer_) {
    if (newer_.size() > skipped_versions_max) break;
    if (auto manifest = co_await manifest_if_held(one.publication)) manifests.push_back(manifest);
  }
  if (manifests.size() == newer_.size() && !may_lack_newer_)
    co_return mirror::TreeGuard::keeping(manifests, *chosen);
  manifests.clear();
  for (const PublishedVersion& one : older_) {
    if (manifests.size() == skipped_versions_max) break;
    if (auto manifest = co_await manifest_if_held(one.publication)) manifests.push_back(manifest);
  }
  co_return mirror::TreeGuard::keeping_all_but(manifests, *chosen);
}

JobStep VersionFinder::choose(PublishedVersion* chosen) {
  constexpr Duration settling_time_max = std::chrono::seconds(60);
  std::vector<PublishedVersion> versions =
      names_.history(request_.name).versions(request_.name.version);
  const std::string doubt = job_.deps.doubts.doubt();
  if (versions.empty()) co_return not_found() + (doubt.empty() ? "" : "; " + doubt);
  if (auto trouble = refusal(versions.front().publication)) co_return trouble;
  if (!doubt.empty())
    job_.progress.warn(doubt + ", so a newer version or a removal may be unknown here");
  *chosen = versions.front();
  may_lack_newer_ = !doubt.empty() && request_.name.version.empty() &&
                    chosen->publication.sequence < job_.deps.doubts.started_ms();
  older_.assign(std::next(versions.begin()), versions.end());
  // A second run follows damage, which must not pass as an older version.
  if (versions.size() == 1 || job_.core.is_second_run()) co_return std::nullopt;
  for (const TimePoint end = steady_now() + settling_time_max;;) {
    content::VersionChoice choice(versions.size());
    Digest doubted;
    while (const auto index = choice.next()) {
      const NodeId& publisher = versions[*index].publisher;
      const bool is_arriving =
          *index == 0 && (publisher.is_zero() || job_.deps.core.distributor().is_live(publisher));
      Digest weakest;
      const content::Holding holding =
          co_await examine(versions[*index].publication, is_arriving, &weakest);
      if (choice.is_settled()) doubted = weakest;
      choice.tell(holding);
    }
    const auto taken = versions.begin() + static_cast<std::ptrdiff_t>(choice.chosen());
    *chosen = *taken;
    newer_.assign(versions.begin(), taken);
    older_.assign(std::next(taken), versions.end());
    if (choice.is_settled()) break;
    Distributor& distributor = job_.deps.core.distributor();
    const auto has_news = [&, seen = distributor.holding_of(doubted)] {
      return distributor.holding_of(doubted) != seen;
    };
    // The suspicion may have ended while the older versions were examined.
    co_await job_.blobs.until(has_news, std::chrono::seconds(2));
    if (job_.core.has_failed() || steady_now() >= end) co_return no_holder_problem;
  }
  // The same files may have been published again, with other times.
  std::erase_if(newer_, std::bind_front(&PublishedVersion::is_same_version, chosen));
  if (refusal(chosen->publication)) co_return no_holder_problem;
  if (!newer_.empty())
    job_.progress.warn("no live node has the newest version, so this is " + chosen->version);
  co_return std::nullopt;
}

boost::asio::awaitable<void> VersionFinder::learn_skipped(std::optional<Publication> wanted) {
  const LocalVersions local(job_.deps.snapshots.all(), request_.name.name);
  const auto own = std::ranges::find_if(local.all(), [this](const auto& one) {
    return job_.deps.snapshots.state_of(*one.snapshot).is_complete;
  });
  if (own == local.all().end()) co_return;
  std::vector<PublishedVersion> skipped = names_.history({request_.name.name}).versions();
  std::erase_if(skipped, [&](const PublishedVersion& one) {
    const Publication& other = one.publication;
    return other.sequence <= own->publication.sequence ||
           (wanted &&
            (other.sequence >= wanted->sequence || (wanted->is_public && !other.is_public)));
  });
  if (skipped.size() > skipped_versions_max) co_return;
  for (const PublishedVersion& one : skipped) {
    const content::Piece& blob = one.publication.manifest;
    if (!job_.deps.store.is_available(blob.digest)) break;
    blobs_.adopt(blob);
    const auto manifest = co_await blobs_.read_manifest(blob);
    if (!manifest || !*manifest) break;
    for (const mirror::TreeBlob& other : (*manifest)->blobs) {
      if (other.delta.size > 0) skipped_.emplace(other.whole.digest, other);
    }
  }
}

std::vector<mirror::TreeBlob> VersionFinder::chain_to(const mirror::TreeBlob& blob) const {
  std::vector chain{blob};
  for (std::uint64_t bytes = blob.delta.size; !job_.deps.is_here(chain.front().base);) {
    const auto earlier = skipped_.find(chain.front().base);
    if (earlier == skipped_.end() || chain.size() > skipped_versions_max) return {blob};
    bytes += earlier->second.delta.size;
    if (bytes > blob.whole.size / 4 * 3 ||
        !job_.deps.store.is_available(earlier->second.delta.digest))
      return {blob};
    chain.insert(chain.begin(), earlier->second);
  }
  return chain;
}

}  // namespace waggle::node
