// waggle bench random, scan, pull: the same reads from upstream and through waggle, timed.
#include "base/crypto/random_source.hpp"
#include "base/io/async_driver.hpp"
#include "base/io/read_file_driver.hpp"
#include "base/limits.hpp"
#include "base/prng.hpp"
#include "base/text.hpp"
#include "base/user_text.hpp"
#include "cli/arguments.hpp"
#include "cli/bench_report.hpp"
#include "cli/table.hpp"
#include "cli/terminal/progress_driver.hpp"
#include "cli/terminal/terminal_driver.hpp"
#include "cli/verb.hpp"
#include "http/auth/ca_file_driver.hpp"
#include "http/auth/credential_store_driver.hpp"
#include "http/client/bounded_body_driver.hpp"
#include "http/client/upstream_driver.hpp"
#include "http/error.hpp"
#include "http/url.hpp"
#include "mirror/oci/api_paths.hpp"
#include "mirror/oci/image.hpp"
#include "mirror/oci/oci.hpp"

#include <fmt/chrono.h>
#include <fmt/format.h>
#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include <algorithm>
#include <cstdlib>
#include <ctime>
#include <memory>
#include <utility>

#include <unistd.h>

namespace waggle::cli {
namespace {

namespace asio = boost::asio;
using Json = nlohmann::ordered_json;
using SteadyClock = std::chrono::steady_clock;

constexpr std::size_t layers_at_once = 3;  ///< as containerd's max_concurrent_downloads

double seconds_since(SteadyClock::time_point start) {
  return std::chrono::duration<double>(SteadyClock::now() - start).count();
}

std::string host_name() {
  std::array<char, 256> name{};
  return ::gethostname(name.data(), name.size() - 1) == 0 ? name.data() : "";
}

std::string first_line(const std::string& file) {
  if (file.empty()) return {};
  const auto content = read_text_file(file);
  if (!content.problem.empty())
    print_error(fmt::format("--password-file: {}: {}", file, content.problem));
  const std::string text = decode_user_text(content.bytes);
  return text.substr(0, text.find('\n'));
}

void warn_about_files(const BenchOptions& options) {
  const auto warn = [](const char* option, const std::string& problem) {
    if (!problem.empty()) print_error(fmt::format("{}: {}", option, problem));
  };
  if (!options.docker_config.empty())
    warn("--docker-config", mirror::docker_config_problem(options.docker_config));
  if (!options.ca_file.empty()) warn("--ca-file", mirror::ca_file_problem(options.ca_file));
}

mirror::UpstreamConfig registry_config(const std::string& registry, const BenchOptions& options) {
  mirror::UpstreamConfig config;
  config.registries[registry] = {options.endpoint, options.username,
                                 first_line(options.password_file), options.ca_file,
                                 options.insecure};
  config.docker_config = options.docker_config;
  config.allow_local = {"*"};  // the user's own words
  mirror::read_proxy_environment(config);
  return config;
}

mirror::UpstreamConfig mirror_config() {
  mirror::UpstreamConfig config;
  config.allow_local = {"*"};
  return config;
}

/// A blob and how to ask for it, as overlaybd finds out before it asks its helper.
struct Source {
  std::string url;  ///< where the registry redirects to, or the registry's own
  std::string authorization;
  std::uint64_t size = 0;
};

class Bench {
 public:
  Bench(const Options& options, const BenchOptions& bench, mirror::ImageName image)
      : options_(options),
        bench_(bench),
        image_(std::move(image)),
        direct_(context_.get_executor(), registry_config(image_.registry, bench)),
        through_(context_.get_executor(), mirror_config()),
        progress_(options, "asking " + image_.registry) {}

