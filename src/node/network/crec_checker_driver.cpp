// A tag is the hash of its key, so an entry never becomes wrong.
#include "node/network/crec_checker_driver.hpp"

#include "base/limits.hpp"
#include "node/core/distributor.hpp"
#include "transfer/session/session_message.hpp"
#include "transfer/verify/proof.hpp"

#include <variant>

namespace waggle::node {

bool CrecChecker::knows(const SwarmTag& tag) const {
  const std::lock_guard lock(mutex_);
  return keys_.contains(tag);
}

void CrecChecker::learn(const transfer::SwarmKey& key) {
  const SwarmTag tag = key.tag();
  const std::lock_guard lock(mutex_);
  if (keys_.size() >= limits::swarms_max) keys_.clear();  // open swarms are learned again
  keys_.emplace(tag, key);
}

bool CrecChecker::check(ByteView frame) const {
  const ByteView bytes = Distributor::exchange_message(frame);
  if (!transfer::is_crec_message(bytes)) return false;
  const auto message = transfer::decode_session_message(bytes);
  const auto* crec = message ? std::get_if<transfer::CrecMessage>(&*message) : nullptr;
  if (crec == nullptr) return false;
  std::unique_lock lock(mutex_);
  const auto found = keys_.find(crec->tag);
  if (found == keys_.end()) return false;
  const transfer::SwarmKey key = found->second;
  lock.unlock();
  return crec_of(*crec).is_valid({cluster_, key.origin, key.digest, crec->size, crec->chunk});
}

}  // namespace waggle::node
