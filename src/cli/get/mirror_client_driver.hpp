// Requests to a mirror, repeated while that may help, with refusals put into words. One thread uses
// one client.
#pragma once

#include "cli/get/mirror_connection_driver.hpp"
#include "cli/get/progress_driver.hpp"
#include "mirror/huggingface/snapshot_directory_driver.hpp"

#include <chrono>
#include <functional>
#include <string>

namespace waggle::cli {

struct MirrorDocument {
  MirrorHead head;
  std::string body;
};

class MirrorClient {
 public:
  /// @param progress  must outlive the client
  MirrorClient(const MirrorAccess& access, Progress& progress,
               const std::function<bool()>& is_cancelled = {});

  [[nodiscard]] const MirrorAccess& access() const { return access_; }

  [[nodiscard]] mirror::ModelResult<MirrorHead> head(const std::string& target);
  /// The whole of a body of at most hub_document_bytes_max.
  [[nodiscard]] mirror::ModelResult<MirrorDocument> document(const std::string& target);
  /// Appends the rest of a body of `size` bytes to `file`, and resumes by Range if it breaks.
  [[nodiscard]] mirror::ModelResult<void> download(const std::string& target, std::uint64_t size,
                                                   mirror::SnapshotFile& file);

 private:
  /// Ends with a 200 or 206 whose body can be read.
  [[nodiscard]] mirror::ModelResult<MirrorHead> start(const std::string& method,
                                                      const std::string& target,
                                                      std::uint64_t offset);
  [[nodiscard]] Result<void> read_body(std::string& body);
  [[nodiscard]] mirror::ModelError refusal(const MirrorHead& head);
  /// Counts a failure and waits before the next attempt; false if there is to be none.
  [[nodiscard]] bool backs_off(unsigned failures_max);
  [[nodiscard]] bool sleeps(std::chrono::milliseconds duration) const;

  MirrorAccess access_;
  Progress& progress_;
  std::function<bool()> is_cancelled_;
  MirrorConnection connection_;
  unsigned failure_count_ = 0;  ///< since the last call began or brought new bytes
};

}  // namespace waggle::cli
