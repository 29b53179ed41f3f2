// Makes waggled hollow: its cores, threads, sockets, messages and signatures are real, but payload
// is not hashed, stored or sent. Two processors then reach the rates of a fast network. The linker
// routes the calls here (--wrap, see meson.build), so the daemon's source knows nothing of it.
//
// Payload is recognised by its length, so blobs must be multiples of 4 KiB. The digest of such a
// blob is the SHA-256 of its size in decimal.
#include "base/bytes.hpp"
#include "transfer/io/chunk_pieces.hpp"
#include "transfer/session/session_crypt.hpp"

#include <openssl/sha.h>
#include <sys/uio.h>

#include <array>
#include <cstdint>
#include <string>

#define WAGGLE_BYTES "St4spanISt4byteLm18446744073709551615EE"
#define WAGGLE_SEAL                                                                          \
  "_ZN6waggle8transfer13SessionSealer12seal_payloadERKNS0_13PayloadHeaderESt4spanIKSt4byteL" \
  "m18446744073709551615EES5_IS6_Lm18446744073709551615EE"
#define WAGGLE_OPEN                                                                             \
  "_ZN6waggle8transfer13SessionOpener12open_payloadERKNS0_6RecordERKSt8functionIF" WAGGLE_BYTES \
  "RKNS0_13PayloadHeaderEEE"
#define WAGGLE_JOIN "_ZNK6waggle8transfer11ChunkPieces4joinE" WAGGLE_BYTES "m"

