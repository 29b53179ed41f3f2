// AEGIS-128L or AES-256-GCM under a key for each run of each sender.
#include "transfer/multicast/multicast_seal.hpp"

#include "base/assert.hpp"
#include "base/prng.hpp"
#include "transfer/error.hpp"
#include "transfer/session/session_crypt.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace waggle::transfer {
namespace {

constexpr std::byte format_aegis{1};
constexpr std::byte format_aes_gcm{2};
constexpr std::size_t key_id_at = 1;
constexpr std::size_t sender_at = 4;
constexpr std::size_t run_at = 20;
constexpr std::size_t counter_at = 28;
static_assert(counter_at + sizeof(std::uint64_t) == multicast_header_bytes);
constexpr std::size_t message_length_bytes = 4;
constexpr std::size_t openers_kept = 64;  // whose keys are kept: few fetch one blob at a time

SecretKey run_key(const ClusterKey& key, std::string_view cluster_name, const NodeId& sender,
                  std::uint64_t run, PayloadCipher cipher) {
  Bytes who(sender.bytes.begin(), sender.bytes.end());
  append_le(who, run);
  append(who, as_bytes(cluster_name));
  SecretKey derived;
  const char* label = cipher == PayloadCipher::aegis_128l ? "multicast" : "multicast AESGCM";
  blake2b(derived.mutable_view(), who, key.derive(label).view());
  return derived;
}

/// The cipher that a datagram's first byte names, if this build has it.
std::optional<PayloadCipher> cipher_of_format(std::byte format) {
  if (format == format_aes_gcm) return PayloadCipher::aes_256_gcm;
  if (format == format_aegis && is_built_in(PayloadCipher::aegis_128l)) {
    return PayloadCipher::aegis_128l;
  }
  return std::nullopt;
}

/// The part that the messages take.
Bytes messages_part(std::span<const Bytes> messages) {
  Bytes head{static_cast<std::byte>(messages.size())};
  for (const Bytes& message : messages) {
    append_le(head, static_cast<std::uint32_t>(message.size()));
    append(head, message);
  }
  return head;
}

/// Takes `size` bytes off the front; nullopt when there are not as many.
std::optional<ByteView> take_front(ByteView& from, std::size_t size) {
  if (from.size() < size) return std::nullopt;
  const ByteView taken = from.first(size);
  from = from.subspan(size);
  return taken;
}

Result<GroupDatagram> parse_group_text(const NodeId& sender, ByteView text) {
  GroupDatagram datagram{.sender = sender};
  const auto count = take_front(text, 1);
  const std::size_t messages = count ? std::to_integer<std::size_t>(count->front()) : SIZE_MAX;
  if (messages > multicast_messages_max) return make_error_code(TransferError::bad_payload);
  for (std::size_t i = 0; i < messages; ++i) {
    const auto length = take_front(text, message_length_bytes);
    const auto message = length ? take_front(text, load_le<std::uint32_t>(*length)) : std::nullopt;
    if (!message) return make_error_code(TransferError::bad_payload);
    datagram.messages.push_back(*message);
  }
  if (text.empty()) return datagram;
  const auto head = take_front(text, payload_header_bytes);
  if (!head) return make_error_code(TransferError::bad_payload);
  datagram.header = PayloadHeader::from_wire(head->first<payload_header_bytes>());
  datagram.data = text;
  if (datagram.header->length != text.size()) return make_error_code(TransferError::bad_payload);
  return datagram;
}

}  // namespace

PayloadCipher group_cipher() {
  return cipher_of_format(format_aegis).value_or(PayloadCipher::aes_256_gcm);
}

GroupSealer::GroupSealer(const ClusterKey& key, std::string_view cluster_name, const NodeId& self,
                         std::uint64_t run, PayloadCipher cipher, std::uint64_t rekey_after)
    : cluster_key_(key),
      key_id_(key.key_id()),
      cluster_name_(cluster_name),
      self_(self),
      run_(run),
      cipher_(cipher),
      key_(run_key(key, cluster_name, self, run, cipher)),
      rekey_after_(rekey_after) {
  WAGGLE_ASSERT(cipher != PayloadCipher::chacha20_poly1305);
}

