// One block is hashed and written while the next is read and compared.
#include "control/sources/publications/delta_files_driver.hpp"

#include "control/sources/publications/delta.hpp"

#include <xxhash.h>

#include <algorithm>

namespace waggle::node {

namespace asio = boost::asio;

DeltaInput delta_input_of(const cache::BlobHandle& file) {
  return {file ? file->size() : 0, [file](std::uint64_t offset, MutableByteView out) {
            return file->read(offset, out).has_value();
          }};
}

asio::awaitable<const mirror::TreeEntry*> find_base(
    PublicationBlobs* blobs, std::vector<const mirror::TreeEntry*> candidates,
    const mirror::TreeEntry* file, ByteView first_block) {
  if (candidates.empty()) co_return nullptr;
  // The sample may lie in the only part that has changed.
  const mirror::TreeEntry* first = candidates.front();
  const mirror::TreeEntry* best =
      first->path == file->path || first->size == file->size || candidates.size() == 1 ? first
                                                                                       : nullptr;
  double best_likeness = DeltaAligner::likeness_min;
  for (const mirror::TreeEntry* candidate : candidates) {
    const cache::BlobHandle base = co_await blobs->open(candidate->digest);
    double likeness = 0;
    const std::function<bool()> compare = [&] {
      likeness = DeltaAligner(delta_input_of(base), file->size).likeness(first_block);
      return true;
    };
    if (base) co_await blobs->on_worker(compare);
    if (likeness > best_likeness) best = candidate;
    best_likeness = std::max(best_likeness, likeness);
    // A directory may keep earlier steps too, which are only a little less alike.
    constexpr double unbeatable = 0.97;
    if (likeness >= (candidate->path == file->path ? DeltaAligner::likeness_min : unbeatable))
      break;
  }
  co_return best;
}

asio::awaitable<std::optional<DeltaRecord>> FileIntake::compare(
    std::shared_ptr<const Bytes> block) {
  std::optional<DeltaRecord> record;
  const std::function<bool()> work = [&] {
    auto aligned = aligner_.align(done_, *block);
    if (!aligned) return false;
    record = {delta_frame(aligned->base, *block), {}, std::move(aligned->runs)};
    if (!whole_) checksums_.push_back(XXH3_64bits(block->data(), block->size()));
    return true;
  };
  co_await blobs_.on_worker(work);
  co_return record;
}

JobStep FileIntake::write(std::shared_ptr<const Bytes> block, DeltaRecord record) {
  if (auto trouble = co_await end_write()) co_return trouble;
  whole_->begin_write(std::move(block));
  record_ = std::move(record);
  co_return std::nullopt;
}

JobStep FileIntake::end_write() {
  if (auto trouble = co_await whole_->end_write()) co_return trouble;
  auto record = std::exchange(record_, std::nullopt);
  if (!delta_ || !record) co_return std::nullopt;
  const auto steps = whole_->last_steps();
  record->steps.assign(steps.begin(), steps.end());
  record->append_to(records_);
  const std::uint64_t done = whole_->written().size;
  bool pays = may_delta_pay(delta_->written().size + records_.size(), done, size_);
  if (pays && (records_.size() >= delta_block_bytes || done == size_)) {
    const JobOutcome outcome = co_await delta_->append(records_);
    pays = !outcome;
    records_.clear();
  }
  if (!pays) delta_.reset();
  co_return std::nullopt;
}

JobStep FileIntake::catch_up() {
  whole_ = blobs_.create();
  if (!makes_delta_) delta_.reset();
  for (std::uint64_t at = 0; at < done_; at += delta_block_bytes) {
    const auto block = std::make_shared<Bytes>();
    const std::function<bool()> read = [block, base = base_, at,
                                        checksum = checksums_.at(at / delta_block_bytes)] {
      block->resize(delta_block_bytes);
      return base->read(at, *block) && XXH3_64bits(block->data(), block->size()) == checksum;
    };
    const bool is_read = co_await blobs_.on_worker(read);
    if (!is_read)
      co_return "the cached copy of the previous version is damaged; run `waggle verify`, and "
"publish again";
    const DeltaRecord unchanged;
    if (auto trouble = co_await write(block, unchanged)) co_return trouble;
  }
  co_return std::nullopt;
}

JobStep FileIntake::add(std::shared_ptr<const Bytes> block) {
  std::optional<DeltaRecord> record;
  if (delta_) record = co_await compare(block);
  if (!record) delta_.reset();
  const bool is_equal =
      record && record->frame.empty() && record->runs.empty() && base_->size() == size_;
  DeltaRecord written = std::move(record).value_or(DeltaRecord());
  JobOutcome outcome;
  if (!whole_ && !is_equal) outcome = co_await catch_up();
  if (whole_ && !outcome) outcome = co_await write(block, std::move(written));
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

asio::awaitable<bool> rebuild_from_deltas(PublicationBlobs* blobs,
                                          std::vector<mirror::TreeBlob> chain) {
  const cache::BlobHandle base = co_await blobs->open(chain.front().base);
  if (!base) co_return false;
  DeltaInput input = delta_input_of(base);
  std::shared_ptr<PatchedFile> file;
  for (const mirror::TreeBlob& link : chain) {
    const cache::BlobHandle delta = co_await blobs->open(link.delta.digest);
    if (!delta) co_return false;
    file = std::make_shared<PatchedFile>(input, delta_input_of(delta), link.whole.size);
    input = {link.whole.size, std::bind_front(&PatchedFile::read, file)};
  }
  const mirror::TreeBlob& blob = chain.back();
  const auto whole = blobs->create();
  for (std::uint64_t at = 0; at < blob.whole.size; at += delta_block_bytes) {
    std::optional<PatchedFile::Block> block;
    const std::function<bool()> work = [&] {
      return (block = file->block(at / delta_block_bytes)).has_value();
    };
    co_await blobs->on_worker(work);
    const JobOutcome outcome = co_await whole->end_write();
    if (!block || outcome) co_return false;
    whole->begin_write(std::make_shared<Bytes>(std::move(block->bytes)), block->steps);
  }
  JobOutcome outcome = co_await whole->end_write();
  if (outcome || whole->written() != blob.whole) co_return false;
  outcome = co_await blobs->commit(whole.get());
  co_return !outcome;
}

}  // namespace waggle::node
