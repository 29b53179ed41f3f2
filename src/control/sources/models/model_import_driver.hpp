// `waggle warm --from`: takes a model's files from a plain directory or a Hugging Face cache.
#pragma once

#include "control/engine/job_blobs_driver.hpp"
#include "mirror/huggingface/model_listing.hpp"

#include <boost/asio/thread_pool.hpp>

#include <functional>
#include <string>
#include <vector>

namespace waggle::node {

/// Reads on a thread of its own, because the directory may be on a slow network file system.
class ModelImport {
 public:
  explicit ModelImport(std::string directory) : directory_(std::move(directory)) {}

  /// @return why the directory cannot be read, or empty
  [[nodiscard]] boost::asio::awaitable<std::string> check();
  /// The distinct files of the right size that may be this one.
  [[nodiscard]] boost::asio::awaitable<std::vector<std::string>> find(mirror::ModelReference model,
                                                                      std::string commit,
                                                                      mirror::TreeFile file);
  /// Hands the first `size` bytes to the sink, unverified.
  [[nodiscard]] JobStep read(std::string path, std::uint64_t size, JobBlobs::Sink sink);

 private:
  std::string directory_;
  boost::asio::thread_pool thread_{1};
};

}  // namespace waggle::node
