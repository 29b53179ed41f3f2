// The same instructions for all lanes: word t of every piece lies in one register. Written with the
// vector types of GCC and clang, which fit them to the registers that a function may use;
// decision D-169.
#include "base/crypto/sha256_lanes.hpp"

#include "base/assert.hpp"
#include "base/crypto/sha256_words.hpp"

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstring>
#include <utility>

#if defined(__x86_64__)
#include <cpuid.h>
// Vectors pass between functions by reference only: no ABI is at stake.
#pragma GCC diagnostic ignored "-Wpsabi"
#endif

namespace waggle {
namespace {

void one_by_one(std::span<Sha256Lane> lanes) {
  for (Sha256Lane& lane : lanes) {
    Sha256 hash(lane.state, 0);
    hash.update(lane.bytes);
    lane.state = hash.midstate();
  }
}

#if defined(__x86_64__)

constexpr std::size_t block_words = 16;  // of 32 bits
constexpr std::size_t sha_block_bytes = 64;
constexpr std::size_t lanes_min = 4;  // fewer are as fast one by one

// FIPS 180-4 section 4.2.2.
constexpr std::array<std::uint32_t, 64> round_constants = {
    0x428a2f98, 0x71374491, 0xb5c0fbcf, 0xe9b5dba5, 0x3956c25b, 0x59f111f1, 0x923f82a4, 0xab1c5ed5,
    0xd807aa98, 0x12835b01, 0x243185be, 0x550c7dc3, 0x72be5d74, 0x80deb1fe, 0x9bdc06a7, 0xc19bf174,
    0xe49b69c1, 0xefbe4786, 0x0fc19dc6, 0x240ca1cc, 0x2de92c6f, 0x4a7484aa, 0x5cb0a9dc, 0x76f988da,
    0x983e5152, 0xa831c66d, 0xb00327c8, 0xbf597fc7, 0xc6e00bf3, 0xd5a79147, 0x06ca6351, 0x14292967,
    0x27b70a85, 0x2e1b2138, 0x4d2c6dfc, 0x53380d13, 0x650a7354, 0x766a0abb, 0x81c2c92e, 0x92722c85,
    0xa2bfe8a1, 0xa81a664b, 0xc24b8b70, 0xc76c51a3, 0xd192e819, 0xd6990624, 0xf40e3585, 0x106aa070,
    0x19a4c116, 0x1e376c08, 0x2748774c, 0x34b0bcb5, 0x391c0cb3, 0x4ed8aa4a, 0x5b9cca4f, 0x682e6ff3,
    0x748f82ee, 0x78a5636f, 0x84c87814, 0x8cc70208, 0x90befffa, 0xa4506ceb, 0xbef9a3f7, 0xc67178f2};

template <std::size_t lanes>
struct Words {
  using Vector [[gnu::vector_size(lanes * 4)]] = std::uint32_t;  // one word of each piece
};
template <std::size_t lanes>
using Vector = typename Words<lanes>::Vector;

template <typename V>
constexpr std::size_t lanes_of = sizeof(V) / 4;

template <typename V>
[[gnu::always_inline]] inline void rotate_right(V& out, const V& in, int bits) {
  out = (in >> bits) | (in << (32 - bits));
}

/// One step of a transposition: off-diagonal squares of `size` words change places.
template <std::size_t size, typename V, std::size_t... i>
[[gnu::always_inline]] inline void swap_squares(V& upper, V& lower, std::index_sequence<i...>) {
  constexpr std::size_t lanes = lanes_of<V>;
  const V first =
      __builtin_shufflevector(upper, lower, ((i & size) != 0 ? lanes + i - size : i)...);
  lower = __builtin_shufflevector(upper, lower, ((i & size) != 0 ? lanes + i : i + size)...);
  upper = first;
}
template <std::size_t size, typename V>
[[gnu::always_inline]] inline void transpose(V* rows) {
#pragma GCC unroll 16
  for (std::size_t i = 0; i < lanes_of<V>; ++i) {
    if ((i & size) == 0)
      swap_squares<size>(rows[i], rows[i + size], std::make_index_sequence<lanes_of<V>>());
  }
  if constexpr (2 * size < lanes_of<V>) transpose<2 * size>(rows);
}

/// The next block of each piece as 16 words, big-endian.
template <typename V>
[[gnu::always_inline]] inline void load_block(V* words, const Sha256Lane* lanes,
                                              std::size_t offset) {
  for (std::size_t part = 0; part < block_words; part += lanes_of<V>) {
    V* rows = words + part;
#pragma GCC unroll 16
    for (std::size_t i = 0; i < lanes_of<V>; ++i)
      std::memcpy(&rows[i], lanes[i].bytes.data() + offset + part * 4, sizeof(V));
    transpose<1>(rows);
#pragma GCC unroll 16
    for (std::size_t i = 0; i < lanes_of<V>; ++i) {
      V odd, even;
      rotate_right(odd, rows[i], 24);
      rotate_right(even, rows[i], 8);
      rows[i] = (odd & 0x00ff00ffU) | (even & 0xff00ff00U);
    }
  }
}

/// Section 6.2.2, with the schedule kept as the last 16 words.
template <typename V>
[[gnu::always_inline]] inline void compress(V* state, V* words) {
  V a = state[0], b = state[1], c = state[2], d = state[3];
  V e = state[4], f = state[5], g = state[6], h = state[7];
  V x, y, z;
  for (std::size_t round = 0; round < round_constants.size(); round += block_words) {
#pragma GCC unroll 16
    for (std::size_t t = 0; t < block_words; ++t) {
      V& word = words[t];
      if (round > 0) {
        const V& early = words[(t + 1) % block_words];
        const V& late = words[(t + 14) % block_words];
        rotate_right(x, early, 7);
        rotate_right(y, early, 18);
        word += (x ^ y ^ (early >> 3)) + words[(t + 9) % block_words];
        rotate_right(x, late, 17);
        rotate_right(y, late, 19);
        word += x ^ y ^ (late >> 10);
      }
      rotate_right(x, e, 6);
      rotate_right(y, e, 11);
      rotate_right(z, e, 25);
      const V first = h + (x ^ y ^ z) + (g ^ (e & (f ^ g))) + word + round_constants[round + t];
      rotate_right(x, a, 2);
      rotate_right(y, a, 13);
      rotate_right(z, a, 22);
      const V second = (x ^ y ^ z) + ((a & b) | (c & (a | b)));
      h = g;
      g = f;
      f = e;
      e = d + first;
      d = c;
      c = b;
      b = a;
      a = first + second;
    }
  }
  state[0] += a;
  state[1] += b;
  state[2] += c;
  state[3] += d;
  state[4] += e;
  state[5] += f;
  state[6] += g;
  state[7] += h;
}

/// @pre lanes_of<V> pieces
template <typename V>
[[gnu::always_inline]] inline void hash_all(Sha256Lane* lanes) {
  V state[8], words[block_words];
  for (std::size_t word = 0; word < 8; ++word) {
    for (std::size_t i = 0; i < lanes_of<V>; ++i) state[word][i] = word_of(lanes[i].state, word);
  }
  for (std::size_t offset = 0; offset < lanes[0].bytes.size(); offset += sha_block_bytes) {
    load_block(words, lanes, offset);
    compress(state, words);
  }
  for (std::size_t word = 0; word < 8; ++word) {
    for (std::size_t i = 0; i < lanes_of<V>; ++i) set_word(lanes[i].state, word, state[word][i]);
  }
}

[[gnu::target("avx512f,avx512bw,avx512vl")]] void hash_sixteen(Sha256Lane* lanes) {
  hash_all<Vector<16>>(lanes);
}
[[gnu::target("avx2")]] void hash_eight(Sha256Lane* lanes) { hash_all<Vector<8>>(lanes); }

struct Processor {
  bool has_avx2 = __builtin_cpu_supports("avx2") != 0;
  bool has_avx512 =
      __builtin_cpu_supports("avx512bw") != 0 && __builtin_cpu_supports("avx512vl") != 0;
  bool has_sha = false;

