// Both forms are msgpack arrays. Decoders ignore further elements at an array's end.
#include "node/access/provenance_format.hpp"

#include "base/limits.hpp"
#include "base/msg.hpp"
#include "node/system/journal_frame.hpp"

#include <algorithm>
#include <span>

namespace waggle::node {
namespace {

constexpr std::size_t provenance_body_bytes_max = 1024;

MsgReader parse_provenance(ByteView bytes) {
  MsgLimits bounds;
  bounds.elements = limits::suppliers_per_blob_max;
  bounds.str_bytes = content::Place::text_bytes_max;
  return MsgReader::parse(bytes, bounds);
}

void write_supplier(MsgWriter& out, const Supplier& supplier) {
  out.array(5).uint(static_cast<std::uint8_t>(supplier.place.protocol));
  out.str(supplier.place.server).str(supplier.place.name);
  out.uint(static_cast<std::uint8_t>(supplier.credential));
  out.uint(static_cast<std::uint8_t>(supplier.audience));
}

template <typename Enum>
Enum read_up_to(MsgReader& in, Enum last) {
  return static_cast<Enum>(in.uint(static_cast<std::uint8_t>(last)));
}

Supplier read_supplier(MsgReader& parent) {
  MsgReader in = parent.array();
  Supplier supplier;
  supplier.place.protocol = read_up_to(in, content::Protocol::object);
  supplier.place.server = in.str();
  supplier.place.name = in.str();
  supplier.credential = read_up_to(in, content::Credential::caller);
  supplier.audience = read_up_to(in, Audience::place);
  parent.merge(in);
  return supplier;
}

}  // namespace

Bytes encode_provenance_record(const Digest& digest, const Supplier& supplier) {
  MsgWriter body;
  body.array(2).bin(digest.to_wire());
  write_supplier(body, supplier);
  return journal_frame(body.bytes());
}

std::size_t decode_provenance_journal(
    ByteView file, const std::function<void(const Digest&, const Supplier&)>& found) {
  if (as_text(file).starts_with(provenance_journal_header))
    file = file.subspan(provenance_journal_header.size());
  std::size_t skipped = 0;
  while (!file.empty()) {
    const auto body = take_journal_frame(file, provenance_body_bytes_max);
    if (!body) {
      file = file.subspan(1);
      ++skipped;
      continue;
    }
    MsgReader in = parse_provenance(*body);
    const auto digest = Digest::from_wire(in.bin());
    const Supplier supplier = read_supplier(in);
    if (digest && in.ok()) found(*digest, supplier);
  }
  return skipped;
}

Bytes ProvenanceMessage::encode(std::size_t bytes_max) const {
  for (std::size_t count = suppliers.size();;) {
    MsgWriter out;
    out.array(4).uint(static_cast<std::uint8_t>(kind)).bin(digest.to_wire()).str(place_key);
    out.array(count);
    std::size_t fitting = 0;
    for (const Supplier& supplier : std::span(suppliers).first(count)) {
      write_supplier(out, supplier);
      if (out.bytes().size() > bytes_max) break;
      ++fitting;
    }
    if (fitting == count) return out.take();
    count = fitting;
  }
}

std::optional<ProvenanceMessage> ProvenanceMessage::decode(ByteView bytes) {
  MsgReader in = parse_provenance(bytes);
  ProvenanceMessage message;
  message.kind = read_up_to(in, Kind::answer);
  const auto digest = Digest::from_wire(in.bin());
  message.place_key = in.str();
  MsgReader list = in.array();
  while (list.ok() && list.remaining() > 0) message.suppliers.push_back(read_supplier(list));
  if (!digest || !in.ok() || !list.ok() || message.kind < Kind::question) return std::nullopt;
  message.digest = *digest;
  return message;
}

}  // namespace waggle::node
