// An ImageWalk lists the image's blobs, which are the job's files.
#include "base/crypto/sha256.hpp"
#include "content/origin_driver.hpp"
#include "control/snapshots/snapshots_driver.hpp"
#include "control/sources/images/image_jobs_driver.hpp"
#include "mirror/oci/image_walk_driver.hpp"
#include "mirror/oci/oci.hpp"
#include "mirror/oci/tag_resolver_driver.hpp"
#include "node/access/provenance_store_driver.hpp"
#include "trees/file_names.hpp"

namespace waggle::node {

namespace {

namespace asio = boost::asio;
using mirror::MirrorError;

/// Other digests are verified as they pass and never stored.
bool is_cacheable(const Digest& digest) { return digest.algorithm() == DigestAlgorithm::sha256; }

JobStep hash_part(Sha256* hash, content::BodyPart part) {
  hash->update(part.memory);
  co_return std::nullopt;
}

class ImageSource final : public JobSource, private mirror::ImageWalk::Visitor {
 public:
  ImageSource(const JobContext& job, mirror::Registries& registries, const mirror::ImageName& image)
      : job_(job),
        registries_(registries),
        walk_(job.deps.executor, registries, image, warm_stall_time_max) {
    if (job.options.caller) walk_.act_for(*job.options.caller);
  }

  JobStep resolve(JobVersion* version) override {
    const WarmOptions& options = job_.options;
    Result<mirror::ImageRoot> root = MirrorError::unavailable;
    const std::function<JobStep()> attempt = [&] { return find_root(&root); };
    static_cast<void>(co_await job_.blobs.persist(attempt));
    if (!root) co_return Trouble(root_problem(root.error()), cause_of(root.error()));
    const std::string digest = root->digest.to_string();
    if (root->is_last_known) {
      job_.warn_last_known(digest, "the registry");
      for (const content::HeldVersion& held :
           job_.deps.lookups.versions(mirror::cluster_name_of(walk_.image().to_string()))) {
        if (held.root.digest == root->digest) known_ms_ = held.time_ms;
      }
    }
    const std::string problem = co_await walk_.walk(*root, this);
    if (!problem.empty()) co_return problem;
    if (options.mount && layers_.empty()) co_return "none of its layers is a file that matches";
    if (options.mount && std::ranges::count(layers_, "", &SnapshotEntry::path) > 0)
      co_return "its layers are archives; only an artifact of plain files can be mounted";
    const std::string filter = options.filter_text();
    version->outline = {{filter.empty() ? root->digest : sha256_of(as_bytes(digest + filter)),
                         walk_.image().to_string()},
                        digest};
    for (auto& [blob, wanted] : std::exchange(listed_, {})) {
      job_.core.add(wanted.is_optional || !is_cacheable(blob) ? 0 : wanted.size, blob);
      files_.push_back(std::move(wanted));
    }
    co_return std::nullopt;
  }

  [[nodiscard]] std::size_t files_at_once() const override { return 32; }

  JobStep fetch(FileFetch* file) override {
    const Wanted& wanted = files_[file->index()];
    const Digest digest = wanted.blob.digest;
    // A manifest can list any digest, so the caller's registry must answer for each blob, even for
    // one that the cluster holds.
    JobOutcome outcome;
    if (job_.options.caller) {
      const auto head = co_await wanted.blob.origin->head();
      outcome = caller_refusal(mirror::error_of(head));
    }
    if (!outcome) outcome = co_await read(file, &wanted);
    if (outcome ? outcome->error && wanted.is_optional : !is_cacheable(digest)) {
      note_not_cached(digest.to_string());
      job_.core.resize(file->index(), 0);
      co_return std::nullopt;
    }
    if (!outcome && job_.options.caller) outcome = co_await prove_origin(&wanted.blob);
    if (!outcome) stored_[digest] = size_of(digest);
    co_return about(digest.to_string(), outcome);
  }

  JobStep describe(JobVersion* version) override {
    Snapshot snapshot = version->outline;
    for (const auto& [digest, size] : stored_) {
      snapshot.parts.push_back({"", size, digest});
      snapshot.bytes += size;
    }
    if (job_.options.mount) snapshot.files = std::move(layers_);
    for (SnapshotEntry& layer : snapshot.files) {
      if (!stored_.contains(layer.digest) && layer.digest != sha256_of({}))
        co_return about(mirror::quote_name(layer.path),
                        "the cache cannot hold this layer, so it cannot be mounted");
      layer.size = stored_[layer.digest];
    }
    version->replaced = [own = snapshot.pin](const cache::ImagePin& image) {
      return image.root == own.root ? image.name.empty() : is_pinned_as(image, own.name);
    };
    version->snapshot = job_.seal(std::move(snapshot), known_ms_);
    co_return std::nullopt;
  }

 private:
  struct Wanted {
    content::BlobRef blob;
    bool is_optional = true;
    std::uint64_t size = 0;
  };

  JobStep find_root(Result<mirror::ImageRoot>* root) {
    const bool asks = !job_.options.is_offline || walk_.image().is_by_digest();
    const std::string& version = job_.options.order.version;
    auto resolving = version.empty() ? walk_.resolve() : walk_.resolve_to(version);
    if (asks) *root = co_await std::move(resolving);
    if (!*root) *root = stored_root(root->error());
    if (*root || !asks) co_return std::nullopt;
    co_return Trouble(walk_.image().registry + ": " + root->error().message(),
                      retry_after_origin(root->error()));
  }

