// Resolves tags: at the registry, and from the cluster's last observation while the registry is
// down.
#pragma once

#include "content/name_service.hpp"
#include "content/shared_lookups.hpp"
#include "content/small_blobs_driver.hpp"
#include "http/client/trouble_log.hpp"
#include "http/client/upstream_driver.hpp"
#include "mirror/oci/registries.hpp"
#include "mirror/oci/tag_lookup_driver.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace waggle::mirror {

class Watchdog;

/// The tag's name in the NameService.
[[nodiscard]] std::string cluster_name_of(const TagRequest& request);
/// @param image  "registry/repository:tag"
[[nodiscard]] std::string cluster_name_of(const std::string& image);

/// The values of `mirror.tags`.
enum class TagMode : std::uint8_t {
  upstream,  ///< the registry decides
  peers,     ///< a tag that the cluster knows is not looked up again
  off,       ///< every tag is not_found
};

struct RegistryClientConfig {
  TagMode tags = TagMode::upstream;
  bool node_credentials_first = true;  ///< see UpstreamTarget
  /// Sees the head of each answer to a tag lookup or a forwarded request. Required.
  HeadObserver on_head;
  /// Where the versions of a tag are found in an outage. Required.
  content::SharedLookups* lookups = nullptr;
  content::BlobStore* store = nullptr;
  /// Writes a line to the log. Required.
  std::function<void(const std::string&)> warn;
};

/// Every request asks the registry, so a moved tag is seen at once. All calls on the strand.
class TagResolver {
 public:
  /// A lookup that was sent may miss a later push. Requests with the same tag and credential that
  /// arrive meanwhile are gathered for this long, and share the next one.
  static constexpr Duration gather_time = std::chrono::milliseconds(50);
  /// After a registry was silent, a known tag waits only this long for it, until it answers again.
  static constexpr Duration silent_wait = std::chrono::seconds(1);
  static constexpr Duration silent_for = std::chrono::seconds(30);
  /// How long a failed lookup is remembered. It outlasts kubelet's longest back-off of 5 min.
  static constexpr Duration failed_for = std::chrono::minutes(10);
  static constexpr std::size_t entries_max = 4096;  ///< of each table

  /// @param upstream, names  must outlive the object
  TagResolver(boost::asio::any_io_executor strand, UpstreamDriver& upstream,
              content::NameService& names, RegistryClientConfig config);
  ~TagResolver();

  void async_resolve(const TagRequest& request, content::Callback<ResolvedTag> done);
  /// What may stand in for the tag, newest first.
  [[nodiscard]] std::vector<content::HeldVersion> versions(const TagRequest& request) const;
  /// "registry/repository:tag" by digest, of this node's lookups and of containerd.
  [[nodiscard]] std::map<Digest, std::set<std::string>> names() const;

 private:
  struct Lookup;
  boost::asio::awaitable<void> run(std::shared_ptr<Lookup> lookup);
  [[nodiscard]] Duration patience_with(const std::string& registry) const;
  /// Handles a known tag whose lookup still waits for the name server. Its clients can fall back.
  void handle_silent_dns(Lookup& lookup, Watchdog& silence);
  void note_observed(const Lookup& lookup, const ResolvedTag& tag);
  /// Answers the waiters by the content::VersionChoice. If no version is known, they go on waiting.
  boost::asio::awaitable<void> answer_during_outage(std::shared_ptr<Lookup> lookup,
                                                    boost::system::error_code why);
  [[nodiscard]] std::optional<ResolvedTag> known(const TagRequest& request) const;

  boost::asio::any_io_executor strand_;
  UpstreamDriver& upstream_;
  content::NameService& names_;
  RegistryClientConfig config_;
  std::map<std::string, std::shared_ptr<Lookup>>
      running_;  ///< the newest of each tag and credential
  std::map<std::string, Digest> observed_;
  std::map<std::string, TimePoint> silent_registries_;
  std::map<std::string, TimePoint> failed_registries_;
  TroubleLog troubles_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace waggle::mirror
