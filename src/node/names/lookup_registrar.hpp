// The registrar of shared lookups: leases each name to one asker, and gives its answer to the rest.
// Sans-IO. It needs no timer, because askers repeat their request.
#pragma once

#include "node/names/lookup_message.hpp"
#include "node/names/valid_answers.hpp"

#include <chrono>
#include <map>
#include <set>
#include <vector>

namespace waggle::node {

class LookupRegistrar {
 public:
  /// A lease that is not renewed for this long goes to the next asker.
  static constexpr Duration lease_time = std::chrono::seconds(2);
  /// Beyond this, askers are granted without a lease.
  static constexpr std::size_t leases_max = 4096;

  /// Returns the messages to send. @pre message.is_for_registrar()
  [[nodiscard]] std::vector<LookupSend> handle(TimePoint now, const NodeId& from,
                                               const LookupMessage& message);

 private:
  struct Lease {
    NodeId holder;
    TimePoint end;
    std::set<NodeId> waiting;
  };

  [[nodiscard]] LookupMessage answer_ask(TimePoint now, const NodeId& from, std::uint64_t key);

  std::map<std::uint64_t, Lease> leases_;
  ValidAnswers answers_;
};

}  // namespace waggle::node
