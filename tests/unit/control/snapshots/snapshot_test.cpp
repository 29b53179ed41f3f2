// The files of snapshots and mounts, against docs/internals/cache-format.md.
#include "control/snapshots/snapshot.hpp"

#include <doctest/doctest.h>
#include <xxhash.h>

using namespace waggle;
using namespace waggle::node;
using namespace std::string_literals;

namespace {

std::string with_checksum(std::string_view header, const std::string& body) {
  Bytes checksum;
  append_le<std::uint64_t>(checksum, XXH3_64bits(body.data(), body.size()));
  return std::string(header).append(as_text(checksum)).append(body);
}

std::string msgpack_digest(const Digest& digest) {
  const Bytes wire = digest.to_wire();
  return "\xc4"s + static_cast<char>(wire.size()) + std::string(as_text(wire));
}

}  // namespace

TEST_SUITE("control/snapshots/snapshot") {
  TEST_CASE("a snapshot of version 1 opens whole; a damaged one, or another version, does not") {
    const Digest root = sha256_of(as_bytes("root"));
    const Digest weights = sha256_of(as_bytes("weights"));
    const std::string body = "\x9a\xa6hf:o/m" + msgpack_digest(root) +
                             "\xa2v1\xa0\xa6public\x07\x09\x94\xa1w\x07" + msgpack_digest(weights) +
                             "\xa0\x90\x93\xa1n" + msgpack_digest(root) + "\x04";
    const std::string file = with_checksum("waggle-snapshot-1\n", body);
    const Snapshot expected{{root, "hf:o/m"},  "v1", "", "public", 7, 9, {{"w", 7, weights}}, {},
                            {{"n", {root, 4}}}};
    CHECK(Snapshot::decode(file) == expected);
    CHECK(expected.encode() == file);
    CHECK(!Snapshot::decode(with_checksum("waggle-snapshot-2\n", body)));
    for (std::size_t at = 0; at < file.size(); ++at) {
      std::string damaged = file;
      ++damaged[at];
      CHECK(!Snapshot::decode(damaged));
      CHECK(!Snapshot::decode(file.substr(0, at)));
    }
  }

  TEST_CASE("a mount record of version 1 opens whole") {
    const std::string file =
        with_checksum("waggle-mount-1\n", "\x97\xa2/m\xa8hf-cache\xa1s\xa4link\xa1x\x05\x06");
    const MountRecord expected{"/m", "hf-cache", "s", "link", "x", 5, 6};
    CHECK(MountRecord::decode(file) == expected);
    CHECK(expected.encode() == file);
    CHECK(!Snapshot::decode(file));
  }
}
