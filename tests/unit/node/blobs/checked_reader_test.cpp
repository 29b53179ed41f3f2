// sha512 blobs: checked as they pass, never complete when wrong.
#include "node/blobs/checked_reader.hpp"

#include "base/limits.hpp"
#include "http/error.hpp"

#include <doctest/doctest.h>
#include <sodium.h>

#include <algorithm>
#include <optional>

using namespace waggle;

namespace {

/// Gives at most 50,000 bytes a read.
class Inner final : public content::BlobReader {
 public:
  explicit Inner(Bytes bytes) : bytes_(std::move(bytes)) {}
  void async_open(content::Callback<content::BlobInfo> done) override {
    done(content::BlobInfo{bytes_.size(), content::Source::upstream});
  }
  void async_read(std::uint64_t offset, MutableByteView out,
                  content::Callback<std::size_t> done) override {
    const auto size = std::min<std::size_t>({out.size(), bytes_.size() - offset, 50'000});
    std::copy_n(bytes_.begin() + static_cast<std::ptrdiff_t>(offset), size, out.begin());
    done(size);
  }

 private:
  Bytes bytes_;
};

Bytes sample_bytes(std::size_t size) {
  Bytes bytes(size);
  for (std::size_t i = 0; i < size; ++i) bytes[i] = static_cast<std::byte>(i * 7 + i / 251);
  return bytes;
}

Digest sha512_of(const Bytes& bytes) {
  std::array<unsigned char, crypto_hash_sha512_BYTES> hash{};
  crypto_hash_sha512(hash.data(), reinterpret_cast<const unsigned char*>(bytes.data()),
                     bytes.size());
  return {DigestAlgorithm::sha512,
          ByteView(reinterpret_cast<const std::byte*>(hash.data()), hash.size())};
}

/// What a client gets that reads on from `offset`, and why it ended.
std::pair<Bytes, boost::system::error_code> read_all(const Bytes& bytes, const Digest& digest,
                                                     std::uint64_t offset = 0) {
  node::CheckedReader reader(std::make_unique<Inner>(bytes), digest);
  std::uint64_t size = 0;
  reader.async_open([&](auto info) { size = info->size; });
  CHECK(size == bytes.size());
  Bytes got;
  Bytes buffer(30'000);
  boost::system::error_code error;
  while (!error && offset + got.size() < size) {
    reader.async_read(offset + got.size(), buffer, [&](Result<std::size_t> read) {
      if (!read) {
        error = read.error();
      } else {
        got.insert(got.end(), buffer.begin(), buffer.begin() + static_cast<std::ptrdiff_t>(*read));
      }
    });
  }
  return {std::move(got), error};
}

}  // namespace

TEST_SUITE("node/checked_reader") {
  TEST_CASE("right bytes arrive whole, whatever their number") {
    for (const std::size_t size : {1UL, 65'536UL, 65'537UL, 400'000UL}) {
      CAPTURE(size);
      const auto bytes = sample_bytes(size);
      const auto [got, error] = read_all(bytes, sha512_of(bytes));
      CHECK_FALSE(error);
      CHECK((got == bytes));
    }
  }

  TEST_CASE("one wrong byte anywhere keeps the last 64 KiB back") {
    const auto bytes = sample_bytes(400'000);
    const auto digest = sha512_of(bytes);
    for (const std::size_t at : {0UL, 200'000UL, 399'999UL}) {
      CAPTURE(at);
      auto wrong = bytes;
      wrong[at] ^= std::byte{1};
      const auto [got, error] = read_all(wrong, digest);
      CHECK(error == mirror::MirrorError::unavailable);
      CHECK(got.size() == bytes.size() - limits::held_tail_bytes);
    }
  }

  TEST_CASE("an empty answer is the blob only if its digest says so") {
    for (const bool right : {true, false}) {
      node::CheckedReader reader(std::make_unique<Inner>(Bytes()),
                                 sha512_of(right ? Bytes() : Bytes(1)));
      std::optional<Result<content::BlobInfo>> info;
      reader.async_open([&](auto result) { info = result; });
      REQUIRE(info.has_value());
      CHECK(info->has_value() == right);
    }
  }

  TEST_CASE("a read from the middle on passes") {
    const auto bytes = sample_bytes(400'000);
    const auto [got, error] = read_all(bytes, sha512_of(bytes), 390'000);
    CHECK_FALSE(error);
    CHECK(got.size() == 10'000);
  }
}
