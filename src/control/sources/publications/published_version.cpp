// Later releases may append fields to a record.
#include "control/sources/publications/published_version.hpp"

namespace waggle::node {

Bytes PublishedVersion::encode() const {
  MsgWriter out;
  out.array(12).bin(publication.manifest.digest.to_wire()).uint(publication.manifest.size);
  out.uint(publication.sequence).uint(publication.owner).uint(publication.is_public ? 1 : 0);
  out.str(version).uint(bytes).uint(pins_end_ms).uint(keep).bin(publisher.bytes).uint(claimed_ms);
  out.uint(awaits_copy ? 1 : 0);
  return to_bytes(out.bytes());
}

std::optional<PublishedVersion> PublishedVersion::decode(ByteView value) {
  MsgReader in = NameRecords::fields_of(value);
  PublishedVersion read{{NameRecords::read_piece(in), in.uint(INT64_MAX),
                         static_cast<std::uint32_t>(in.uint(UINT32_MAX - 1)), in.uint(1) == 1},
                        std::string(in.str()),
                        in.uint(),
                        in.uint(),
                        in.uint(),
                        NameRecords::read_node(in),
                        in.uint(INT64_MAX),
                        in.uint(1) == 1,
                        true};
  if (!in.ok() || !Digest::parse(read.version) ||
      read.publication.manifest.size > mirror::TreeManifest::bytes_max)
    return std::nullopt;
  return read;
}

PublishedVersion PublishedVersion::of(const Snapshot& snapshot) {
  return {Publication::of(snapshot).value(), snapshot.version, snapshot.bytes,
          snapshot.pins_end_ms};
}

bool PublishedVersion::is_same_version(const PublishedVersion& other) const {
  const std::size_t known = std::min(version.size(), other.version.size());
  return publication.owner == other.publication.owner &&
         (publication.manifest == other.publication.manifest ||
          (known > 0 && version.compare(0, known, other.version, 0, known) == 0));
}

}  // namespace waggle::node