  int run(asio::awaitable<void> (Bench::*work)()) {
    // Idle connections would keep the loop for a minute.
    spawn(context_.get_executor(), (this->*work)(), [this] { context_.stop(); });
    context_.run();
    progress_.clear();
    if (!problem_.empty()) {
      print_error(problem_);
      return exit_failed;
    }
    if (options_.json) {
      for (auto& line : report_lines(sides_, base_line())) print_line(std::move(line));
    } else {
      fmt::print("{}", report_table(sides_));
    }
    const bool failed = std::any_of(sides_.begin(), sides_.end(),
                                    [](const BenchSide& side) { return error_rate(side) > 0; });
    return failed ? exit_failed : exit_ok;
  }

  /// Some ranges anywhere in each blob.
  asio::awaitable<void> random() {
    return read_places([this](const Source& place) {
      std::vector<mirror::ByteRange> ranges;
      const std::uint64_t length = std::min(place.size, bench_.read_bytes);
      for (std::size_t i = 0; i < bench_.reads && length > 0; ++i) {
        const auto first = prng_.below(place.size - length + 1);
        ranges.push_back({first, first + length - 1});
      }
      return ranges;
    });
  }

  /// Each blob from its begin to its end.
  asio::awaitable<void> scan() {
    return read_places([this](const Source& place) {
      std::vector<mirror::ByteRange> ranges;
      for (std::uint64_t at = 0; at < place.size; at += bench_.read_bytes)
        ranges.push_back({at, std::min(place.size, at + bench_.read_bytes) - 1});
      return ranges;
    });
  }

  /// Manifest, configuration and layers whole, three at a time, as containerd does.
  asio::awaitable<void> pull() {
    const auto blobs = co_await find_blobs();
    if (!problem_.empty()) co_return;
    for (const std::string& mode : modes()) {
      begin_side(mode);
      note_download(mode, 0, blobs);
      std::uint64_t total_bytes = 0;
      for (const auto& blob : blobs) total_bytes += blob.size;
      begin_progress(mode, total_bytes, blobs.size(), "blobs");
      const auto start = SteadyClock::now();
      auto left = std::make_shared<std::vector<mirror::ImageBlob>>(blobs);
      std::size_t running = layers_at_once;
      asio::steady_timer done(context_, SteadyClock::time_point::max());
      for (std::size_t i = 0; i < layers_at_once; ++i) {
        spawn(context_.get_executor(), pull_some(mode, left), [&] {
          if (--running == 0) done.cancel();
        });
      }
      if (running > 0) co_await done.async_wait(no_throw);
      sides_.back().seconds = seconds_since(start);
    }
  }

 private:
  [[nodiscard]] std::vector<std::string> modes() const {
    if (!bench_.only.empty()) return {bench_.only};
    return {"upstream", "p2p"};
  }

  [[nodiscard]] static Json base_line() {
    return {{"level", "info"}, {"node", host_name()}, {"version", WAGGLE_VERSION}};
  }

  static void print_line(Json line) {
    line["time"] = fmt::format("{:%Y-%m-%dT%H:%M:%SZ}", fmt::gmtime(std::time(nullptr)));
    print_json(line, -1);
  }

  void begin_progress(const std::string& mode, std::uint64_t bytes, std::size_t count,
                      const char* unit) {
    progress_.begin(
        {mode == "p2p" ? "reading through waggle" : "reading from upstream", bytes, count, unit});
  }

  void begin_side(const std::string& mode) {
    for (const auto& side : sides_) {
      if (side.mode == mode) return;
    }
    sides_.push_back({mode, {}, 0});
  }
  BenchSide& side(const std::string& mode) {
    return *std::find_if(sides_.begin(), sides_.end(),
                         [&](const BenchSide& side) { return side.mode == mode; });
  }

  void note_download(const std::string& mode, std::size_t reads,
                     const std::vector<mirror::ImageBlob>& blobs) {
    if (!options_.json) return;
    progress_.clear();
    for (const auto& blob : blobs) {
      Json line = base_line();
      line.update({{"mode", mode},
                   {"size", blob.size},
                   {"readsPerBlob", reads},
                   {"message", "downloading blob"}});
      print_line(std::move(line));
    }
  }

