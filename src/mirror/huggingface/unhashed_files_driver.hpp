// Files of the Hub that have no sha256. Those with a xet id are shared in segments, like objects.
#pragma once

#include "content/segments/object_source_driver.hpp"
#include "mirror/huggingface/hub_client_driver.hpp"

#include <map>
#include <memory>
#include <string>

namespace waggle::mirror {

class SharedObjects;

/// All calls on the node's thread. `described` is what HubClient::describe() said to the caller.
class UnhashedFiles {
 public:
  /// @param store, hub, shared  must outlive the object; without `shared`, all files are passed
  /// through
  UnhashedFiles(content::BlobStore& store, HubClient& hub, SharedObjects* shared)
      : store_(store), hub_(hub), shared_(shared) {}

  /// The reader must outlive its operations. @pre described.size > 0
  [[nodiscard]] std::unique_ptr<content::BlobReader> read(const HubRoute& file,
                                                          const HubCaller& caller,
                                                          const HubRecord& described,
                                                          const std::optional<ByteRange>& range);
  /// True if the Hub refuses to send the file by plain HTTP. @param file  at a commit
  [[nodiscard]] boost::asio::awaitable<bool> needs_hub_store(HubRoute file, HubCaller caller,
                                                             HubRecord described);

 private:
  /// Requests for a file share its signed URL, because the Hub limits how often it gives one.
  struct Recent {
    std::shared_ptr<const content::Origin> origin;
    SourcedVersion object{};
    std::optional<bool> needs_hub_store{};
  };
  static constexpr std::size_t recent_max = 256;

  Recent& recent(const HubRoute& file, const HubCaller& caller);

  content::BlobStore& store_;
  HubClient& hub_;
  SharedObjects* shared_;
  std::map<std::string, Recent> recent_;  ///< by scope and target
};

}  // namespace waggle::mirror
