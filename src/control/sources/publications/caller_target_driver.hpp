// The target of `waggle get waggle://NAME`: sends the blobs to the caller, who writes the files.
#pragma once

#include "base/io/waits_driver.hpp"
#include "control/engine/job_target_driver.hpp"
#include "http/server/http_server_driver.hpp"
#include "trees/tree_frame.hpp"

namespace waggle::node {

class CallerTarget final : public JobTarget {
 public:
  using Kind = mirror::TreeFrame::Kind;

  /// @param exchange  must outlive all calls  @pre its response has begun before the first call
  /// @param skip  see mirror::SkippedBlobs
  CallerTarget(mirror::HttpExchange& exchange, std::string skip)
      : exchange_(exchange), skip_(std::move(skip)), turns_(exchange.executor()) {}

  JobStep open(const TargetTree* tree, JobProgress* /*progress*/) override {
    const std::string text = tree->manifest->encode();
    prefix_ = mirror::SkippedBlobs::prefix_of(as_bytes(text), !tree->sole_reader);
    co_return co_await send(Kind::manifest, tree->sole_reader ? 0 : 1,
                            content::BodyPart::of(as_bytes(text)));
  }
  JobStep begin(std::size_t file, std::vector<mirror::PlacedFile> /*placed*/) override {
    return send(Kind::begin, file, {});
  }
  [[nodiscard]] bool needs(std::size_t file) const override {
    return !mirror::SkippedBlobs::contains(skip_, prefix_, file);
  }
  [[nodiscard]] bool only_lists() const override { return skip_ == mirror::SkippedBlobs::all; }
  JobStep write(std::size_t file, content::BodyPart part) override {
    return send(Kind::data, file, part);
  }
  JobStep close(bool /*is_complete*/) override { co_return std::nullopt; }

  /// Waits for the frames that others have begun.
  [[nodiscard]] JobStep send(Kind kind, std::size_t number, content::BodyPart part) {
    WAGGLE_ASSERT(part.size <= UINT32_MAX && part.descriptor < 0);
    const auto is_next = [this, turn = asked_count_++] { return turn == sent_count_; };
    co_await turns_.until(is_next);
    const Bytes head = mirror::TreeFrame{kind, static_cast<std::uint32_t>(number),
                                         static_cast<std::uint32_t>(part.size)}
                           .encode();
    if (written_) written_ = co_await exchange_.write(head);
    if (written_ && part.size > 0)
      written_ = co_await exchange_.write(part.memory.first(part.size));
    ++sent_count_;
    turns_.notify();
    co_return trouble_if(written_ ? "" : caller_gone_problem);
  }

 private:
  mirror::HttpExchange& exchange_;
  std::string skip_;
  std::string prefix_;
  Waits turns_;
  std::uint64_t asked_count_ = 0;
  std::uint64_t sent_count_ = 0;
  Result<void> written_;  ///< nothing follows a frame that was cut
};

}  // namespace waggle::node
