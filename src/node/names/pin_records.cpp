// A record that cannot be read is skipped.
#include "node/names/pin_records.hpp"

#include <set>

namespace waggle::node {

namespace {

struct PinRecord {
  content::HeldVersion version;
  NodeId keeper;
};

std::optional<PinRecord> decode_pin(ByteView value) {
  MsgReader in = NameRecords::fields_of(value);
  const content::Piece root = NameRecords::read_piece(in);
  const PinRecord pin{
      {{root.digest, root.size, ""}, in.uint(INT64_MAX), content::HeldVersion::Reason::pinned},
      NameRecords::read_node(in)};
  return in.ok() ? std::optional(pin) : std::nullopt;
}

std::string pin_key(std::string_view name, const content::NamedBlob& root) {
  return NameRecords::hashed(name) + " " + root.digest.hex().substr(0, 32);
}

}  // namespace

std::vector<content::HeldVersion> PinRecords::of(std::string_view name) const {
  std::vector<content::HeldVersion> versions;
  if (records_.count(RecordKind::pin) == 0) return versions;
  records_.scan(RecordKind::pin, NameRecords::hashed(name),
                [&versions](std::string_view, ByteView value) {
                  if (const auto pin = decode_pin(value)) versions.push_back(pin->version);
                });
  return versions;
}

NameChange PinRecords::record(const std::string& key, const content::NamedBlob& root) const {
  MsgWriter out;
  out.array(4).bin(root.digest.to_wire()).uint(root.size).uint(times_.at(key)).bin(self_.bytes);
  return {RecordKind::pin, key, to_bytes(out.bytes())};
}

NameChange PinRecords::pin(std::string_view name, const content::NamedBlob& root,
                           std::uint64_t now_ms) {
  for (const content::HeldVersion& other : of(name)) now_ms = std::max(now_ms, other.time_ms + 1);
  const std::string key = pin_key(name, root);
  times_[key] = now_ms;
  return record(key, root);
}

NameChanges PinRecords::reconcile(const Pins& own,
                                  const std::function<bool(const NodeId&)>& is_live) {
  std::map<std::string, content::NamedBlob, std::less<>> unrecorded;
  for (const auto& [name, version] : own) {
    const std::string key = pin_key(name, version.root);
    unrecorded[key] = version.root;
    times_.emplace(key, version.time_ms);
  }
  std::erase_if(times_, [&](const auto& time) { return !unrecorded.contains(time.first); });
  // A keeper that returns writes its records again.
  const bool drops_absent = records_.count(RecordKind::pin) > NameRecords::pins_max / 4 * 3;
  NameChanges changes;
  records_.scan(RecordKind::pin, "", [&](std::string_view key, ByteView value) {
    const auto pin = decode_pin(value);
    if (!pin) return;
    if (const auto time = times_.find(key); time != times_.end()) {
      time->second = pin->version.time_ms;
      unrecorded.erase(time->first);
    } else if (pin->keeper == self_ ||
               (drops_absent && changes.size() < 64 && !is_live(pin->keeper))) {
      changes.push_back({RecordKind::pin, std::string(key)});
    }
  });
  for (const auto& [key, root] : unrecorded) {
    if (!is_full()) changes.push_back(record(key, root));
  }
  return changes;
}

}  // namespace waggle::node