namespace waggle::hollow {

using transfer::PayloadFrame;
using transfer::PayloadHeader;

int real_sha256_update(SHA256_CTX*, const void*, std::size_t) asm("__real_SHA256_Update");
int sha256_update(SHA256_CTX*, const void*, std::size_t) asm("__wrap_SHA256_Update");
int real_sha256_final(unsigned char*, SHA256_CTX*) asm("__real_SHA256_Final");
int sha256_final(unsigned char*, SHA256_CTX*) asm("__wrap_SHA256_Final");
std::size_t sha256_lanes() asm("__wrap__ZN6waggle12sha256_lanesEv");
void real_blake3_update(void*, const void*, std::size_t) asm("__real_blake3_hasher_update");
void blake3_update(void*, const void*, std::size_t) asm("__wrap_blake3_hasher_update");
std::uint64_t real_xxh3(const void*, std::size_t, std::uint64_t) asm("__real_XXH3_64bits_withSeed");
std::uint64_t xxh3(const void*, std::size_t, std::uint64_t) asm("__wrap_XXH3_64bits_withSeed");
std::uint64_t xxh3_avx2(const void*, std::size_t, std::uint64_t) asm("__wrap_xxh3_hash_avx2");
std::uint64_t xxh3_avx512(const void*, std::size_t, std::uint64_t) asm("__wrap_xxh3_hash_avx512f");
void update_avx2(void*, const void*, std::size_t) asm("__wrap_xxh3_update_avx2");
void update_avx512(void*, const void*, std::size_t) asm("__wrap_xxh3_update_avx512f");
ssize_t real_read_at(int, void*, std::size_t, off_t) asm("__real_pread64");
ssize_t read_at(int, void*, std::size_t, off_t) asm("__wrap_pread64");
ssize_t real_write_at(int, const iovec*, int, off_t) asm("__real_pwritev64");
ssize_t write_at(int, const iovec*, int, off_t) asm("__wrap_pwritev64");
ssize_t send_file(int, int, off_t*, std::size_t) asm("__wrap_sendfile64");
std::size_t real_seal(transfer::SessionSealer*, const PayloadHeader&, ByteView,
                      MutableByteView) asm("__real_" WAGGLE_SEAL);
std::size_t seal(transfer::SessionSealer*, const PayloadHeader&, ByteView,
                 MutableByteView) asm("__wrap_" WAGGLE_SEAL);
Result<PayloadFrame> real_open(transfer::SessionOpener*, const transfer::Record&,
                               const transfer::PayloadPlace&) asm("__real_" WAGGLE_OPEN);
Result<PayloadFrame> open(transfer::SessionOpener*, const transfer::Record&,
                          const transfer::PayloadPlace&) asm("__wrap_" WAGGLE_OPEN);
ByteView join(const transfer::ChunkPieces*, MutableByteView,
              std::size_t) asm("__wrap_" WAGGLE_JOIN);

namespace {

/// In the first word of a SHA-256 state that has skipped payload.
constexpr std::uint32_t hollow_mark = 0x686f6c6c;

bool is_payload(std::size_t size) { return size > 0 && size % 4096 == 0; }

std::uint64_t hashed_bytes(const SHA256_CTX& context) {
  return (std::uint64_t{context.Nh} << 32U | context.Nl) / 8;
}

}  // namespace

// As with SHA instructions. The vector code would hash the payload that is not there.
std::size_t sha256_lanes() { return 1; }

int sha256_update(SHA256_CTX* context, const void* data, std::size_t size) {
  if (!is_payload(size)) return real_sha256_update(context, data, size);
  const std::uint64_t bits = 8 * (hashed_bytes(*context) + size);
  context->h[0] = hollow_mark;
  context->h[1] = context->Nl = static_cast<std::uint32_t>(bits);
  context->h[2] = context->Nh = static_cast<std::uint32_t>(bits >> 32U);
  return 1;
}

int sha256_final(unsigned char* digest, SHA256_CTX* context) {
  if (context->h[0] != hollow_mark) return real_sha256_final(digest, context);
  const std::string size = std::to_string(hashed_bytes(*context));
  SHA256(as_uchar(as_bytes(size)), size.size(), digest);
  return 1;
}

void blake3_update(void* hasher, const void* data, std::size_t size) {
  if (!is_payload(size)) real_blake3_update(hasher, data, size);
}

std::uint64_t xxh3(const void* data, std::size_t size, std::uint64_t seed) {
  return is_payload(size) ? 0 : real_xxh3(data, size, seed);
}

std::uint64_t xxh3_avx2(const void* data, std::size_t size, std::uint64_t seed) {
  return xxh3(data, size, seed);
}

std::uint64_t xxh3_avx512(const void* data, std::size_t size, std::uint64_t seed) {
  return xxh3(data, size, seed);
}

// Only chunks are hashed in parts.
void update_avx2(void*, const void*, std::size_t) {}
void update_avx512(void*, const void*, std::size_t) {}

ssize_t read_at(int file, void* out, std::size_t size, off_t offset) {
  return is_payload(size) ? static_cast<ssize_t>(size) : real_read_at(file, out, size, offset);
}

ssize_t write_at(int file, const iovec* parts, int count, off_t offset) {
  std::size_t size = 0;
  for (const iovec& part : std::span(parts, count)) size += part.iov_len;
  return is_payload(size) ? static_cast<ssize_t>(size) : real_write_at(file, parts, count, offset);
}

ssize_t send_file(int, int, off_t* offset, std::size_t size) {
  *offset += static_cast<off_t>(size);
  return static_cast<ssize_t>(size);
}

// A record carries the length of its data in place of the data.
std::size_t seal(transfer::SessionSealer* sealer, const PayloadHeader& header, ByteView,
                 MutableByteView record) {
  std::array<std::byte, sizeof(header.length)> length{};
  store_le(length, header.length);
  PayloadHeader short_header = header;
  short_header.length = length.size();
  return real_seal(sealer, short_header, length,
                   record.first(transfer::payload_record_bytes(length.size())));
}

Result<PayloadFrame> open(transfer::SessionOpener* opener, const transfer::Record& record,
                          const transfer::PayloadPlace& place) {
  auto frame = real_open(opener, record, nullptr);
  if (!frame) return frame;
  frame->header.length = load_le<std::uint32_t>(frame->data);
  frame->data = place(frame->header);
  return frame;
}

ByteView join(const transfer::ChunkPieces*, MutableByteView out, std::size_t) { return out; }

}  // namespace waggle::hollow
