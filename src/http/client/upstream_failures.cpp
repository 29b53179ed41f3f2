// The wording of each kind of failure, and the bounded table.
#include "http/client/upstream_failures.hpp"

#include <algorithm>

namespace waggle::mirror {

std::string UpstreamFailure::description() const {
  return registry + (repository.empty() ? "" : "/" + repository) + ": " + cause;
}

std::string UpstreamFailure::remedy() const {
  switch (kind) {
    case Kind::certificate:
      return "put the registry's CA or client certificate into a directory of upstream.certs_dirs "
             "that waggled can read, or set ca_file, insecure or an http:// endpoint in "
             "upstream.registries";
    case Kind::proxy:
      return "check the proxy's user, password and rules in waggled's HTTPS_PROXY and HTTP_PROXY";
    case Kind::unreachable:
      return "check DNS, the proxy settings and the firewall for waggled, and the registry itself";
    case Kind::policy:
      return "to allow the host, add it to upstream.allow, or to upstream.allow_local if its "
             "address is loopback or link-local";
    case Kind::credential_refused:
      return "correct the credential in upstream.registries or upstream.docker_config";
    case Kind::credential_needed:
      break;
  }
  return "give the pod a pull secret, or configure a credential in upstream.registries or "
         "upstream.docker_config";
}

void UpstreamFailures::note(TimePoint now, const std::string& subject, UpstreamFailure failure) {
  std::erase_if(entries_, [&](const auto& entry) { return now - entry.second.last >= kept_for; });
  const auto known = entries_.find(subject);
  if (known == entries_.end() && entries_.size() >= entries_max) {
    entries_.erase(std::ranges::min_element(entries_, {},
                                            [](const auto& entry) { return entry.second.last; }));
  }
  const bool is_new = known == entries_.end() || known->second.failure.kind != failure.kind;
  Entry& entry = entries_[subject];
  entry.last = now;
  if (!is_new) return;
  entry.failure = std::move(failure);
  if (listener_) listener_(entry.failure);
}

std::vector<UpstreamFailure> UpstreamFailures::recent(TimePoint now) const {
  std::vector<UpstreamFailure> failures;
  for (const auto& [subject, entry] : entries_) {
    if (now - entry.last < kept_for) failures.push_back(entry.failure);
  }
  return failures;
}

}  // namespace waggle::mirror
