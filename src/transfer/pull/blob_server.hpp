// Serves the blobs that are complete here to other nodes' swarms: what they ask, from the store.
// Used by the exchange; a blob that is still on its way is served by its swarm.
#pragma once

#include "base/digest.hpp"
#include "base/ids.hpp"
#include "transfer/output_queue.hpp"
#include "transfer/swarm/local_node.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

namespace waggle::transfer {

class BlobServer {
 public:
  /// @param complete  the blobs with their sizes; like the other two it must outlive the object
  BlobServer(const LocalNode& node, const std::map<Digest, std::uint64_t>& complete,
             OutputQueue& out)
      : node_(node), complete_(complete), out_(out) {}

  // @pre the session is up
  void handle(TimePoint now, SessionId id, const OpenMessage& message);
  void handle(TimePoint now, SessionId id, const RequestMessage& message);
  void handle(TimePoint now, SessionId id, const GetMidstatesMessage& message);
  /// The answer to LoadMidstates.
  void midstates_loaded(const Digest& digest,
                        const std::optional<std::vector<Midstate>>& midstates);
  void session_closed(SessionId id);

 private:
  const LocalNode& node_;
  const std::map<Digest, std::uint64_t>& complete_;
  OutputQueue& out_;
  /// Who waits for the list of a blob while it is loaded.
  std::map<Digest, std::vector<std::pair<SessionId, SwarmTag>>> list_waiters_;
};

}  // namespace waggle::transfer
