// The codec and the order of records.
#include "table/format/record.hpp"

#include "table/table_limits.hpp"

#include <xxhash.h>

#include <algorithm>
#include <functional>
#include <memory>
#include <tuple>
#include <utility>

namespace waggle::objects {
namespace {

constexpr std::size_t space_length_bytes = 2;
constexpr std::size_t etag_bytes_max = 256;
constexpr MsgLimits record_limits{.depth = 4,
                                  .elements = 2 * StoredObject::pieces_max,
                                  .str_bytes = 0,
                                  .bin_bytes = StoredObject::header_bytes_max};

void write_object(MsgWriter& out, const StoredObject& object) {
  out.array(6).uint(object.size).bin(as_bytes(object.etag)).uint(object.modified_ms);
  out.array(2 * object.headers.size());
  for (const auto& [name, value] : object.headers) out.bin(as_bytes(name)).bin(as_bytes(value));
  write_pieces(out, object.pieces);
  out.bin(as_bytes(object.inline_bytes));
}

content::ObjectTable::Object read_object(MsgReader& parent) {
  MsgReader in = parent.array();
  StoredObject object;
  object.size = in.uint();
  object.etag = as_text(in.bin());
  object.modified_ms = in.uint();
  MsgReader headers = in.array();
  object.headers.reserve(headers.remaining() / 2);
  while (headers.ok() && headers.remaining() > 0) {
    const std::string_view name = as_text(headers.bin());
    object.headers.emplace_back(name, as_text(headers.bin()));
  }
  in.merge(headers);
  object.pieces = read_pieces(in);
  object.inline_bytes = as_text(in.bin());
  if (!in.done() || !is_well_formed(object)) parent.fail(in.error());
  return std::make_shared<const StoredObject>(std::move(object));
}

}  // namespace

std::string make_name(std::string_view space, std::string_view key) {
  std::string name;
  name.reserve(space_length_bytes + space.size() + key.size());
  name += static_cast<char>(space.size() & 0xffU);
  name += static_cast<char>(space.size() >> 8U);
  name.append(space).append(key);
  return name;
}

std::string_view space_of(std::string_view name) {
  return name.substr(space_length_bytes, load_le<std::uint16_t>(as_bytes(name)));
}

std::string_view key_of(std::string_view name) {
  return name.substr(space_length_bytes + space_of(name).size());
}

std::uint64_t hash_of_name(std::string_view name) { return XXH3_64bits(name.data(), name.size()); }

void Record::seal() {
  const Bytes bytes = encode();
  encoded_bytes = static_cast<std::uint32_t>(bytes.size());
  hash = XXH3_64bits(bytes.data(), bytes.size());
}

bool Record::wins_over(const Record& other) const {
  return std::tie(version.clock, version.writer, revision, hash) >
         std::tie(other.version.clock, other.version.writer, other.revision, other.hash);
}

bool Record::has_holder(const NodeId& node) const {
  return std::ranges::find(holders, node) != holders.end();
}

const std::vector<Piece>& Record::pieces() const {
  static const std::vector<Piece> none;
  return object ? object->pieces : none;
}

Bytes Record::encode() const {
  MsgWriter out;
  out.array(7).bin(as_bytes(space_of(name))).bin(as_bytes(key_of(name)));
  out.uint(version.clock).uint(version.writer).uint(revision).array(holders.size());
  for (const NodeId& holder : holders) out.bin(holder.bytes);
  if (object) {
    write_object(out, *object);
  } else {
    out.nil();
  }
  return out.take();
}

Result<Record> Record::decode(ByteView bytes) {
  MsgReader in = MsgReader::parse(bytes, record_limits);
  const std::string_view space = as_text(in.bin());
  const std::string_view key = as_text(in.bin());
  Record record;
  record.version.clock = in.uint(clock_max);
  record.version.writer = in.uint();
  record.revision = static_cast<std::uint32_t>(in.uint(UINT32_MAX));
  MsgReader holders = in.array();
  while (holders.ok() && holders.remaining() > 0)
    record.holders.push_back({holders.bin_array<16>()});
  in.merge(holders);
  if (!in.next_is_nil()) record.object = read_object(in);
  if (!in.done()) return in.error();
  if (space.size() + key.size() > content::ObjectTable::name_bytes_max ||
      record.holders.size() > holders_max)
    return BaseError::limit_exceeded;
  if (record.holders.empty() != record.pieces().empty() ||
      std::ranges::adjacent_find(record.holders, std::greater_equal<>()) != record.holders.end())
    return BaseError::malformed;
  record.name = make_name(space, key);
  record.seal();
  return record;
}

bool is_well_formed(const StoredObject& object) {
  std::size_t header_bytes = 0;
  for (const auto& [name, value] : object.headers)
    header_bytes += std::max<std::size_t>(name.size() + value.size(), 1);
  std::uint64_t size = object.inline_bytes.size();
  for (const Piece& piece : object.pieces) {
    if (piece.size == 0 || piece.size > limits::blob_bytes_max) return false;
    size += piece.size;
  }
  return size == object.size && (object.pieces.empty() || object.inline_bytes.empty()) &&
         object.pieces.size() <= StoredObject::pieces_max &&
         object.inline_bytes.size() <= StoredObject::inline_bytes_max &&
         header_bytes <= StoredObject::header_bytes_max && object.etag.size() <= etag_bytes_max;
}

void write_pieces(MsgWriter& out, const std::vector<Piece>& pieces) {
  out.array(2 * pieces.size());
  for (const Piece& piece : pieces) out.bin(piece.digest.to_wire()).uint(piece.size);
}

std::vector<Piece> read_pieces(MsgReader& in) {
  MsgReader list = in.array();
  std::vector<Piece> pieces;
  pieces.reserve(list.remaining() / 2);
  while (list.ok() && list.remaining() > 0) {
    const auto digest = Digest::from_wire(list.bin());
    const std::uint64_t size = list.uint(limits::blob_bytes_max);
    if (digest && size > 0) {
      pieces.push_back({*digest, size});
    } else {
      list.fail(BaseError::malformed);
    }
  }
  in.merge(list);
  return pieces;
}

}  // namespace waggle::objects
