// Reads like a client that uses sendfile: the bytes are received and verified, but not copied.
#include "control/jobs/bench_fetch_driver.hpp"

#include "base/io/async_driver.hpp"
#include "content/blob_reader_driver.hpp"
#include "content/origin_driver.hpp"
#include "content/small_blobs_driver.hpp"
#include "node/blobs/fetch/bench_origin.hpp"
#include "transfer/swarm/transient.hpp"

#include <chrono>
#include <optional>
#include <string>
#include <utility>

namespace waggle::node {
namespace {

namespace asio = boost::asio;

constexpr Duration bench_stall_time_max = std::chrono::seconds(10);

/// An origin that has nothing, under an id that makes the swarm transient.
class BenchOrigin final : public content::Origin {
 public:
  explicit BenchOrigin(std::shared_ptr<const content::Origin> empty) : empty_(std::move(empty)) {}

  [[nodiscard]] Result<std::string> id() const override {
    return transfer::with_mode(std::string(bench_origin), transfer::SwarmMode::transient);
  }
  [[nodiscard]] std::string host() const override { return "waggle bench net"; }
  [[nodiscard]] content::Supply supply() const override { return {}; }
  [[nodiscard]] bool is_server() const override { return false; }
  [[nodiscard]] bool is_same(const content::Origin& other) const override { return &other == this; }
  [[nodiscard]] asio::awaitable<Result<mirror::UpstreamHead>> head() const override {
    return empty_->head();
  }
  [[nodiscard]] std::unique_ptr<mirror::UpstreamRequest> get(
      const std::optional<mirror::RangeSpec>& range,
      std::optional<std::uint64_t> size) const override {
    return empty_->get(range, size);
  }
  [[nodiscard]] boost::system::error_code known_failure() const override {
    return empty_->known_failure();
  }

 private:
  std::shared_ptr<const content::Origin> empty_;
};

class BenchFetch final : public CacheJob, public std::enable_shared_from_this<BenchFetch> {
 public:
  BenchFetch(JobDeps deps, content::BlobRef blob, std::shared_ptr<JobProgress> progress)
      : deps_(std::move(deps)), blob_(std::move(blob)), progress_(std::move(progress)) {}

  void start() override {
    reader_ = deps_.store.open(blob_, std::nullopt);
    spawn(deps_.executor, run(shared_from_this()));
  }

 private:
  static asio::awaitable<void> run(std::shared_ptr<BenchFetch> job) {
    const bool is_complete = co_await job->read_all();
    if (!is_complete) {
      job->progress_->fail({},
                           "the transfer stalled or broke off; run `waggle doctor` on both nodes");
    }
    job->progress_->end(steady_now());
    job->reader_.reset();
  }

  static std::chrono::steady_clock::time_point stall_deadline() {
    return std::chrono::steady_clock::now() + bench_stall_time_max;
  }

  asio::awaitable<bool> read_all() {
    const std::uint64_t size = blob_.size.value_or(0);
    progress_->add_size(size);
    progress_->begin_fetching();
    const auto info = co_await reader_->open(stall_deadline());
    if (!info || info->size != size) co_return false;
    for (std::uint64_t offset = 0; offset < size;) {
      const auto part = co_await reader_->next({offset, size - 1}, stall_deadline());
      if (!part) co_return false;
      offset += part->size;
      progress_->add_fetched(steady_now(), part->size);
    }
    co_return true;
  }

  JobDeps deps_;
  content::BlobRef blob_;
  std::shared_ptr<JobProgress> progress_;
  std::unique_ptr<content::BlobReader> reader_;
};

}  // namespace

std::shared_ptr<CacheJob> make_bench_fetch(const JobDeps& deps, const Digest& digest,
                                           std::uint64_t size, const NodeId& sender,
                                           std::shared_ptr<JobProgress> progress) {
  deps.store.expect_holder(digest, size, sender.to_string());
  content::BlobRef blob = mirror::blob_of_holders(digest, size, {});
  blob.origin = std::make_shared<BenchOrigin>(std::move(blob.origin));
  return std::make_shared<BenchFetch>(deps, std::move(blob), std::move(progress));
}

}  // namespace waggle::node
