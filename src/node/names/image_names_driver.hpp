// Which images containerd has under which names, where this build can ask it (Meson option
// containerd_images: gRPC is a large library for one question).
#pragma once

#include "mirror/oci/named_image.hpp"

#include <boost/asio/any_io_executor.hpp>

#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace waggle::node {

using mirror::NamedImage;

/// Asks at once and every 30 s until it is destroyed, on a thread of its own.
class ImageNamesDriver {
 public:
  struct Callbacks {
    /// All images, each time that they were asked for. On the strand.
    std::function<void(const std::vector<NamedImage>&)> images;
    /// Why there is no answer, once per change; empty: there is one again. On the strand.
    std::function<void(const std::string& problem)> state;
  };

  ImageNamesDriver() = default;
  virtual ~ImageNamesDriver() = default;
  ImageNamesDriver(const ImageNamesDriver&) = delete;
  ImageNamesDriver& operator=(const ImageNamesDriver&) = delete;
};

/// Returns null in builds without gRPC.
/// @param socket  of containerd: "/run/containerd/containerd.sock"
/// @param containerd_namespace  Kubernetes keeps its images in "k8s.io"
[[nodiscard]] std::unique_ptr<ImageNamesDriver> make_image_names_driver(
    boost::asio::any_io_executor strand, const std::string& socket,
    const std::string& containerd_namespace, ImageNamesDriver::Callbacks callbacks);

}  // namespace waggle::node
