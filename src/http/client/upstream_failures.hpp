// Recent reasons why this node could not use a registry, for the log and for `waggle doctor`.
#pragma once

#include "base/time.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace waggle::mirror {

struct UpstreamFailure {
  enum class Kind : std::uint8_t {
    certificate,         ///< the TLS handshake failed
    proxy,               ///< the proxy refused this node
    unreachable,         ///< no address, or no connection
    policy,              ///< upstream.allow or the address rules refuse a host
    credential_refused,  ///< the registry refused this node's credential
    credential_needed,   ///< a private repository; normal until the client sends its credential
  };
  Kind kind = Kind::unreachable;
  std::string registry;
  std::string repository;  ///< empty when the request named none
  std::string cause;       ///< never holds a secret

  /// "registry/repository: cause".
  [[nodiscard]] std::string description() const;
  /// What an operator can do about it.
  [[nodiscard]] std::string remedy() const;
};

/// A failure is kept until its subject works again, or for `kept_for` after it last happened.
class UpstreamFailures {
 public:
  static constexpr Duration kept_for = std::chrono::minutes(10);
  static constexpr std::size_t entries_max = 256;  ///< beyond: the oldest is dropped
  using Listener = std::function<void(const UpstreamFailure&)>;

  /// The listener hears of a failure once, however often it repeats while it is kept.
  void set_listener(Listener listener) { listener_ = std::move(listener); }
  /// @param subject  what failed: an origin, a registry's credential, or a repository
  void note(TimePoint now, const std::string& subject, UpstreamFailure failure);
  void note_success(const std::string& subject) { entries_.erase(subject); }
  void clear() { entries_.clear(); }
  [[nodiscard]] std::vector<UpstreamFailure> recent(TimePoint now) const;

 private:
  struct Entry {
    UpstreamFailure failure;
    TimePoint last;
  };
  std::map<std::string, Entry> entries_;
  Listener listener_;
};

}  // namespace waggle::mirror
