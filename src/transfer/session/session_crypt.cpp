// Record sealing: libsodium for control, libaegis or OpenSSL EVP for payload.
#include "transfer/session/session_crypt.hpp"

#include "base/assert.hpp"
#include "transfer/error.hpp"

#include <algorithm>
#include <array>

#include <openssl/err.h>
#include <openssl/evp.h>

#ifndef WAGGLE_WITHOUT_AEGIS
#include <aegis.h>
#include <aegis128l.h>
#endif

namespace waggle::transfer {
namespace {

const EVP_CIPHER* algorithm_of(PayloadCipher cipher) {
  return cipher == PayloadCipher::aes_256_gcm ? EVP_aes_256_gcm() : EVP_chacha20_poly1305();
}

/// One record through EVP, part by part. @pre the context has its nonce
class EvpRecord {
 public:
  EvpRecord(EVP_CIPHER_CTX* context, ByteView aad) : context_(context) { update(aad, nullptr); }
  void seal(ByteView text, MutableByteView sealed) { update(text, as_uchar(sealed)); }
  void open(ByteView sealed, MutableByteView text) { update(sealed, as_uchar(text)); }
  void end_seal(MutableByteView tag) {
    int size = 0;
    check(EVP_CipherFinal_ex(context_, as_uchar(tag), &size));
    check(EVP_CIPHER_CTX_ctrl(context_, EVP_CTRL_AEAD_GET_TAG, static_cast<int>(tag.size()),
                              tag.data()));
  }
  [[nodiscard]] bool end_open(MutableByteView tag) {
    check(EVP_CIPHER_CTX_ctrl(context_, EVP_CTRL_AEAD_SET_TAG, static_cast<int>(tag.size()),
                              tag.data()));
    std::array<unsigned char, 16> left_over{};
    int size = 0;
    if (EVP_CipherFinal_ex(context_, left_over.data(), &size) == 1) return true;
    ERR_clear_error();  // TLS on this thread must not find our failure in its queue
    return false;
  }

 private:
  static void check(int done) { WAGGLE_ASSERT(done == 1); }
  void update(ByteView from, unsigned char* to) {
    int size = 0;
    check(EVP_CipherUpdate(context_, to, &size, as_uchar(from), static_cast<int>(from.size())));
  }
  EVP_CIPHER_CTX* context_;
};

#ifndef WAGGLE_WITHOUT_AEGIS
/// One record by AEGIS-128L. The second half of the key is the nonce of record 0.
class AegisRecord {
 public:
  AegisRecord(const SecretKey& key, std::uint64_t counter, ByteView aad) {
    static const int ready = aegis_init();  // looks what the processor has
    WAGGLE_ASSERT(ready == 0);
    static_assert(SecretKey::size() == aegis128l_KEYBYTES + aegis128l_NPUBBYTES);
    std::array<unsigned char, aegis128l_NPUBBYTES> nonce{};
    std::copy_n(key.data() + aegis128l_KEYBYTES, nonce.size(), nonce.begin());
    // RFC 8446, section 5.3: the counter, big-endian, on the last bytes.
    for (std::size_t i = 0; i < sizeof(counter); ++i)
      nonce[nonce.size() - 1 - i] ^= static_cast<unsigned char>(counter >> (8 * i));
    aegis128l_state_init(&state_, as_uchar(aad), aad.size(), nonce.data(), key.data());
  }
  // libaegis aligns its data inside `state_` by address, so a copy at another address is garbage.
  AegisRecord(const AegisRecord&) = delete;
  AegisRecord& operator=(const AegisRecord&) = delete;
  void seal(ByteView text, MutableByteView sealed) {
    check(aegis128l_state_encrypt_update(&state_, as_uchar(sealed), as_uchar(text), text.size()));
  }
  void open(ByteView sealed, MutableByteView text) {
    check(aegis128l_state_decrypt_update(&state_, as_uchar(text), as_uchar(sealed), sealed.size()));
  }
  void end_seal(MutableByteView tag) {
    check(aegis128l_state_encrypt_final(&state_, as_uchar(tag), tag.size()));
  }
  [[nodiscard]] bool end_open(MutableByteView tag) {
    return aegis128l_state_decrypt_final(&state_, as_uchar(tag), tag.size()) == 0;
  }

