// The pace is kept between blobs: after each the time it may take is waited out.
#include "node/store/verify_driver.hpp"

#include "base/crypto/sha256.hpp"
#include "base/io/async_driver.hpp"

#include <boost/asio/steady_timer.hpp>

#include <algorithm>
#include <utility>

namespace waggle::node {
namespace {

namespace asio = boost::asio;
constexpr std::size_t verify_read_bytes = std::size_t{1} << 20U;
constexpr std::size_t piece_bytes = 16 * verify_read_bytes;  ///< between two waits of a scrub

enum class Verdict : std::uint8_t { unknown, good, rotten };

/// A blob on its way; shared with the worker that reads it.
struct Check {
  cache::BlobHandle blob;
  Digest digest;
  Sha256 hash;
  Bytes buffer;
  std::uint64_t at = 0;
  Verdict verdict = Verdict::unknown;
};

/// The next piece; blocking. The page cache is left as it was: nobody needs these pages soon.
void read_piece(Check& check) {
  const std::uint64_t size = check.blob->size();
  const std::uint64_t end = std::min<std::uint64_t>(size, check.at + piece_bytes);
  while (check.at < end) {
    check.buffer.resize(std::min<std::uint64_t>(verify_read_bytes, end - check.at));
    if (!check.blob->read(check.at, check.buffer)) {
      check.verdict = Verdict::rotten;
      return;
    }
    check.hash.update(check.buffer);
    check.blob->drop_cached(check.at, check.buffer.size());
    check.at += check.buffer.size();
  }
  if (check.at == size)
    check.verdict = check.hash.finish() == check.digest ? Verdict::good : Verdict::rotten;
}

}  // namespace

struct VerifyDriver::State {
  State(asio::any_io_executor executor_in, PayloadDriver& payload_in, Callbacks callbacks_in)
      : executor(std::move(executor_in)),
        payload(payload_in),
        callbacks(std::move(callbacks_in)),
        timer(executor) {}

  static asio::awaitable<void> run(std::shared_ptr<State> self, std::vector<Blob> blobs,
                                   Duration period, std::uint64_t pass) {
    std::uint64_t bytes = 1;
    for (const Blob& blob : blobs) bytes += blob.size;
    const double ns_per_byte = static_cast<double>(period.count()) / static_cast<double>(bytes);
    for (const Blob& blob : blobs) {
      co_await check_one(self, blob.digest, ns_per_byte, pass);
      if (!self->goes_on(pass)) co_return;
      if (!self->callbacks.check_copies) continue;
      const std::set<Digest> damaged = co_await self->callbacks.check_copies(blob.digest);
      if (!self->goes_on(pass)) co_return;
      for (const Digest& source : damaged) self->info.rotten.push_back(source.to_string());
    }
    self->info.running = false;
  }

  [[nodiscard]] bool goes_on(std::uint64_t of) const { return alive && pass == of; }

  static asio::awaitable<void> check_one(std::shared_ptr<State> self, Digest digest,
                                         double ns_per_byte, std::uint64_t pass) {
    if (!self->callbacks.is_stored(digest)) co_return;  // evicted meanwhile
    const auto blob = co_await self->callbacks.open(digest);
    if (!self->goes_on(pass)) co_return;
    if (!self->callbacks.is_stored(digest)) {  // missing, or of another size
      ++self->info.checked_blobs;
      self->info.rotten.push_back(digest.to_string());
      co_return;
    }
    if (!blob) co_return;
    const auto check = std::make_shared<Check>();
    check->blob = blob;
    check->digest = digest;
    while (check->verdict == Verdict::unknown) {
      const std::uint64_t from = check->at;
      auto reading = run_blocking(self->payload.readers(blob->disk()), [check] {
        read_piece(*check);
        return true;
      });
      co_await std::move(reading);
      if (!self->goes_on(pass)) co_return;
      self->info.checked_bytes += check->at - from;
      if (ns_per_byte == 0) continue;
      const auto share =
          static_cast<Duration::rep>(ns_per_byte * static_cast<double>(check->at - from));
      self->timer.expires_after(Duration(share));
      (void)co_await self->timer.async_wait(no_throw);
      if (!self->goes_on(pass)) co_return;
    }
    ++self->info.checked_blobs;
    if (check->verdict != Verdict::rotten) co_return;
    self->info.rotten.push_back(digest.to_string());
    self->callbacks.rotten(digest, *blob);
  }

  asio::any_io_executor executor;
  PayloadDriver& payload;
  Callbacks callbacks;
  asio::steady_timer timer;
  ops::VerifyInfo info;
  std::uint64_t pass = 0;
  bool is_scrub = false;
  bool alive = true;
};

VerifyDriver::VerifyDriver(asio::any_io_executor executor, PayloadDriver& payload,
                           Callbacks callbacks)
    : state_(std::make_shared<State>(std::move(executor), payload, std::move(callbacks))) {}

VerifyDriver::~VerifyDriver() {
  state_->alive = false;
  state_->timer.cancel();
}

bool VerifyDriver::start(std::vector<Blob> blobs, Duration period) {
  State& state = *state_;
  const bool is_scrub = period > Duration::zero();
  if (state.info.running && (is_scrub || !state.is_scrub)) return false;
  if (blobs.empty()) blobs = state.callbacks.blobs();
  state.info = {};
  state.info.running = true;
  state.info.blobs = blobs.size();
  state.is_scrub = is_scrub;
  state.timer.cancel();
  spawn(state.executor, State::run(state_, std::move(blobs), period, ++state.pass));
  return true;
}

ops::VerifyInfo VerifyDriver::info() const { return state_->info; }

}  // namespace waggle::node
