// A part that lies in a file was written or checked just now, so it is read from the page cache.
#include "control/jobs/whole_blob_driver.hpp"

#include "base/limits.hpp"
#include "http/callback_gate_driver.hpp"

#include <unistd.h>

#include <algorithm>

namespace waggle::node {

boost::asio::awaitable<bool> WholeBlob::append(content::BodyPart part) {
  for (std::uint64_t done = 0; done < part.size;) {
    const auto block =
        std::make_shared<Bytes>(std::min<std::uint64_t>(part.size - done, limits::MiB));
    if (part.descriptor < 0) {
      std::ranges::copy(part.memory.subspan(done, block->size()), block->begin());
    } else if (::pread(part.descriptor, block->data(), block->size(),
                       static_cast<off_t>(part.file_offset + done)) != std::ssize(*block)) {
      co_return false;
    }
    mirror::CallbackGate<void> gate(executor_);
    writer_->async_write(block, gate.callback());
    const auto written = co_await gate.wait(content::no_deadline);
    if (!written) co_return false;
    done += block->size();
  }
  co_return true;
}

boost::asio::awaitable<std::optional<content::Piece>> WholeBlob::commit(bool is_cached) {
  if (is_cached) co_return written();
  mirror::CallbackGate<content::Piece> gate(executor_);
  writer_->async_commit(gate.callback());
  const auto piece = co_await gate.wait(content::no_deadline);
  co_return piece ? std::optional(*piece) : std::nullopt;
}

}  // namespace waggle::node
