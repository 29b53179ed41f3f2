// `waggle get waggle://NAME`: borrows a volume that waggled has just verified, and copies its tree
// with the caller's rights.
#include "cli/commands/mount_verbs.hpp"
#include "cli/get/get_options.hpp"
#include "cli/http_client_driver.hpp"
#include "cli/publish/local_tree_driver.hpp"
#include "cli/terminal/interrupt_driver.hpp"
#include "cli/terminal/progress_driver.hpp"
#include "cli/terminal/terminal_driver.hpp"
#include "mirror/huggingface/snapshot_directory_driver.hpp"
#include "mirror/mount_point_driver.hpp"
#include "mirror/publications/publication_name.hpp"
#include "mirror/publications/tree_copy_driver.hpp"

#include <fmt/format.h>
#include <sodium.h>
#include <sys/stat.h>

#include <filesystem>

namespace waggle::cli {
namespace {

using mirror::ModelResult;
using mirror::TreeEntry;

ModelResult<void> copy_tree(const LocalTree& source, const std::string& directory,
                            const mirror::TreeCopy::Options& how) {
  std::error_code error;
  std::filesystem::create_directories(std::filesystem::path(directory).parent_path(), error);
  if (::mkdir(directory.c_str(), how.mode) != 0 && errno != EEXIST)
    return mirror::file_error("create", directory);
  const auto copy = mirror::TreeCopy::open(directory, "", how);
  if (!copy) return copy.error();
  if (const auto checked = copy->check(source.outline().entries); !checked) return checked.error();
  for (const TreeEntry& entry : source.outline().entries) {
    const auto file = entry.is_file() ? source.open(entry) : ModelResult<Descriptor>();
    if (!file) return file.error();
    if (auto added = copy->add(entry, file->get()); !added) return added;
  }
  return {};
}

/// @return the volume as waggled describes it
ModelResult<nlohmann::ordered_json> copy_volume(const Options& options, const std::string& id,
                                                const std::string& directory) {
  using Clock = std::chrono::steady_clock;
  Clock::time_point borrowed;
  const auto borrow = [&] {
    borrowed = Clock::now();
    return api_object(call_api(options.api, "POST", volume_target(id) + "&kind=copy"));
  };
  mirror::ModelError ended{
      "waggled was restarted, or the publication was removed; run the command again"};
  const auto volume = borrow();
  if (!volume) return ended;
  // That field is as old as the check.
  if (!volume->contains("site"))
    print_error(
        "warning: this waggled is older than 0.5.0, and does not verify the cached files; upgrade "
        "and restart it");
  const std::string path = volume->value("path", "");
  const auto tree = LocalTree::scan(path, {LinkRules::Mode::keep});
  if (!tree)
    return mirror::ModelError{tree.error().message +
                              "; this user must be able to enter waggled's node.data_dir"};
  Progress progress(options, "copying");
  progress.set_totals(tree->outline().bytes(), 0);
  struct stat status {};
  const bool is_public = ::stat(path.c_str(), &status) == 0 && (status.st_mode & S_IROTH) != 0;
  const auto goes_on = [&](std::uint64_t bytes) {
    progress.add_fetched(bytes);
    return !is_interrupted() &&
           (Clock::now() - borrowed < std::chrono::minutes(1) || borrow().has_value());
  };
  const auto copied =
      copy_tree(*tree, directory, {.mode = is_public ? 0777U : 0700U, .goes_on = goes_on});
  const auto afterwards = borrow();
  if (!afterwards) return ended;
  if (afterwards->value("damaged_files", 0) > 0)
    return mirror::ModelError{"a cached file was damaged during the copy, so " +
                              mirror::quote_name(directory) +
                              " may have wrong bytes; run the command again"};
  if (!copied) return copied.error();
  return {boost::system::in_place_value, *volume};
}

}  // namespace

int get_publication(const Options& options, const GetOptions& get) {
  const std::string name = shown_subject(get.what);
  const std::string last_part = std::filesystem::path(name.substr(0, name.find('@'))).filename();
  const std::string directory = mirror::mount_path_of(get.output.empty() ? last_part : get.output);
  const auto failed = [](const std::string& problem) {
    print_error(problem);
    return exit_failed;
  };
  if (const auto outside = mirror::check_outside_volumes(directory); !outside)
    return failed(outside.error().message);
  release_deleted_links(options);
  catch_interruption();
  // The number keeps this volume apart from those of other commands.
  const std::string place =
      fmt::format("{}/{}{:08x}", directory, mirror::copied_volume_prefix, randombytes_random());
  const auto job = run_job(options, "mount",
                           {.what = get.what,
                            .mount = place,
                            .include = get.filter.include,
                            .exclude = get.filter.exclude});
  if (!job) return exit_failed;
  if (job->value("state", "") != "done") return failed(name + ": " + job->value("problem", ""));
  const auto volume = copy_volume(options, job->value("volume", ""), directory);
  static_cast<void>(call_api(options.api, "DELETE", volume_target(job->value("volume", ""))));
  if (is_interrupted()) end_by_interruption();
  if (!volume) return failed(volume.error().message);
  nlohmann::ordered_json result = {{"path", directory}};
  for (const char* field : {"name", "version", "bytes", "files"}) result[field] = volume->at(field);
  if (job->contains("warning")) result["warning"] = job->at("warning");
  return show_reply(options, result, [&directory](const auto&) { fmt::print("{}\n", directory); });
}

}  // namespace waggle::cli
