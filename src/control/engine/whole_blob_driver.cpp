// A BlobWriter's callbacks as steps of a job.
#include "control/engine/whole_blob_driver.hpp"

#include "base/assert.hpp"
#include "content/blob_reader_driver.hpp"

namespace waggle::node {

void WholeBlob::begin_write(std::shared_ptr<const Bytes> block, std::span<const Midstate> hints) {
  WAGGLE_ASSERT(!writing_);
  writer_->expect_steps(hints);
  writer_->async_write(std::move(block), writing_.emplace(deps_.executor).callback());
}

JobStep WholeBlob::end_write() {
  auto gate = std::exchange(writing_, std::nullopt);
  if (!gate) co_return std::nullopt;
  const auto result = co_await gate->wait(content::no_deadline);
  co_return trouble_if(result ? "" : deps_.why_not_kept(written().size + limits::MiB));
}

JobStep WholeBlob::append(ByteView bytes) {
  while (!bytes.empty()) {
    const ByteView block = bytes.first(std::min<std::size_t>(bytes.size(), limits::MiB));
    begin_write(std::make_shared<const Bytes>(to_bytes(block)));
    if (auto trouble = co_await end_write()) co_return trouble;
    bytes = bytes.subspan(block.size());
  }
  co_return std::nullopt;
}

JobStep WholeBlob::commit() {
  mirror::CallbackGate<content::Piece> gate(deps_.executor);
  writer_->async_commit(gate.callback());
  const auto piece = co_await gate.wait(content::no_deadline);
  co_return trouble_if(piece ? "" : deps_.why_not_kept(written().size));
}

}  // namespace waggle::node