  Processor() {
    constexpr unsigned sha_bit = 1U << 29U;  // CPUID leaf 7, EBX
    unsigned eax = 0, ebx = 0, ecx = 0, edx = 0;
    has_sha = __get_cpuid_count(7, 0, &eax, &ebx, &ecx, &edx) != 0 && (ebx & sha_bit) != 0;
  }
  [[nodiscard]] std::size_t width() const { return has_avx512 ? 16 : has_avx2 ? 8 : 1; }
};

const Processor& processor() {
  static const Processor found;
  return found;
}

#endif

}  // namespace

#if defined(__x86_64__)

std::size_t sha256_lanes() { return processor().has_sha ? 1 : processor().width(); }

void sha256_side_by_side(std::span<Sha256Lane> lanes) {
  WAGGLE_ASSERT(lanes.size() <= sha256_lanes_max);
  const std::size_t width = processor().width();
  if (width == 1) return one_by_one(lanes);
  while (lanes.size() >= lanes_min) {
    const std::size_t step = lanes.size() > 8 ? width : 8;
    // Lanes without a piece repeat the first.
    std::array<Sha256Lane, sha256_lanes_max> all;
    const std::size_t count = std::min(step, lanes.size());
    for (std::size_t i = 0; i < step; ++i) all[i] = lanes[i < count ? i : 0];
    step == 16 ? hash_sixteen(all.data()) : hash_eight(all.data());
    for (std::size_t i = 0; i < count; ++i) lanes[i].state = all[i].state;
    lanes = lanes.subspan(count);
  }
  one_by_one(lanes);
}

#else

std::size_t sha256_lanes() { return 1; }

void sha256_side_by_side(std::span<Sha256Lane> lanes) { one_by_one(lanes); }

#endif

}  // namespace waggle