  asio::awaitable<Result<std::string>> read_document(content::BlobRef blob,
                                                     std::uint64_t bytes_max) override {
    auto text = co_await job_.blobs.read_text(blob, bytes_max);
    job_.progress.add_size(text ? text->size() : 0);
    job_.progress.add_present(text ? text->size() : 0);
    co_return text;
  }

  asio::awaitable<bool> wait_stored(Digest digest) override {
    const bool is_stored = co_await job_.blobs.stored(digest);
    if (is_stored) stored_[digest] = size_of(digest);
    co_return is_stored;
  }

  void add_blob(content::BlobRef blob, const mirror::ImageBlob& entry) override {
    if (entry.is_layer && !job_.options.filter.accepts(entry.path)) return;
    if (entry.is_layer) layers_.push_back({entry.path, entry.size, blob.digest});
    if (blob.digest == sha256_of({})) return;  // served without a file
    Wanted& wanted = listed_[blob.digest];
    wanted = {std::move(blob), wanted.is_optional && entry.is_optional,
              std::min(entry.size, limits::blob_bytes_max)};
  }

  void note_not_cached(const std::string& digest) override {
    job_.progress.note_not_cached(digest);
  }

  [[nodiscard]] std::uint64_t size_of(const Digest& digest) const {
    return job_.deps.store.known(digest).value_or(content::BlobInfo()).size;
  }

  /// While the registry is down, an operator can still mount what this node has.
  [[nodiscard]] Result<mirror::ImageRoot> stored_root(boost::system::error_code error) const {
    const WarmOptions& options = job_.options;
    if (!options.mount || options.caller || error == MirrorError::not_found ||
        mirror::is_unauthorized(error))
      return error;
    const std::string image = walk_.image().to_string();
    const auto pin =
        options.is_offline ? job_.deps.last_pin_of(mirror::cluster_name_of(image)) : std::nullopt;
    const auto stored = pin ? pin->digest : job_.deps.snapshots.newest_root(image);
    if (!stored) return error;
    return mirror::ImageRoot{*stored, false, true};
  }

  [[nodiscard]] std::string root_problem(boost::system::error_code error) const {
    if (error == MirrorError::not_found) job_.progress.note_not_found();
    if (job_.options.is_offline) return std::string(unpinned_problem);
    if (job_.options.caller && mirror::is_unauthorized(error))
      return "the registry does not give it to this caller; it needs a .dockerconfigjson with "
             "access";
    return mirror::explain_error(error, mirror::OciSubject::manifest,
                                 registries_.credential_problem());
  }

  [[nodiscard]] static JobOutcome caller_refusal(boost::system::error_code error) {
    if (!error) return std::nullopt;
    Trouble trouble("the registry does not give it to this caller: " + error.message(),
                    cause_of(error));
    if (error != MirrorError::rejected) trouble.retry = retry_after_origin(error);
    trouble.error = error;
    return trouble;
  }

  JobStep read(FileFetch* file, const Wanted* wanted) {
    const Digest digest = wanted->blob.digest;
    JobOutcome outcome;
    if (!is_cacheable(digest) || (wanted->is_optional && !job_.deps.store.known(digest))) {
      content::BlobRef probe = wanted->blob;
      probe.policy.kind = content::ReadKind::size;
      const auto opened = co_await job_.blobs.open(probe);
      if (!opened) outcome = Trouble(opened.error());
    }
    if (is_cacheable(digest) && (!outcome || outcome->error != MirrorError::not_found))
      outcome = co_await file->read(wanted->blob);
    if (!outcome || !outcome->error) co_return outcome;
    outcome->problem = mirror::explain_error(outcome->error, mirror::OciSubject::blob,
                                             registries_.credential_problem());
    if (outcome->error == MirrorError::not_found || mirror::is_unauthorized(outcome->error))
      outcome->retry = Trouble::Retry::once;
    co_return outcome;
  }

  /// Fails unless the blob's origin has delivered these very bytes, earlier or else now. A server
  /// can claim any digest, so only that shows that it has the blob.
  JobStep prove_origin(const content::BlobRef* blob) {
    const content::Supply supply = blob->origin->supply();
    if (job_.deps.provenance.of(blob->digest).has(supply.place)) co_return std::nullopt;
    Sha256 hash;
    const JobBlobs::Sink sink = std::bind_front(hash_part, &hash);
    const JobOutcome outcome = co_await job_.blobs.read_origin(blob->origin, blob->policy.protocol,
                                                               size_of(blob->digest), sink);
    if (outcome && outcome->error) co_return caller_refusal(outcome->error);
    if (hash.finish() != blob->digest) co_return caller_refusal(MirrorError::rejected);
    job_.deps.store.note_supplier(blob->digest, supply);
    co_return std::nullopt;
  }

  const JobContext& job_;
  mirror::Registries& registries_;
  mirror::ImageWalk walk_;
  std::vector<SnapshotEntry> layers_;  ///< the selected ones; the path is empty for an archive
  std::map<Digest, Wanted> listed_;    ///< during the walk
  std::vector<Wanted> files_;
  std::optional<std::uint64_t> known_ms_;
  std::map<Digest, std::uint64_t> stored_;  ///< with their sizes
};

}  // namespace

std::unique_ptr<JobSource> make_image_source(const JobContext& job, mirror::Registries& registries,
                                             const mirror::ImageName& image) {
  return std::make_unique<ImageSource>(job, registries, image);
}

}  // namespace waggle::node
