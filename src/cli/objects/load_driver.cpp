// waggle bench objects: each worker is a thread with one connection and one request at a time.
// Measured requests are never repeated. No two PUTs have the same bytes, since waggle stores equal
// bytes once.
#include "base/files/json_text.hpp"
#include "base/user_text.hpp"
#include "cli/get/local_node_driver.hpp"
#include "cli/objects/load_report.hpp"
#include "cli/objects/object_verbs.hpp"
#include "cli/objects/s3_client_driver.hpp"
#include "cli/terminal/terminal_driver.hpp"
#include "trees/file_error.hpp"
#include "trees/file_names.hpp"

#include <fmt/format.h>
#include <sodium.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <future>
#include <random>
#include <thread>
#include <utility>

namespace waggle::cli {
namespace {

using LoadClock = std::chrono::steady_clock;
using mirror::FileResult;

constexpr std::size_t load_objects_default = 100;
/// An odd size, so that the segments of one large object differ.
constexpr std::size_t load_pattern_bytes = (16 * limits::MiB) + 1;
/// Keeps a worker from spinning while the server is down.
constexpr auto load_error_pause = std::chrono::milliseconds(10);

struct LoadObject {
  std::string target;
  std::uint64_t size = 0;
  bool was_sent = false;  ///< a PUT of it was begun, so it must be deleted
};

/// Random bodies without the cost of making them: a unique stamp, then a shared random pattern from
/// a random offset on.
class LoadBodies {
 public:
  explicit LoadBodies(ByteView pattern) : pattern_(pattern) {}

  /// Valid until the next call.
  MirrorBody next(std::uint64_t size) {
    for (std::byte& letter : stamp_) letter = static_cast<std::byte>(random_());
    MirrorBody body{{ByteView(stamp_).first(std::min<std::uint64_t>(size, stamp_.size()))}};
    std::size_t offset = draw(0, pattern_.size() - 1);
    for (size -= body.size(); size > 0; offset = 0) {
      body.memory.push_back(
          pattern_.subspan(offset, std::min<std::uint64_t>(size, pattern_.size() - offset)));
      size -= body.memory.back().size();
    }
    return body;
  }

  std::uint64_t draw(std::uint64_t low, std::uint64_t high) {
    return std::uniform_int_distribution<std::uint64_t>(low, high)(random_);
  }

 private:
  ByteView pattern_;
  std::array<std::byte, 16> stamp_{};
  std::mt19937_64 random_{(std::uint64_t{randombytes_random()} << 32U) | randombytes_random()};
};

/// Sends a request and discards the answer's body. @return what went wrong, or empty
std::string load_request(MirrorConnection& connection, const MirrorRequest& request,
                         std::uint64_t answer_bytes) {
  const auto head = connection.request(request);
  if (!head) return head.error().message();
  std::uint64_t received = 0;
  std::string refusal;
  auto piece = connection.read();
  for (; piece && !piece->empty(); piece = connection.read()) {
    if (head->status != 200 && received == 0) refusal = as_text(*piece);
    received += piece->size();
  }
  if (head->status != 200)
    return fmt::format("HTTP {} {}", head->status,
                       mirror::quote_name(mirror::s3::describe_error_xml(refusal)));
  if (!piece) return piece.error().message();
  if (request.method == "GET" && received != answer_bytes)
    return fmt::format("an object of {} bytes came with {}", answer_bytes, received);
  return {};
}

class ObjectLoad {
 public:
  ObjectLoad(ObjectLoadOptions options, MirrorAccess access, Progress& progress)
      : options_(std::move(options)), access_(std::move(access)), progress_(progress) {
    const std::string run = fmt::format("waggle-bench-{:08x}", randombytes_random());
    if (options_.bucket.empty()) options_.bucket = run;
    if (options_.bytes_max == 0) options_.bytes_max = options_.bytes_min;
    if (options_.reads_existing) return;
    options_.prefix += run + "/";
    if (options_.objects == 0) options_.objects = load_objects_default;
    pattern_.resize(load_pattern_bytes);
    const std::array<unsigned char, randombytes_SEEDBYTES> seed{};
    randombytes_buf_deterministic(pattern_.data(), pattern_.size(), seed.data());
  }

  FileResult<void> prepare() {
    auto done = options_.reads_existing ? list() : create();
    if (!done || !options_.warms_up) return done;
    return for_each("warming up", read_, [](MirrorClient& client, const LoadObject& object) {
      std::uint64_t size = 0;
      const auto count = [&](ByteView bytes) {
        size += bytes.size();
        return FileResult<void>();
      };
      const auto restart = [&] {
        size = 0;
        return FileResult<void>();
      };
      return client.download(object.target, object.size, {[&] { return size; }, count, restart});
    });
  }

