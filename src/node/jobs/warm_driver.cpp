// The manifests one after the other, then the blobs, several at a time.
#include "node/jobs/warm_driver.hpp"

#include "base/io/async_driver.hpp"
#include "base/limits.hpp"
#include "http/callback_gate_driver.hpp"
#include "http/client/upstream_driver.hpp"
#include "mirror/oci/api_paths.hpp"

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>
#include <boost/asio/steady_timer.hpp>

#include <algorithm>
#include <list>
#include <map>
#include <set>
#include <utility>

namespace waggle::node {
namespace {

namespace asio = boost::asio;
using SteadyClock = std::chrono::steady_clock;

constexpr std::size_t warm_read_bytes = 256 * limits::KiB;
constexpr std::size_t warm_blobs_at_once = 32;
constexpr std::size_t warm_manifests_max = 1024;
/// The last resort for one read or commit. A download that has no source fails by itself earlier.
constexpr auto warm_stall_time_max = std::chrono::minutes(5);
constexpr auto commit_poll_period = std::chrono::milliseconds(10);

/// Other digests are verified as they pass and never stored.
bool is_cacheable(const Digest& digest) { return digest.algorithm() == DigestAlgorithm::sha256; }

}  // namespace

struct WarmDriver::Job {
  ops::WarmInfo info;
  mirror::ImageName image;
  Mode mode = Mode::fetch;
  cache::ImagePin pin;
  bool was_pinned = false;         ///< `pin` was there before this job
  std::map<Digest, bool> waiting;  ///< blobs to fetch, and whether each is optional
  std::set<Digest> stored;         ///< manifests and blobs that are in the cache
  std::size_t workers = 0;
  /// Of its coroutines, which may outlive what the readers refer to.
  std::list<std::unique_ptr<mirror::BlobReader>> readers;

  void fail(const std::string& subject, const std::string& problem) {
    if (info.problem.empty()) info.problem = subject.empty() ? problem : subject + ": " + problem;
  }
  [[nodiscard]] bool has_failed() const { return !info.problem.empty(); }
};

struct WarmDriver::State {
  using Self = std::shared_ptr<State>;
  using JobPtr = std::shared_ptr<Job>;
  enum class Want : std::uint8_t { manifest, blob, size };

  State(asio::any_io_executor executor_in, mirror::ContentSource& content_in, PinsDriver& pins_in,
        StorageOf storage_of_in)
      : executor(std::move(executor_in)),
        content(content_in),
        pins(pins_in),
        storage_of(std::move(storage_of_in)) {}

  template <typename T, typename Operation>
  static asio::awaitable<Result<T>> call(Self self, Operation operation) {
    if (!self->alive) co_return mirror::MirrorError::canceled;
    mirror::CallbackGate<T> gate(self->executor);
    operation(gate.callback());
    auto result = co_await gate.wait(SteadyClock::now() + warm_stall_time_max);
    if (!self->alive) co_return mirror::MirrorError::canceled;
    co_return result;
  }

  /// Reads the content to its end, as a client does. Manifests come back as text.
  static asio::awaitable<Result<std::string>> read(Self self, JobPtr job, Digest digest,
                                                   Want want) {
    if (!self->alive) co_return mirror::MirrorError::canceled;
    const bool is_manifest = want == Want::manifest;
    mirror::BlobRequest request;
    request.digest = digest;
    request.registry = job->image.registry;
    request.repository = job->image.repository;
    request.kind =
        is_manifest ? mirror::BlobRequest::Kind::manifest : mirror::BlobRequest::Kind::blob;
    request.size_only = want == Want::size;
    Bytes buffer(warm_read_bytes);
    const auto place =
        job->readers.insert(job->readers.end(), self->content.open(request, nullptr));
    const auto done_with_it = std::shared_ptr<void>(nullptr, [self, job, place](void*) {
      if (self->alive) job->readers.erase(place);
    });
    mirror::BlobReader* const reader = place->get();
    const auto info = co_await call<mirror::BlobInfo>(
        self, [&](auto done) { reader->async_open(std::move(done)); });
    if (!info) co_return info.error();
    if (is_manifest && info->size > limits::manifest_bytes_max)
      co_return mirror::MirrorError::too_large;
    std::string text;
    if (want == Want::size) co_return text;
    job->info.size += info->size;
    // What is complete here need not be read.
    if (!is_manifest && reader->complete_file_descriptor()) {
      job->info.have_bytes += info->size;
      co_return text;
    }
    for (std::uint64_t at = 0; at < info->size;) {
      const auto count = co_await call<std::size_t>(
          self, [&](auto done) { reader->async_read(at, buffer, std::move(done)); });
      if (!count) co_return count.error();
      if (is_manifest) text += as_text(ByteView(buffer).first(*count));
      at += *count;
      job->info.have_bytes += *count;
    }
    co_return text;
  }

