// Writes a blob into the cache from its first byte to its last.
#pragma once

#include "control/engine/job_driver.hpp"
#include "http/callback_gate_driver.hpp"

namespace waggle::node {

/// One call at a time, on the executor's thread. A trouble means that the cache cannot take the
/// bytes.
class WholeBlob {
 public:
  /// @param deps  must outlive the object
  explicit WholeBlob(const JobDeps& deps) : deps_(deps), writer_(deps.writers.create({})) {}

  [[nodiscard]] JobStep append(ByteView bytes);
  /// Appends the block while the caller prepares the next. The next call must be end_write().
  /// @param hints  see sha256_in_steps()
  void begin_write(std::shared_ptr<const Bytes> block, std::span<const Midstate> hints = {});
  /// Waits for that write, if there is one.
  [[nodiscard]] JobStep end_write();
  [[nodiscard]] std::span<const Midstate> last_steps() const { return writer_->last_steps(); }
  [[nodiscard]] content::Piece written() const { return writer_->written(); }
  [[nodiscard]] JobStep commit();

 private:
  const JobDeps& deps_;
  std::unique_ptr<content::BlobWriter> writer_;
  std::optional<mirror::CallbackGate<void>> writing_;
};

}  // namespace waggle::node
