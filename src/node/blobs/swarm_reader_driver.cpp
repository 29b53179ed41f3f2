// Every change ends in advance(), which finishes the client's pending operation if it can.
#include "node/blobs/swarm_reader_driver.hpp"

#include "http/error.hpp"

#include <algorithm>
#include <utility>

namespace waggle::node {

using mirror::MirrorError;

/// The longest footer: so many bytes, or one byte in so many of a large file.
constexpr std::uint64_t footer_bytes = limits::MiB, footer_one_in = 16;

SwarmReader::SwarmReader(const Deps& deps, SwarmId swarm, const content::BlobRef& blob,
                         const std::optional<mirror::RangeSpec>& range,
                         std::unique_ptr<Trickle> trickle)
    : deps_(deps),
      reading_(deps.activity, blob.digest),
      swarm_(swarm),
      id_(deps.swarms.add_reader(swarm, *this)),
      trickle_(std::move(trickle)),
      cursor_(range, blob.policy, trickle_ != nullptr),
      reported_offset_(cursor_.offset()) {
  if (deps_.swarms.find(swarm)->is_proven()) local_hit_ = blob.policy.protocol;
  const std::uint64_t end = range ? plan_range(blob, *range) : 0;
  deps_.input([&](TimePoint now, transfer::Exchange& exchange) {
    if (blob.policy.prefetches) exchange.prefetch_when_idle(swarm_);
    exchange.add_reader(now, swarm_, id_, reported_offset_, blob.policy.lazy, end);
  });
}

// The range with the blob's last byte waits for the proof, unless it is a footer. Since the client
// may then read all the rest, the range that leaves no chunk unread waits too.
std::uint64_t SwarmReader::plan_range(const content::BlobRef& blob, const mirror::RangeSpec& spec) {
  const SwarmProgress& progress = *deps_.swarms.find(swarm_);
  // A reader that needs the proof needs all of the blob.
  const bool is_sparse = blob.policy.sparse && !progress.is_tainted() && !trickle_;
  const auto size = progress.layout() ? progress.layout()->size() : blob.size;
  const auto range = size ? mirror::resolve_range(spec, *size) : std::nullopt;
  is_range_pending_ = is_sparse && !size;
  if (is_range_pending_ && spec.kind == mirror::RangeSpec::Kind::suffix)
    return (reported_offset_ = limits::blob_bytes_max) + 1;
  if (!range) return is_sparse ? spec.last + 1 : 0;
  const std::uint64_t end = range->last + 1;
  reported_offset_ = range->first;
  // A registry's clients verify the digest themselves, and a piece of an object is not a file.
  if (!blob.policy.hold_tail || blob.policy.can_fall_back || !blob.origin->is_server())
    return is_sparse ? end : 0;
  if (spec.kind == mirror::RangeSpec::Kind::open) return 0;
  // A large file's footer may have been passed through, or read in an earlier swarm.
  if (*size > footer_one_in * footer_bytes)
    deps_.swarms.add_requested(swarm_, {*size - footer_bytes, *size - 1}, *size);
  const double requested = deps_.swarms.add_requested(swarm_, *range, *size);
  const bool is_footer = is_sparse && requested < 0.5 &&
                         range->size() <= std::max(footer_bytes, *size / footer_one_in);
  if (end == *size && !is_footer) return 0;
  if (requested < 1) {
    if (is_sparse) cursor_.hold_from(*size);
    return is_sparse ? end : 0;
  }
  cursor_.hold_from(end - std::min(end, limits::held_tail_bytes));
  return 0;
}

SwarmReader::~SwarmReader() {
  *alive_ = false;
  deps_.swarms.remove_reader(swarm_, id_);
  deps_.input([this](TimePoint now, transfer::Exchange& exchange) {
    exchange.remove_reader(now, swarm_, id_);
  });
}

void SwarmReader::async_open(content::Callback<content::BlobInfo> done) {
  pending_.open = std::move(done);
  advance();
}

void SwarmReader::async_read(std::uint64_t offset, MutableByteView buffer,
                             content::Callback<std::size_t> done) {
  pending_.read_buffer = buffer;
  pending_.read = std::move(done);
  seek(offset);
}

void SwarmReader::async_locate(std::uint64_t offset, std::uint64_t size_max,
                               content::Callback<content::FileSpan> done) {
  pending_.locate_bytes_max = size_max;
  pending_.locate = std::move(done);
  seek(offset);
}

std::string SwarmReader::refused() const {
  return failure_ ? failure_->refused : deps_.fetches.failure(swarm_).refused;
}

boost::system::error_code SwarmReader::upstream_error() const {
  return failure_ ? failure_->upstream_error : deps_.fetches.failure(swarm_).error;
}

void SwarmReader::advance() {
  if (is_busy_) return;
  if (failure_) return answer_error(failure_->error);
  const SwarmProgress* progress = deps_.swarms.find(swarm_);
  if (progress == nullptr) return answer_error(MirrorError::unavailable);
  if (!progress->layout()) return;
  cursor_.offer_first(*progress, 0, progress->head(), content::Source::peer);
  if (pending_.open) return finish_open(*progress);
  if (!pending_.read && !pending_.locate) return;
  if (cursor_.has_first()) return serve_first();
  const std::uint64_t end = cursor_.readable_until(*progress);
  if (end <= cursor_.offset()) return keep_client_alive(*progress);
  const std::uint64_t bytes = end - cursor_.offset();
  if (pending_.read) return start_read(std::min<std::uint64_t>(bytes, pending_.read_buffer.size()));
  start_locate(std::min(bytes, pending_.locate_bytes_max));
}

void SwarmReader::fail(SwarmFailure failure) {
  // The exchange reports a host that this node refuses like a missing credential.
  if (failure.error == MirrorError::no_credential && !failure.refused.empty())
    failure.error = failure.upstream_error;
  if (!failure_) failure_ = std::move(failure);
  advance();
}

bool SwarmReader::offer_first(const SwarmProgress& progress, std::uint64_t offset, ByteView bytes,
                              content::Source source) {
  return !is_busy_ && cursor_.offer_first(progress, offset, bytes, source);
}

// Wrong bytes that the client has received cannot be recalled, so such a reader fails. Any other
// reader waits for the swarm to start over.
void SwarmReader::discarded() {
  partial_.reset();
  if ((cursor_.has_served() || is_busy_) && !failure_)
    failure_ = SwarmFailure{MirrorError::unavailable, {}, {}};
}

void SwarmReader::fail_with(boost::system::error_code error) { fail({error, {}, {}}); }

void SwarmReader::answer_error(boost::system::error_code error) {
  if (pending_.open) return std::exchange(pending_.open, nullptr)(error);
  if (pending_.read) return std::exchange(pending_.read, nullptr)(error);
  if (pending_.locate) std::exchange(pending_.locate, nullptr)(error);
}

void SwarmReader::seek(std::uint64_t offset) {
  cursor_.seek(offset);
  report_position(offset);
  advance();
}

void SwarmReader::report_position(std::uint64_t offset) {
  if (std::exchange(reported_offset_, offset) == offset) return;
  deps_.input([this](TimePoint now, transfer::Exchange& exchange) {
    exchange.move_reader(now, swarm_, id_, reported_offset_);
  });
}

void SwarmReader::finish_open(const SwarmProgress& progress) {
  content::BlobInfo info{progress.layout()->size(), content::Source::local};
  if (cursor_.seek_suffix(info.size)) {
    if (std::exchange(is_range_pending_, false)) {
      deps_.input([&](TimePoint now, transfer::Exchange& exchange) {
        exchange.add_reader(now, swarm_, id_, cursor_.offset(), true, info.size);
      });
    }
    report_position(cursor_.offset());
  }
  // A range beyond the end needs only the size, and an empty blob only its proof.
  if (cursor_.offset() < info.size) {
    const std::uint64_t end = cursor_.readable_until(progress);
    if (std::max(end, cursor_.first_end()) < cursor_.needed_until(info.size)) {
      keep_client_alive(progress);
      return report_position(end);
    }
    if (!local_hit_) info.source = cursor_.source(progress);
  } else if (info.size == 0 && !progress.is_proven()) {
    return;
  }
  hold_partial();  // the swarm may end before the first read, and fail() comes a moment later
  std::exchange(pending_.open, nullptr)(info);
}

void SwarmReader::serve_first() {
  // The first bytes are in no file. An empty span makes the client ask again with async_read.
  if (pending_.locate) return std::exchange(pending_.locate, nullptr)(content::FileSpan{});
  const std::size_t size = cursor_.take_first(pending_.read_buffer);
  std::exchange(pending_.read, nullptr)(size);
}

void SwarmReader::keep_client_alive(const SwarmProgress& progress) {
  if (!trickle_) return;
  const std::uint64_t withheld = cursor_.verified_until(progress);
  if (withheld <= cursor_.offset()) return;
  hold_partial();
  trickle_->request(partial_, cursor_.offset(), withheld,
                    [this](std::uint64_t begin, std::uint64_t end) {
                      cursor_.confirm(begin, end);
                      advance();
                    });
}

void SwarmReader::hold_partial() {
  if (auto current = deps_.payload.partial(swarm_)) partial_ = std::move(current);
}

void SwarmReader::start_read(std::uint64_t bytes) {
  hold_partial();
  if (!partial_) return fail_with(MirrorError::unavailable);
  is_busy_ = true;
  // The client's buffer may be gone before the worker is done.
  auto scratch = std::make_shared<Bytes>(bytes);
  deps_.payload.read(partial_, cursor_.offset(), *scratch,
                     [this, alive = alive_, scratch](Result<void> read) {
                       if (!*alive) return;
                       is_busy_ = false;
                       if (!read) return fail_with(MirrorError::not_stored);
                       if (failure_) return advance();
                       std::copy(scratch->begin(), scratch->end(), pending_.read_buffer.begin());
                       note_served(scratch->size());
                       std::exchange(pending_.read, nullptr)(scratch->size());
                     });
}

void SwarmReader::start_locate(std::uint64_t bytes) {
  hold_partial();
  if (!partial_) return fail_with(MirrorError::unavailable);
  if (partial_->is_checked(cursor_.offset(), bytes)) return finish_locate({}, bytes);
  is_busy_ = true;
  deps_.payload.check(partial_, cursor_.offset(), bytes,
                      [this, alive = alive_, bytes](Result<void> checked) {
                        if (!*alive) return;
                        is_busy_ = false;
                        finish_locate(checked, bytes);
                      });
}

void SwarmReader::finish_locate(Result<void> checked, std::uint64_t bytes) {
  if (!checked) return fail_with(MirrorError::not_stored);
  if (failure_) return advance();
  note_served(bytes);
  located_ = partial_;
  std::exchange(pending_.locate, nullptr)(content::FileSpan{located_->fd(), bytes});
}

void SwarmReader::note_served(std::uint64_t bytes) {
  cursor_.note_served();
  if (local_hit_) deps_.metrics.add_bytes(*local_hit_, ops::ByteSource::local, bytes);
}

}  // namespace waggle::node
