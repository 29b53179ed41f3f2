// The NameService of a node: names are NAME records in the gossip index.
#pragma once

#include "base/crypto/siphash.hpp"
#include "content/name_service.hpp"
#include "gossip/records.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>

namespace waggle::node {

class ClusterNames final : public content::NameService {
 public:
  struct Callbacks {
    std::function<std::optional<gossip::NameRecord>(std::uint64_t key)> find;
    /// @param observed_ms  orders the records of one key: the highest wins
    std::function<void(const gossip::NameRecord&, std::uint64_t observed_ms)> announce;
    std::function<std::uint64_t()> wall_ms;  ///< milliseconds since the Unix epoch
  };

  ClusterNames(std::string_view cluster_name, Callbacks callbacks);

  [[nodiscard]] std::optional<content::NamedBlob> resolve(std::string_view name) const override;
  void publish(std::string_view name, const content::NamedBlob& blob) override;

 private:
  IdKey id_key_;
  Callbacks callbacks_;
};

}  // namespace waggle::node
