// CRC-32 comes from zlib, the other CRCs from Boost.CRC, and the hashes from OpenSSL.
#include "objects/s3/checksum.hpp"

#include "base/assert.hpp"
#include "base/text.hpp"

#include <boost/crc.hpp>

#include <openssl/evp.h>
#include <zlib.h>

#include <array>

namespace waggle::mirror::s3 {
namespace {

struct AlgorithmFacts {
  std::string_view name;
  std::size_t size;
  std::uint64_t reflected_polynomial;  ///< 0 for a hash
};

/// In the order of ChecksumAlgorithm.
constexpr std::array<AlgorithmFacts, 7> algorithm_facts = {{{"CRC32", 4, 0xEDB88320},
                                                            {"CRC32C", 4, 0x82F63B78},
                                                            {"CRC64NVME", 8, 0x9A6C9329AC4BC9B5},
                                                            {"MD5", 16, 0},
                                                            {"SHA1", 20, 0},
                                                            {"SHA256", 32, 0},
                                                            {"SHA512", 64, 0}}};

const AlgorithmFacts& facts_of(ChecksumAlgorithm algorithm) {
  return algorithm_facts.at(static_cast<std::size_t>(algorithm));
}

Bytes to_big_endian(std::uint64_t value, std::size_t size) {
  Bytes bytes;
  while (size-- > 0) bytes.push_back(static_cast<std::byte>((value >> (8 * size)) & 0xFF));
  return bytes;
}

std::uint64_t from_big_endian(ByteView bytes) {
  std::uint64_t value = 0;
  for (const std::byte byte : bytes) value = (value << 8) | std::to_integer<std::uint64_t>(byte);
  return value;
}

/// The product of two polynomials modulo the CRC's. The highest bit is the coefficient of x^0.
std::uint64_t multiply_modulo(const AlgorithmFacts& crc, std::uint64_t a, std::uint64_t b) {
  std::uint64_t product = 0;
  for (std::uint64_t bit = std::uint64_t{1} << (8 * crc.size - 1); bit != 0; bit >>= 1) {
    if ((a & bit) != 0) product ^= b;
    b = (b >> 1) ^ ((b & 1) != 0 ? crc.reflected_polynomial : 0);
  }
  return product;
}

}  // namespace

std::optional<ChecksumAlgorithm> parse_checksum_algorithm(std::string_view name) {
  for (std::size_t index = 0; index < algorithm_facts.size(); ++index) {
    if (iequals(algorithm_facts[index].name, name)) return static_cast<ChecksumAlgorithm>(index);
  }
  return std::nullopt;
}

std::optional<ChecksumAlgorithm> algorithm_of_header(std::string_view header_name) {
  if (!iequals(header_name.substr(0, checksum_prefix.size()), checksum_prefix)) return std::nullopt;
  return parse_checksum_algorithm(header_name.substr(checksum_prefix.size()));
}

std::string_view checksum_name(ChecksumAlgorithm algorithm) { return facts_of(algorithm).name; }

std::string checksum_header(ChecksumAlgorithm algorithm) {
  return std::string(checksum_prefix) + to_lower(checksum_name(algorithm));
}

std::size_t checksum_size(ChecksumAlgorithm algorithm) { return facts_of(algorithm).size; }

bool is_crc(ChecksumAlgorithm algorithm) { return facts_of(algorithm).reflected_polynomial != 0; }

struct Checksum::State {
  uLong crc32 = 0;
  boost::crc_optimal<32, 0x1EDC6F41, 0xFFFFFFFF, 0xFFFFFFFF, true, true> crc32c;
  boost::crc_optimal<64, 0xAD93D23594C93659, ~std::uint64_t{0}, ~std::uint64_t{0}, true, true>
      crc64;
  std::unique_ptr<EVP_MD_CTX, void (*)(EVP_MD_CTX*)> hash{nullptr, &::EVP_MD_CTX_free};
};

Checksum::Checksum(ChecksumAlgorithm algorithm)
    : algorithm_(algorithm), state_(std::make_unique<State>()) {
  if (is_crc(algorithm)) return;
  // "-fips" keeps MD5, which is no security function here, available on a host in FIPS mode.
  EVP_MD* hash = ::EVP_MD_fetch(nullptr, std::string(checksum_name(algorithm)).c_str(), "-fips");
  state_->hash.reset(::EVP_MD_CTX_new());
  const int status = ::EVP_DigestInit_ex(state_->hash.get(), hash, nullptr);
  ::EVP_MD_free(hash);
  WAGGLE_ASSERT(status == 1);
}

Checksum::Checksum(Checksum&& other) noexcept = default;
Checksum& Checksum::operator=(Checksum&& other) noexcept = default;
Checksum::~Checksum() = default;

void Checksum::update(ByteView bytes) {
  if (bytes.empty()) return;  // zlib takes a null pointer for a request to start anew
  if (algorithm_ == ChecksumAlgorithm::crc32) {
    state_->crc32 = ::crc32_z(state_->crc32, as_uchar(bytes), bytes.size());
  } else if (algorithm_ == ChecksumAlgorithm::crc32c) {
    state_->crc32c.process_bytes(bytes.data(), bytes.size());
  } else if (algorithm_ == ChecksumAlgorithm::crc64nvme) {
    state_->crc64.process_bytes(bytes.data(), bytes.size());
  } else {
    ::EVP_DigestUpdate(state_->hash.get(), bytes.data(), bytes.size());
  }
}

Bytes Checksum::finish() {
  if (algorithm_ == ChecksumAlgorithm::crc32) return to_big_endian(state_->crc32, 4);
  if (algorithm_ == ChecksumAlgorithm::crc32c) return to_big_endian(state_->crc32c.checksum(), 4);
  if (algorithm_ == ChecksumAlgorithm::crc64nvme) return to_big_endian(state_->crc64.checksum(), 8);
  Bytes digest(checksum_size(algorithm_));
  ::EVP_DigestFinal_ex(state_->hash.get(), as_uchar(MutableByteView(digest)), nullptr);
  return digest;
}

// The CRC of both is first * x^(8 * second_size) + second.
Bytes combine_crcs(ChecksumAlgorithm algorithm, ByteView first, ByteView second,
                   std::uint64_t second_size) {
  const AlgorithmFacts& crc = facts_of(algorithm);
  std::uint64_t shifted = from_big_endian(first);
  std::uint64_t power = std::uint64_t{1} << (8 * crc.size - 9);  // x^8
  for (; second_size != 0; second_size >>= 1) {
    if ((second_size & 1) != 0) shifted = multiply_modulo(crc, shifted, power);
    power = multiply_modulo(crc, power, power);
  }
  return to_big_endian(shifted ^ from_big_endian(second), crc.size);
}

}  // namespace waggle::mirror::s3