 private:
  static void check(int done) { WAGGLE_ASSERT(done == 0); }
  aegis128l_state state_{};
};
#endif

/// Bytes that are passed on have left the processor's cache by the time they are sealed. A cipher
/// is about as fast as memory, so the next step is loaded while this one is computed.
template <class RecordOf>
void seal_prefetching(RecordOf& one, ByteView data, MutableByteView sealed) {
  constexpr std::size_t step_bytes = 1024, ahead_bytes = 4096, line_bytes = 64;
  std::size_t prefetched = 0;
  for (std::size_t at = 0; at < data.size(); at += step_bytes) {
    for (; prefetched < std::min(data.size(), at + ahead_bytes); prefetched += line_bytes) {
      __builtin_prefetch(&data[prefetched], 0, 2);
      __builtin_prefetch(&sealed[prefetched], 1, 2);
    }
    const std::size_t size = std::min(step_bytes, data.size() - at);
    one.seal(data.subspan(at, size), sealed.subspan(at, size));
  }
}

template <class RecordOf>
void seal_parts(RecordOf&& one, ByteView head, ByteView data, MutableByteView record) {
  one.seal(head, record.first(head.size()));
  seal_prefetching(one, data, record.subspan(head.size(), data.size()));
  one.end_seal(record.last(record_tag_bytes));
}

template <class RecordOf>
bool open_parts(RecordOf&& one, MutableByteView record, std::size_t head_bytes,
                const std::function<MutableByteView(ByteView)>& place) {
  const MutableByteView text = record.first(record.size() - record_tag_bytes);
  const MutableByteView head = text.first(std::min(head_bytes, text.size()));
  const MutableByteView rest = text.subspan(head.size());
  if (!head.empty()) one.open(head, head);
  const MutableByteView elsewhere = place(head);
  WAGGLE_ASSERT(elsewhere.empty() || elsewhere.size() == rest.size());
  one.open(rest, elsewhere.empty() ? rest : elsewhere);
  return one.end_open(record.last(record_tag_bytes));
}

/// Counts sealed bytes; true when the key has done its share and the count starts anew.
bool key_is_spent(std::uint64_t& bytes, std::size_t more, std::uint64_t rekey_after) {
  bytes += more;
  if (bytes < rekey_after) return false;
  bytes = 0;
  return true;
}

}  // namespace

bool is_built_in([[maybe_unused]] PayloadCipher cipher) {
#ifdef WAGGLE_WITHOUT_AEGIS
  return cipher != PayloadCipher::aegis_128l;
#else
  return true;
#endif
}

void PayloadCipherState::FreeContext::operator()(evp_cipher_ctx_st* context) const {
  EVP_CIPHER_CTX_free(context);
}

PayloadCipherState::PayloadCipherState(PayloadCipher cipher, CipherDirection direction,
                                       const SecretKey& key, std::uint64_t counter)
    : cipher_(cipher), direction_(direction), counter_(counter) {
  WAGGLE_ASSERT(is_built_in(cipher));
  if (cipher != PayloadCipher::aegis_128l) {
    context_.reset(EVP_CIPHER_CTX_new());
    WAGGLE_ASSERT(context_ != nullptr);
  }
  set_key(key);
}

void PayloadCipherState::set_key(const SecretKey& key) {
  key_ = key;
  if (context_ == nullptr) return;
  const int sealing = direction_ == CipherDirection::seal ? 1 : 0;
  const int done = EVP_CipherInit_ex2(context_.get(), algorithm_of(cipher_), key_.data(), nullptr,
                                      sealing, nullptr);
  WAGGLE_ASSERT(done == 1);
}

void PayloadCipherState::set_nonce(std::uint64_t counter) {
  // Noise section 12: 32 zero bits, then the counter: little-endian for ChaChaPoly, big-endian for
  // AESGCM.
  std::array<unsigned char, 12> nonce{};
  const bool big_endian = cipher_ == PayloadCipher::aes_256_gcm;
  for (std::size_t i = 0; i < 8; ++i) {
    nonce[big_endian ? 11 - i : 4 + i] = static_cast<unsigned char>(counter >> (8 * i));
  }
  const int done = EVP_CipherInit_ex2(context_.get(), nullptr, nullptr, nonce.data(), -1, nullptr);
  WAGGLE_ASSERT(done == 1);
}

void PayloadCipherState::seal(ByteView aad, ByteView head, ByteView data, MutableByteView record) {
  WAGGLE_ASSERT(counter_ < counter_last);
  seal_at(counter_++, aad, head, data, record);
}

void PayloadCipherState::seal_at(std::uint64_t counter, ByteView aad, ByteView head, ByteView data,
                                 MutableByteView record) {
  WAGGLE_ASSERT(direction_ == CipherDirection::seal);
  WAGGLE_ASSERT(record.size() == head.size() + data.size() + record_tag_bytes);
#ifndef WAGGLE_WITHOUT_AEGIS
  if (context_ == nullptr) return seal_parts(AegisRecord(key_, counter, aad), head, data, record);
#endif
  set_nonce(counter);
  seal_parts(EvpRecord(context_.get(), aad), head, data, record);
}

bool PayloadCipherState::open(ByteView aad, MutableByteView record, std::size_t head_bytes,
                              const std::function<MutableByteView(ByteView)>& place) {
  WAGGLE_ASSERT(direction_ == CipherDirection::open);
  if (record.size() < record_tag_bytes || counter_ == counter_last) return false;
  bool is_true = false;
#ifndef WAGGLE_WITHOUT_AEGIS
  if (context_ == nullptr) {
    is_true = open_parts(AegisRecord(key_, counter_, aad), record, head_bytes, place);
  }
#endif
  if (context_ != nullptr) {
    set_nonce(counter_);
    is_true = open_parts(EvpRecord(context_.get(), aad), record, head_bytes, place);
  }
  if (is_true) ++counter_;
  return is_true;
}

void PayloadCipherState::rekey() {
  PayloadCipherState last(cipher_, CipherDirection::seal, key_);
  std::array<std::byte, SecretKey::size() + record_tag_bytes> zeros{};
  last.seal_at(counter_last, {}, {}, ByteView(zeros).first(SecretKey::size()), zeros);
  const SecretKey next{
      std::span<const std::byte, SecretKey::size()>(zeros.data(), SecretKey::size())};
  OPENSSL_cleanse(zeros.data(), zeros.size());
  set_key(next);
}

SessionSealer::SessionSealer(const SessionSecrets& secrets, std::uint64_t rekey_after)
    : rekey_after_(rekey_after),
      control_(secrets.control_send),
      payload_(secrets.payload_cipher, CipherDirection::seal, secrets.payload_send) {}

void SessionSealer::seal_control(ByteView message, Bytes& out) {
  WAGGLE_ASSERT(message.size() <= limits::control_frame_bytes_max);
  const std::vector<ByteView> parts = control_parts(message);
  out.reserve(out.size() + control_wire_bytes(message.size()));
  for (const ByteView& part : parts) {
    const std::size_t sealed_bytes = 1 + part.size() + record_tag_bytes;
    const RecordHeader header{RecordKind::control, static_cast<std::uint32_t>(sealed_bytes)};
    append(out, header.to_wire());
    const std::size_t begin = out.size();
    out.push_back(&part == &parts.back() ? control_last : control_more);
    append(out, part);
    out.resize(begin + sealed_bytes);
    const MutableByteView record = MutableByteView(out).subspan(begin);
    const auto sealed = control_.seal({}, record.first(1 + part.size()), record);
    WAGGLE_ASSERT(sealed.has_value());  // 2^64 records are out of reach
    if (key_is_spent(control_bytes_, sealed_bytes, rekey_after_)) control_.rekey();
  }
}

std::size_t SessionSealer::seal_payload(const PayloadHeader& header, ByteView data,
                                        MutableByteView record) {
  WAGGLE_ASSERT(header.length <= limits::payload_bytes_max && data.size() == header.length);
  WAGGLE_ASSERT(record.size() == payload_record_bytes(header.length));
  const std::size_t sealed_bytes = payload_sealed_bytes(header.length);
  const auto clear =
      RecordHeader{RecordKind::payload, static_cast<std::uint32_t>(sealed_bytes)}.to_wire();
  std::ranges::copy(clear, record.begin());
  const MutableByteView body = record.subspan(record_header_bytes);
  std::array<std::byte, payload_header_bytes> head{};
  header.to_wire(head);
  payload_.seal(clear, head, data, body);
  if (key_is_spent(payload_bytes_, sealed_bytes, rekey_after_)) payload_.rekey();
  return record.size();
}

void SessionSealer::seal_position(const StreamPosition& position, MutableByteView record) {
  WAGGLE_ASSERT(record.size() == position_record_bytes);
  const MutableByteView body = record.subspan(record_header_bytes);
  const auto clear =
      RecordHeader{RecordKind::position, static_cast<std::uint32_t>(body.size())}.to_wire();
  std::ranges::copy(clear, record.begin());
  position.to_wire(body.first<StreamPosition::wire_bytes>());
  payload_.seal(clear, body);
  if (key_is_spent(payload_bytes_, body.size(), rekey_after_)) payload_.rekey();
}

SessionOpener::SessionOpener(const SessionSecrets& secrets, std::uint64_t rekey_after)
    : rekey_after_(rekey_after),
      control_(secrets.control_receive),
      payload_(secrets.payload_cipher, CipherDirection::open, secrets.payload_receive) {}

Result<ByteView> SessionOpener::open_control(const Record& record) {
  WAGGLE_ASSERT(record.kind == RecordKind::control && record.body.size() >= record_tag_bytes);
  const MutableByteView text = record.body.first(record.body.size() - record_tag_bytes);
  if (failed_ || !control_.open({}, record.body, text)) {
    failed_ = true;
    return make_error_code(TransferError::record_forged);
  }
  if (key_is_spent(control_bytes_, record.body.size(), rekey_after_)) control_.rekey();
  return ByteView(text);
}

Result<PayloadFrame> SessionOpener::open_payload(const Record& record, const PayloadPlace& place) {
  WAGGLE_ASSERT(record.kind == RecordKind::payload);
  WAGGLE_ASSERT(record.body.size() >= payload_sealed_bytes(0));
  PayloadFrame frame{
      {}, record.body.subspan(payload_header_bytes, record.body.size() - payload_sealed_bytes(0))};
  const auto find_place = [&](ByteView head) -> MutableByteView {
    frame.header = PayloadHeader::from_wire(head.first<payload_header_bytes>());
    if (!place || frame.header.length != frame.data.size()) return {};
    const MutableByteView found = place(frame.header);
    if (!found.empty()) frame.data = found;
    return found;
  };
  if (failed_ || !payload_.open(record.header, record.body, payload_header_bytes, find_place)) {
    failed_ = true;
    return make_error_code(TransferError::record_forged);
  }
  if (key_is_spent(payload_bytes_, record.body.size(), rekey_after_)) payload_.rekey();
  if (frame.header.length != frame.data.size()) {
    failed_ = true;
    return make_error_code(TransferError::bad_payload);
  }
  return frame;
}

Result<StreamPosition> SessionOpener::open_position(const Record& record) {
  WAGGLE_ASSERT(record.kind == RecordKind::position);
  failed_ = failed_ || !payload_.open(record.header, record.body);
  if (failed_) return make_error_code(TransferError::record_forged);
  if (key_is_spent(payload_bytes_, record.body.size(), rekey_after_)) payload_.rekey();
  return StreamPosition::from_wire(record.body.first<StreamPosition::wire_bytes>());
}

}  // namespace waggle::transfer
