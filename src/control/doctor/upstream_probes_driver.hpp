// The doctor's probes of upstream: one small request, with this node's credentials, to each
// registry, to the Hugging Face Hub and to the store of each backed bucket.
#pragma once

#include "control/doctor/examination_driver.hpp"
#include "http/client/upstream_driver.hpp"

#include <memory>
#include <set>
#include <string>
#include <vector>

namespace waggle::mirror::s3 {
class BackingStore;
}

namespace waggle::node {

/// The probes of one examination. All calls on the node's thread.
class UpstreamProbes {
 public:
  /// @param upstream  must outlive the object
  UpstreamProbes(std::shared_ptr<Examination> examination, mirror::UpstreamDriver& upstream);

  void probe_registries(const std::vector<std::string>& names);
  /// Tests the logins of the other registries that a Docker config.json names. Only a refused
  /// credential is reported: such a file often names registries that this node never uses.
  void probe_docker_logins(const std::string& docker_config);
  /// @param authorization  the header's value
  void probe_hub(const std::string& endpoint, const std::string& token_file,
                 const std::string& authorization);
  void probe_bucket(mirror::s3::BackingStore& store);

  /// Adds the upstream client's recent failures to the facts, and cancels unanswered requests.
  void finish();

 private:
  using Request = std::shared_ptr<mirror::UpstreamRequest>;
  Request keep(std::unique_ptr<mirror::UpstreamRequest> request);
  Request ping(const std::string& registry);
  void add_failure(const mirror::UpstreamFailure& failure);

  std::shared_ptr<Examination> examination_;
  mirror::UpstreamDriver& upstream_;
  std::set<std::string> docker_registries_;
  std::vector<Request> requests_;
};

}  // namespace waggle::node