  nlohmann::ordered_json measure() {
    progress_.begin({.label = "measuring", .total_seconds = options_.seconds});
    const auto began = LoadClock::now();
    const auto end = began + std::chrono::duration_cast<LoadClock::duration>(
                                 std::chrono::duration<double>(options_.seconds));
    std::vector<std::future<Tallies>> workers;
    for (unsigned worker = 0; worker < options_.workers; ++worker)
      workers.push_back(std::async(std::launch::async, &ObjectLoad::work, this, worker, end));
    Tallies all;
    for (auto& worker : workers) {
      const Tallies tallies = worker.get();
      all.get.add(tallies.get);
      all.put.add(tallies.put);
    }
    const double seconds = std::chrono::duration<double>(LoadClock::now() - began).count();
    progress_.clear();
    return {{"endpoint", access_.shown()},
            {"bucket", options_.bucket},
            {"prefix", options_.prefix},
            {"objects", options_.reads_existing ? read_.size() : options_.objects},
            {"workers", options_.workers},
            {"seconds", seconds},
            {"get", load_figures(std::move(all.get), seconds)},
            {"put", load_figures(std::move(all.put), seconds)}};
  }

  FileResult<void> clean_up() {
    if (options_.keeps) return {};
    forget_interruption();
    read_.insert(read_.end(), written_.begin(), written_.end());
    std::erase_if(read_, [](const LoadObject& object) { return !object.was_sent; });
    auto done = for_each("deleting", read_, [](MirrorClient& client, const LoadObject& object) {
      return without_answer(client.call({"DELETE", object.target}));
    });
    if (done && has_made_bucket_)
      done = without_answer(MirrorClient(access_, progress_).call({"DELETE", target_of("")}));
    if (done) return done;
    return mirror::FileError{fmt::format("cannot delete s3://{}/{}: {}", options_.bucket,
                                         options_.prefix, done.error().message)};
  }

 private:
  struct Tallies {
    LoadTally get;
    LoadTally put;
  };

  static FileResult<void> without_answer(const FileResult<MirrorDocument>& answer) {
    if (!answer) return answer.error();
    return {};
  }

  [[nodiscard]] std::string target_of(const std::string& key) const {
    return mirror::s3::encode_target({options_.bucket, key}, {});
  }

  FileResult<void> for_each(
      const char* label, std::vector<LoadObject>& objects,
      const std::function<FileResult<void>(MirrorClient&, LoadObject&)>& request) {
    progress_.begin({label, 0, objects.size(), "objects"});
    std::atomic<std::size_t> next = 0;
    return run_clients(access_, progress_, options_.workers,
                       [&](MirrorClient& client) -> FileResult<Step> {
                         const std::size_t index = next++;
                         if (index >= objects.size()) return Step::end;
                         if (const auto done = request(client, objects[index]); !done)
                           return done.error();
                         progress_.add_item();
                         return Step::more;
                       });
  }

  FileResult<void> list() {
    MirrorClient client(access_, progress_, is_interrupted);
    const std::size_t count_max = options_.objects == 0 ? bench_objects_max : options_.objects;
    auto listed = list_objects(client, {options_.bucket, options_.prefix}, [&](const auto& object) {
      if (!object.key.ends_with('/')) read_.push_back({target_of(object.key), object.size});
      return read_.size() < count_max;
    });
    if (listed && read_.empty())
      return mirror::FileError{"the bucket has no object to read; check --bucket and --prefix"};
    return listed;
  }

  FileResult<void> make_bucket() {
    const auto head = MirrorConnection(access_, is_interrupted).request({"HEAD", target_of("")});
    // Credentials may allow writing without this HEAD.
    if (head && head->status != 404) return {};
    const std::string location = "<CreateBucketConfiguration><LocationConstraint>" +
                                 access_.region +
                                 "</LocationConstraint></CreateBucketConfiguration>";
    MirrorRequest request{"PUT", target_of("")};
    if (access_.credentials && access_.region != "us-east-1")
      request.body.memory = {as_bytes(location)};
    auto made = without_answer(MirrorClient(access_, progress_, is_interrupted).call(request));
    has_made_bucket_ = made.has_value();
    return made;
  }

