// git-lfs asks the Hub where its files are, and is told the CDN. The mirror puts its own URLs into
// that answer, so that `git clone` uses the cache. Source: git-lfs, docs/api/batch.md.
#pragma once

#include "mirror/huggingface/hub_client_driver.hpp"
#include "mirror/huggingface/hub_proxy_driver.hpp"
#include "mirror/huggingface/model_reference.hpp"

#include <boost/asio/awaitable.hpp>

#include <optional>
#include <string>
#include <string_view>

namespace waggle::mirror {

/// A request for the places of files to download.
struct LfsBatch {
  ModelReference model;  ///< at the revision that the client has named, else at main
  HubCaller caller;      ///< with git's password as its token
  std::string mirror_url;

  /// nullopt for any other request.
  [[nodiscard]] static std::optional<LfsBatch> of(std::string_view method,
                                                  const HubProxyOptions& request);
};

/// The Hub's answer with the mirror's URL for each file of the revision. Other files keep the
/// Hub's. @param hub  must outlive the coroutine
[[nodiscard]] boost::asio::awaitable<std::string> link_to_mirror(HubClient* hub, LfsBatch batch,
                                                                 std::string answer);

}  // namespace waggle::mirror
