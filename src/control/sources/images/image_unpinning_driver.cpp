// Finds the pin by the name it was made under, which needs no registry; else by its digest.
#include "control/engine/pins_driver.hpp"
#include "control/sources/images/image_jobs_driver.hpp"
#include "mirror/oci/image_walk_driver.hpp"
#include "mirror/oci/oci.hpp"

namespace waggle::node {

namespace {

namespace asio = boost::asio;

class ImageUnpinning final : public CacheJob,
                             public std::enable_shared_from_this<ImageUnpinning>,
                             private mirror::ImageWalk::Visitor {
 public:
  ImageUnpinning(JobDeps deps, mirror::Registries& registries, const mirror::ImageName& image,
                 std::shared_ptr<JobProgress> progress)
      : deps_(std::move(deps)),
        registries_(registries),
        walk_(deps_.executor, registries, image, warm_stall_time_max),
        progress_(std::move(progress)) {}

  void start() override {
    spawn(deps_.executor, unpin(), [job = shared_from_this()] {
      end_unpinning(job->deps_, job->released_, job->progress_);
    });
  }

 private:
  asio::awaitable<void> unpin() {
    const std::string name = walk_.image().to_string();
    if (remove([&](const cache::ImagePin& image) { return is_pinned_as(image, name); })) co_return;
    const auto resolved = co_await walk_.resolve();
    if (!resolved)
      co_return progress_->fail(
          "no pin has this name, and the registry did not resolve it",
          mirror::explain_error(resolved.error(), mirror::OciSubject::manifest,
                                registries_.credential_problem()));
    const mirror::ImageRoot root{resolved->digest, false};
    const bool found = remove([&](const cache::ImagePin& image) {
      const bool has_tag = !image.name.empty() && image.name.find('@') == std::string::npos;
      return image.root == root.digest && (walk_.image().is_by_digest() || !has_tag);
    });
    // Bare pins are left of an image whose root is not in the cache.
    if (found || !deps_.pins.table().has_bare_pins()) co_return;
    const std::string problem = co_await walk_.walk(root, this);
    if (!problem.empty()) progress_->fail({}, problem);
  }

  bool remove(const cache::PinTable::Filter& matches) {
    auto released = remove_pins(deps_.pins, matches);
    if (released) released_.merge(*released);
    return released.has_value();
  }

  void remove_bare_pin(const Digest& digest) {
    if (!deps_.pins.table().is_pinned(digest)) return;
    deps_.pins.change([&](cache::PinTable& table) { table.remove_bare(digest); });
    if (!deps_.pins.table().is_pinned(digest)) released_.insert(digest);
  }

  asio::awaitable<Result<std::string>> read_document(content::BlobRef blob,
                                                     std::uint64_t bytes_max) override {
    remove_bare_pin(blob.digest);
    blob.policy.delivery = content::Delivery::memory;
    const auto deadline = std::chrono::steady_clock::now() + warm_stall_time_max;
    const auto reader = deps_.store.open(blob, std::nullopt);
    const auto info = co_await reader->open(deadline);
    if (!info) co_return info.error();
    if (info->size > bytes_max) co_return mirror::MirrorError::too_large;
    co_return co_await content::read_text(reader.get(), 0, info->size, deadline);
  }
  asio::awaitable<bool> wait_stored(Digest /*digest*/) override { co_return true; }
  void add_blob(content::BlobRef blob, const mirror::ImageBlob& /*entry*/) override {
    remove_bare_pin(blob.digest);
  }
  void note_not_cached(const std::string& /*digest*/) override {}

  JobDeps deps_;
  mirror::Registries& registries_;
  mirror::ImageWalk walk_;
  std::shared_ptr<JobProgress> progress_;
  std::set<Digest> released_;
};

}  // namespace

std::shared_ptr<CacheJob> make_image_unpinning(const JobDeps& deps, mirror::Registries& registries,
                                               const mirror::ImageName& image,
                                               std::shared_ptr<JobProgress> progress) {
  return std::make_shared<ImageUnpinning>(deps, registries, image, std::move(progress));
}

}  // namespace waggle::node
