// The node's client of OCI registries: origins for digests, tag lookups, and forwarded lists.
#pragma once

#include "content/name_service.hpp"
#include "http/client/upstream_driver.hpp"
#include "mirror/oci/registries.hpp"
#include "mirror/oci/tag_resolver_driver.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>

#include <memory>

namespace waggle::mirror {

/// All calls on the executor's thread. No callback runs after the destructor.
class RegistryClient final : public Registries {
 public:
  /// @param upstream, names  must outlive the object
  RegistryClient(const boost::asio::any_io_executor& executor, UpstreamDriver& upstream,
                 content::NameService& names, const RegistryClientConfig& config);
  ~RegistryClient() override;
  RegistryClient(const RegistryClient&) = delete;
  RegistryClient& operator=(const RegistryClient&) = delete;

  [[nodiscard]] std::shared_ptr<const content::Origin> origin_of(OciLocation location) override;
  void async_resolve_tag(const TagRequest& request, content::Callback<ResolvedTag> done) override {
    tags_.async_resolve(request, std::move(done));
  }
  [[nodiscard]] std::string credential_problem() const override;
  void async_forward(const ForwardRequest& request,
                     content::Callback<ForwardResponse> done) override;

  [[nodiscard]] bool knows_tag(const TagRequest& request) const override {
    return !tags_.versions(request).empty();
  }
  [[nodiscard]] TagResolver& tags() { return tags_; }

 private:
  boost::asio::any_io_executor executor_;
  UpstreamDriver& upstream_;
  bool node_credentials_first_;
  HeadObserver on_head_;
  TagResolver tags_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace waggle::mirror