Bytes GroupSealer::seal(std::span<const Bytes> messages, const PayloadHeader* header,
                        ByteView data) {
  WAGGLE_ASSERT(messages.size() <= multicast_messages_max);
  WAGGLE_ASSERT(data.size() == (header == nullptr ? 0 : header->length));
  Bytes head = messages_part(messages);
  WAGGLE_ASSERT(head.size() <= 1 + multicast_control_bytes_max);
  if (header != nullptr) {
    std::array<std::byte, payload_header_bytes> wire{};
    header->to_wire(wire);
    append(head, wire);
  }
  const std::byte format = cipher_ == PayloadCipher::aegis_128l ? format_aegis : format_aes_gcm;
  Bytes datagram{format, static_cast<std::byte>(key_id_), std::byte{0}, std::byte{0}};
  append(datagram, self_.bytes);
  append_le(datagram, run_);
  append_le(datagram, counter_);
  datagram.resize(multicast_header_bytes + head.size() + data.size() + record_tag_bytes);
  const MutableByteView whole(datagram);
  PayloadCipherState cipher(cipher_, CipherDirection::seal, key_, counter_++);
  cipher.seal(whole.first(multicast_header_bytes), head, data,
              whole.subspan(multicast_header_bytes));
  run_bytes_ += datagram.size();
  if (run_bytes_ >= rekey_after_) {  // AES-GCM limits the data under one key
    key_ = run_key(cluster_key_, cluster_name_, self_, ++run_, cipher_);
    run_bytes_ = 0;
    counter_ = 0;
  }
  return datagram;
}

GroupOpener::GroupOpener(const KeyRing& keys, std::string cluster_name)
    : cluster_name_(std::move(cluster_name)), senders_(openers_kept) {
  set_keys(keys);
}

void GroupOpener::set_keys(const KeyRing& keys) {
  WAGGLE_ASSERT(!keys.empty());
  keys_ = keys;
  std::fill(senders_.begin(), senders_.end(), Sender{});
}

Result<GroupDatagram> GroupOpener::open(MutableByteView datagram) {
  if (datagram.size() < multicast_header_bytes + 1 + record_tag_bytes ||
      datagram.size() > multicast_datagram_bytes_max) {
    return make_error_code(TransferError::bad_record);
  }
  const auto cipher = cipher_of_format(datagram.front());
  if (!cipher) return make_error_code(TransferError::bad_record);
  const ByteView header = datagram.first(multicast_header_bytes);
  NodeId node;
  std::ranges::copy(header.subspan(sender_at, node.bytes.size()), node.bytes.begin());
  const auto run = load_le<std::uint64_t>(header.subspan(run_at));
  const auto counter = load_le<std::uint64_t>(header.subspan(counter_at));
  Sender& known = senders_[mix_seed(node.prefix() ^ mix_seed(run)) % openers_kept];
  const MutableByteView sealed = datagram.subspan(multicast_header_bytes);
  const auto is_named = [&](const ClusterKey& key) {
    return key.key_id() == std::to_integer<std::uint8_t>(header[key_id_at]);
  };
  // What does not open is garbage afterwards, and both keys of a ring may have this name.
  const bool has_both = keys_.size() > 1 && std::all_of(keys_.begin(), keys_.end(), is_named);
  const Bytes copy(has_both ? sealed.begin() : sealed.end(), sealed.end());
  bool has_key = false;
  for (std::size_t i = 0; i < keys_.size(); ++i) {
    if (!is_named(keys_[i])) continue;
    if (has_key) std::ranges::copy(copy, sealed.begin());
    has_key = true;
    const bool is_known =
        known.key == i && known.node == node && known.run == run && known.cipher == *cipher;
    const SecretKey key =
        is_known ? known.subkey : run_key(keys_[i], cluster_name_, node, run, *cipher);
    PayloadCipherState state(*cipher, CipherDirection::open, key, counter);
    if (!state.open(header, sealed)) continue;
    if (!is_known) known = {node, run, *cipher, i, key};
    return parse_group_text(node, sealed.first(sealed.size() - record_tag_bytes));
  }
  return make_error_code(has_key ? TransferError::record_forged : TransferError::unknown_key);
}

}  // namespace waggle::transfer
