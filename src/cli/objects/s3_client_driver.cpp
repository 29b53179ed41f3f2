// Each client has a thread and a connection of its own.
#include "cli/objects/s3_client_driver.hpp"

#include <atomic>
#include <future>
#include <vector>

namespace waggle::cli {

mirror::FileResult<void> list_objects(
    MirrorClient& client, const mirror::s3::ObjectName& prefix,
    const std::function<bool(const mirror::s3::ListedObject&)>& take) {
  for (std::string token;;) {
    mirror::s3::Fields query{{"encoding-type", "url"}, {"list-type", "2"}, {"prefix", prefix.key}};
    if (!token.empty()) query.emplace_back("continuation-token", token);
    const auto page = client.document(mirror::s3::encode_target({prefix.bucket, ""}, query));
    if (!page) return page.error();
    const auto listing = mirror::s3::parse_listing(page->body);
    if (!listing || (!token.empty() && listing->next_token == token))
      return mirror::FileError{client.access().shown() + " does not answer with an S3 listing"};
    for (const mirror::s3::ListedObject& object : listing->objects) {
      if (!take(object)) return {};
    }
    token = listing->next_token;
    if (token.empty()) return {};
  }
}

mirror::FileResult<void> run_clients(const MirrorAccess& access, Progress& progress, unsigned count,
                                     const ClientStep& step) {
  std::atomic<bool> has_failed = false;
  mirror::FileError failure;
  const auto must_stop = [&] { return has_failed || is_interrupted(); };
  const auto work = [&] {
    MirrorClient client(access, progress, must_stop);
    while (!must_stop()) {
      const auto next = step(client);
      if (!next && !has_failed.exchange(true)) failure = next.error();
      if (!next || *next == Step::end) return;
    }
  };
  std::vector<std::future<void>> workers;
  while (workers.size() < count) workers.push_back(std::async(std::launch::async, work));
  for (std::future<void>& worker : workers) worker.get();
  if (is_interrupted()) return mirror::FileError{"interrupted"};
  if (has_failed) return failure;
  return {};
}

}  // namespace waggle::cli
