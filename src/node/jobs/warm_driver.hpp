// Brings images here before somebody asks for them: `waggle warm`. An ordinary reader of the node's
// own content, so everything it takes is shared, verified and counted as ever.
#pragma once

#include "base/digest.hpp"
#include "content/content_source.hpp"
#include "mirror/oci/image.hpp"
#include "node/jobs/pins_driver.hpp"
#include "ops/http_api.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>

#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace waggle::node {

/// At most jobs_max are remembered, the oldest that ended goes first; all run at once. All calls on
/// the executor's thread.
class WarmDriver {
 public:
  static constexpr std::size_t jobs_max = 64;
  enum class Storage : std::uint8_t { absent, committing, complete };
  using StorageOf = std::function<Storage(const Digest&)>;

  /// @param content, pins  outlive the object
  WarmDriver(boost::asio::any_io_executor executor, mirror::ContentSource& content,
             PinsDriver& pins, StorageOf storage_of);
  ~WarmDriver();

  /// A pin covers the image's manifests and blobs. It replaces an earlier pin of the same name
  /// once the whole image is here; a job that fails leaves the pins as they were.
  enum class Mode : std::uint8_t { fetch, fetch_and_pin, unpin };
  /// False when too many run.
  bool start(const std::string& text, const mirror::ImageName& image, Mode mode);
  /// Newest last.
  [[nodiscard]] std::vector<ops::WarmInfo> jobs() const;

 private:
  struct Job;
  struct State;
  std::shared_ptr<State> state_;
};

}  // namespace waggle::node
