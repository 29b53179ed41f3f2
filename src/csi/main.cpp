// waggle-csi: the CSI driver for pods' inline volumes.
#include "base/build_version.hpp"
#include "csi/services_driver.hpp"

#include <CLI/CLI.hpp>

#include <exception>
#include <iostream>
#include <string>

namespace {

int run(int argc, char** argv) {
  waggle::csi::ServiceOptions options{"", "", "/run/waggle/waggle.sock", ""};
  const auto socket_path = [](std::string text) {
    if (text.starts_with("unix://")) text.erase(0, std::string_view("unix://").size());
    if (text.find("://") != std::string::npos || text.empty())
      throw CLI::ValidationError("write unix://PATH");
    return text;
  };
  CLI::App app("waggle-csi: mounts models, artifacts and objects in pods", "waggle-csi");
  app.set_version_flag("--version", waggle::build_version());
  app.add_option("--endpoint", options.socket, "unix://PATH at which kubelet calls the driver")
      ->required()
      ->transform(socket_path);
  app.add_option("--api", options.api, "waggled's unix socket")
      ->transform(socket_path)
      ->capture_default_str();
  app.add_option("--node-id", options.node_id, "the node's name in Kubernetes")->required();
  app.add_option("--registration", options.registration,
                 "register with kubelet through this socket in its plugins_registry")
      ->transform(socket_path);
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? 0 : 2;
  }
  return waggle::csi::serve(options);
}

}  // namespace

int main(int argc, char** argv) {
  try {
    return run(argc, argv);
  } catch (const std::exception& error) {
    std::cerr << "waggle-csi: " << error.what() << '\n';
    return 1;
  }
}
