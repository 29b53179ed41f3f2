// Mounts and unmounts pods' volumes, through waggled's API. Design: docs/internals/snapshots.md.
#pragma once

#include "csi/volume_request.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <set>
#include <string>
#include <utility>

namespace waggle::csi {

struct Outcome {
  enum class Kind : std::uint8_t {
    done,
    invalid,  ///< the request is wrong
    busy,     ///< another call for the volume is running
    pending,  ///< the download goes on, or waggled does not answer; ask again
    failed,
    conflict,   ///< the target is published with other arguments
    not_found,  ///< the origin does not have the source
  };
  Kind kind = Kind::done;
  std::string message{};
};

struct Publication {
  std::string target;
  bool is_read_only = false;  ///< the container runtime will mount it read-only
  Strings attributes;
  Strings secrets;
  std::chrono::system_clock::time_point deadline;
  std::function<bool()> is_cancelled;
};

/// Thread-safe. Every call blocks.
class Publisher {
 public:
  /// @param api  waggled's unix socket
  explicit Publisher(std::string api) : api_(std::move(api)) {}

  [[nodiscard]] bool is_daemon_up() const;
  [[nodiscard]] Outcome publish(const Publication& publication);
  [[nodiscard]] Outcome unpublish(const std::string& target);
  /// Tells waggled of the volumes that were unpublished while it was down. From one thread only.
  void catch_up();

 private:
  /// Mounts the volumes again whose files have moved to other disks.
  void refresh_overlays();
  /// Runs `work` unless another call has the directory.
  [[nodiscard]] Outcome alone(const std::string& directory, const std::function<Outcome()>& work);
  [[nodiscard]] std::chrono::seconds next_wait(const std::string& directory);
  /// @param volume  gets the id of the finished volume
  [[nodiscard]] Outcome fetch(const VolumeRequest& request, const Publication& publication,
                              std::chrono::seconds wait, std::string& volume) const;
  [[nodiscard]] Outcome attach(const std::string& directory, const Publication& publication);
  void report_unpublished(const std::string& directory);
  [[nodiscard]] Outcome detach(const std::string& directory);

  std::string api_;
  bool has_listed_ = false;  ///< catch_up() has looked for what an earlier run has left
  std::mutex mutex_;         // guards what follows
  std::set<std::string> running_;
  std::set<std::string> unreported_;  ///< directories
  std::map<std::string, std::chrono::seconds>
      waits_;  ///< of the last call that found a download under way
};

}  // namespace waggle::csi
