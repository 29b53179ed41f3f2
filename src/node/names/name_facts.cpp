// Keys are hashes, because a name may hold a caller's scope.
#include "node/names/name_facts.hpp"

#include "base/assert.hpp"

namespace waggle::node {

std::optional<bool> NameFacts::refusal(std::string_view name) const {
  const std::string key = NameRecords::hashed(name);
  if (const auto own = unwritten_.find({RecordKind::refusal, key}); own != unwritten_.end())
    return own->second.has_value();
  if (records_.contains(RecordKind::refusal, key)) return true;
  return records_.last_tombstone(RecordKind::refusal, key) ? std::optional(false) : std::nullopt;
}

std::optional<std::uint64_t> NameFacts::refutation(std::string_view name) const {
  if (unwritten_.empty() && records_.count(RecordKind::refutation) == 0) return std::nullopt;
  const std::string key = NameRecords::hashed(name);
  const auto own = unwritten_.find({RecordKind::refutation, key});
  const auto value = own != unwritten_.end() ? std::optional<ByteView>(own->second.value())
                                             : records_.find(RecordKind::refutation, key);
  if (!value) return std::nullopt;
  return NameRecords::fields_of(*value).uint();
}

std::optional<NameChanges> NameFacts::set_refused(std::string_view name, bool refuses) {
  if (refusal(name).value_or(false) == refuses) return NameChanges();
  return change({RecordKind::refusal, NameRecords::hashed(name),
                 refuses ? std::optional(Bytes()) : std::nullopt},
                NameRecords::refusals_max);
}

std::optional<NameChanges> NameFacts::refute(std::string_view name, std::uint64_t time_ms) {
  if (const auto earlier = refutation(name); earlier && *earlier >= time_ms) return NameChanges();
  MsgWriter out;
  out.array(1).uint(time_ms);
  return change({RecordKind::refutation, NameRecords::hashed(name), to_bytes(out.bytes())},
                NameRecords::refutations_max);
}

std::optional<NameChanges> NameFacts::change(NameChange change, std::size_t count_max) {
  WAGGLE_ASSERT(change.value || change.kind == RecordKind::refusal);
  if (change.value && records_.count(change.kind) + unwritten_.size() >= count_max &&
      !records_.contains(change.kind, change.key))
    return std::nullopt;
  unwritten_[{change.kind, change.key}] = change.value;
  return NameChanges{std::move(change)};
}

}  // namespace waggle::node
