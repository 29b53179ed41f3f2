// Datagrams of the cluster's multicast group: messages and payload frames as on a session, sealed
// for all members at once. Layout: docs/internals/wire-transfer.md, "Multicast". No socket, no
// clock.
#pragma once

#include "base/bytes.hpp"
#include "base/crypto/keys.hpp"
#include "base/error.hpp"
#include "base/ids.hpp"
#include "base/limits.hpp"
#include "transfer/session/frame.hpp"
#include "transfer/session/handshake.hpp"

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace waggle::transfer {

inline constexpr std::size_t multicast_header_bytes = 36;
/// Control messages of one datagram, with their lengths.
inline constexpr std::size_t multicast_control_bytes_max = 16 * limits::KiB;
inline constexpr std::size_t multicast_messages_max = 16;
/// With one cell behind them. IP cuts it into fragments.
inline constexpr std::size_t multicast_datagram_bytes_max =
    multicast_header_bytes + 1 + multicast_control_bytes_max + payload_header_bytes +
    limits::cell_bytes + record_tag_bytes;
static_assert(multicast_datagram_bytes_max < 65'000);  // of UDP over IPv4: 65,507

/// What one datagram brings, as views into it.
struct GroupDatagram {
  NodeId sender;  ///< as it says: every member has the key, so this proves no more than membership
  std::vector<ByteView> messages;       ///< of SessionMessage, before the frame
  std::optional<PayloadHeader> header;  ///< of `data`, if there are any
  ByteView data;
};

/// AEGIS-128L, or AES-256-GCM in a build without it. A member that cannot open a sender's datagrams
/// does not acknowledge them, and is served over its session.
[[nodiscard]] PayloadCipher group_cipher();

/// Seals under a key of its own: of this node and this run. The counter only rises.
class GroupSealer {
 public:
  /// @param run  fresh from a RandomSource: no two of one node are alike
  /// @param rekey_after  sealed bytes after which the next run, and so a new key, begins
  /// @pre `cipher` is AES-256-GCM, or AEGIS-128L and built in
  GroupSealer(const ClusterKey& key, std::string_view cluster_name, const NodeId& self,
              std::uint64_t run, PayloadCipher cipher = group_cipher(),
              std::uint64_t rekey_after = limits::rekey_bytes);

  /// One datagram. @pre at most multicast_messages_max messages, together with their lengths within
  /// multicast_control_bytes_max; data.size() == header->length, or none of both
  [[nodiscard]] Bytes seal(std::span<const Bytes> messages, const PayloadHeader* header,
                           ByteView data);

 private:
  ClusterKey cluster_key_;
  std::uint8_t key_id_;
  std::string cluster_name_;
  NodeId self_;
  std::uint64_t run_;
  PayloadCipher cipher_;
  SecretKey key_;
  std::uint64_t rekey_after_;
  std::uint64_t run_bytes_ = 0;
  std::uint64_t counter_ = 0;
};

/// Opens what any member sealed. Neither order nor repeats matter to who reads it, so none is kept
/// out: what was recorded here brings nothing that was not sent.
class GroupOpener {
 public:
  /// @pre 1 or 2 keys
  GroupOpener(const KeyRing& keys, std::string cluster_name);
  void set_keys(const KeyRing& keys);

  /// In place. Errors: bad_record (also for a cipher that is not built in), unknown_key,
  /// record_forged, bad_payload. Cost as PayloadCipherState, and a key's derivation for a sender
  /// not heard lately.
  [[nodiscard]] Result<GroupDatagram> open(MutableByteView datagram);

 private:
  /// Only datagrams that opened leave one, so strangers push out nobody.
  struct Sender {
    NodeId node;
    std::uint64_t run = 0;
    PayloadCipher cipher{};
    std::size_t key = SIZE_MAX;  ///< number in keys_
    SecretKey subkey;
  };

  std::string cluster_name_;
  KeyRing keys_;
  std::vector<Sender> senders_;  ///< direct-mapped by (node, run)
};

}  // namespace waggle::transfer
