// The reader withholds the file's end until the proof, so a complete pass has read only right
// bytes.
#include "mirror/huggingface/xet/file_pass_driver.hpp"

#include "http/callback_gate_driver.hpp"
#include "mirror/huggingface/hub_reply_driver.hpp"
#include "mirror/huggingface/xet/xet_protocol.hpp"
#include "trees/file_hasher_driver.hpp"

#include <xxhash.h>
#include <boost/asio/this_coro.hpp>

#include <algorithm>
#include <utility>

namespace waggle::mirror {

namespace {

namespace asio = boost::asio;

/// A client that takes nothing for this long is not asking for the kept terms.
constexpr Duration kept_term_wait = std::chrono::seconds(1);

/// After that the disk counts as hung, and the next pass avoids it.
constexpr Duration term_read_time_max = std::chrono::seconds(20);

Result<std::uint64_t> hash_term(const content::HeldParts& term, std::uint64_t previous) {
  const std::unique_ptr<XXH3_state_t, decltype(&XXH3_freeState)> state(XXH3_createState(),
                                                                       &XXH3_freeState);
  if (!state) return MirrorError::unavailable;
  XXH3_64bits_reset_withSeed(state.get(), previous);
  Bytes piece;
  for (const content::BodyPart& part : term.parts()) {
    if (part.descriptor < 0) XXH3_64bits_update(state.get(), part.memory.data(), part.size);
    for (std::uint64_t at = 0; part.descriptor >= 0 && at < part.size; at += piece.size()) {
      piece.resize(std::min(xet_chunk_bytes, part.size - at));
      if (!read_piece(part.descriptor, part.file_offset + at, piece))
        return MirrorError::not_stored;
      XXH3_64bits_update(state.get(), piece.data(), piece.size());
    }
  }
  return XXH3_64bits_digest(state.get());
}

}  // namespace

content::Async<std::uint64_t> chain_term(asio::any_io_executor workers, TermParts term,
                                         std::uint64_t previous) {
  // The workers may hang on the disk that the file is avoiding.
  if (term->memory_bytes() == term->size()) co_return hash_term(*term, previous);
  const auto executor = co_await asio::this_coro::executor;
  CallbackGate<std::uint64_t> gate(executor);
  post_task(workers, [executor, term, previous, done = gate.callback()]() mutable {
    post_task(executor,
              [done = std::move(done), checksum = hash_term(*term, previous)] { done(checksum); });
  });
  co_return co_await gate.wait(std::chrono::steady_clock::now() + term_read_time_max);
}

FilePass::FilePass(Deps deps, content::BlobRef blob)
    : deps_(std::move(deps)),
      blob_(std::move(blob)),
      size_(blob_.size.value_or(0)),
      reader_(deps_.store.open(blob_, std::nullopt)) {}

void FilePass::start(const asio::any_io_executor& executor) {
  spawn(executor, run(shared_from_this()));
}

void FilePass::cancel() {
  if (reader_) reader_->cancel();
}

void FilePass::stop() {
  if (!error_ && !is_proven()) error_ = MirrorError::canceled;
  reader_.reset();
  kept_.clear();
  in_memory_.clear();
}

bool FilePass::is_proven() const { return chain_.size() == xet_term_count(size_); }

TermParts FilePass::take(std::uint64_t term) {
  taken_.insert(term);
  taken_at_ = steady_now();
  is_skipping_ = is_doubted_ = false;
  deps_.waits.notify();
  return keeps(term) ? kept_.at(term) : nullptr;
}

asio::awaitable<void> FilePass::run([[maybe_unused]] std::shared_ptr<FilePass> self) {
  if (!reader_) co_return;
  const auto read = co_await read_terms();
  if (!reader_) co_return;
  error_ = read.error();
  if (error_ && !content::is_interruption(error_) && deps_.store.is_tainted(blob_))
    is_wrong_ = true;
  deps_.on_end(*this);
  deps_.waits.notify();
  // The reader keeps the blob from eviction while clients take the rest.
  const Waits::Condition is_done = [this] {
    return !reader_ || error_ || taken_.size() == chain_.size();
  };
  for (TimePoint before{}; !is_done() && std::exchange(before, taken_at_) != taken_at_;)
    co_await deps_.waits.until(is_done, 3 * kept_term_wait);
  stop();
}

content::Async<void> FilePass::read_terms() {
  Result<content::BlobInfo> info = MirrorError::timeout;
  while (info.error() == MirrorError::timeout && reader_ && !is_idle())
    info = co_await reader_->open(std::chrono::steady_clock::now() + hub_patience);
  if (!info) co_return info.error();
  if (info->size != size_) co_return MirrorError::rejected;
  for (content::HeldParts held; !is_proven();) {
    co_await wait_for_memory();
    const auto read = co_await read_term(&held, info->source);
    if (!read) co_return read;
    const auto term =
        std::make_shared<const content::HeldParts>(std::exchange(held, held.successor()));
    const std::uint64_t previous = chain_.empty() ? 0 : chain_.back();
    const auto checksum = co_await chain_term(deps_.workers, term, previous);
    if (!reader_) co_return MirrorError::canceled;
    if (!checksum) co_return checksum.error();
    if (term->memory_bytes() > limits::MiB) in_memory_.insert(chain_.size());
    kept_[chain_.size()] = term;
    chain_.push_back(*checksum);
    deps_.waits.notify();
  }
  co_return Result<void>();
}

content::Async<void> FilePass::read_term(content::HeldParts* held, content::Source source) {
  for (ByteRange rest = xet_term_range(chain_.size(), size_); rest.first <= rest.last;) {
    if (!reader_ || is_idle()) co_return MirrorError::canceled;
    auto part = co_await reader_->next(rest, std::chrono::steady_clock::now() + hub_patience);
    if (part.error() == MirrorError::timeout) continue;
    if (!part) {
      is_wrong_ = part.error() == MirrorError::rejected;
      co_return part.error();
    }
    part->source = source;
    if (!held->add(*part)) co_return MirrorError::unavailable;
    rest.first += part->size;
  }
  co_return Result<void>();
}

bool FilePass::is_memory_full() const {
  return !in_memory_.empty() && in_memory_.size() * xet_term_bytes >= deps_.memory_bytes_max();
}

asio::awaitable<void> FilePass::wait_for_memory() {
  while (is_memory_full() && !is_idle()) {
    auto dropped = std::ranges::find_if(
        in_memory_, [this](std::uint64_t term) { return taken_.contains(term); });
    if (dropped == in_memory_.end() && is_skipping_ && has_waiters()) dropped = in_memory_.begin();
    if (dropped != in_memory_.end()) {
      kept_.erase(*dropped);
      in_memory_.erase(dropped);
      continue;
    }
    const Waits::Condition is_taking = [this, before = taken_at_] { return taken_at_ != before; };
    const bool has_taken = co_await deps_.waits.until(is_taking, kept_term_wait);
    is_skipping_ = !has_taken && has_waiters();
  }
}

}  // namespace waggle::mirror
