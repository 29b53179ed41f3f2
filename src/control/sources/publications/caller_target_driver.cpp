// A bundle may have bytes of earlier versions, which are sent as zeros.
#include "control/sources/publications/caller_target_driver.hpp"

#include "base/io/async_driver.hpp"

namespace waggle::node {

JobStep CallerTarget::open(const TargetTree* tree, JobProgress* /*progress*/) {
  if (tree->guard != mirror::TreeGuard()) {
    const Bytes guard = tree->guard.encode();
    if (auto trouble = co_await send(Kind::guard, 0, content::BodyPart::of(guard)))
      co_return trouble;
  }
  const std::string text = tree->manifest->encode();
  prefix_ = mirror::SkippedBlobs::prefix_of(as_bytes(text), !tree->sole_reader);
  co_return co_await send(Kind::manifest, tree->sole_reader ? 0 : 1,
                          content::BodyPart::of(as_bytes(text)));
}

JobStep CallerTarget::begin(std::size_t file, std::vector<mirror::PlacedFile> placed) {
  blobs_.insert_or_assign(file, Blob{mirror::FileRanges(placed)});
  return send(Kind::begin, file, {});
}

JobStep CallerTarget::write(std::size_t file, content::BodyPart part) {
  Blob& blob = blobs_.at(file);
  const std::uint64_t offset = std::exchange(blob.sent_bytes, blob.sent_bytes + part.size);
  if (blob.files.cover(offset, part.size)) co_return co_await send(Kind::data, file, part);
  const Bytes shown = blob.files.only_files(offset, part.memory.first(part.size));
  co_return co_await send(Kind::data, file, content::BodyPart::of(shown));
}

void CallerTarget::drop_if_stalled() {
  if (sending_since_ && steady_now() - *sending_since_ >= stall_time_min) exchange_.disconnect();
}

JobStep CallerTarget::send(Kind kind, std::size_t number, content::BodyPart part) {
  WAGGLE_ASSERT(part.size <= UINT32_MAX && part.descriptor < 0);
  const auto is_next = [this, turn = asked_count_++] { return turn == sent_count_; };
  co_await turns_.until(is_next);
  const Bytes head = mirror::TreeFrame{kind, static_cast<std::uint32_t>(number),
                                       static_cast<std::uint32_t>(part.size)}
                         .encode();
  sending_since_ = steady_now();
  if (written_) written_ = co_await exchange_.write(head);
  if (written_ && part.size > 0) written_ = co_await exchange_.write(part.memory.first(part.size));
  sending_since_.reset();
  ++sent_count_;
  turns_.notify();
  co_return trouble_if(written_ ? "" : caller_gone_problem);
}

}  // namespace waggle::node