  /// Waits for the commit of what was read. False at once when it is not being stored.
  static asio::awaitable<bool> wait_stored(Self self, JobPtr job, Digest digest) {
    asio::steady_timer timer(self->executor);
    const auto deadline = SteadyClock::now() + warm_stall_time_max;
    while (self->alive && self->storage_of(digest) == Storage::committing &&
           SteadyClock::now() < deadline) {
      timer.expires_after(commit_poll_period);
      (void)co_await timer.async_wait(no_throw);
    }
    if (!self->alive || self->storage_of(digest) != Storage::complete) co_return false;
    job->stored.insert(digest);
    co_return true;
  }

  static asio::awaitable<Result<mirror::ResolvedTag>> resolve(Self self, JobPtr job) {
    if (job->image.is_by_digest()) {
      const auto digest = Digest::parse(job->image.reference);
      if (!digest) co_return mirror::MirrorError::digest_invalid;
      mirror::ResolvedTag resolved;
      resolved.digest = *digest;
      co_return resolved;
    }
    mirror::TagRequest request;
    request.registry = job->image.registry;
    request.repository = job->image.repository;
    request.tag = job->image.reference;
    co_return co_await call<mirror::ResolvedTag>(
        self, [&](auto done) { self->content.async_resolve_tag(request, std::move(done)); });
  }

  /// A signed schema 1 manifest does not have its digest, so it is read past the cache.
  static asio::awaitable<std::optional<mirror::ImageDocument>> read_signed(Self self, JobPtr job,
                                                                           std::string reference) {
    mirror::ForwardRequest request;
    request.registry = job->image.registry;
    request.repository = job->image.repository;
    request.path_and_query = mirror::manifest_path(request.repository, reference);
    request.accept = mirror::manifest_accept;
    const auto answer = co_await call<mirror::ForwardResponse>(
        self, [&](auto done) { self->content.async_forward(request, std::move(done)); });
    if (!answer || answer->status != 200) co_return std::nullopt;
    auto document = mirror::read_image_document(answer->body, mirror::own_architecture);
    if (document && !document->is_signed) document.reset();
    co_return document;
  }

  /// One manifest or index; nullopt after the job was failed.
  static asio::awaitable<std::optional<mirror::ImageDocument>> read_document(
      Self self, JobPtr job, mirror::ImageBlob entry, bool is_signed) {
    const auto digest = Digest::parse(entry.digest);
    Result<std::string> text = mirror::MirrorError::digest_invalid;
    if (digest && !is_signed) {
      self->hold(*job, *digest);
      text = co_await read(self, job, *digest, Want::manifest);
    }
    const bool was_read = text.has_value();
    if (!text && digest && sha256_of(as_bytes(entry.data)) == *digest) text = entry.data;
    std::optional<mirror::ImageDocument> document;
    if (text) {
      document = mirror::read_image_document(*text, mirror::own_architecture);
    } else if (is_signed || text.error() == mirror::MirrorError::unavailable) {
      const bool is_root = digest && *digest == job->pin.root;
      std::string reference = is_root ? job->image.reference : entry.digest;
      document = co_await read_signed(self, job, std::move(reference));
      text = mirror::MirrorError::unavailable;
    }
    if (!document) {
      job->fail("manifest " + entry.digest,
                text ? "neither a manifest nor an index" : text.error().message());
      co_return std::nullopt;
    }
    bool is_stored = false;
    if (was_read) is_stored = co_await wait_stored(self, job, *digest);
    if (!is_stored) job->info.not_cached.push_back(entry.digest);
    co_return document;
  }

