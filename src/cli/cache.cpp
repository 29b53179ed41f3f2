// waggle rm, gc, verify, warm, unpin: what an operator does with this node's cache.
#include "base/text.hpp"
#include "base/user_text.hpp"
#include "cli/arguments.hpp"
#include "cli/commands/node_command.hpp"
#include "cli/terminal/progress_driver.hpp"
#include "cli/terminal/terminal_driver.hpp"
#include "cli/verb.hpp"

#include <fmt/format.h>
#include <boost/url/encode.hpp>
#include <boost/url/rfc/unreserved_chars.hpp>

#include <chrono>
#include <thread>

namespace waggle::cli {
namespace {

using Json = nlohmann::ordered_json;
constexpr std::chrono::milliseconds poll_period{250};

std::string with(const std::string& path, const std::string& what) {
  return path + "?what=" + boost::urls::encode(what, boost::urls::unreserved_chars);
}

int show_freed(const Options& options, const std::optional<Json>& reply) {
  return show_reply(options, reply, [](const Json& change) {
    fmt::print("{} freed\n", format_bytes(change.value("freed_bytes", std::uint64_t{0})));
  });
}

/// Asks until `ended` says so of the answer; nullopt when waggled did not answer.
template <typename Ended>
std::optional<Json> wait_for(const Options& options, const std::string& path, Ended ended) {
  for (;;) {
    auto reply = fetch(options, path);
    if (!reply || ended(*reply)) return reply;
    std::this_thread::sleep_for(poll_period);
  }
}

/// The newest job of that image; empty when waggled forgot it.
Json newest_of(const Json& reply, const std::string& image) {
  Json newest = Json::object();
  for (const auto& job : reply.at("images"))
    if (job.value("image", "") == image) newest = job;
  return newest;
}

/// Starts a job and waits for its end. @param query  more parameters, each with its "&"
int run_image_job(const Options& options, const std::string& path, const std::string& typed,
                  const char* query, const char* action, const char* done_word, int attempts = 3) {
  const auto name = resolve_image(options, typed);
  if (!name) return exit_failed;
  const std::string image(mirror::trim_pasted(typed));
  if (!post(options, with(path, image) + query)) return exit_failed;
  Progress progress(options, action + (" " + *name));
  const auto reply = wait_for(options, "/api/v1/warm", [&](const Json& jobs) {
    const Json job = newest_of(jobs, image);
    progress.set_totals(job.value("size", std::uint64_t{0}), 0);
    progress.set_done(job.value("have_bytes", std::uint64_t{0}), 0);
    const std::string state = job.value("state", "done");
    return state == "done" || state == "failed";
  });
  if (!reply) return exit_failed;
  progress.clear();
  Json job = newest_of(*reply, image);
  // waggled has forgotten the job, as after a restart, so its outcome is unknown.
  if (job.empty() && attempts > 1)
    return run_image_job(options, path, typed, query, action, done_word, attempts - 1);
  if (job.empty())
    job = {{"state", "failed"}, {"problem", "waggled does not list the job; see its log"}};
  job["resolved"] = *name;
  print_warning(job);
  const bool failed = job.value("state", "") == "failed";
  if (options.json) {
    print_json(job);
  } else if (failed) {
    print_error(fmt::format("{}: {}", image, job.value("problem", "")));
  } else {
    fmt::print("{}: {} {}\n", image, format_bytes(job.value("size", std::uint64_t{0})), done_word);
  }
  return failed ? exit_failed : exit_ok;
}

}  // namespace

int run_rm(const Options& options, const std::string& digest) {
  const auto resolved = resolve_digest(options, digest);
  if (!resolved) return exit_failed;
  return show_freed(options, remove(options, "/api/v1/blobs/" + *resolved));
}

int run_gc(const Options& options) {
  Progress progress(options, "deleting unneeded blobs");
  const auto reply = post(options, "/api/v1/gc");
  progress.clear();
  return show_freed(options, reply);
}

int run_verify(const Options& options, const std::string& digest) {
  std::string path = "/api/v1/verify";
  if (!digest.empty()) {
    const auto resolved = resolve_digest(options, digest);
    if (!resolved) return exit_failed;
    path = with(path, *resolved);
  }
  if (!post(options, path)) return exit_failed;
  Progress progress(options, "verifying the cache");
  const auto pass = wait_for(options, "/api/v1/verify", [&](const Json& reply) {
    const auto number = [&](const char* name) { return reply.value(name, std::uint64_t{0}); };
    progress.set_totals(0, number("blobs"), "blobs");
    progress.set_done(number("checked_bytes"), number("checked_blobs"));
    return !reply.value("running", false);
  });
  progress.clear();
  if (!pass) return exit_failed;
  const auto& corrupt = pass->at("rotten");
  if (options.json) {
    print_json(*pass);
  } else {
    fmt::print("{} blobs read, {}; {} corrupt\n", pass->value("checked_blobs", std::uint64_t{0}),
               format_bytes(pass->value("checked_bytes", std::uint64_t{0})), corrupt.size());
    for (const auto& blob : corrupt)
      fmt::print(
          "{} deleted, or set aside to be repaired if it is a replica; mounts are repaired\n",
          blob.get<std::string>());
  }
  return corrupt.empty() ? exit_ok : exit_failed;
}

int run_warm(const Options& options, const std::string& image, bool pin) {
  return run_image_job(options, "/api/v1/warm", image, pin ? "&pin=true" : "", "prefetching",
                       pin ? "cached and pinned" : "cached");
}

int run_unpin(const Options& options, const std::string& image_or_digest) {
  if (!names_blob(image_or_digest))
    return run_image_job(options, "/api/v1/unpin", image_or_digest, "", "unpinning", "unpinned");
  const auto digest = resolve_digest(options, image_or_digest);
  if (!digest) return exit_failed;
  const auto reply = post(options, with("/api/v1/unpin", *digest));
  if (reply && options.json) print_json(*reply);
  return reply ? exit_ok : exit_failed;
}

}  // namespace waggle::cli
