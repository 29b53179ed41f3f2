// Requests to a mirror, repeated while that may help, with refusals put into words. One thread uses
// one client.
#pragma once

#include "base/retries.hpp"
#include "cli/http_client_driver.hpp"
#include "cli/terminal/progress_driver.hpp"
#include "trees/file_error.hpp"
#include "trees/tree_writer_driver.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

namespace waggle::cli {

struct MirrorDocument {
  MirrorHead head;
  std::string body;
};

/// One version of an object or of a URL's content.
struct ObjectVersion {
  std::uint64_t size = 0;
  std::string etag;  ///< with quotes; empty if there is no strong one
  bool operator==(const ObjectVersion&) const = default;
};

/// Where a download goes; the members are those of StagedFile.
struct DownloadSink {
  std::function<std::uint64_t()> size;
  std::function<mirror::FileResult<void>(ByteView)> append;
  std::function<mirror::FileResult<void>()> restart;
  /// Optional. Is shown each response after any restart, and before its bytes.
  std::function<void(const MirrorHead&)> on_response{};
};

class MirrorClient {
 public:
  /// @param progress  must outlive the client
  MirrorClient(const MirrorAccess& access, Progress& progress,
               const std::function<bool()>& is_cancelled = {});

  [[nodiscard]] const MirrorAccess& access() const { return access_; }

  [[nodiscard]] mirror::FileResult<MirrorHead> head(const std::string& target);
  [[nodiscard]] mirror::FileResult<ObjectVersion> describe(const std::string& target);
  /// The whole of a body of at most hub_document_bytes_max.
  [[nodiscard]] mirror::FileResult<MirrorDocument> document(const std::string& target);
  /// The same for any request that may be repeated.
  [[nodiscard]] mirror::FileResult<MirrorDocument> call(const MirrorRequest& request);
  /// Appends the rest of a body of `size` bytes to `file`, and resumes by Range if it breaks.
  /// @param etag  for content without a hash, as in ObjectVersion. An answer with another version
  ///              fails with is_corrupt, and without an ETag a broken body begins again.
  [[nodiscard]] mirror::FileResult<void> download(const std::string& target, std::uint64_t size,
                                                  const DownloadSink& file,
                                                  const std::optional<std::string>& etag = {});

 private:
  /// Ends with a 2xx whose body can be read.
  [[nodiscard]] mirror::FileResult<MirrorHead> start(const MirrorRequest& request);
  /// The same for the rest of a download. Restarts `file` if the answer begins at the first byte.
  [[nodiscard]] mirror::FileResult<void> resume(const std::string& target, std::uint64_t size,
                                                const DownloadSink& file,
                                                const std::optional<std::string>& etag);
  [[nodiscard]] Result<void> read_body(std::string& body);
  [[nodiscard]] mirror::FileError refusal(const MirrorHead& head);
  /// Counts a failure and waits before the next attempt; false if there is to be none.
  [[nodiscard]] bool backs_off(Setback setback, Duration asked = {});
  [[nodiscard]] bool sleeps(Duration duration) const;

  MirrorAccess access_;
  Progress& progress_;
  std::function<bool()> is_cancelled_;
  MirrorConnection connection_;
  /// Is reset when a call begins or brings new bytes.
  Retries retries_;
  Backoff reconnects_;
};

}  // namespace waggle::cli
