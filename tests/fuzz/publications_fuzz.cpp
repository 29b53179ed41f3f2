// The input is tried as a manifest, a record or frame of a delta, a publication's value, name
// and name record, and a host list.
#include "base/host_list.hpp"
#include "control/sources/publications/delta.hpp"
#include "control/sources/publications/publication_history.hpp"
#include "target.hpp"

#include <algorithm>
#include <filesystem>

namespace waggle::fuzz {
namespace {

using mirror::TreeEntry;
using mirror::TreeManifest;

void check_manifest(const TreeManifest& manifest) {
  expect(TreeManifest::decode(manifest.encode()) == manifest, "a manifest survives a round trip");
  expect(TreeManifest::decode(manifest.select({{"*b"}, {}}).encode()).has_value(),
         "a selection is a manifest");
  for (const TreeEntry& entry : manifest.entries) {
    const std::filesystem::path path = "/tree/" + entry.path;
    expect(path.lexically_normal().native() == path.native(), "a path stays in the tree");
    for (const TreeEntry& other : manifest.entries)
      expect(entry.kind == TreeEntry::Kind::directory || !other.path.starts_with(entry.path + "/"),
             "only directories have entries");
  }
  const node::Publication publication{{Digest(), 1}};
  expect(node::file_count_of(publication.snapshot("waggle://a", manifest.version(), manifest,
                                                  publication.manifest)) == manifest.file_count(),
         "the snapshot knows its files");
}

void check_record(ByteView bytes) {
  std::size_t at = 0;
  const auto read = [&](MutableByteView out) {
    if (out.size() > bytes.size() - at) return false;
    std::ranges::copy(bytes.subspan(at, out.size()), out.begin());
    at += out.size();
    return true;
  };
  const auto record = node::DeltaRecord::decode(read, sha256_step_bytes + 1);
  if (!record) return;
  Bytes again;
  record->append_to(again);
  expect(as_text(again) == as_text(bytes.first(at)), "a record survives a round trip");
  const auto read_at = [bytes](std::uint64_t offset, MutableByteView out) {
    expect(offset + out.size() <= bytes.size(), "a read stays in its file");
    std::ranges::copy(bytes.subspan(offset, out.size()), out.begin());
    return true;
  };
  static_cast<void>(
      node::PatchedFile({bytes.size(), read_at}, {bytes.size(), read_at}, sha256_step_bytes + 1)
          .block(0));
}

void run(ByteView bytes) {
  check_record(bytes);
  const std::string text(as_text(bytes));
  if (const auto manifest = TreeManifest::decode(text)) check_manifest(*manifest);
  Bytes block(1001);
  if (node::apply_delta(bytes, block))
    expect(node::apply_delta(bytes, block) && block == Bytes(block.size()),
           "a delta undoes itself");
  if (const auto value = node::Publication::decode({Digest(), 1, text}))
    expect(node::Publication::decode(value->encode()) == value, "a value survives a round trip");
  if (const auto version = node::PublishedVersion::decode(bytes))
    expect(node::PublishedVersion::decode(version->encode()).value().encode() == version->encode(),
           "a name record survives a round trip");
  if (const auto name = mirror::PublicationName::parse(text))
    expect(mirror::PublicationName::parse(name->to_string()).has_value(),
           "a name can be read again");
  std::string problem;
  expect(expand_host_list(text.substr(0, 40), problem).size() <= host_list_names_max,
         "a host list is bounded");
}

std::vector<Bytes> seeds() {
  const TreeManifest manifest{{{"a", TreeEntry::Kind::directory},
                               {"a/b", TreeEntry::Kind::executable, 3},
                               {.path = "c", .kind = TreeEntry::Kind::link, .target = "../x"}},
                              {{{Digest(), 3}}}};
  Bytes changed(1001);
  changed.back() = std::byte{1};
  Bytes delta;
  const node::DeltaRecord record{node::delta_frame(Bytes(changed.size()), changed), {Midstate()}};
  record.append_to(delta);
  Bytes shifted;
  node::DeltaRecord{record.frame, record.steps, {{sha256_step_bytes, -8}, {1, 9}}}.append_to(
      shifted);
  return {bytes_of(manifest.encode()),
          record.frame,
          delta,
          shifted,
          node::PublishedVersion{{{Digest(), 1}, 1, 7, true}, Digest().to_string()}.encode(),
          bytes_of("0000000000000001 7 public"),
          bytes_of("waggle://a/b@0123456789ab"),
          bytes_of("r[1-2]n[01,10-11]")};
}

const Target target("publications", &run, &seeds);

}  // namespace
}  // namespace waggle::fuzz
