// The daemon's command line.
#include "base/build_version.hpp"
#include "daemon/process_driver.hpp"
#include "node/system/error.hpp"

#include <CLI/CLI.hpp>

#include <cstdio>
#include <exception>

namespace {

using namespace waggle::node;

int run_command_line(int argc, char** argv) {
  CLI::App app("The waggle daemon: shares downloads so that a cluster fetches each byte once",
               "waggled");
  std::string path = "/etc/waggle/waggle.yaml";
  bool check = false;
  app.set_version_flag("--version", waggle::build_version());
  app.add_option("--config", path, "configuration file (YAML)")->capture_default_str();
  app.add_flag("--check", check,
               "validate the configuration and exit with 0 if it is valid, 2 if not");
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? 0 : 2;
  }
  return run_daemon(path, check);
}

}  // namespace

int main(int argc, char** argv) {
  // fprintf, because fmt::print throws if standard error is closed.
  try {
    return run_command_line(argc, argv);
  } catch (const StartError& error) {
    std::fprintf(stderr, "waggled: %s\n", error.what());
    return error.exit_code();
  } catch (const std::exception& error) {
    std::fprintf(stderr, "waggled: %s\n", error.what());
    return 1;
  } catch (...) {
    std::fprintf(stderr, "waggled: unknown internal error\n");
    return 1;
  }
}
