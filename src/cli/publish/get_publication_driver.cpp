// `waggle get waggle://NAME`: borrows a volume, and copies its tree with the caller's rights.
#include "cli/commands/mount_verbs.hpp"
#include "cli/get/get_options.hpp"
#include "cli/http_client_driver.hpp"
#include "cli/publish/local_tree_driver.hpp"
#include "cli/terminal/interrupt_driver.hpp"
#include "cli/terminal/progress_driver.hpp"
#include "mirror/mount_point_driver.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sodium.h>
#include <sys/sendfile.h>
#include <sys/stat.h>

#include <filesystem>

namespace waggle::cli {
namespace {

using mirror::ModelResult;
using mirror::TreeEntry;

/// Each entry is renamed into place, and no link in the target is followed.
class TreeCopy {
 public:
  /// @param goes_on  is told the bytes that were copied
  TreeCopy(const LocalTree& source, std::string root, mode_t mode,
           std::function<bool(std::uint64_t)> goes_on)
      : source_(source), root_(std::move(root)), mode_(mode), goes_on_(std::move(goes_on)) {}

  ModelResult<void> run() {
    std::error_code error;
    std::filesystem::create_directories(std::filesystem::path(root_).parent_path(), error);
    if (::mkdir(root_.c_str(), mode_) != 0 && errno != EEXIST) return path_error("create", root_);
    for (const TreeEntry& entry : source_.outline().entries) {
      const std::filesystem::path path = entry.path;
      Descriptor parent(::open(root_.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
      for (const auto& part : path.parent_path())
        parent = Descriptor(
            ::openat(parent.get(), part.c_str(), O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
      if (parent.is_open() && place(entry, parent.get(), path.filename())) continue;
      const bool is_directory = errno == EISDIR;
      mirror::ModelError problem = path_error("write", root_ + "/" + entry.path);
      if (is_directory)
        problem.message += "; this version has a file there, so remove the directory";
      ::unlinkat(parent.get(), staged_.c_str(), 0);
      return problem;
    }
    return {};
  }

 private:
  /// @return false, with errno set
  bool place(const TreeEntry& entry, int parent, const std::string& name) {
    if (entry.kind == TreeEntry::Kind::directory) {
      struct stat status {};
      if (::fstatat(parent, name.c_str(), &status, AT_SYMLINK_NOFOLLOW) == 0 &&
          S_ISDIR(status.st_mode))
        return true;
      ::unlinkat(parent, name.c_str(), 0);
      return ::mkdirat(parent, name.c_str(), mode_) == 0;
    }
    const bool is_staged = entry.is_file()
                               ? stage(entry, parent)
                               : ::symlinkat(entry.target.c_str(), parent, staged_.c_str()) == 0;
    return is_staged && ::renameat(parent, staged_.c_str(), parent, name.c_str()) == 0;
  }

  bool stage(const TreeEntry& entry, int parent) {
    const auto in = source_.open(entry);
    if (!in) return false;
    const mode_t mode = entry.kind == TreeEntry::Kind::executable ? mode_ : mode_ & 0666U;
    Descriptor out(
        ::openat(parent, staged_.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode));
    if (!out.is_open()) return false;
    for (off_t at = 0; static_cast<std::uint64_t>(at) < entry.size;) {
      const ssize_t count = ::sendfile(out.get(), in->get(), &at, 16 * limits::MiB);
      if (count < 0) return false;
      if (count > 0 && goes_on_(static_cast<std::uint64_t>(count))) continue;
      errno = count > 0 ? EINTR : EIO;
      return false;
    }
    const std::array<timespec, 2> times{
        {{0, UTIME_OMIT}, {static_cast<time_t>(entry.modified_seconds), 0}}};
    ::futimens(out.get(), times.data());
    return ::close(out.release()) == 0;
  }

  const LocalTree& source_;
  std::string root_;
  mode_t mode_;
  std::function<bool(std::uint64_t)> goes_on_;
  std::string staged_ = fmt::format(".waggle-{:08x}", randombytes_random());
};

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
  const std::string path = volume->value("path", "");
  const auto tree = LocalTree::scan(path);
  if (!tree)
    return mirror::ModelError{tree.error().message +
                              "; this user must be able to enter waggled's node.data_dir"};
  Progress progress(options, "copying");
  progress.set_totals(tree->outline().bytes(), 0);
  struct stat status {};
  const bool is_public = ::stat(path.c_str(), &status) == 0 && (status.st_mode & S_IROTH) != 0;
  const auto copied =
      TreeCopy(*tree, directory, is_public ? 0777 : 0700, [&](std::uint64_t bytes) {
        progress.add_fetched(bytes);
        return !is_interrupted() &&
               (Clock::now() - borrowed < std::chrono::minutes(1) || borrow().has_value());
      }).run();
  if (!borrow()) return ended;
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
  catch_interruption();
  // Nothing is mounted there. The name keeps this volume apart from those of other commands.
  const std::string place = fmt::format("{}/.waggle-get-{:08x}", directory, randombytes_random());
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