  /// Reads the manifests that this machine needs and puts their blobs into `job->waiting`.
  static asio::awaitable<void> walk(Self self, JobPtr job, bool is_signed) {
    std::deque<mirror::ImageBlob> manifests(1);
    manifests.front().digest = job->pin.root.to_string();
    for (std::set<std::string> seen; !manifests.empty() && !job->has_failed();
         manifests.pop_front()) {
      if (!seen.insert(manifests.front().digest).second) continue;
      if (seen.size() > warm_manifests_max)
        co_return job->fail({}, "the image has too many manifests");
      const auto document = co_await read_document(self, job, manifests.front(), is_signed);
      if (!document || !self->alive) co_return;
      manifests.insert(manifests.end(), document->manifests.begin(), document->manifests.end());
      for (const mirror::ImageBlob& blob : document->blobs) self->add_blob(*job, blob);
    }
  }

  void add_blob(Job& job, const mirror::ImageBlob& blob) {
    const auto digest = Digest::parse(blob.digest);
    if (!digest && digest.error() == BaseError::unsupported)
      return job.info.not_cached.push_back(blob.digest);
    if (!digest) return job.fail({}, "a layer's digest is " + blob.digest);
    if (*digest == sha256_of({})) return;  // served without a file
    bool& is_optional = job.waiting.try_emplace(*digest, true).first->second;
    is_optional = is_optional && blob.is_optional;
    hold(job, *digest);
  }

  /// Pins before the download, so that the image's later blobs do not evict its earlier ones.
  void hold(const Job& job, const Digest& digest) {
    if (!alive || job.mode == Mode::fetch || !is_cacheable(digest)) return;
    pins.change([&](cache::PinTable& table) {
      if (job.mode == Mode::unpin) return table.remove_bare(digest);
      table.add(job.pin, digest);
    });
  }

  static asio::awaitable<void> fetch_blob(Self self, JobPtr job, Digest digest, bool is_optional) {
    Result<std::string> got = std::string();
    const bool is_doubtful = is_optional && !self->content.known(digest);
    if (is_doubtful || !is_cacheable(digest)) got = co_await read(self, job, digest, Want::size);
    const bool is_missing = !got && got.error() == mirror::MirrorError::not_found;
    if (is_cacheable(digest) && !is_missing) got = co_await read(self, job, digest, Want::blob);
    if (got && is_cacheable(digest)) {
      const bool is_stored = co_await wait_stored(self, job, digest);
      if (!is_stored)
        job->fail(digest.to_string(),
                  "read, but not kept: the cache has no room for it, or the disk refuses it");
    } else if (got || is_optional) {
      job->info.not_cached.push_back(digest.to_string());
    } else {
      job->fail(digest.to_string(), got.error().message());
    }
  }

  static asio::awaitable<void> work(Self self, JobPtr job) {
    while (self->alive && !job->waiting.empty()) {
      const auto next = job->waiting.extract(job->waiting.begin());
      co_await fetch_blob(self, job, next.key(), next.mapped());
    }
    if (self->alive && --job->workers == 0) self->finish_fetch(job);
  }

  static asio::awaitable<void> fetch(Self self, JobPtr job) {
    const auto resolved = co_await resolve(self, job);
    if (!self->alive) co_return;
    if (!resolved) {
      job->fail({}, resolved.error().message());
      co_return self->finish(job);
    }
    job->pin = {resolved->digest, job->image.to_string()};
    job->was_pinned = self->pins.table().contains(job->pin);
    const bool is_signed = resolved->media_type.ends_with("+prettyjws");
    co_await walk(self, job, is_signed);
    if (!self->alive) co_return;
    if (job->has_failed() || job->waiting.empty()) co_return self->finish_fetch(job);
    job->info.state = "fetching";
    job->workers = std::min(job->waiting.size(), warm_blobs_at_once);
    for (std::size_t left = job->workers; left > 0; --left)
      asio::co_spawn(self->executor, work(self, job), asio::detached);
  }

