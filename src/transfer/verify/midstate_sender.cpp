// Parts of at most midstates_per_part_max entries, in order.
#include "transfer/verify/midstate_sender.hpp"

#include <algorithm>

namespace waggle::transfer {

void send_list(OutputQueue& out, const ListTarget& target, std::span<const Midstate> list,
               const ListSignature& signature) {
  std::size_t first = 0;
  do {
    const auto part = list.subspan(first, std::min(midstates_per_part_max, list.size() - first));
    MidstatesMessage message{
        .tag = target.tag, .size = target.size, .part = {}, .prover = {}, .signature = {}};
    message.first = static_cast<std::uint32_t>(first);
    message.total = static_cast<std::uint32_t>(list.size());
    message.part.assign(part.begin(), part.end());
    message.prover = signature.prover;
    message.signature = signature.signature;
    out.send(target.session, message);
    first += part.size();
  } while (first < list.size());
}

void send_own_list(OutputQueue& out, const LocalNode& node, const ListTarget& target,
                   const Digest& digest, std::span<const Midstate> list) {
  send_list(
      out, target, list,
      ListSignature::make(node.identity(), node.config().cluster_name, digest, target.size, list));
}

}  // namespace waggle::transfer
