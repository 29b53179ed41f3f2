// `waggle warm`: prefetches images into the cache. It reads them from the BlobStore like any
// client, so everything is shared, verified and counted as usual.
#pragma once

#include "base/digest.hpp"
#include "content/blob_store.hpp"
#include "mirror/oci/image.hpp"
#include "mirror/oci/registries.hpp"
#include "node/jobs/pins_driver.hpp"
#include "ops/http_api.hpp"

#include <boost/asio/any_io_executor.hpp>

#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace waggle::node {

/// All jobs run at once. At most jobs_max are remembered; the oldest finished one is dropped first.
/// All calls on the executor's thread.
class WarmDriver {
 public:
  static constexpr std::size_t jobs_max = 64;
  enum class Storage : std::uint8_t { absent, committing, complete };
  using StorageOf = std::function<Storage(const Digest&)>;

  /// @param store, registries, pins  must outlive the object
  WarmDriver(boost::asio::any_io_executor executor, content::BlobStore& store,
             mirror::Registries& registries, PinsDriver& pins, StorageOf storage_of);
  ~WarmDriver();

  /// A pin covers the image's manifests and blobs. It replaces an earlier pin of the same name
  /// once the whole image is here; a job that fails leaves the pins as they were.
  enum class Mode : std::uint8_t { fetch, fetch_and_pin, unpin };
  /// False when too many run.
  bool start(const std::string& text, const mirror::ImageName& image, Mode mode);
  /// Newest last.
  [[nodiscard]] std::vector<ops::WarmInfo> jobs() const;

 private:
  class Job;
  struct Deps {
    boost::asio::any_io_executor executor;
    content::BlobStore& store;
    mirror::Registries& registries;
    PinsDriver& pins;
    StorageOf storage_of;
  };

  Deps deps_;
  std::deque<std::shared_ptr<Job>> jobs_;
};

}  // namespace waggle::node
