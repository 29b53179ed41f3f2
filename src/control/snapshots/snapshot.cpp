// Each file is a header line, a checksum and one msgpack array.
#include "control/snapshots/snapshot.hpp"

#include "base/limits.hpp"
#include "base/msg.hpp"
#include "base/text.hpp"
#include "content/shared_lookups.hpp"
#include "naming/publication_name.hpp"

#include <xxhash.h>

#include <algorithm>

namespace waggle::node {
namespace {

constexpr std::string_view snapshot_file_header = "waggle-snapshot-1\n";
constexpr std::string_view mount_file_header = "waggle-mount-1\n";
/// Only for a mount of several snapshots or of a user, so that release 0.3.0 can read all others.
constexpr std::string_view joint_mount_file_header = "waggle-mount-2\n";

/// The terms of a pin are stored as a last part of no bytes, which 0.4.0 ignores.
constexpr const char* pin_terms_path = "/pin";

std::string checked_file(std::string_view header, const MsgWriter& body) {
  Bytes checksum;
  append_le<std::uint64_t>(checksum, XXH3_64bits(body.bytes().data(), body.bytes().size()));
  return std::string(header).append(as_text(checksum)).append(as_text(body.bytes()));
}

/// A reader that has failed unless header and checksum are right.
MsgReader checked_body(std::string_view header, std::string_view file) {
  constexpr std::size_t checksum_bytes = 8;
  MsgLimits bounds;
  bounds.elements = bounds.str_bytes = file.size();
  if (!file.starts_with(header) || file.size() < header.size() + checksum_bytes)
    return MsgReader::parse({}, bounds);
  const ByteView rest = as_bytes(file.substr(header.size()));
  const ByteView body = rest.subspan(checksum_bytes);
  const bool is_intact = XXH3_64bits(body.data(), body.size()) == load_le<std::uint64_t>(rest);
  return MsgReader::parse(is_intact ? body : ByteView(), bounds);
}

Digest read_snapshot_digest(MsgReader& in) {
  const auto digest = Digest::from_wire(in.bin());
  if (!digest) in.fail(BaseError::malformed);
  return digest ? *digest : Digest();
}

void write_entries(MsgWriter& out, const std::vector<SnapshotEntry>& entries) {
  out.array(4 * entries.size());
  for (const SnapshotEntry& entry : entries)
    out.str(entry.path).uint(entry.size).bin(entry.digest.to_wire()).str(entry.etag);
}

std::vector<SnapshotEntry> read_entries(MsgReader& in) {
  std::vector<SnapshotEntry> entries;
  MsgReader list = in.array();
  while (list.ok() && list.remaining() > 0) {
    SnapshotEntry& entry = entries.emplace_back();
    entry.path = list.str();
    entry.size = list.uint(limits::blob_bytes_max);
    entry.digest = read_snapshot_digest(list);
    entry.etag = list.str();
  }
  in.merge(list);
  return entries;
}

}  // namespace

std::string Snapshot::id() const {
  const std::string text =
      pin.name + "\n" + pin.root.to_string() + "\n" + version + (files.empty() ? "\n" : "\nfiles");
  return sha256_of(as_bytes(text)).hex().substr(0, 32);
}

bool Snapshot::has_packs() const {
  return pin.name.starts_with("s3://") && std::ranges::count(parts, "", &SnapshotEntry::path) > 0;
}

bool Snapshot::has_same_files(const Snapshot& other) const {
  return id() == other.id() ||
         (pin.name == other.pin.name && version == other.version && selection == other.selection &&
          std::ranges::equal(files, other.files, [](const auto& a, const auto& b) {
            return a.path == b.path && a.digest == b.digest;
          }));
}

std::vector<Digest> Snapshot::blobs() const {
  std::vector<Digest> digests;
  for (const auto* entries : {&files, &parts}) {
    for (const SnapshotEntry& entry : *entries) {
      if (entry.size > 0) digests.push_back(entry.digest);
    }
  }
  std::ranges::sort(digests);
  digests.erase(std::ranges::unique(digests).begin(), digests.end());
  return digests;
}

std::string Snapshot::encode() const {
  MsgWriter out;
  out.array(10).str(pin.name).bin(pin.root.to_wire()).str(version).str(selection).str(scope);
  out.uint(bytes).uint(created_ms);
  write_entries(out, files);
  if (pins_end_ms == 0 && !follows_keep) {
    write_entries(out, parts);
  } else {
    std::vector<SnapshotEntry> all = parts;
    all.push_back(
        {pin_terms_path, 0, Digest(), std::to_string(pins_end_ms) + (follows_keep ? " keep" : "")});
    write_entries(out, all);
  }
  out.array(3 * names.size());
  for (const auto& [name, blob] : names) out.str(name).bin(blob.digest.to_wire()).uint(blob.size);
  return checked_file(snapshot_file_header, out);
}

std::optional<Snapshot> Snapshot::decode(std::string_view file) {
  MsgReader in = checked_body(snapshot_file_header, file);
  Snapshot snapshot;
  snapshot.pin.name = in.str();
  snapshot.pin.root = read_snapshot_digest(in);
  snapshot.version = in.str();
  snapshot.selection = in.str();
  snapshot.scope = in.str();
  snapshot.bytes = in.uint();
  snapshot.created_ms = in.uint();
  snapshot.files = read_entries(in);
  snapshot.parts = read_entries(in);
  if (!snapshot.parts.empty() && snapshot.parts.back().path == pin_terms_path &&
      snapshot.parts.back().size == 0) {
    std::string_view terms = snapshot.parts.back().etag;
    if (unsigned long long end = 0; mirror::parse_decimal(mirror::take_until(terms, ' '), end))
      snapshot.pins_end_ms = end;
    snapshot.follows_keep = mirror::take_until(terms, ' ') == "keep";
    snapshot.parts.pop_back();
  }
  MsgReader list = in.array();
  while (list.ok() && list.remaining() > 0) {
    const std::string name(list.str());
    content::NamedBlob& blob = snapshot.names[name];
    if (name.starts_with(content::SharedLookups::ordered_prefix)) blob.media_type = snapshot.scope;
    blob.digest = read_snapshot_digest(list);
    blob.size = list.uint(limits::blob_bytes_max);
  }
  in.merge(list);
  return in.done() ? std::optional(std::move(snapshot)) : std::nullopt;
}

std::vector<std::string> MountRecord::snapshot_ids() const {
  std::vector<std::string> ids{snapshot_id};
  ids.insert(ids.end(), further_ids.begin(), further_ids.end());
  return ids;
}

bool MountRecord::is_for_copy() const {
  return directory.substr(directory.rfind('/') + 1).starts_with(mirror::copied_volume_prefix);
}

std::string MountRecord::encode() const {
  MsgWriter out;
  const bool is_joint = user || !further_ids.empty();
  out.array((is_joint ? 8 : 7) + further_ids.size())
      .str(directory)
      .str(layout)
      .str(snapshot_id)
      .str(kind)
      .str(boot_id);
  out.uint(uptime_seconds).uint(parent_inode);
  if (user) out.uint(*user);
  if (is_joint && !user) out.nil();
  for (const std::string& id : further_ids) out.str(id);
  return checked_file(is_joint ? joint_mount_file_header : mount_file_header, out);
}

std::optional<MountRecord> MountRecord::decode(std::string_view file) {
  const bool is_joint = file.starts_with(joint_mount_file_header);
  MsgReader in = checked_body(is_joint ? joint_mount_file_header : mount_file_header, file);
  MountRecord record;
  record.directory = in.str();
  record.layout = in.str();
  record.snapshot_id = in.str();
  record.kind = in.str();
  record.boot_id = in.str();
  record.uptime_seconds = in.uint();
  record.parent_inode = in.uint();
  if (is_joint && !in.next_is_nil()) record.user = static_cast<std::uint32_t>(in.uint(UINT32_MAX));
  while (is_joint && in.ok() && in.remaining() > 0) record.further_ids.emplace_back(in.str());
  return in.done() ? std::optional(std::move(record)) : std::nullopt;
}

}  // namespace waggle::node
