// Requests for a client's URL, sent as the client wrote it.
#include "mirror/overlaybd/url_origin_driver.hpp"

#include "http/client/upstream_size_driver.hpp"
#include "http/url.hpp"
#include "mirror/oci/oci_origin_driver.hpp"
#include "mirror/oci/router.hpp"
#include "mirror/overlaybd/blob_url.hpp"

#include <utility>

namespace waggle::mirror {

/// How long a server's answer to one URL holds, and so how long a revoked signature still works.
constexpr Duration url_revalidate = std::chrono::seconds(1);
/// A running container cannot do without its layers, however long their server fails.
constexpr Duration url_outage_max = std::chrono::years(1);

UrlOrigin::UrlOrigin(UpstreamDriver& upstream, UrlSource source)
    : upstream_(upstream), source_(std::move(source)) {}

Result<std::string> UrlOrigin::id() const { return upstream_.origin_of_url(source_.url); }

std::string UrlOrigin::host() const {
  const auto url = Url::parse(source_.url);
  return url ? url->origin.authority() : std::string();
}

std::string UrlOrigin::name() const { return shown_url(source_.url); }

content::Supply UrlOrigin::supply() const {
  const auto url = Url::parse(source_.url);
  const auto mapped = id();
  if (!url || !mapped) return {{content::Protocol::overlaybd}};
  const bool has_query = url->target.find('?') != std::string::npos;
  const auto credential = has_query || !source_.authorization.empty() ? content::Credential::caller
                                                                      : content::Credential::none;
  const auto route = route_oci("GET", url->target);
  if (route && route->kind == Route::Kind::blob && !has_query)
    return {repository_place(*mapped, url->origin.host_header(), route->repository), credential};
  std::string place = name();
  if (const std::string selector = selecting_query(source_.url); !selector.empty())
    place += " " + sha256_of(as_bytes(selector)).hex();
  return {content::Place::of(content::Protocol::overlaybd, *mapped, place), credential};
}

bool UrlOrigin::is_same(const content::Origin& other) const {
  const auto* url = dynamic_cast<const UrlOrigin*>(&other);
  return url != nullptr && url->source_ == source_;
}

boost::asio::awaitable<Result<UpstreamHead>> UrlOrigin::head() const {
  return probe(upstream_, target());
}

std::unique_ptr<UpstreamRequest> UrlOrigin::get(const std::optional<RangeSpec>& range,
                                                std::optional<std::uint64_t> size) const {
  UpstreamTarget ranged = target();
  ranged.range = range;
  ranged.reuses_redirect = true;
  return get_sized(upstream_, std::move(ranged), size);
}

UpstreamTarget UrlOrigin::target() const {
  UpstreamTarget target;
  target.url = source_.url;
  target.authorization = source_.authorization;
  target.is_patient = true;
  return target;
}

ObjectSource url_source(UpstreamDriver& upstream, const std::string& url,
                        const std::string& authorization, content::Protocol protocol,
                        SignatureParameters signature_parameters, bool is_per_credential) {
  ObjectSource source;
  source.identity = url_identity(url, signature_parameters);
  if (is_per_credential && !authorization.empty())
    source.identity += " " + sha256_of(as_bytes(source.identity + " " + authorization)).hex();
  source.question = url + " " + authorization;
  source.revalidate = url_revalidate;
  if (protocol == content::Protocol::overlaybd) source.stale_if_error = url_outage_max;
  source.label = {shown_url(url), protocol};
  source.supply = UrlOrigin(upstream, {url, authorization}).supply();
  if (const auto server = upstream.origin_of_url(url)) source.server = *server;
  source.is_personal = source.identity != url || !authorization.empty();
  source.always_shares = true;
  source.request = [&upstream, url, authorization](const std::optional<RangeSpec>& range,
                                                   const WantedVersion& wanted) {
    UpstreamTarget target;
    target.url = url;
    target.authorization = authorization;
    target.range = range;
    target.is_patient = true;
    target.demand = wanted.demand;
    return upstream.get(std::move(target));
  };
  return source;
}

}  // namespace waggle::mirror
