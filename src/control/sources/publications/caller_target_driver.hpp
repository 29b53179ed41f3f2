// The target of `waggle get waggle://NAME`: sends the blobs to the caller, who writes the files.
#pragma once

#include "base/io/waits_driver.hpp"
#include "control/engine/job_target_driver.hpp"
#include "http/server/http_server_driver.hpp"
#include "trees/file_ranges.hpp"
#include "trees/tree_frame.hpp"

namespace waggle::node {

class CallerTarget final : public JobTarget {
 public:
  using Kind = mirror::TreeFrame::Kind;
  /// A caller that takes no byte for so long may be suspended.
  static constexpr Duration stall_time_min = std::chrono::seconds(3);

  /// @param exchange  must outlive all calls  @pre its response has begun before the first call
  /// @param skip  see mirror::SkippedBlobs
  CallerTarget(mirror::HttpExchange& exchange, std::string skip)
      : exchange_(exchange), skip_(std::move(skip)), turns_(exchange.executor()) {}

  JobStep open(const TargetTree* tree, JobProgress* progress) override;
  JobStep begin(std::size_t file, std::vector<mirror::PlacedFile> placed) override;
  [[nodiscard]] bool needs(std::size_t file) const override {
    return !mirror::SkippedBlobs::contains(skip_, prefix_, file);
  }
  /// The caller looks for itself, in a request that takes no bytes.
  boost::asio::awaitable<bool> may_have_all(const TargetTree* /*tree*/) override {
    co_return skip_ == mirror::SkippedBlobs::all;
  }
  JobStep write(std::size_t file, content::BodyPart part) override;
  JobStep close(bool /*is_complete*/) override { co_return std::nullopt; }
  /// The command asks again when it goes on.
  void drop_if_stalled() override;

  /// Waits for the frames that others have begun.
  [[nodiscard]] JobStep send(Kind kind, std::size_t number, content::BodyPart part);

 private:
  struct Blob {
    mirror::FileRanges files;
    std::uint64_t sent_bytes = 0;
  };

  mirror::HttpExchange& exchange_;
  std::string skip_;
  std::string prefix_;
  std::map<std::size_t, Blob> blobs_;
  Waits turns_;
  std::uint64_t asked_count_ = 0;
  std::uint64_t sent_count_ = 0;
  std::optional<TimePoint> sending_since_;
  Result<void> written_;  ///< nothing follows a frame that was cut
};

}  // namespace waggle::node
