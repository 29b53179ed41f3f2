// A blob or manifest at an OCI registry, as an origin.
#pragma once

#include "content/origin_driver.hpp"
#include "mirror/oci/registries.hpp"

namespace waggle::mirror {

/// @param server  where requests for the registry go: content::Origin::id()
[[nodiscard]] content::Place repository_place(std::string_view server, std::string_view registry,
                                              std::string_view repository);

class OciOrigin final : public content::Origin {
 public:
  /// @param upstream  must outlive the object
  /// @param node_credentials_first  see UpstreamTarget
  OciOrigin(UpstreamDriver& upstream, OciLocation location, bool node_credentials_first);

  [[nodiscard]] Result<std::string> id() const override;
  [[nodiscard]] std::string host() const override { return location_.registry; }
  [[nodiscard]] std::string_view collection() const override { return location_.repository; }
  [[nodiscard]] std::string name() const override { return host() + "/" + location_.repository; }
  [[nodiscard]] content::Supply supply() const override;
  [[nodiscard]] std::string_view authorization() const override { return location_.authorization; }
  [[nodiscard]] bool is_same(const content::Origin& other) const override;
  [[nodiscard]] boost::asio::awaitable<Result<UpstreamHead>> head() const override;
  [[nodiscard]] std::unique_ptr<UpstreamRequest> get(
      const std::optional<RangeSpec>& range, std::optional<std::uint64_t> size) const override;
  /// The distribution spec has no ranges for manifests.
  [[nodiscard]] bool serves_ranges() const override {
    return location_.kind == OciLocation::Kind::blob;
  }
  [[nodiscard]] boost::system::error_code known_failure() const override;
  void connect_ahead() const override;

 private:
  [[nodiscard]] UpstreamTarget target() const;

  UpstreamDriver& upstream_;
  OciLocation location_;
  bool node_credentials_first_;
};

}  // namespace waggle::mirror
