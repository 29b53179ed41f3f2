// A record is a checksum, a length and a msgpack array.
#include "node/names/name_journal.hpp"

#include "base/limits.hpp"
#include "base/msg.hpp"

#include <xxhash.h>

#include <utility>

namespace waggle::node {

Bytes encode_kept_name(const KeptName& name) {
  MsgWriter body;
  body.array(5).uint(name.key).uint(name.observed_ms).bin(name.value.digest.to_wire());
  body.uint(name.value.size).str(name.value.media_type);
  Bytes record;
  append_le<std::uint64_t>(record, XXH3_64bits(body.bytes().data(), body.bytes().size()));
  append_le(record, static_cast<std::uint16_t>(body.bytes().size()));
  append(record, body.bytes());
  return record;
}

std::vector<KeptName> decode_name_journal(ByteView file) {
  constexpr std::size_t head_bytes = 10;
  std::vector<KeptName> names;
  if (!as_text(file).starts_with(name_journal_header)) return names;
  MsgLimits bounds;
  bounds.str_bytes = limits::media_type_bytes_max;
  for (file = file.subspan(name_journal_header.size()); file.size() >= head_bytes;) {
    const std::size_t length = load_le<std::uint16_t>(file.subspan(8));
    if (file.size() - head_bytes < length) break;
    const ByteView body = file.subspan(head_bytes, length);
    if (XXH3_64bits(body.data(), body.size()) != load_le<std::uint64_t>(file)) break;
    MsgReader in = MsgReader::parse(body, bounds);
    KeptName name;
    name.key = in.uint();
    name.observed_ms = in.uint();
    const auto digest = Digest::from_wire(in.bin());
    name.value.size = in.uint(limits::blob_bytes_max);
    name.value.media_type = in.str();
    if (!digest || !in.done()) break;
    name.value.digest = *digest;
    names.push_back(std::move(name));
    file = file.subspan(head_bytes + length);
  }
  return names;
}

}  // namespace waggle::node
