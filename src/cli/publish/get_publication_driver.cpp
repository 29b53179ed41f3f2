// `waggle get waggle://NAME`: waggled's job sends the verified blobs, and this process writes the
// files with the caller's rights.
#include "base/backoff.hpp"
#include "base/files/json_text.hpp"
#include "base/user_text.hpp"
#include "cli/commands/mount_verbs.hpp"
#include "cli/get/downloads_driver.hpp"
#include "cli/get/get_options.hpp"
#include "cli/http_client_driver.hpp"
#include "cli/publish/local_tree_driver.hpp"
#include "cli/publish/tree_receiver_driver.hpp"
#include "cli/table.hpp"
#include "cli/terminal/interrupt_driver.hpp"
#include "cli/terminal/progress_driver.hpp"
#include "cli/terminal/terminal_driver.hpp"
#include "http/url.hpp"
#include "naming/publication_name.hpp"
#include "trees/file_error.hpp"
#include "trees/mount_point_driver.hpp"
#include "trees/tree_writer_driver.hpp"

#include <fmt/format.h>
#include <sodium.h>
#include <sys/stat.h>

#include <filesystem>
#include <thread>

namespace waggle::cli {
namespace {

using mirror::FileResult;
using GetResult = std::optional<nlohmann::ordered_json>;

/// 25 s in all, as for the other sources.
constexpr BackoffPolicy restart_waits{std::chrono::milliseconds(250),
                                      std::chrono::milliseconds(250), 100};

GetResult get_failed(const std::string& problem) {
  if (!is_interrupted()) print_error(problem);
  return std::nullopt;
}

bool has_no_files(const std::string& directory) {
  std::error_code error;
  return std::filesystem::is_empty(directory, error) || error;
}

FileResult<void> copy_tree(const std::string& path, mirror::TreeWriter& writer) {
  const auto tree = LocalTree::scan(path, {LinkRules::Mode::keep});
  if (!tree) return tree.error();
  struct stat status {};
  const bool is_public = ::stat(path.c_str(), &status) == 0 && (status.st_mode & S_IROTH) != 0;
  writer.set_rights({is_public ? 0777U : 0700U});
  std::vector<mirror::TreeFile> files;
  for (const mirror::TreeEntry& entry : tree->outline().entries) {
    mirror::TreeFile& file = files.emplace_back(entry.to_file());
    file.hash = mirror::version_as_hash(path, entry.path);
    if (!entry.is_file()) {
      if (const auto added = writer.add_entries({&file, 1}); !added) return added.error();
      continue;
    }
    const auto source = tree->open(entry);
    if (!source) return source.error();
    if (const auto copied = writer.copy(file, source->get()); !copied) return copied.error();
  }
  return writer.publish(files);
}

/// A waggled of 0.4.0 lends a volume instead. @param renew  is set to what must be called during
/// the copy
GetResult get_through_volume(const Options& options, NodeCommandOptions command,
                             mirror::TreeWriter& writer, std::function<void()>& renew) {
  // The number keeps this volume apart from those of other commands.
  command.mount += fmt::format("/{}{:08x}", mirror::copied_volume_prefix, randombytes_random());
  const auto job = run_job(options, Verb::mount, command);
  if (!job) return std::nullopt;
  if (job->value("state", "") != "done")
    return get_failed(shown_subject(command.what) + ": " + job->value("problem", ""));
  print_error(
      "warning: this waggled is older than 0.5.0, and does not verify the cached files; upgrade "
      "and restart it");
  const std::string target = volume_target(job->value("volume", ""));
  GetResult volume = post({options.api, true}, target + "&kind=copy");
  if (!volume) return volume;
  renew = [&options, target, last = std::chrono::steady_clock::now()]() mutable {
    if (std::chrono::steady_clock::now() - last < std::chrono::minutes(1)) return;
    last = std::chrono::steady_clock::now();
    static_cast<void>(call_api(options.api, "POST", target + "&kind=copy"));
  };
  const auto copied = copy_tree(volume->value("path", ""), writer);
  static_cast<void>(call_api(options.api, "DELETE", target));
  return copied ? volume : get_failed(copied.error().message);
}

/// nullopt after the user was told why not.
GetResult receive_publication(const Options& options, const GetOptions& get,
                              const std::string& directory) {
  const std::string name = shown_subject(get.what);
  Progress progress(options, "downloading " + name);
  std::function<void()> renew = [] {};
  mirror::TreeOptions how{.syncs_all = false};
  how.hashing.is_cancelled = [&renew] {
    renew();
    return is_interrupted();
  };
  auto writer = open_tree(directory, how, progress);
  if (!writer) return get_failed(writer.error().message);
  std::string target = "/api/v1/publications?what=" + mirror::encode_component(name);
  for (const std::string& glob : get.filter.include)
    target += "&include=" + mirror::encode_component(glob);
  for (const std::string& glob : get.filter.exclude)
    target += "&exclude=" + mirror::encode_component(glob);
  std::optional<TreeReceiver> receiver;
  FileResult<void> written;
  const auto stream = [&](bool has_data) {
    const auto take = [&](std::string_view bytes) {
      if (!receiver) receiver.emplace(*writer, progress);
      if (bytes.empty()) receiver->restart(has_data);
      written = receiver->take(as_bytes(bytes));
      return written.has_value();
    };
    std::string skip(has_data ? "" : mirror::SkippedBlobs::all);
    if (receiver) {
      skip = receiver->skipped();
      receiver->restart(has_data);
    }
    return stream_api(options.api, target + "&skip=" + skip, "", take, is_interrupted);
  };
  const bool is_new = has_no_files(directory) && has_no_files(writer->staging_path());
  auto reply = stream(is_new);
  if (!is_new && receiver && written && !receiver->is_complete()) reply = stream(true);
  // waggled may have been restarted.
  for (Backoff backoff(restart_waits); receiver && written && receiver->result().empty() &&
                                       !backoff.is_exhausted() && !is_interrupted();) {
    std::this_thread::sleep_for(backoff.next_delay());
    reply = stream(true);
  }
  progress.clear();
  if (!written) return get_failed(give_up(*writer, written.error()).message);
  if (reply && reply->status >= 403 && reply->status <= 405)
    return get_through_volume(options,
                              {.what = name,
                               .mount = directory,
                               .include = get.filter.include,
                               .exclude = get.filter.exclude},
                              *writer, renew);
  if (!receiver || receiver->result().empty()) {
    if (!is_interrupted()) print_api_failure(options, reply);
    return std::nullopt;
  }
  const nlohmann::ordered_json job = parse_ordered_json(receiver->result());
  print_warning(job);
  if (job.contains("problem"))
    return get_failed(name + ": " + printable_text(job.value("problem", "")));
  written = receiver->publish();
  return written ? std::make_optional(job) : get_failed(give_up(*writer, written.error()).message);
}

}  // namespace

int get_publication(const Options& options, const GetOptions& get) {
  if (is_bad_publication(get.what)) return exit_usage;
  const std::string name = shown_subject(get.what);
  const std::string last_part = std::filesystem::path(name.substr(0, name.find('@'))).filename();
  const std::string directory = mirror::mount_path_of(get.output.empty() ? last_part : get.output);
  catch_interruption();
  const GetResult job = receive_publication(options, get, directory);
  if (is_interrupted()) end_by_interruption();
  if (!job) return exit_failed;
  nlohmann::ordered_json result = {{"path", directory}};
  for (const char* field : {"name", "version", "bytes", "files", "warning"}) {
    if (job->contains(field)) result[field] = job->at(field);
  }
  return show_reply(options, result, [&](const auto&) {
    fmt::print(stderr, "{}@{}: {}\n", job->value("name", ""),
               short_version(job->value("version", "")),
               format_bytes(job->value("bytes", std::uint64_t{0})));
    fmt::print("{}\n", directory);
  });
}

}  // namespace waggle::cli
