// One block is hashed and written while the next is read and compared.
#include "control/publications/delta_files_driver.hpp"

#include "control/publications/delta.hpp"

#include <xxhash.h>

#include <algorithm>

namespace waggle::node {

namespace asio = boost::asio;

asio::awaitable<std::optional<Bytes>> FileIntake::compare(std::shared_ptr<const Bytes> block) {
  const auto frame = std::make_shared<Bytes>();
  const std::function<bool()> work = [block, base = base_, at = done_, frame,
                                      checksums = whole_ ? nullptr : checksums_] {
    Bytes old(block->size());
    if (!base->read(at, old)) return false;
    *frame = delta_frame(old, *block);
    if (checksums) checksums->push_back(XXH3_64bits(block->data(), block->size()));
    return true;
  };
  const bool is_compared = co_await blobs_.on_worker(work);
  if (!is_compared) co_return std::nullopt;
  co_return std::move(*frame);
}

JobStep FileIntake::write(std::shared_ptr<const Bytes> block, Bytes frame) {
  if (auto trouble = co_await end_write()) co_return trouble;
  whole_->begin_write(std::move(block));
  frame_ = std::move(frame);
  co_return std::nullopt;
}

JobStep FileIntake::end_write() {
  if (auto trouble = co_await whole_->end_write()) co_return trouble;
  auto frame = std::exchange(frame_, std::nullopt);
  if (!delta_ || !frame) co_return std::nullopt;
  const auto steps = whole_->last_steps();
  DeltaRecord{*std::move(frame), {steps.begin(), steps.end()}}.append_to(records_);
  const std::uint64_t done = whole_->written().size;
  bool pays = may_delta_pay(delta_->written().size + records_.size(), done, base_->size());
  if (pays && (records_.size() >= delta_block_bytes || done == base_->size())) {
    const JobOutcome outcome = co_await delta_->append(records_);
    pays = !outcome;
    records_.clear();
  }
  if (!pays) delta_.reset();
  co_return std::nullopt;
}

JobStep FileIntake::catch_up() {
  whole_ = blobs_.create();
  for (std::uint64_t at = 0; at < done_; at += delta_block_bytes) {
    const auto block = std::make_shared<Bytes>();
    const std::function<bool()> read = [block, base = base_, at,
                                        checksum = checksums_->at(at / delta_block_bytes)] {
      block->resize(delta_block_bytes);
      return base->read(at, *block) && XXH3_64bits(block->data(), block->size()) == checksum;
    };
    const bool is_read = co_await blobs_.on_worker(read);
    if (!is_read)
      co_return "the cached copy of the previous version is damaged; run `waggle verify`, and "
"publish again";
    if (auto trouble = co_await write(block, Bytes())) co_return trouble;
  }
  co_return std::nullopt;
}

JobStep FileIntake::add(std::shared_ptr<const Bytes> block) {
  std::optional<Bytes> frame;
  if (delta_) frame = co_await compare(block);
  if (!frame) delta_.reset();
  JobOutcome outcome;
  if (!whole_ && (!frame || !frame->empty())) outcome = co_await catch_up();
  if (whole_ && !outcome) outcome = co_await write(block, std::move(frame).value_or(Bytes()));
  done_ += block->size();
  co_return outcome;
}

JobStep FileIntake::finish(mirror::TreeBlob* blob) {
  *blob = {{base_digest_, done_}};
  if (!whole_) co_return std::nullopt;
  JobOutcome outcome = co_await end_write();
  blob->whole = whole_->written();
  if (!outcome) outcome = co_await blobs_.commit(whole_.get());
  if (outcome || !delta_) co_return outcome;
  blob->delta = delta_->written();
  blob->base = base_digest_;
  co_return co_await blobs_.commit(delta_.get());
}

asio::awaitable<bool> rebuild_from_delta(PublicationBlobs* blobs, mirror::TreeBlob blob) {
  const cache::BlobHandle base = co_await blobs->open(blob.base, blob.whole.size);
  const cache::BlobHandle delta = co_await blobs->open(blob.delta.digest, blob.delta.size);
  if (!base || !delta) co_return false;
  const auto whole = blobs->create();
  const auto read_next = [delta,
                          position = std::make_shared<std::uint64_t>(0)](MutableByteView out) {
    return delta->read(std::exchange(*position, *position + out.size()), out).has_value();
  };
  const auto steps = std::make_shared<std::vector<Midstate>>();
  for (std::uint64_t at = 0; at < blob.whole.size; at += delta_block_bytes) {
    const auto block = std::make_shared<Bytes>();
    const std::function<bool()> work = [base, read_next, block, steps, at] {
      block->resize(std::min<std::uint64_t>(delta_block_bytes, base->size() - at));
      auto record = DeltaRecord::decode(read_next, block->size());
      if (!record) return false;
      *steps = std::move(record->steps);
      return base->read(at, *block) && apply_delta(record->frame, *block);
    };
    const bool is_applied = co_await blobs->on_worker(work);
    const JobOutcome outcome = co_await whole->end_write();
    if (!is_applied || outcome) co_return false;
    whole->begin_write(block, *steps);
  }
  JobOutcome outcome = co_await whole->end_write();
  if (outcome || whole->written() != blob.whole) co_return false;
  outcome = co_await blobs->commit(whole.get());
  co_return !outcome;
}

}  // namespace waggle::node
