// The build without gRPC: containerd is not asked.
#include "node/names/image_names_driver.hpp"

namespace waggle::node {

struct ImageNamesDriver::State {};

bool ImageNamesDriver::is_built_in() { return false; }

ImageNamesDriver::ImageNamesDriver(boost::asio::any_io_executor, const std::string&,
                                   const std::string&, Callbacks) {}
ImageNamesDriver::~ImageNamesDriver() = default;

}  // namespace waggle::node
