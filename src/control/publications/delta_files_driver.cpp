// One block is in memory at a time.
#include "control/publications/delta_files_driver.hpp"

#include "control/publications/delta.hpp"

#include <xxhash.h>

#include <algorithm>

namespace waggle::node {

namespace asio = boost::asio;

asio::awaitable<bool> FileIntake::compare(std::shared_ptr<const Bytes> block) {
  const std::size_t before = frames_->size();
  const std::function<bool()> work = [block, base = base_, at = done_, frames = frames_,
                                      checksums = whole_ ? nullptr : checksums_] {
    Bytes old(block->size());
    if (!base->read(at, old)) return false;
    append_delta(old, *block, *frames);
    if (checksums) checksums->push_back(XXH3_64bits(block->data(), block->size()));
    return true;
  };
  bool pays = co_await blobs_.on_worker(work);
  const bool is_equal = pays && frames_->size() == before + delta_length_bytes;
  const std::uint64_t done = done_ + block->size();
  pays = pays && !blobs_.is_over() &&
         may_delta_pay(delta_->written().size + frames_->size(), done, base_->size());
  if (pays && (frames_->size() >= delta_block_bytes || done == base_->size())) {
    const content::BodyPart part = content::BodyPart::of(*frames_);
    if (whole_ || !is_equal) {
      pays = co_await delta_->append(part);
      frames_->clear();
    }
  }
  if (!pays) delta_.reset();
  co_return is_equal;
}

asio::awaitable<void> FileIntake::catch_up() {
  whole_ = blobs_.create();
  const auto block = std::make_shared<Bytes>();
  for (std::uint64_t at = 0; at < done_ && !blobs_.is_over(); at += delta_block_bytes) {
    const std::function<bool()> read = [block, base = base_, at,
                                        checksum = checksums_->at(at / delta_block_bytes)] {
      block->resize(delta_block_bytes);
      return base->read(at, *block) && XXH3_64bits(block->data(), block->size()) == checksum;
    };
    const bool is_read = co_await blobs_.on_worker(read);
    if (!is_read)
      blobs_.fail(
          "the cached copy of the previous version is damaged; run `waggle verify`, and publish "
          "again");
    co_await blobs_.append(whole_.get(), *block);
  }
}

asio::awaitable<void> FileIntake::add(std::shared_ptr<const Bytes> block) {
  bool is_equal = false;
  if (delta_) is_equal = co_await compare(block);
  if (!whole_ && !is_equal && !blobs_.is_over()) co_await catch_up();
  if (whole_) co_await blobs_.append(whole_.get(), *block);
  done_ += block->size();
}

asio::awaitable<mirror::TreeBlob> FileIntake::finish() {
  mirror::TreeBlob blob{{base_digest_, done_}};
  if (!whole_) co_return blob;
  blob.whole = co_await blobs_.commit(whole_.get());
  if (delta_) {
    blob.delta = co_await blobs_.commit(delta_.get());
    blob.base = base_digest_;
  }
  co_return blob;
}

asio::awaitable<bool> rebuild_from_delta(PublicationBlobs* blobs, mirror::TreeBlob blob) {
  const cache::BlobHandle base = co_await blobs->open(blob.base, blob.whole.size);
  const cache::BlobHandle delta = co_await blobs->open(blob.delta.digest, blob.delta.size);
  if (!base || !delta || blobs->is_over()) co_return false;
  const auto whole = blobs->create();
  const auto block = std::make_shared<Bytes>();
  const auto position = std::make_shared<std::uint64_t>(0);
  for (std::uint64_t at = 0; at < blob.whole.size && !blobs->is_over(); at += delta_block_bytes) {
    const std::function<bool()> work = [base, delta, block, position, at] {
      block->resize(std::min<std::uint64_t>(delta_block_bytes, base->size() - at));
      Bytes frame(delta_length_bytes);
      if (!delta->read(*position, frame) || load_le<std::uint32_t>(frame) > delta_frame_bytes_max)
        return false;
      frame.resize(load_le<std::uint32_t>(frame));
      *position += delta_length_bytes + frame.size();
      return delta->read(*position - frame.size(), frame) && base->read(at, *block) &&
             apply_delta(frame, *block);
    };
    const bool is_applied = co_await blobs->on_worker(work);
    if (!is_applied) co_return false;
    co_await blobs->append(whole.get(), *block);
  }
  if (blobs->is_over() || whole->written() != blob.whole) co_return false;
  co_await blobs->commit(whole.get());
  co_return true;
}

}  // namespace waggle::node
