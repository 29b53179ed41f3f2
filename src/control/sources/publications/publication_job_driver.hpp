// The two sources of publications' jobs. Design: docs/internals/publications.md.
#pragma once

#include "control/engine/job_source_driver.hpp"
#include "naming/publication_name.hpp"

namespace waggle::node {

struct PublicationRequest {
  mirror::PublicationName name;
  ops::NodeCommand command;
};

/// The options and the body of `waggle publish`.
struct Upload {
  /// The job fails so if only the files' digests can tell whether the version fits.
  static constexpr const char* needs_digests_problem =
      "it fits only if some files are unchanged; send their digests";

  bool is_public = false;
  std::size_t keep = 2;
  bool can_hash = false;  ///< the caller would come back with those digests
  /// Fills the buffer with the next bytes. False if the caller has given up.
  std::function<boost::asio::awaitable<bool>(MutableByteView)> read{};
  std::uint64_t ttl_ms = 0;  ///< 0: its pins never end
  bool awaits_copy = false;
  /// Is told how many bytes a node needs that has the previous version.
  std::function<void(std::uint64_t)> on_transfer_bytes{};
};

[[nodiscard]] std::unique_ptr<JobSource> make_upload_source(const JobContext& job,
                                                            PublicationRequest request,
                                                            Upload upload);
/// For a version that other nodes have, or that is still a draft.
[[nodiscard]] std::unique_ptr<JobSource> make_publication_source(const JobContext& job,
                                                                 PublicationRequest request);

}  // namespace waggle::node
