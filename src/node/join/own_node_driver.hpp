// Removes the Node's startup taint, and finds out its zone and whether its runtime uses waggle.
#pragma once

#include "config/config.hpp"
#include "k8s/api_driver.hpp"

#include <functional>
#include <optional>
#include <string>
#include <utility>

namespace waggle::node {

/// The API's callbacks refer to the object, so the API must be destroyed first.
class OwnNode {
 public:
  using NoteFailure = std::function<void(const std::string&, const boost::system::error_code&)>;

  /// @param config  has a zone_label only if the node still lacks its zone
  OwnNode(Config::Kubernetes config, NoteFailure note_failure)
      : config_(std::move(config)), note_failure_(std::move(note_failure)) {}

  [[nodiscard]] bool has_work() const {
    return !config_.startup_taint.empty() || !config_.bypass_file.empty() ||
           !config_.zone_label.empty();
  }
  /// Call it every second or so. @param api  null outside of a pod
  void upkeep(TimePoint now, bool is_ready, k8s::ApiDriver* api);
  /// See k8s::bypass_cause().
  [[nodiscard]] const std::string& bypass() const { return bypass_; }
  /// Empty until the Node has its label.
  [[nodiscard]] const std::string& zone() const { return zone_; }

 private:
  void look_for_zone(TimePoint now, k8s::ApiDriver& api);
  void read_bypass_file();
  void remove_taint(k8s::ApiDriver* api, const std::string& node);

  Config::Kubernetes config_;
  NoteFailure note_failure_;
  std::optional<std::string> runtime_;  ///< empty if the Node may not be read
  std::string bypass_;
  std::string zone_;
  TimePoint next_zone_read_{};
  std::optional<TimePoint> ready_at_;
  TimePoint next_read_{};
  bool may_have_taint_ = true;
  bool is_taint_removed_ = false;
};

}  // namespace waggle::node
