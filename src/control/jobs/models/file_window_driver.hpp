// Runs a FileWindow: holds its blobs, and exchanges positions as shared names.
#pragma once

#include "base/io/async_driver.hpp"
#include "content/shared_lookups.hpp"
#include "control/jobs/models/file_window.hpp"
#include "control/jobs/snapshot_builder_driver.hpp"
#include "mirror/huggingface/model_listing.hpp"
#include "node/core_loop_driver.hpp"

#include <string>

namespace waggle::node {

class FileWindowDriver {
 public:
  /// @param deps, builder  must outlive the object
  FileWindowDriver(const JobDeps& deps, SnapshotBuilder& builder, std::string snapshot_id,
                   std::uint64_t room_bytes)
      : deps_(deps),
        builder_(builder),
        snapshot_id_(std::move(snapshot_id)),
        window_(steady_now(), room_bytes, [this] { return other_positions(); }) {
    drain();
  }

  /// These three as in FileWindow.
  [[nodiscard]] std::optional<std::size_t> open(const mirror::ModelFile& file) {
    const auto digest = file.digest();
    const auto number = window_.open(steady_now(), file.size, digest);
    if (number && digest) builder_.hold_briefly(*digest);
    drain();
    return number;
  }
  void close(std::size_t number) {
    window_.close(number);
    drain();
  }
  void end() {
    window_.end();
    drain();
  }

 private:
  [[nodiscard]] std::string name_of(const NodeId& node) const {
    return "warm-position:" + snapshot_id_ + " " + node.to_string();
  }
  [[nodiscard]] std::vector<std::uint64_t> other_positions() const {
    std::vector<std::uint64_t> positions;
    for (const NodeId& node : deps_.core.distributor().gossip().registrar_candidates()) {
      const auto value = deps_.lookups.last(name_of(node));
      if (value && node != deps_.core.distributor().self()) positions.push_back(value->size);
    }
    return positions;
  }
  void drain() {
    for (const Digest& digest : window_.take_released()) builder_.release(digest);
    if (const auto position = window_.take_position()) {
      deps_.lookups.keep(name_of(deps_.core.distributor().self()), {Digest(), *position, ""},
                         content::SharedLookups::Reach::cluster);
    }
  }

  const JobDeps& deps_;
  SnapshotBuilder& builder_;
  std::string snapshot_id_;
  FileWindow window_;
};

}  // namespace waggle::node