  /// PUTs go to keys of their own, so that every GET can be checked by its size.
  FileResult<void> create() {
    if (auto made = make_bucket(); !made) return made;
    LoadBodies sizes(pattern_);
    for (std::size_t i = 0; options_.put_percent < 100 && i < options_.objects; ++i) {
      read_.push_back({target_of(fmt::format("{}get/{:07}", options_.prefix, i)),
                       sizes.draw(options_.bytes_min, options_.bytes_max)});
    }
    const std::size_t keys_each = ((options_.objects - 1) / options_.workers) + 1;
    for (std::size_t i = 0; options_.put_percent > 0 && i < keys_each * options_.workers; ++i)
      written_.push_back({target_of(fmt::format("{}put/{:07}", options_.prefix, i))});
    return for_each("uploading", read_, [this](MirrorClient& client, LoadObject& object) {
      LoadBodies bodies(pattern_);
      object.was_sent = true;
      return without_answer(client.call({"PUT", object.target, {}, bodies.next(object.size)}));
    });
  }

  /// Each worker overwrites its own share of written_ in turn.
  Tallies work(unsigned worker, LoadClock::time_point end) {
    MirrorConnection connection(access_, is_interrupted);
    LoadBodies bodies(pattern_);
    Tallies tallies;
    for (std::size_t put_index = worker; LoadClock::now() < end;) {
      const bool is_put = bodies.draw(1, 100) <= options_.put_percent;
      LoadObject& object = is_put ? written_[put_index] : read_[bodies.draw(0, read_.size() - 1)];
      MirrorRequest request{is_put ? "PUT" : "GET", object.target};
      if (is_put) {
        object.size = bodies.draw(options_.bytes_min, options_.bytes_max);
        object.was_sent = true;
        request.body = bodies.next(object.size);
        put_index = (put_index + options_.workers) % written_.size();
      }
      const auto began = LoadClock::now();
      const std::string problem = load_request(connection, request, object.size);
      const std::chrono::duration<float, std::milli> took = LoadClock::now() - began;
      if (is_interrupted()) break;
      LoadTally& tally = is_put ? tallies.put : tallies.get;
      if (problem.empty()) {
        tally.milliseconds.push_back(took.count());
        tally.bytes += object.size;
        progress_.add_fetched(object.size);
      } else {
        if (tally.errors++ == 0) tally.first_error = problem;
        std::this_thread::sleep_for(load_error_pause);
      }
    }
    return tallies;
  }

  ObjectLoadOptions options_;
  MirrorAccess access_;
  Progress& progress_;
  Bytes pattern_;
  std::vector<LoadObject> read_;     ///< the objects of GETs
  std::vector<LoadObject> written_;  ///< the objects of measured PUTs
  bool has_made_bucket_ = false;
};

/// @return whether no request failed
bool print_load_report(const Options& options, const nlohmann::ordered_json& report) {
  if (options.json) {
    print_json(report, -1);
  } else {
    fmt::print("{}/{}: {} objects, {} workers, {:.1f} s\n{}", report.value("endpoint", ""),
               report.value("bucket", ""), dump_json(report.at("objects")),
               dump_json(report.at("workers")), report.value("seconds", 0.0), load_table(report));
  }
  bool is_clean = true;
  for (const char* method : {"get", "put"}) {
    const std::string problem = report.at(method).value("first_error", "");
    if (!problem.empty()) print_error(fmt::format("the first {} that failed: {}", method, problem));
    is_clean = is_clean && problem.empty();
  }
  return is_clean;
}

bool load_step_succeeded(const FileResult<void>& result) {
  if (!result) print_error(result.error().message);
  return result.has_value();
}

}  // namespace

int run_bench_objects(const Options& options, const ObjectLoadOptions& load) {
  if (load.bytes_max != 0 && load.bytes_max < load.bytes_min) {
    print_error(fmt::format("--max-size is less than --size, {}", format_bytes(load.bytes_min)));
    return exit_usage;
  }
  GetOptions where;
  where.endpoint = load.endpoint;
  const auto server = find_local_node(options, where, MirrorKind::objects);
  if (!server) {
    print_error(server.error().message);
    return exit_failed;
  }
  catch_interruption();
  Progress progress(options, "preparing the bucket");
  ObjectLoad run(load, server->access, progress);
  const bool is_measured =
      load_step_succeeded(run.prepare()) && print_load_report(options, run.measure());
  return load_step_succeeded(run.clean_up()) && is_measured ? exit_ok : exit_failed;
}

}  // namespace waggle::cli
