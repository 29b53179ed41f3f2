// The content of a xet token or data URL. It is encrypted with the cluster key, so it needs no
// state and holds on every node and after a restart. A core.
#pragma once

#include "base/crypto/keys.hpp"
#include "mirror/huggingface/hub_record.hpp"
#include "mirror/huggingface/hub_route.hpp"

#include <optional>
#include <string>

namespace waggle::mirror {

struct XetGrant {
  static constexpr std::uint64_t lifetime_ms = 3'600'000;
  static constexpr std::size_t text_bytes_max = 30'000;

  /// `info` for a token, which allows plans. `file` for a data URL, which allows the file's bytes.
  HubRoute route;
  /// The client's own, for the Hub. Never the node's token.
  std::string authorization;
  bool needs_node_token = false;
  std::uint64_t issued_ms = 0;  ///< Unix time
  /// The node that may send terms before the proof; empty: none.
  std::string home;
  std::string store_url;  ///< of a token
  HubRecord file;         ///< of a data URL

  [[nodiscard]] bool is_expired(std::uint64_t now_ms) const {
    return now_ms > issued_ms && now_ms - issued_ms >= lifetime_ms;
  }

  [[nodiscard]] Bytes encode() const;
  [[nodiscard]] static std::optional<XetGrant> decode(ByteView bytes);
  /// Text that needs no escaping in a URL.
  [[nodiscard]] std::string seal(const KeyRing& keys, RandomSource& random) const;
  /// nullopt unless one of the keys has sealed the text.
  [[nodiscard]] static std::optional<XetGrant> open(std::string_view text, const KeyRing& keys);
};

}  // namespace waggle::mirror
