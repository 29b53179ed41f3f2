// File, environment, parse_config(), check_machine().
#include "node/settings/loader_driver.hpp"

#include "node/settings/machine_check_driver.hpp"
#include "node/system/log_driver.hpp"
#include "node/system/user_file_driver.hpp"

#include <map>

#include <unistd.h>

namespace waggle::node {
namespace {

std::map<std::string, std::string> process_environment() {
  std::map<std::string, std::string> variables;
  for (char** entry = environ; *entry != nullptr; ++entry) {
    const std::string text = *entry;
    const auto equals = text.find('=');
    if (equals != std::string::npos) variables[text.substr(0, equals)] = text.substr(equals + 1);
  }
  return variables;
}

}  // namespace

ConfigResult load_configuration(const std::string& path) {
  const auto bytes = read_user_file(path, config_file_bytes_max);
  if (!bytes) {
    ConfigResult failed;
    failed.errors.push_back({path, "--config", "cannot read it: " + bytes.error().reason});
    return failed;
  }
  ConfigResult result = parse_config(*bytes, path, process_environment());
  result.file = path;
  if (result.errors.empty()) check_machine(result);
  return result;
}

void log_warnings(const ConfigResult& config) {
  for (const ConfigNote& warning : config.all_warnings())
    logger(LogModule::config).warn("{}", warning.to_string());
}

}  // namespace waggle::node