  [[nodiscard]] mirror::UpstreamTarget registry_target(const std::string& path) const {
    mirror::UpstreamTarget target;
    target.registry = image_.registry;
    target.repository = image_.repository;
    target.path_and_query = path;
    return target;
  }

  /// The same through the mirror, which is asked as containerd asks it.
  [[nodiscard]] mirror::UpstreamTarget mirror_target(const std::string& path) const {
    mirror::UpstreamTarget target;
    target.url = bench_.mirror + path + "?ns=" + image_.registry;
    return target;
  }

  [[nodiscard]] std::string blob_path(const std::string& digest) const {
    return "/v2/" + image_.repository + "/blobs/" + digest;
  }

  asio::awaitable<Result<std::string>> fetch_text(mirror::UpstreamTarget target) {
    const auto request = direct_.get(std::move(target));
    const auto head = co_await request->start();
    if (!head) co_return head.error();
    if (const auto error = mirror::error_of_status(head->status)) co_return error;
    std::string text;
    const auto error =
        co_await mirror::append_body(request.get(), &text, limits::manifest_bytes_max);
    if (error) co_return error;
    co_return text;
  }

  /// Of the image for this machine.
  asio::awaitable<std::vector<mirror::ImageBlob>> find_blobs() {
    std::string reference = image_.reference;
    for (int depth = 0; depth < 2; ++depth) {
      auto target = registry_target(mirror::manifest_path(image_.repository, reference));
      target.accept = mirror::manifest_accept;
      const auto text = co_await fetch_text(std::move(target));
      if (!text) {
        problem_ = fmt::format(
            "cannot read the manifest of {}/{}:{}: {}", image_.registry, image_.repository,
            reference, mirror::explain_error(text.error(), mirror::OciSubject::manifest, {}));
        co_return std::vector<mirror::ImageBlob>();
      }
      const auto manifest = mirror::read_manifest(*text, mirror::own_architecture);
      if (!manifest) break;
      if (manifest->platform_digest.empty()) co_return manifest->blobs;
      reference = manifest->platform_digest;
    }
    problem_ = bench_.target + " is not an image with layers for this machine's architecture";
    co_return std::vector<mirror::ImageBlob>();
  }

  /// Size and final URL by one byte, past waggle.
  asio::awaitable<std::optional<Source>> find_place(mirror::UpstreamTarget target) {
    target.range = mirror::RangeSpec{mirror::RangeSpec::Kind::closed, 0, 0, 0};
    const auto request = direct_.get(std::move(target));
    const auto head = co_await request->start();
    if (!head || head->status >= 400) {
      problem_ =
          fmt::format("cannot read {} from upstream: {}",
                      quote_argument(bench_.target.substr(0, bench_.target.find('?'))),
                      head ? "HTTP " + std::to_string(head->status) : head.error().message());
      co_return std::nullopt;
    }
    Source place{head->url, head->authorization, head->content_length.value_or(0)};
    if (head->content_range) place.size = head->content_range->total.value_or(0);
    co_return place;
  }

  asio::awaitable<std::vector<Source>> find_places() {
    std::vector<Source> places;
    if (image_.repository.empty()) {
      mirror::UpstreamTarget target;
      target.url = mirror::trim_pasted(bench_.target);
      if (auto place = co_await find_place(std::move(target))) places.push_back(*std::move(place));
      co_return places;
    }
    const auto blobs = co_await find_blobs();
    for (const auto& blob : blobs) {
      auto target = registry_target(blob_path(blob.digest));
      auto place = co_await find_place(std::move(target));
      if (!place) break;
      places.push_back(*std::move(place));
    }
    co_return places;
  }

