// The build without gRPC: containerd is not asked.
#include "node/names/image_names_driver.hpp"

namespace waggle::node {

std::unique_ptr<ImageNamesDriver> make_image_names_driver(boost::asio::any_io_executor,
                                                          const std::string&, const std::string&,
                                                          ImageNamesDriver::Callbacks) {
  return nullptr;
}

}  // namespace waggle::node
