// Builds registry requests for one digest. The upstream client does the login.
#include "mirror/oci/oci_origin_driver.hpp"

#include "http/auth/registry_name.hpp"
#include "http/client/upstream_size_driver.hpp"
#include "mirror/oci/api_paths.hpp"

#include <utility>

namespace waggle::mirror {

content::Place repository_place(std::string_view server, std::string_view registry,
                                std::string_view repository) {
  return content::Place::of(content::Protocol::oci, server,
                            canonical_registry(registry).append("/").append(repository));
}

OciOrigin::OciOrigin(UpstreamDriver& upstream, OciLocation location, bool node_credentials_first)
    : upstream_(upstream),
      location_(std::move(location)),
      node_credentials_first_(node_credentials_first) {}

Result<std::string> OciOrigin::id() const { return upstream_.origin_of(location_.registry); }

content::Supply OciOrigin::supply() const {
  const auto server = id();
  content::Supply supply{
      repository_place(server ? *server : "", location_.registry, location_.repository)};
  if (!location_.authorization.empty()) {
    supply.credential = content::Credential::caller;
  } else if (upstream_.last_challenge(location_.registry, location_.repository)) {
    supply.credential = content::Credential::node;
  }
  return supply;
}

bool OciOrigin::is_same(const content::Origin& other) const {
  const auto* oci = dynamic_cast<const OciOrigin*>(&other);
  return oci != nullptr && oci->location_ == location_;
}

boost::asio::awaitable<Result<UpstreamHead>> OciOrigin::head() const {
  return probe(upstream_, target());
}

std::unique_ptr<UpstreamRequest> OciOrigin::get(const std::optional<RangeSpec>& range,
                                                std::optional<std::uint64_t> size) const {
  UpstreamTarget ranged = target();
  ranged.range = range;
  ranged.reuses_redirect = true;
  return get_sized(upstream_, std::move(ranged), size);
}

boost::system::error_code OciOrigin::known_failure() const {
  return upstream_.known_failure(location_.registry, location_.repository, location_.can_fall_back);
}

void OciOrigin::connect_ahead() const { upstream_.connect_ahead(location_.registry); }

UpstreamTarget OciOrigin::target() const {
  UpstreamTarget target;
  target.registry = location_.registry;
  target.repository = location_.repository;
  target.authorization = location_.authorization;
  target.keeps_limit_text = true;
  target.node_credentials_first = node_credentials_first_;
  target.without_node_login = location_.without_node_login;
  target.can_fall_back = location_.can_fall_back;
  target.is_patient = !location_.can_fall_back;
  if (location_.kind == OciLocation::Kind::manifest) {
    target.path_and_query = manifest_path(location_.repository, location_.digest.to_string());
    target.accept = manifest_accept;
  } else {
    target.path_and_query = blob_path(location_.repository, location_.digest);
  }
  return target;
}

}  // namespace waggle::mirror
