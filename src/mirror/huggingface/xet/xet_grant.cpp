// The text is the hex of a random nonce and libsodium's secretbox of a msgpack array.
#include "mirror/huggingface/xet/xet_grant.hpp"

#include "base/limits.hpp"
#include "base/msg.hpp"

#include <sodium.h>

namespace waggle::mirror {

namespace {

constexpr std::string_view xet_key_purpose = "xet-grant-1";
constexpr std::size_t xet_nonce_bytes = crypto_secretbox_NONCEBYTES;
constexpr std::size_t xet_seal_bytes = xet_nonce_bytes + crypto_secretbox_MACBYTES;

}  // namespace

Bytes XetGrant::encode() const {
  MsgWriter out;
  out.array(9).str(route.target()).str(authorization).boolean(needs_node_token).uint(issued_ms);
  out.str(home).str(store_url).uint(file.size).bin(file.digest ? file.digest->to_wire() : Bytes());
  out.str(file.digest ? "" : file.xet_id.value_or(""));
  return out.take();
}

std::optional<XetGrant> XetGrant::decode(ByteView bytes) {
  MsgLimits bounds;
  bounds.str_bytes = text_bytes_max;
  MsgReader in = MsgReader::parse(bytes, bounds);
  XetGrant grant;
  grant.route = parse_hub_route("GET", in.str());
  grant.authorization = in.str();
  grant.needs_node_token = in.boolean();
  grant.issued_ms = in.uint();
  grant.home = in.str();
  grant.store_url = in.str();
  grant.file.commit = grant.route.revision;
  grant.file.size = in.uint(limits::blob_bytes_max);
  if (const auto digest = Digest::from_wire(in.bin())) grant.file.digest = *digest;
  grant.file.xet_id = in.str();
  const bool has_route =
      grant.route.kind == HubRoute::Kind::info || grant.route.kind == HubRoute::Kind::file;
  return in.done() && has_route ? std::optional(grant) : std::nullopt;
}

std::string XetGrant::seal(const KeyRing& keys, RandomSource& random) const {
  const Bytes plain = encode();
  Bytes sealed(xet_seal_bytes + plain.size());
  const MutableByteView view(sealed);
  random.fill(view.first(xet_nonce_bytes));
  crypto_secretbox_easy(as_uchar(view.subspan(xet_nonce_bytes)), as_uchar(ByteView(plain)),
                        plain.size(), as_uchar(view), keys.front().derive(xet_key_purpose).data());
  return to_hex(sealed);
}

std::optional<XetGrant> XetGrant::open(std::string_view text, const KeyRing& keys) {
  if (text.size() > text_bytes_max || !is_lower_hex(text, text.size())) return std::nullopt;
  const Bytes sealed = from_hex(text).value_or(Bytes());
  if (sealed.size() <= xet_seal_bytes) return std::nullopt;
  const ByteView box = ByteView(sealed).subspan(xet_nonce_bytes);
  Bytes plain(sealed.size() - xet_seal_bytes);
  for (const ClusterKey& key : keys) {
    if (crypto_secretbox_open_easy(as_uchar(MutableByteView(plain)), as_uchar(box), box.size(),
                                   as_uchar(ByteView(sealed)),
                                   key.derive(xet_key_purpose).data()) == 0)
      return decode(plain);
  }
  return std::nullopt;
}

}  // namespace waggle::mirror