  void finish_fetch(const JobPtr& job) {
    for (const Digest& digest : job->stored) {
      if (storage_of(digest) == Storage::absent)
        job->fail(digest.to_string(), "evicted again: the cache has no room for the whole image");
    }
    if (job->mode != Mode::fetch_and_pin) return finish(job);
    pins.change([&job](cache::PinTable& table) {
      const cache::ImagePin& own = job->pin;
      table.remove([&](const cache::ImagePin& image) {
        if (job->has_failed()) return image == own && !job->was_pinned;
        return image.root == own.root ? image.name.empty() : image.name == own.name;
      });
      // Another job for the same image may have failed and taken its pins back.
      if (job->has_failed()) return;
      for (const Digest& digest : job->stored) table.add(own, digest);
    });
    finish(job);
  }

  bool remove_pins(const cache::PinTable::Filter& matches) {
    bool found = false;
    pins.change([&](cache::PinTable& table) { found = table.remove(matches); });
    return found;
  }

  /// By the name it was pinned under, which needs no registry; else by its digest.
  static asio::awaitable<void> unpin(Self self, JobPtr job) {
    if (!self->alive) co_return;
    const std::string name = job->image.to_string();
    if (self->remove_pins([&](const cache::ImagePin& image) { return image.name == name; }))
      co_return self->finish(job);
    const auto resolved = co_await resolve(self, job);
    if (!self->alive) co_return;
    if (!resolved) {
      job->fail("no pin has this name, and it does not resolve", resolved.error().message());
      co_return self->finish(job);
    }
    job->pin.root = resolved->digest;
    const bool found = self->remove_pins([&](const cache::ImagePin& image) {
      const bool has_tag = !image.name.empty() && image.name.find('@') == std::string::npos;
      return image.root == job->pin.root && (job->image.is_by_digest() || !has_tag);
    });
    // Bare pins are left of an image whose manifest is not in the cache.
    if (!found && self->pins.table().has_bare_pins()) co_await walk(self, job, false);
    if (self->alive) self->finish(job);
  }

  /// A job ends when its pins are on disk.
  void finish(const JobPtr& job) {
    const auto end = [job](const Result<void>& saved) {
      if (!saved) job->fail("cannot write the pins to disk", saved.error().message());
      job->info.state = job->has_failed() ? "failed" : "done";
    };
    if (job->mode == Mode::fetch) return end({});
    pins.save(end);
  }

  asio::any_io_executor executor;
  mirror::ContentSource& content;
  PinsDriver& pins;
  StorageOf storage_of;
  std::deque<JobPtr> jobs;
  bool alive = true;
};

WarmDriver::WarmDriver(asio::any_io_executor executor, mirror::ContentSource& content,
                       PinsDriver& pins, StorageOf storage_of)
    : state_(std::make_shared<State>(std::move(executor), content, pins, std::move(storage_of))) {}

WarmDriver::~WarmDriver() {
  state_->alive = false;
  for (const auto& job : state_->jobs) job->readers.clear();
}

bool WarmDriver::start(const std::string& text, const mirror::ImageName& image, Mode mode) {
  auto& jobs = state_->jobs;
  if (jobs.size() >= jobs_max) {
    const auto ended = std::find_if(jobs.begin(), jobs.end(), [](const auto& job) {
      return job->info.state == "done" || job->info.state == "failed";
    });
    if (ended == jobs.end()) return false;
    jobs.erase(ended);
  }
  auto job = std::make_shared<Job>();
  job->info.image = text;
  job->info.state = "resolving";
  job->image = image;
  job->mode = mode;
  jobs.push_back(job);
  asio::co_spawn(state_->executor,
                 mode == Mode::unpin ? State::unpin(state_, job) : State::fetch(state_, job),
                 asio::detached);
  return true;
}

std::vector<ops::WarmInfo> WarmDriver::jobs() const {
  std::vector<ops::WarmInfo> infos;
  for (const auto& job : state_->jobs) infos.push_back(job->info);
  return infos;
}

}  // namespace waggle::node
