// Marks end when they are looked at, and make room when a new one comes.
#include "transfer/verify/tainted.hpp"

#include "base/limits.hpp"
#include "transfer/swarm/scope.hpp"

#include <algorithm>

namespace waggle::transfer {
namespace {

std::pair<Digest, std::string> taint_key(const Digest& digest, std::string_view origin) {
  return {digest, std::string(isolation_of(origin))};
}

}  // namespace

bool TaintedDigests::mark(TimePoint now, const Digest& digest, Taint taint,
                          std::string_view origin) {
  std::erase_if(marks_, [&](const auto& entry) { return entry.second.until <= now; });
  const auto key = taint_key(digest, origin);
  const bool is_new = !marks_.contains(key);
  if (is_new && marks_.size() >= limits::tainted_digests_max) {
    marks_.erase(std::min_element(marks_.begin(), marks_.end(), [](const auto& a, const auto& b) {
      return a.second.until < b.second.until;
    }));
  }
  Mark& mark = marks_[key];
  mark.until = now + limits::tainted_for;
  if (taint == Taint::refuted) mark.refuted_at = origin.substr(0, origin.find(' '));
  return is_new;
}

bool TaintedDigests::contains(TimePoint now, const Digest& digest, std::string_view origin) const {
  const auto it = marks_.find(taint_key(digest, origin));
  return it != marks_.end() && it->second.until > now;
}

bool TaintedDigests::is_refuted(TimePoint now, const Digest& digest,
                                std::string_view origin) const {
  return contains(now, digest, origin) &&
         marks_.at(taint_key(digest, origin)).refuted_at == origin.substr(0, origin.find(' '));
}

std::vector<Digest> TaintedDigests::list(TimePoint now) const {
  std::vector<Digest> digests;
  for (const auto& [key, mark] : marks_) {
    if (mark.until > now && (digests.empty() || digests.back() != key.first))
      digests.push_back(key.first);
  }
  return digests;
}

}  // namespace waggle::transfer
