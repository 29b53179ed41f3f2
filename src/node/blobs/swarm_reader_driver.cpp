// Every change ends in advance(), which wakes the client's operation to look at the progress again.
#include "node/blobs/swarm_reader_driver.hpp"

#include "base/io/page_cache_driver.hpp"
#include "base/limits.hpp"
#include "http/error.hpp"

#include <algorithm>
#include <utility>

namespace waggle::node {

using mirror::MirrorError;

/// A client at ReadCursor's reserve gets a byte after half of its patience, within these bounds.
constexpr Duration reserve_interval_min = std::chrono::milliseconds(50);
constexpr Duration reserve_interval_max = std::chrono::seconds(1);
/// See ReadCursor::begin_early().
constexpr Duration whole_answer_wait_max = std::chrono::seconds(1);

SwarmReader::SwarmReader(const Deps& deps, SwarmId swarm, const content::BlobRef& blob,
                         const std::optional<mirror::RangeSpec>& range,
                         std::unique_ptr<Trickle> trickle)
    : deps_(deps),
      reading_(deps.activity, blob.digest),
      swarm_(swarm),
      id_(deps.swarms.add_reader(swarm, *this)),
      trickle_(std::move(trickle)),
      cursor_(range, blob.policy, trickle_ != nullptr),
      reported_offset_(cursor_.offset()),
      needs_copy_(blob.policy.delivery == content::Delivery::memory),
      is_ahead_(content::is_ahead(blob.policy.urgency)),
      is_segment_(blob.origin && blob.origin->is_part()),
      may_be_patient_(!is_segment_ && blob.policy.client != content::ReadClient::job) {
  if (deps_.swarms.find(swarm)->is_proven()) local_hit_ = blob.policy.protocol;
  if (!content::is_prefetch(blob.policy.urgency) &&
      (!range || range->kind == mirror::RangeSpec::Kind::open))
    deps_.swarms.tail_guard(swarm).add_open();
  const std::uint64_t end = range ? plan_range(blob, *range) : 0;
  deps_.input([&](TimePoint now, transfer::Exchange& exchange) {
    if (content::is_for_container(blob.policy.kind)) exchange.mark_container(swarm_);
    if (!range && blob.policy.client == content::ReadClient::one_token)
      exchange.use_one_request(swarm_);
    if (range && !content::is_lazy(blob.policy.kind) && !is_segment_)
      exchange.expect_ranges(swarm_);
    if (is_segment_) {
      exchange.set_read_ahead(swarm_, transfer::ReadAhead::none);
    } else if (blob.policy.protocol == content::Protocol::huggingface) {
      exchange.set_read_ahead(swarm_, transfer::ReadAhead::frugal);
    }
    exchange.add_reader(now, swarm_, id_, reported_offset_, content::is_lazy(blob.policy.kind), end,
                        content::is_ahead(blob.policy.urgency));
    if (content::is_prefetch(blob.policy.urgency)) exchange.set_prefetch(swarm_, id_, true);
  });
}

void SwarmReader::client_arrived() {
  if (!std::exchange(is_ahead_, false)) return;
  deps_.input([&](TimePoint now, transfer::Exchange& exchange) {
    exchange.set_ahead(now, swarm_, id_, false);
  });
}

std::uint64_t SwarmReader::plan_range(const content::BlobRef& blob, const mirror::RangeSpec& spec) {
  const SwarmProgress& progress = *deps_.swarms.find(swarm_);
  // A reader that needs the proof needs all of the blob.
  const bool is_sparse =
      content::is_sparse(blob.policy.kind) && !progress.is_tainted() && !trickle_;
  const auto size = progress.layout() ? progress.layout()->size() : blob.size;
  const auto range = size ? mirror::resolve_range(spec, *size) : std::nullopt;
  is_range_pending_ = is_sparse && !size;
  if (is_range_pending_ && spec.kind == mirror::RangeSpec::Kind::suffix)
    return (reported_offset_ = limits::blob_bytes_max) + 1;
  if (!range) return is_sparse ? spec.last + 1 : 0;
  const std::uint64_t end = range->last + 1;
  reported_offset_ = range->first;
  // A registry's clients verify the digest themselves, and a piece of an object is not a file.
  if (!content::holds_tail(blob.policy.kind) || content::can_fall_back(blob.policy.client) ||
      !blob.origin->is_server())
    return is_sparse ? end : 0;
  if (spec.kind == mirror::RangeSpec::Kind::open) return 0;
  using Wait = content::TailGuard::Wait;
  const Wait wait = deps_.swarms.tail_guard(swarm_).add(range->first, end, *size, is_sparse);
  if (wait == Wait::at_file_end) return 0;
  if (wait == Wait::none) {
    if (is_sparse) cursor_.hold_from(*size);
    if (is_sparse && !progress.layout()) unheld_ = range;
    return is_sparse ? end : 0;
  }
  cursor_.hold_from(end - std::min(end, limits::held_tail_bytes));
  return 0;
}

void SwarmReader::replan_range(std::uint64_t size) {
  const mirror::ByteRange range = *std::exchange(unheld_, std::nullopt);
  const std::uint64_t end = range.last + 1;
  content::TailGuard& guard = deps_.swarms.tail_guard(swarm_);
  if (end > size || !guard.has_resumed() ||
      guard.add(range.first, end, size, true) == content::TailGuard::Wait::none)
    return;
  cursor_.hold_from(end - std::min(end, limits::held_tail_bytes));
  deps_.input([&](TimePoint now, transfer::Exchange& exchange) {
    exchange.add_reader(now, swarm_, id_, reported_offset_, true, 0);
  });
}

SwarmReader::~SwarmReader() {
  deps_.swarms.remove_reader(swarm_, id_);
  deps_.input([this](TimePoint now, transfer::Exchange& exchange) {
    exchange.remove_reader(now, swarm_, id_);
    // The file may have dropped a damaged chunk, which only a new swarm would fetch again.
    const auto status = failure_ && failure_->error == MirrorError::not_stored
                            ? exchange.status(swarm_)
                            : std::nullopt;
    if (status) exchange.close_unread(now, status->key.digest);
  });
}

content::Async<content::BlobInfo> SwarmReader::open(content::Deadline deadline) {
  const content::Deadline whole_by = std::chrono::steady_clock::now() + whole_answer_wait_max;
  for (;;) {
    if (std::chrono::steady_clock::now() >= whole_by && !upstream_error()) cursor_.begin_early();
    const auto progress = current_progress();
    if (!progress) co_return progress.error();
    if (*progress != nullptr) {
      if (const auto info = try_open(**progress)) co_return *info;
    }
    if (const auto error = co_await wait(deadline)) co_return error;
  }
}

content::Async<content::BodyPart> SwarmReader::next(mirror::ByteRange rest,
                                                    content::Deadline deadline) {
  copy_.reset();
  cursor_.seek(rest.first);
  report_position(rest.first);
  if (cursor_.has_served() && std::exchange(may_be_patient_, false)) {
    deps_.input(
        [this](TimePoint, transfer::Exchange& exchange) { exchange.set_patient(swarm_, id_); });
  }
  const auto asked = std::chrono::steady_clock::now();
  const auto release_at = asked + std::clamp<Duration>((deadline - asked) / 2, reserve_interval_min,
                                                       reserve_interval_max);
  for (;;) {
    const auto progress = current_progress();
    if (!progress) co_return progress.error();
    if (*progress != nullptr && cursor_.has_first()) {
      copy_ = std::make_shared<Bytes>(
          std::min<std::uint64_t>(rest.size(), ReadCursor::first_bytes_max));
      co_return content::BodyPart::of(ByteView(*copy_).first(cursor_.take_first(*copy_)));
    }
    if (*progress != nullptr) {
      const std::uint64_t readable = cursor_.readable_until(**progress);
      const std::uint64_t end =
          std::min({readable, rest.last + 1, rest.first + limits::http_span_bytes});
      if (end > rest.first) co_return co_await serve_file(end - rest.first, deadline);
      keep_client_alive(**progress);
    }
    const bool releases =
        release_at < deadline && *progress != nullptr && cursor_.is_at_reserve(**progress);
    const auto error = co_await wait(releases ? release_at : deadline);
    if (releases && error == MirrorError::timeout) {
      cursor_.release_from_reserve();
    } else if (error) {
      co_return error;
    }
  }
}

std::string SwarmReader::refused() const {
  return failure_ ? failure_->refused : deps_.fetches.failure(swarm_).refused;
}

boost::system::error_code SwarmReader::upstream_error() const {
  return failure_ ? failure_->upstream_error : deps_.fetches.failure(swarm_).error;
}

bool SwarmReader::waits_for_others() const { return deps_.swarms.has_earlier_reader(swarm_, id_); }

bool SwarmReader::is_at_download_limit() const {
  return !failure_ && deps_.fetches.is_at_download_limit();
}

void SwarmReader::advance() {
  hold_partial();  // the swarm may end before the operation resumes
  wake();
}

Result<const SwarmProgress*> SwarmReader::current_progress() {
  if (const SwarmProgress* opened = unheld_ ? deps_.swarms.find(swarm_) : nullptr;
      opened != nullptr && opened->layout())
    replan_range(opened->layout()->size());
  if (failure_) return failure_->error;
  const SwarmProgress* progress = deps_.swarms.find(swarm_);
  if (progress == nullptr) return MirrorError::unavailable;
  cursor_.offer_first(*progress, 0, progress->head(), content::Source::peer);
  return progress->layout() ? progress : nullptr;
}

void SwarmReader::fail(SwarmFailure failure) {
  // The exchange reports a host that this node refuses like a missing credential.
  if (failure.error == MirrorError::no_credential && !failure.refused.empty())
    failure.error = failure.upstream_error;
  if (!failure_) failure_ = std::move(failure);
  wake();
}

bool SwarmReader::offer_first(const SwarmProgress& progress, std::uint64_t offset, ByteView bytes,
                              content::Source source) {
  return !is_busy_ && !unheld_ && cursor_.offer_first(progress, offset, bytes, source);
}

// Wrong bytes that the client has received cannot be recalled, so such a reader fails. Any other
// reader waits for the swarm to start over.
void SwarmReader::discarded() {
  partial_.reset();
  if ((cursor_.has_served() || is_busy_) && !failure_)
    failure_ = SwarmFailure{is_segment_ ? MirrorError::changed : MirrorError::unavailable, {}, {}};
}

void SwarmReader::report_position(std::uint64_t offset) {
  if (std::exchange(reported_offset_, offset) == offset) return;
  deps_.input([this](TimePoint now, transfer::Exchange& exchange) {
    exchange.move_reader(now, swarm_, id_, reported_offset_);
  });
}

std::optional<content::BlobInfo> SwarmReader::try_open(const SwarmProgress& progress) {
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
      report_position(end);
      return std::nullopt;
    }
    if (!local_hit_) info.source = cursor_.source(progress);
  } else if (info.size == 0 && !progress.is_proven()) {
    return std::nullopt;
  }
  hold_partial();  // the swarm may end before the first read, and fail() comes a moment later
  return info;
}

