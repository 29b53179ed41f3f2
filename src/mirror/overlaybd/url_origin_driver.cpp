// Requests for a client's URL, sent as the client wrote it.
#include "mirror/overlaybd/url_origin_driver.hpp"

#include "http/client/upstream_size_driver.hpp"
#include "http/url.hpp"
#include "mirror/overlaybd/blob_url.hpp"

#include <utility>

namespace waggle::mirror {

UrlOrigin::UrlOrigin(UpstreamDriver& upstream, UrlSource source)
    : upstream_(upstream), source_(std::move(source)) {}

Result<std::string> UrlOrigin::id() const { return upstream_.origin_of_url(source_.url); }

std::string UrlOrigin::host() const {
  const auto url = Url::parse(source_.url);
  return url ? url->origin.authority() : std::string();
}

std::string UrlOrigin::name() const { return shown_url(source_.url); }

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
  return target;
}

}  // namespace waggle::mirror