  asio::awaitable<void> read_places(
      std::function<std::vector<mirror::ByteRange>(const Source&)> choose) {
    const auto places = co_await find_places();
    if (!problem_.empty()) co_return;
    for (const auto& place : places) {
      const auto ranges = choose(place);
      for (const std::string& mode : modes()) {
        begin_side(mode);
        note_download(mode, ranges.size(), {{"", place.size}});
        std::uint64_t total_bytes = 0;
        for (const auto& range : ranges) total_bytes += range.size();
        begin_progress(mode, total_bytes, ranges.size(), "reads");
        const auto start = SteadyClock::now();
        for (const auto& range : ranges) {
          mirror::UpstreamTarget target;
          target.url = (mode == "p2p" ? bench_.mirror + "/blobs/" : "") + place.url;
          target.authorization = place.authorization;
          target.range =
              mirror::RangeSpec{mirror::RangeSpec::Kind::closed, range.first, range.last, 0};
          const auto read = co_await time_read(mode, std::move(target), range.size());
          side(mode).reads.push_back(read);
          progress_.add_item();
        }
        side(mode).seconds += seconds_since(start);
      }
    }
  }

  asio::awaitable<void> pull_some(std::string mode,
                                  std::shared_ptr<std::vector<mirror::ImageBlob>> left) {
    while (!left->empty()) {
      const mirror::ImageBlob blob = left->front();
      left->erase(left->begin());
      const std::string path = blob_path(blob.digest);
      auto target = mode == "p2p" ? mirror_target(path) : registry_target(path);
      const auto read = co_await time_read(mode, std::move(target), blob.size);
      side(mode).reads.push_back(read);
      progress_.add_item();
    }
  }

  /// Complete only with exactly so many bytes.
  asio::awaitable<BenchRead> time_read(std::string mode, mirror::UpstreamTarget target,
                                       std::uint64_t bytes) {
    BenchRead result{0, 0, true};
    const auto start = SteadyClock::now();
    const auto request = (mode == "p2p" ? through_ : direct_).get(std::move(target));
    const auto head = co_await request->start();
    if (!head || mirror::error_of_status(head->status)) co_return result;
    Bytes buffer(limits::MiB);
    for (;;) {
      const auto count = co_await request->read_some(buffer);
      if (!count) co_return result;
      if (*count == 0) break;
      result.bytes += *count;
      progress_.add_fetched(*count);
    }
    result.seconds = seconds_since(start);
    result.failed = result.bytes != bytes;
    co_return result;
  }

  const Options& options_;
  const BenchOptions& bench_;
  const mirror::ImageName image_;  ///< without a repository if the target is the URL of a blob
  asio::io_context context_{1};
  mirror::UpstreamDriver direct_;
  mirror::UpstreamDriver through_;
  Progress progress_;
  Prng prng_{SystemRandomSource().next_number()};
  std::vector<BenchSide> sides_;
  std::string problem_;
};

int run_bench(const Options& options, const BenchOptions& bench,
              asio::awaitable<void> (Bench::*work)()) {
  std::string problem = "the URL is not valid";
  std::optional<mirror::ImageName> image;
  if (work == &Bench::pull || !is_blob_url(bench.target)) {
    image = mirror::ImageName::parse(bench.target, &problem);
    if (image) note_resolved(options, bench.target, image->to_string());
  } else if (const auto url = mirror::Url::parse(mirror::trim_pasted(bench.target))) {
    image = mirror::ImageName{url->origin.host_header(), {}, {}};
  }
  if (!image) {
    print_error(
        fmt::format("{} is neither an image nor a URL: {}", quote_argument(bench.target), problem));
    return exit_usage;
  }
  warn_about_files(bench);
  Bench run(options, bench, *image);
  return run.run(work);
}

}  // namespace

int run_bench_random(const Options& options, const BenchOptions& bench) {
  return run_bench(options, bench, &Bench::random);
}
int run_bench_scan(const Options& options, const BenchOptions& bench) {
  return run_bench(options, bench, &Bench::scan);
}
int run_bench_pull(const Options& options, const BenchOptions& bench) {
  return run_bench(options, bench, &Bench::pull);
}

}  // namespace waggle::cli
