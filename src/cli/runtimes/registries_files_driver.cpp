// Clients read registries.conf, then the *.conf files of each drop-in directory by name.
#include "cli/runtimes/registries_files_driver.hpp"

#include "base/user_text.hpp"
#include "cli/runtimes/files_driver.hpp"

#include <algorithm>

namespace waggle::cli {
namespace {

namespace fs = std::filesystem;

std::vector<fs::path> drop_ins_in(const fs::path& directory) {
  std::vector<fs::path> found;
  std::error_code error;
  std::error_code ignored;
  for (fs::directory_iterator it(directory, error), end; !error && it != end; it.increment(error)) {
    if (it->path().string().ends_with(".conf") && !it->is_directory(ignored))
      found.push_back(it->path());
  }
  std::sort(found.begin(), found.end());
  return found;
}

}  // namespace

RegistriesFiles load_registries_files(const RegistriesOptions& options) {
  auto directories = options.drop_in_dirs;
  if (directories.empty()) directories.push_back(options.config + ".d");
  const fs::path ours = fs::path(directories.back()) / drop_in_name;
  RegistriesFiles files{.drop_in_path = ours.string()};
  std::error_code error;
  if (fs::exists(ours, error)) files.drop_in = decode_user_text(read_text(ours));

  const auto add = [&](RegistriesConf& conf, const fs::path& file) {
    if (file == ours || !fs::exists(file, error)) return;
    const auto content = read_text_file(file);
    const std::string problem =
        content.problem.empty() ? conf.add(file.string(), content.bytes) : content.problem;
    if (files.problem.empty() && !problem.empty()) files.problem = file.string() + ": " + problem;
  };
  add(files.earlier, options.config);
  for (const auto& directory : directories) {
    for (const auto& file : drop_ins_in(directory))
      add(directory == directories.back() && file > ours ? files.later : files.earlier, file);
  }

  const fs::path home = fs::path(options.config).parent_path();
  files.policy_json = read_text(home / "policy.json");
  for (const auto& certs : {home / "certs.d", home.parent_path() / "docker" / "certs.d"}) {
    for (const auto& directory : directories_in(certs))
      files.certificate_hosts.push_back(directory.filename().string());
  }
  return files;
}

}  // namespace waggle::cli