void SwarmReader::keep_client_alive(const SwarmProgress& progress) {
  if (!trickle_) return;
  const std::uint64_t withheld = cursor_.verified_until(progress);
  if (withheld <= cursor_.offset()) return;
  hold_partial();
  trickle_->request(partial_, cursor_.offset(), withheld,
                    [this](std::uint64_t begin, std::uint64_t end) {
                      cursor_.confirm(begin, end);
                      wake();
                    });
}

void SwarmReader::hold_partial() {
  if (auto current = deps_.payload.partial(swarm_)) partial_ = std::move(current);
}

content::Async<content::BodyPart> SwarmReader::serve_file(std::uint64_t bytes,
                                                          content::Deadline deadline) {
  hold_partial();
  located_ = partial_;
  const std::uint64_t offset = cursor_.offset();
  if (!located_) fail({MirrorError::unavailable, {}, {}});
  if (needs_copy_) copy_ = std::make_shared<Bytes>(bytes);
  const bool is_checked = located_ && located_->is_checked(offset, bytes);
  if (located_ &&
      (copy_ || !is_checked ||
       (!located_->is_in_memory() && !is_in_page_cache(located_->fd(), offset, bytes)))) {
    is_busy_ = true;
    const auto result = co_await call<void>(deadline, [&](auto done) {
      if (!copy_ && !is_checked) return deps_.payload.check(located_, offset, bytes, done);
      if (!copy_) return deps_.payload.load(located_, offset, bytes, done);
      deps_.payload.read(located_, offset, *copy_,
                         [copy = copy_, done](Result<void> read) { done(read); });
    });
    if (result.error() == MirrorError::canceled) co_return result.error();
    is_busy_ = false;
    if (result.error() == MirrorError::timeout) co_return result.error();
    if (!result) file_failed(result.error());
  }
  if (failure_) co_return failure_->error;
  cursor_.note_served();
  if (local_hit_) deps_.metrics.add_bytes(*local_hit_, ops::ByteSource::local, bytes);
  if (copy_) co_return content::BodyPart::of(*copy_);
  co_return content::BodyPart{bytes, located_->fd(), offset};
}

// The swarm still counts the dropped chunk as present, so the next reader must not find it running.
void SwarmReader::file_failed(const boost::system::error_code& error) {
  const bool is_dropped =
      error == cache::CacheError::corrupt || error == cache::CacheError::not_held;
  MirrorError failure = MirrorError::not_stored;
  if (is_dropped && is_segment_ && !located_->is_in_memory()) {
    deps_.input([&](TimePoint now, transfer::Exchange& exchange) {
      const auto status = exchange.status(swarm_);
      if (status && status->proven) return;  // its commit has begun, and checks the file itself
      failure = MirrorError::rotten;
      // As if the proof had come to the unreadable chunk first.
      exchange.link_hashed(now, swarm_, located_->layout().chunk_at(cursor_.offset()), std::nullopt,
                           std::nullopt);
    });
  }
  fail({failure, {}, {}});
}

}  // namespace waggle::node
