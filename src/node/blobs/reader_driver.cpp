// Readers: waiting for chunks, holding the tail, reading on the worker pool.
#include "node/blobs/reader_driver.hpp"

#include "base/assert.hpp"
#include "base/limits.hpp"
#include "node/blobs/early_bytes.hpp"

#include <algorithm>
#include <utility>

namespace waggle::node {

namespace {

/// Longer ranges are answered as their first chunk is here. overlaybd asks for 1 MiB at most.
constexpr std::uint64_t whole_answer_bytes_max = 8 * limits::MiB;
constexpr std::size_t first_bytes_max = limits::block_bytes;

mirror::Source source_of(transfer::ChunkSource source) {
  switch (source) {
    case transfer::ChunkSource::local:
      return mirror::Source::local;
    case transfer::ChunkSource::peer:
      return mirror::Source::peer;
    case transfer::ChunkSource::upstream:
      return mirror::Source::upstream;
  }
  return mirror::Source::local;
}

}  // namespace

mirror::MirrorError error_of(transfer::SwarmError error) {
  switch (error) {
    case transfer::SwarmError::not_found:
      return mirror::MirrorError::not_found;
    case transfer::SwarmError::unauthorized:
      return mirror::MirrorError::no_credential;
    case transfer::SwarmError::too_large:
      return mirror::MirrorError::too_large;
    case transfer::SwarmError::store_failed:
      return mirror::MirrorError::not_stored;
    case transfer::SwarmError::unreachable:
    case transfer::SwarmError::bad_upstream:
    case transfer::SwarmError::unsupported:
      return mirror::MirrorError::unavailable;
  }
  return mirror::MirrorError::unavailable;
}

LocalReader::LocalReader(cache::BlobHandle blob, const Digest& digest,
                         const mirror::RangeSpec* range, bool retained, ops::Protocol protocol,
                         ContentDriver& content)
    : counted_(content, digest),
      blob_(std::move(blob)),
      digest_(digest),
      asked_(mirror::resolve_range(range != nullptr ? *range : mirror::RangeSpec{}, blob_->size())),
      retained_(retained),
      protocol_(protocol),
      content_(content) {}

LocalReader::~LocalReader() {
  *alive_ = false;
  if (retained_) content_.deps_.distributor.release(content_.deps_.now(), digest_);
}

bool LocalReader::is_sound(std::uint64_t offset, std::uint64_t size) const {
  return content_.deps_.payload.is_checked(digest_, *blob_, offset, size);
}

void LocalReader::check(std::uint64_t offset,
                        const std::function<void(Result<std::uint64_t>)>& next) {
  const BlobLayout layout(blob_->size());
  const ChunkIndex chunk = layout.chunk_at(offset);
  const std::uint64_t end = layout.chunk_offset(chunk) + layout.chunk_size(chunk);
  if (is_sound(offset, 1)) return next(end);
  content_.deps_.payload.check(digest_, blob_, offset,
                               [this, alive = alive_, next, end](Result<void> checked) {
                                 if (!*alive) return;
                                 if (checked) return next(end);
                                 content_.deps_.local.report_corrupt(digest_, *blob_);
                                 next(mirror::MirrorError::rotten);
                               });
}

void LocalReader::async_open(mirror::Callback<mirror::BlobInfo> done) {
  const mirror::BlobInfo info{blob_->size(), mirror::Source::local};
  // A range beyond the end is refused by the size, which the last chunk proves.
  check(asked_ ? asked_->first : std::max<std::uint64_t>(info.size, 1) - 1,
        [info, done = std::move(done)](Result<std::uint64_t> end) {
          done(end ? Result<mirror::BlobInfo>(info) : end.error());
        });
}

void LocalReader::async_read(std::uint64_t offset, MutableByteView buffer,
                             mirror::Callback<std::size_t> done) {
  check(offset, [this, offset, buffer, done = std::move(done)](Result<std::uint64_t> end) {
    if (!end) return done(end.error());
    auto scratch = std::make_shared<Bytes>(std::min<std::uint64_t>(buffer.size(), *end - offset));
    content_.deps_.payload.read(blob_, offset, *scratch,
                                [this, alive = alive_, scratch, buffer, done](Result<void> read) {
                                  if (!*alive) return;
                                  if (!read) {
                                    content_.deps_.local.report_corrupt(digest_, *blob_);
                                    return done(mirror::MirrorError::rotten);
                                  }
                                  std::copy(scratch->begin(), scratch->end(), buffer.begin());
                                  file_bytes_sent(scratch->size());
                                  done(scratch->size());
                                });
  });
}

void LocalReader::async_locate(std::uint64_t offset, std::uint64_t size_max,
                               mirror::Callback<mirror::FileSpan> done) {
  check(offset, [this, offset, size_max, done = std::move(done)](Result<std::uint64_t> end) {
    if (!end) return done(end.error());
    const mirror::FileSpan span{blob_->fd(), std::min(size_max, *end - offset)};
    file_bytes_sent(span.size);
    done(span);
  });
}

std::optional<int> LocalReader::complete_file_descriptor() const {
  if (!asked_ || !is_sound(asked_->first, asked_->size())) return std::nullopt;
  return blob_->fd();
}

std::optional<mirror::LastingFile> LocalReader::lasting_file() const {
  mirror::LastingFile file;
  file.kept = blob_;
  file.descriptor = blob_->fd();
  file.size = blob_->size();
  file.is_sound = [is_checked = content_.deps_.payload.checked_part(digest_, blob_)](
                      const mirror::ByteRange& range) {
    return is_checked(range.first, range.size());
  };
  file.sent = [&metrics = content_.deps_.metrics, protocol = protocol_](std::uint64_t bytes) {
    metrics.add_bytes(protocol, ops::ByteSource::local, bytes);
  };
  return file;
}

void LocalReader::file_bytes_sent(std::uint64_t bytes) {
  content_.deps_.metrics.add_bytes(protocol_, ops::ByteSource::local, bytes);
}

SizeReader::SizeReader(ContentDriver& content, mirror::BlobRequest request)
    : content_(content), request_(std::move(request)) {}

SizeReader::~SizeReader() { *alive_ = false; }

void SizeReader::async_open(mirror::Callback<mirror::BlobInfo> done) {
  content_.async_size(request_, [alive = alive_, done = std::move(done)](auto result) {
    if (*alive) done(std::move(result));
  });
}

void SizeReader::async_read(std::uint64_t, MutableByteView, mirror::Callback<std::size_t> done) {
  done(mirror::MirrorError::unavailable);
}

SwarmReader::SwarmReader(ContentDriver& content, const Digest& digest, SwarmId swarm,
                         const mirror::RangeSpec* range, bool lazy, ops::Protocol protocol)
    : content_(content),
      counted_(content, digest),
      swarm_(swarm),
      id_(ReaderId{content.next_reader_++}),
      lazy_(lazy),
      protocol_(protocol),
      was_here_(content.swarms_[swarm].proven) {
  if (range != nullptr) range_ = *range;
  if (range_ && range_->kind != mirror::RangeSpec::Kind::suffix) offset_ = range_->first;
  waits_at_ = offset_;
  content_.readers_[id_] = this;
  content_.swarms_[swarm].readers.insert(id_);
  content_.deps_.input([this](TimePoint now, transfer::Exchange& exchange) {
    exchange.add_reader(now, swarm_, id_, offset_, lazy_);
  });
}

SwarmReader::~SwarmReader() {
  *alive_ = false;
  content_.readers_.erase(id_);
  const auto swarm = content_.swarms_.find(swarm_);
  if (swarm != content_.swarms_.end()) swarm->second.readers.erase(id_);
  content_.forget_if_done(swarm_);
  content_.deps_.input([this](TimePoint now, transfer::Exchange& exchange) {
    exchange.remove_reader(now, swarm_, id_);
  });
}

void SwarmReader::async_open(mirror::Callback<mirror::BlobInfo> done) {
  opening_ = std::move(done);
  advance();
}

void SwarmReader::async_read(std::uint64_t offset, MutableByteView buffer,
                             mirror::Callback<std::size_t> done) {
  buffer_ = buffer;
  reading_ = std::move(done);
  move(offset);
}

void SwarmReader::async_locate(std::uint64_t offset, std::uint64_t size_max,
                               mirror::Callback<mirror::FileSpan> done) {
  span_bytes_max_ = size_max;
  locating_ = std::move(done);
  move(offset);
}

void SwarmReader::move(std::uint64_t offset) {
  if (offset != offset_) first_.clear();
  offset_ = offset;
  wait_at(offset);
  advance();
}

EarlyRule SwarmReader::early_rule(const ContentDriver::Swarm& swarm) const {
  const bool holds_tail =
      !lazy_ &&
      (!range_ || (range_->kind != mirror::RangeSpec::Kind::suffix && range_->first == 0));
  EarlyRule rule = holds_tail ? EarlyRule::all_but_tail : EarlyRule::all;
  if (swarm.tainted) rule = EarlyRule::nothing;
  if (swarm.proven) rule = EarlyRule::all;
  return rule;
}

std::uint64_t SwarmReader::readable_until(const ContentDriver::Swarm& swarm,
                                          std::uint64_t offset) const {
  return early_until(*swarm.layout, swarm.present, offset, early_rule(swarm));
}

// Of a blob of one chunk nothing is given out before the digest: a wrong answer of upstream, say a
// page that asks to log in, would else reach the client.
bool SwarmReader::take_first(const ContentDriver::Swarm& swarm, std::uint64_t offset,
                             ByteView bytes, mirror::Source source) {
  if (gave_bytes_ || busy_ || lazy_ || !first_.empty() || !swarm.layout) return false;
  if (swarm.layout->chunk_count() == 1) return false;
  if (range_ && range_->kind == mirror::RangeSpec::Kind::suffix) return false;  // offset_ may move
  if (offset_ < offset || offset_ - offset >= bytes.size()) return false;
  const std::uint64_t here = std::min(offset + bytes.size(), offset_ + first_bytes_max);
  const std::uint64_t end = cut_early(*swarm.layout, offset_, here, early_rule(swarm));
  const ByteView taken = bytes.subspan(offset_ - offset, end - offset_);
  first_.assign(taken.begin(), taken.end());
  first_source_ = source;
  return !first_.empty();
}

void SwarmReader::advance() {
  if (busy_) return;
  const auto found = content_.swarms_.find(swarm_);
  if (error_ || found == content_.swarms_.end()) {
    const auto error = error_.value_or(mirror::MirrorError::unavailable);
    // One of the three is waiting at most; each is told once.
    if (opening_)
      std::exchange(opening_, nullptr)(error);
    else if (reading_)
      std::exchange(reading_, nullptr)(error);
    else if (locating_)
      std::exchange(locating_, nullptr)(error);
    return;
  }
  const ContentDriver::Swarm& swarm = found->second;
  if (!swarm.layout) return;
  (void)take_first(swarm, 0, swarm.head, mirror::Source::peer);
  if (opening_) return finish_open(swarm);
  if (!reading_ && !locating_) return;
  if (!first_.empty()) return give_first();
  const std::uint64_t end = readable_until(swarm, offset_);
  if (end <= offset_) return;
  if (reading_) return start_read(std::min<std::uint64_t>(end - offset_, buffer_.size()));
  start_locate(std::min(end - offset_, span_bytes_max_));
}

std::uint64_t SwarmReader::needed_until(const BlobLayout& layout) const {
  const bool is_short = lazy_ && range_ && range_->kind == mirror::RangeSpec::Kind::closed &&
                        range_->last - range_->first < whole_answer_bytes_max;
  // Once its head is sent a client cannot be told any more that its URL has expired.
  return is_short ? std::min(range_->last + 1, layout.size()) : offset_ + 1;
}

void SwarmReader::wait_at(std::uint64_t offset) {
  if (std::exchange(waits_at_, offset) == offset) return;
  content_.deps_.input([this](TimePoint now, transfer::Exchange& exchange) {
    exchange.move_reader(now, swarm_, id_, waits_at_);
  });
}

void SwarmReader::finish_open(const ContentDriver::Swarm& swarm) {
  const BlobLayout layout = *swarm.layout;
  if (range_ && range_->kind == mirror::RangeSpec::Kind::suffix) {
    const std::uint64_t from = layout.size() - std::min(layout.size(), range_->length);
    offset_ = from;
    wait_at(from);
  }
  mirror::BlobInfo info{layout.size(), mirror::Source::local};
  // A range beyond the end is answered by the size alone; an empty blob needs its proof only.
  if (offset_ < layout.size()) {
    const std::uint64_t end = readable_until(swarm, offset_);
    if (end < needed_until(layout) && first_.empty()) return wait_at(end);
    const auto came_from = source_of(swarm.sources[to_value(layout.chunk_at(offset_))]);
    if (!was_here_) info.source = first_.empty() ? came_from : first_source_;
  } else if (layout.size() == 0 && !swarm.proven) {
    return;
  }
  hold_partial();  // the swarm may end before the first read: why it did is told a moment later
  std::exchange(opening_, nullptr)(info);
}

void SwarmReader::give_first() {
  // Not in a file: asked for again, through async_read.
  if (locating_) return std::exchange(locating_, nullptr)(mirror::FileSpan{});
  const std::size_t size = std::min(first_.size(), buffer_.size());
  std::copy_n(first_.begin(), size, buffer_.begin());
  first_ = Bytes(first_.begin() + static_cast<std::ptrdiff_t>(size), first_.end());
  offset_ += size;
  gave_bytes_ = true;
  std::exchange(reading_, nullptr)(size);
}

void SwarmReader::hold_partial() {
  if (auto current = content_.deps_.payload.partial(swarm_)) partial_ = std::move(current);
}

void SwarmReader::start_read(std::uint64_t bytes) {
  hold_partial();
  if (!partial_) return fail(mirror::MirrorError::unavailable);
  busy_ = true;
  auto scratch = std::make_shared<Bytes>(bytes);
  content_.deps_.payload.read(partial_, offset_, *scratch,
                              [this, alive = alive_, scratch](Result<void> read) {
                                if (!*alive) return;
                                busy_ = false;
                                if (!read) return fail(mirror::MirrorError::not_stored);
                                if (error_) return advance();
                                std::copy(scratch->begin(), scratch->end(), buffer_.begin());
                                file_bytes_given(scratch->size());
                                std::exchange(reading_, nullptr)(scratch->size());
                              });
}

void SwarmReader::start_locate(std::uint64_t bytes) {
  hold_partial();
  if (!partial_) return fail(mirror::MirrorError::unavailable);
  if (partial_->is_checked(offset_, bytes)) return located({}, bytes);
  busy_ = true;
  content_.deps_.payload.check(partial_, offset_, bytes,
                               [this, alive = alive_, bytes](Result<void> checked) {
                                 if (!*alive) return;
                                 busy_ = false;
                                 located(checked, bytes);
                               });
}

void SwarmReader::located(Result<void> checked, std::uint64_t bytes) {
  if (!checked) return fail(mirror::MirrorError::not_stored);
  if (error_) return advance();
  file_bytes_given(bytes);
  located_ = partial_;
  std::exchange(locating_, nullptr)(mirror::FileSpan{located_->fd(), bytes});
}

void SwarmReader::file_bytes_given(std::uint64_t bytes) {
  gave_bytes_ = true;
  if (was_here_) content_.deps_.metrics.add_bytes(protocol_, ops::ByteSource::local, bytes);
}

void SwarmReader::discarded() {
  partial_.reset();
  if ((gave_bytes_ || busy_) && !error_) error_ = mirror::MirrorError::unavailable;
}

FetchFailure SwarmReader::failure() const {
  return error_ ? failure_ : content_.deps_.fetches.failure(swarm_);
}

std::string SwarmReader::refused() const { return failure().refused; }

boost::system::error_code SwarmReader::upstream_error() const { return failure().error; }

void SwarmReader::fail(const boost::system::error_code& error, FetchFailure failure) {
  if (!error_) {
    error_ = error;
    failure_ = std::move(failure);
    // "Nobody here has a credential" also stands for a host that this node refuses.
    if (error == mirror::MirrorError::no_credential && !failure_.refused.empty())
      error_ = failure_.error;
  }
  advance();
}

}  // namespace waggle::node
