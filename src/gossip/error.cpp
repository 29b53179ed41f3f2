// The texts of GossipError.
#include "gossip/error.hpp"

namespace waggle::gossip {
namespace {

class GossipCategory final : public boost::system::error_category {
 public:
  [[nodiscard]] const char* name() const noexcept override { return "waggle.gossip"; }
  [[nodiscard]] std::string message(int value) const override {
    switch (static_cast<GossipError>(value)) {
      case GossipError::malformed:
        return "malformed packet";
      case GossipError::too_large:
        return "packet too large";
      case GossipError::wrong_version:
        return "unsupported protocol version";
      case GossipError::unknown_key:
        return "packet is encrypted with an unknown cluster key";
      case GossipError::not_authentic:
        return "packet failed authentication";
      case GossipError::replayed:
        return "replayed packet";
      case GossipError::no_session:
        return "sender has not completed the gossip handshake";
      case GossipError::id_mismatch:
        return "node ID does not match its public key";
      case GossipError::unknown_type:
        return "unknown packet type";
      case GossipError::over_rate:
        return "too many pings from unknown senders";
    }
    return "unknown gossip error";
  }
};

}  // namespace

const boost::system::error_category& gossip_category() noexcept {
  static const GossipCategory category;
  return category;
}

}  // namespace waggle::gossip
