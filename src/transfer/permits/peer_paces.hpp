// What holders say when a download from them is slow: their upload limit, and how fast the origin
// was for them. The messages travel like claim messages; format: docs/internals/wire-claims.md.
#pragma once

#include "base/error.hpp"
#include "base/ids.hpp"
#include "content/origin_pace.hpp"
#include "transfer/origin/origin_ledger.hpp"
#include "transfer/output_queue.hpp"

#include <map>
#include <optional>
#include <string>

namespace waggle::transfer {

struct PaceMessage {
  /// The numbers continue those of the lease messages. Older nodes drop them.
  enum class Kind : std::uint8_t { ask = 18, answer = 19 };
  Kind kind = Kind::ask;
  std::string origin;
  content::OriginPace pace{};
  std::uint64_t upload_limit = 0;  ///< bytes/s; 0: none

  [[nodiscard]] Bytes encode() const;
  /// Fails for anything else, claim messages included.
  [[nodiscard]] static Result<PaceMessage> decode(ByteView payload);
};

class PeerPaces {
 public:
  /// A holder is asked again after this time, and its answer holds twice as long.
  static constexpr Duration ask_period = std::chrono::seconds(2);

  /// Both must outlive the object.
  PeerPaces(OriginLedger& origins, OutputQueue& out) : origins_(origins), out_(out) {}

  /// This node's transfer.max_upload and max_download [bytes/s]; 0: none.
  void set_limits(std::uint64_t upload, std::uint64_t download);
  /// Does nothing if the holder was asked the same a moment ago.
  void ask(TimePoint now, const NodeId& holder, const std::string& origin);
  void handle(TimePoint now, const NodeId& from, const PaceMessage& message);
  void member_gone(const NodeId& node) { holders_.erase(node); }
  void add_received(std::uint64_t bytes) { received_bytes_ += bytes; }

  /// nullopt if the holder has no limit, or has not said so lately.
  [[nodiscard]] std::optional<double> upload_limit(TimePoint now, const NodeId& holder) const;
  /// The most that this node's own limits let it fetch and pass on [bytes/s].
  [[nodiscard]] std::uint64_t own_limit() const { return own_limit_; }
  /// The payload that has come from all peers, of all blobs.
  [[nodiscard]] std::uint64_t received_bytes() const { return received_bytes_; }

 private:
  struct Holder {
    std::string asked_about;
    TimePoint asked{}, answered{};
    std::uint64_t upload_limit = 0;
  };

  OriginLedger& origins_;
  OutputQueue& out_;
  std::map<NodeId, Holder> holders_;
  std::uint64_t upload_limit_ = 0;
  std::uint64_t own_limit_ = UINT64_MAX;
  std::uint64_t received_bytes_ = 0;
};

}  // namespace waggle::transfer
