// sha512 blobs: checked as they pass, never complete when wrong.
#include "node/blobs/checked_reader.hpp"

#include "base/limits.hpp"
#include "http/error.hpp"
#include "unit/node/blobs/run_operation.hpp"

#include <doctest/doctest.h>
#include <sodium.h>

#include <algorithm>
#include <optional>

using namespace waggle;
using node::test::run_operation;

namespace {

/// Gives at most 50,000 bytes a read.
class Inner final : public content::BlobReader {
 public:
  explicit Inner(Bytes bytes) : bytes_(std::move(bytes)) {}
  content::Async<content::BlobInfo> open(content::Deadline) override {
    co_return content::BlobInfo{bytes_.size(), content::Source::upstream};
  }
  content::Async<content::BodyPart> next(mirror::ByteRange rest, content::Deadline) override {
    if (has_timeouts && std::exchange(is_late_, !is_late_)) co_return mirror::MirrorError::timeout;
    const auto size = std::min<std::size_t>(rest.size(), 50'000);
    co_return content::BodyPart::of(ByteView(bytes_).subspan(rest.first, size));
  }

  bool has_timeouts = false;  ///< every second read times out

 private:
  Bytes bytes_;
  bool is_late_ = false;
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
                                                     std::uint64_t offset = 0,
                                                     bool has_timeouts = false) {
  boost::asio::io_context context;
  auto inner = std::make_unique<Inner>(bytes);
  inner->has_timeouts = has_timeouts;
  node::CheckedReader reader(std::move(inner), digest);
  const std::uint64_t size = run_operation(context, reader.open(content::no_deadline))->size;
  CHECK(size == bytes.size());
  Bytes got;
  boost::system::error_code error;
  while (!error && offset + got.size() < size) {
    const std::uint64_t first = offset + got.size();
    const mirror::ByteRange rest{first, std::min(size, first + 30'000) - 1};
    const auto part = run_operation(context, reader.next(rest, content::no_deadline));
    if (part) got.insert(got.end(), part->memory.begin(), part->memory.end());
    if (part.error() != mirror::MirrorError::timeout) error = part.error();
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
      CHECK(error == mirror::MirrorError::rejected);
      CHECK(got.size() == bytes.size() - limits::held_tail_bytes);
    }
  }

  TEST_CASE("a read that is repeated after a timeout still holds the tail") {
    auto bytes = sample_bytes(400'000);
    const auto digest = sha512_of(bytes);
    CHECK((read_all(bytes, digest, 0, true).first == bytes));
    bytes.back() ^= std::byte{1};
    const auto [got, error] = read_all(bytes, digest, 0, true);
    CHECK(error == mirror::MirrorError::rejected);
    CHECK(got.size() == bytes.size() - limits::held_tail_bytes);
  }

  TEST_CASE("an empty answer is the blob only if its digest says so") {
    for (const bool right : {true, false}) {
      boost::asio::io_context context;
      node::CheckedReader reader(std::make_unique<Inner>(Bytes()),
                                 sha512_of(right ? Bytes() : Bytes(1)));
      CHECK(run_operation(context, reader.open(content::no_deadline)).has_value() == right);
    }
  }

  TEST_CASE("a read from the middle on passes") {
    const auto bytes = sample_bytes(400'000);
    const auto [got, error] = read_all(bytes, sha512_of(bytes), 390'000);
    CHECK_FALSE(error);
    CHECK(got.size() == 10'000);
  }
}
