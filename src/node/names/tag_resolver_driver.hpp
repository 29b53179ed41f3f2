// Resolves tags: at the registry, and from the cluster's last observation while the registry is
// down.
#pragma once

#include "content/content_source.hpp"
#include "http/client/upstream_driver.hpp"
#include "node/blobs/fetch_driver.hpp"
#include "http/client/trouble_log.hpp"
#include "node/config/config.hpp"
#include "node/distributor.hpp"
#include "node/names/image_names_driver.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace waggle::node {

/// All outlive the resolver.
struct TagResolverDeps {
  Distributor& distributor;
  mirror::UpstreamDriver& upstream;
  ops::Metrics& metrics;
  CoreInput input;
  std::function<std::uint64_t()> wall_ms;
};

/// Every request asks the registry, so a moved tag is seen at once. All calls on the strand.
class TagResolver {
 public:
  /// Requests with the same tag and credential share a lookup that began at most this long ago.
  static constexpr Duration shared_for = std::chrono::milliseconds(250);
  /// After a registry was silent, a known tag waits only this long for it, until it answers again.
  static constexpr Duration silent_wait = std::chrono::seconds(1);
  static constexpr Duration silent_for = std::chrono::seconds(30);
  static constexpr std::size_t entries_max = 4096;  ///< of each table

  TagResolver(boost::asio::any_io_executor strand, const Config::Mirror& config,
              const std::string& cluster_name, TagResolverDeps deps);
  ~TagResolver();

  void async_resolve(const mirror::TagRequest& request, mirror::Callback<mirror::ResolvedTag> done);
  /// containerd's image names: known tags where nobody has asked the registry.
  void set_image_names(const std::vector<NamedImage>& images);
  /// "registry/repository:tag" by digest, of this node's lookups and of containerd.
  [[nodiscard]] std::map<Digest, std::set<std::string>> names() const;

 private:
  struct Lookup;
  boost::asio::awaitable<void> run(std::shared_ptr<Lookup> lookup);
  [[nodiscard]] Duration patience_with(const std::string& registry) const;
  void note_observed(const Lookup& lookup, const mirror::ResolvedTag& tag);
  /// Answers the waiters with the known tag, if there is one.
  void answer_during_outage(Lookup& lookup, boost::system::error_code why);
  void announce(const mirror::TagRequest& request, const mirror::ResolvedTag& tag,
                std::uint64_t observed_ms);
  [[nodiscard]] std::optional<mirror::ResolvedTag> known(const mirror::TagRequest& request) const;
  [[nodiscard]] std::uint64_t name_key(const mirror::TagRequest& request) const;

  boost::asio::any_io_executor strand_;
  const Config::Mirror& config_;
  IdKey id_key_;
  TagResolverDeps deps_;
  std::map<std::string, std::shared_ptr<Lookup>>
      running_;  ///< the newest of each tag and credential
  std::map<std::string, Digest> observed_;
  std::map<std::string, mirror::ResolvedTag> image_names_;
  std::map<std::string, TimePoint> silent_registries_;
  mirror::TroubleLog troubles_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace waggle::node
