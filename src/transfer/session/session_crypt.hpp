// Sealing and opening the records of one session: control by the Noise transport cipher
// (libsodium), payload by keys of its own through libaegis, or through OpenSSL where one side has
// no AES in hardware or no AEGIS. Page: docs/internals/wire-transfer.md, "Records".
#pragma once

#include "base/bytes.hpp"
#include "base/error.hpp"
#include "base/limits.hpp"
#include "transfer/session/frame.hpp"
#include "transfer/session/handshake.hpp"
#include "transfer/session/noise.hpp"

#include <cstdint>
#include <functional>
#include <memory>

struct evp_cipher_ctx_st;

namespace waggle::transfer {

enum class CipherDirection : std::uint8_t { seal, open };

/// False for AEGIS-128L in a build without libaegis.
[[nodiscard]] bool is_built_in(PayloadCipher cipher);

/// Where the data of a frame that is being opened shall go: exactly `length` bytes, or empty for
/// where they lie. Its header is not authenticated yet: when the record turns out to be forged,
/// what was written there is garbage.
using PayloadPlace = std::function<MutableByteView(const PayloadHeader&)>;

/// Like a Noise CipherState; ChaChaPoly and AESGCM are Noise's. The counter only rises.
/// Cost: 64 KiB in about 38 us (ChaCha20-Poly1305), 36 us (AES-256-GCM) or 6 us (AEGIS-128L).
/// @source draft-irtf-cfrg-aegis-aead
class PayloadCipherState {
 public:
  /// @param counter  of its first record: a datagram names its own
  /// @pre is_built_in(cipher)
  PayloadCipherState(PayloadCipher cipher, CipherDirection direction, const SecretKey& key,
                     std::uint64_t counter = 0);
  PayloadCipherState(PayloadCipherState&&) = default;
  PayloadCipherState& operator=(PayloadCipherState&&) = default;

  /// Into `record`, which has room for the tag: `head` and `data`, one after the other. Each lies
  /// at its place there, or apart from it. @pre direction seal; counter below 2^64 - 1
  void seal(ByteView aad, ByteView head, ByteView data, MutableByteView record);
  /// In place: `record` is plaintext and room for the tag.
  void seal(ByteView aad, MutableByteView record) {
    seal(aad, {}, record.first(record.size() - record_tag_bytes), record);
  }
  /// In place: true when the tag is right; then all but the last 16 bytes are plaintext. On false
  /// the counter stays.
  [[nodiscard]] bool open(ByteView aad, MutableByteView record) {
    return open(aad, record, 0, [](ByteView) { return MutableByteView{}; });
  }
  /// Likewise, but what follows the first `head_bytes` goes to where `place` says once they are
  /// plain: as many bytes, or none for in place.
  [[nodiscard]] bool open(ByteView aad, MutableByteView record, std::size_t head_bytes,
                          const std::function<MutableByteView(ByteView head)>& place);
  /// REKEY(k) of the Noise specification, section 4.2; the counter goes on.
  void rekey();
  [[nodiscard]] std::uint64_t counter() const { return counter_; }

 private:
  struct FreeContext {
    void operator()(evp_cipher_ctx_st* context) const;
  };
  void set_key(const SecretKey& key);
  /// Of EVP, which goes on from one record to the next.
  void set_nonce(std::uint64_t counter);
  void seal_at(std::uint64_t counter, ByteView aad, ByteView head, ByteView data,
               MutableByteView record);

  PayloadCipher cipher_;
  CipherDirection direction_;
  SecretKey key_;
  std::uint64_t counter_ = 0;
  std::unique_ptr<evp_cipher_ctx_st, FreeContext> context_;
};

/// What one side sends. Both ciphers are rekeyed after `rekey_after` sealed bytes, on both sides at
/// the same record.
class SessionSealer {
 public:
  explicit SessionSealer(const SessionSecrets& secrets,
                         std::uint64_t rekey_after = limits::rekey_bytes);

  /// Appends the message's records, control_wire_bytes(message.size()) bytes.
  /// @pre message.size() <= limits::control_frame_bytes_max
  void seal_control(ByteView message, Bytes& out);
  /// Seals one payload record. `data` may lie in payload_data(record), or apart from the record.
  /// @pre data.size() == header.length, record.size() == payload_record_bytes(header.length)
  /// @return the bytes written
  std::size_t seal_payload(const PayloadHeader& header, ByteView data, MutableByteView record);
  void seal_payload(const PayloadHeader& header, MutableByteView record) {
    seal_payload(header, payload_data(record), record);
  }
  /// With the payload's key. @pre record.size() == position_record_bytes
  void seal_position(const StreamPosition& position, MutableByteView record);
  /// Where the data of a payload record goes.
  [[nodiscard]] static MutableByteView payload_data(MutableByteView record) {
    return record.subspan(record_header_bytes + payload_header_bytes,
                          record.size() - payload_record_bytes(0));
  }

 private:
  std::uint64_t rekey_after_;
  CipherState control_;
  std::uint64_t control_bytes_ = 0;
  PayloadCipherState payload_;
  std::uint64_t payload_bytes_ = 0;
};

struct PayloadFrame {
  PayloadHeader header;
  ByteView data;
};

/// What one side receives. After the first record that does not open nothing opens any more.
class SessionOpener {
 public:
  explicit SessionOpener(const SessionSecrets& secrets,
                         std::uint64_t rekey_after = limits::rekey_bytes);

  /// The plaintext, opened in place, for ControlJoiner. Errors: record_forged. @pre record.kind is
  /// control
  [[nodiscard]] Result<ByteView> open_control(const Record& record);
  /// Header and data, opened in place. Errors: record_forged, bad_payload. @pre record.kind is
  /// payload
  [[nodiscard]] Result<PayloadFrame> open_payload(const Record& record) {
    return open_payload(record, nullptr);
  }
  /// Likewise, the data opened to where `place` says.
  [[nodiscard]] Result<PayloadFrame> open_payload(const Record& record, const PayloadPlace& place);
  /// Error: record_forged. @pre record.kind is position
  [[nodiscard]] Result<StreamPosition> open_position(const Record& record);

 private:
  std::uint64_t rekey_after_;
  CipherState control_;
  std::uint64_t control_bytes_ = 0;
  PayloadCipherState payload_;
  std::uint64_t payload_bytes_ = 0;
  bool failed_ = false;
};

}  // namespace waggle::transfer
