// Snapshot files and mount records. The input is tried as a whole file, and as the body of a file
// with a valid header and checksum.
#include "base/limits.hpp"
#include "control/snapshots/snapshot.hpp"
#include "target.hpp"

#include <xxhash.h>

#include <algorithm>
#include <set>

namespace waggle::fuzz {
namespace {

using node::MountRecord;
using node::Snapshot;

std::string file_with(std::string_view header, ByteView body) {
  Bytes file = bytes_of(header);
  append_le<std::uint64_t>(file, XXH3_64bits(body.data(), body.size()));
  append(file, body);
  return std::string(as_text(file));
}

Bytes body_of(std::string_view file) {
  return bytes_of(file.substr(file.find('\n') + 1 + sizeof(std::uint64_t)));
}

template <typename Record>
std::optional<Record> decode_and_check(std::string file) {
  auto record = Record::decode(file);
  if (!record) return record;
  const std::string encoded = record->encode();
  expect(encoded.size() <= file.size(), "a file does not grow");
  expect(Record::decode(encoded) == record, "a file survives a round trip");
  const std::size_t offset = XXH3_64bits(file.data(), file.size()) % file.size();
  expect(!Record::decode(file.substr(0, offset)), "a truncated file is refused");
  file[offset] = static_cast<char>(static_cast<unsigned char>(file[offset]) ^ 1U);
  expect(!Record::decode(file), "a file with a flipped bit is refused");
  return record;
}

void check_snapshot(const Snapshot& snapshot) {
  const std::string id = snapshot.id();
  expect(id.size() == 32 && id.find_first_not_of("0123456789abcdef") == std::string::npos,
         "the id is a safe file name");
  std::set<Digest> needed;
  for (const auto* entries : {&snapshot.files, &snapshot.parts}) {
    for (const node::SnapshotEntry& entry : *entries) {
      expect(entry.size <= limits::blob_bytes_max, "the size of an entry is bounded");
      if (entry.size > 0) needed.insert(entry.digest);
    }
  }
  expect(std::ranges::equal(snapshot.blobs(), needed), "each blob is listed once, in order");
  for (const auto& [name, blob] : snapshot.names)
    expect(blob.size <= limits::blob_bytes_max, "the size of a named blob is bounded");
  expect(!snapshot.has_packs() || !snapshot.parts.empty(), "packs are parts");
}

void run(ByteView bytes) {
  for (const std::string& file :
       {std::string(as_text(bytes)), file_with("waggle-snapshot-1\n", bytes),
        file_with("waggle-mount-1\n", bytes), file_with("waggle-mount-2\n", bytes)}) {
    const auto snapshot = decode_and_check<Snapshot>(file);
    const auto mount = decode_and_check<MountRecord>(file);
    expect(!snapshot || !mount, "no file is of both kinds");
    if (snapshot) check_snapshot(*snapshot);
  }
}

std::vector<Bytes> seeds() {
  const Digest first = sha256_of({});
  const Digest second = sha256_of(as_bytes("second"));
  Snapshot model{{first, "hf:a/b"}, "c0", "--include *.json", "scope", 300, 1000};
  model.files = {{"config.json", 300, first}, {"sub/empty", 0, second}};
  model.parts = {{"", 300, first}};
  model.names["listing"] = {second, limits::blob_bytes_max, ""};
  Snapshot objects{{second, "s3://b/data/"}, "e1"};
  objects.parts = {{"", 9, first}, {"data/large", limits::blob_bytes_max, second, "etag"}};
  const MountRecord mount{"/models/b", "files", model.id(), "bind", "boot", 60, 70000};
  return {body_of(model.encode()), body_of(objects.encode()), body_of(mount.encode()),
          bytes_of(model.encode()), bytes_of(mount.encode())};
}

const Target target("snapshot_files", &run, &seeds);

}  // namespace
}  // namespace waggle::fuzz
