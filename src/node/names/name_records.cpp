// Each kind is a space of the table, and a value is the bytes of an inline object. A value that is
// too long for that is the object's one header.
#include "node/names/name_records.hpp"

#include "base/assert.hpp"
#include "base/digest.hpp"

#include <array>

namespace waggle::node {

namespace {

std::string_view space_of_kind(RecordKind kind) {
  constexpr std::array spaces{"/versions", "/removals", "/pins",        "/refusals",
                              "/access",   "/unpins",   "/refutations", "/wanted"};
  return spaces.at(static_cast<std::size_t>(kind));
}

content::StoredObject object_of_value(ByteView value) {
  WAGGLE_ASSERT(value.size() <= NameRecords::value_bytes_max);
  content::StoredObject object;
  if (value.size() > content::StoredObject::inline_bytes_max) {
    object.headers.emplace_back("", as_text(value));
  } else {
    object.inline_bytes = as_text(value);
    object.size = value.size();
  }
  return object;
}

ByteView value_of_object(const content::StoredObject& object) {
  return as_bytes(object.headers.empty() ? object.inline_bytes : object.headers.front().second);
}

}  // namespace

objects::TableConfig NameRecords::configure(objects::TableConfig config) {
  config.replicas = 1;  // a single node can publish, and every member journals every record
  config.push_wait_max = std::chrono::seconds(2);
  config.limits.tombstones_max = tombstones_max;
  config.limits.tombstone_age_max = std::chrono::days(36'500);
  return config;
}

void NameRecords::write(objects::TableCore& core, TimePoint now, const NameChanges& changes,
                        objects::TableCore::Written done) {
  using Failure = std::optional<content::ObjectWriteFailure>;
  const auto state =
      std::make_shared<std::pair<std::size_t, Failure>>(changes.size() + 1, std::nullopt);
  const auto end_one = [state, done = std::move(done)](Failure failure) {
    if (failure) state->second = std::move(failure);
    if (--state->first == 0) done(state->second);
  };
  for (const auto& [kind, key, value] : changes) {
    if (value) {
      core.put(now, space_of_kind(kind), key, object_of_value(*value), key, end_one);
    } else {
      core.remove(now, space_of_kind(kind), {key}, end_one);
    }
  }
  end_one(std::nullopt);
}

std::string NameRecords::hashed(std::string_view name) {
  return sha256_of(as_bytes(name)).hex().substr(0, 32);
}

MsgReader NameRecords::fields_of(ByteView value) {
  constexpr std::size_t bytes_max = content::StoredObject::inline_bytes_max;
  return MsgReader::parse(value, {2, bytes_max, bytes_max, bytes_max});
}

content::Piece NameRecords::read_piece(MsgReader& in) {
  const auto digest = Digest::from_wire(in.bin());
  if (!digest) in.fail(BaseError::malformed);
  return {digest ? *digest : Digest(), in.uint(limits::blob_bytes_max)};
}

NodeId NameRecords::read_node(MsgReader& in) {
  NodeId node;
  const ByteView bytes = in.bin();
  if (bytes.size() != node.bytes.size()) in.fail(BaseError::malformed);
  if (in.ok()) std::ranges::copy(bytes, node.bytes.begin());
  return node;
}

void NameRecords::scan(RecordKind kind, std::string_view prefix,
                       const std::function<void(std::string_view, ByteView)>& visit) const {
  const std::string first = objects::make_name(space_of_kind(kind), prefix);
  for (auto next = table_->objects().lower_bound(first);
       next != table_->objects().end() && next->first.starts_with(first); ++next)
    visit(objects::key_of(next->first), value_of_object(*next->second->object));
}

bool NameRecords::contains(RecordKind kind, std::string_view key) const {
  return table_->objects().contains(objects::make_name(space_of_kind(kind), key));
}

std::optional<ByteView> NameRecords::find(RecordKind kind, std::string_view key) const {
  const auto found = table_->objects().find(objects::make_name(space_of_kind(kind), key));
  if (found == table_->objects().end()) return std::nullopt;
  return value_of_object(*found->second->object);
}

std::optional<std::string_view> NameRecords::last_tombstone(RecordKind kind,
                                                            std::string_view prefix) const {
  const std::string first = objects::make_name(space_of_kind(kind), prefix);
  const auto after = table_->entries().upper_bound(first + '\x7f');
  if (after == table_->entries().begin()) return std::nullopt;
  const auto& [name, entry] = *std::prev(after);
  if (!name.starts_with(first) || entry->record.object) return std::nullopt;
  return name.substr(first.size());
}

std::size_t NameRecords::count(RecordKind kind) const {
  const auto space = table_->spaces().find(space_of_kind(kind));
  return space == table_->spaces().end() ? 0 : space->second.objects;
}

std::vector<std::pair<std::string, std::size_t>> NameRecords::counts() const {
  std::vector<std::pair<std::string, std::size_t>> counts;
  for (const RecordKind kind : {RecordKind::version, RecordKind::pin, RecordKind::refusal,
                                RecordKind::unpin, RecordKind::refutation})
    counts.emplace_back(space_of_kind(kind).substr(1), count(kind));
  counts.emplace_back("tombstones", table_->entries().size() - table_->objects().size());
  return counts;
}

}  // namespace waggle::node
