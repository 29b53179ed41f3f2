// Finds a repository's file by its xet id, which is all that a request for a plan names.
#pragma once

#include "mirror/huggingface/hub_client_driver.hpp"

#include <map>
#include <optional>
#include <set>
#include <string>

namespace waggle::mirror {

/// What it remembers is only a hint: the Hub's description for the caller decides about access and
/// content. All calls on the node's thread. The object must outlive its coroutines.
class XetFiles {
 public:
  /// It remembers at least so many of the latest files, and at most twice as many.
  static constexpr std::size_t remembered_min = 32768;
  /// Of one search in a repository's tree.
  static constexpr Duration search_time_max = std::chrono::seconds(30);

  struct Found {
    HubRoute route;
    Result<HubAnswer> described;
  };

  /// @param store, hub  must outlive the object
  XetFiles(content::BlobStore& store, HubClient& hub) : store_(store), hub_(hub) {}

  /// @param json  entries of a tree at the route's revision
  void note_page(const HubRoute& route, std::string_view json);
  void note_file(const HubRoute& file, const HubRecord& described);
  /// True only the first time for a route, so that an endpoint without ids is not asked again and
  /// again.
  [[nodiscard]] bool may_refresh(const HubRoute& route);

  /// nullopt if the revision has no such file, as far as this node can tell.
  /// @param id  empty: any large file, to find out whether the caller may read such files
  [[nodiscard]] boost::asio::awaitable<std::optional<Found>> find(HubRoute repository,
                                                                  HubCaller caller, std::string id);

 private:
  struct Hint {
    std::string revision;
    std::string path;  ///< decoded
    std::string sha256;
  };

  void remember(const HubRoute& repository, const std::string& id, Hint hint);
  /// False if an LFS file has no id.
  bool note_entries(const HubRoute& route, std::string_view json);
  boost::asio::awaitable<std::optional<Found>> follow_hint(HubRoute repository, HubCaller caller,
                                                           std::string id);

  content::BlobStore& store_;
  HubClient& hub_;
  std::map<std::string, Hint> hints_;
  std::map<std::string, Hint> older_hints_;
  std::set<std::string> refreshed_;
};

}  // namespace waggle::mirror
