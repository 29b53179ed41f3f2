// A mark is a tombstone, as a removal is. A name that was never public needs none.
#include "control/sources/publications/version_access.hpp"

#include "base/assert.hpp"
#include "base/text.hpp"
#include "naming/version_digits.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace waggle::node {

std::string VersionAccess::prefix_of(const PublishedVersion& version) const {
  return fmt::format("{} {} {} ", name_, version.publication.owner, key_digits_of(version.version));
}

std::optional<VersionAccess::Statement> VersionAccess::marked(
    const PublishedVersion& version) const {
  auto rest = records_.last_tombstone(RecordKind::access, prefix_of(version));
  unsigned long long sequence = 0;
  if (!rest || !mirror::parse_decimal(mirror::take_until(*rest, ' '), sequence))
    return std::nullopt;
  return Statement{sequence, *rest != "open"};
}

VersionAccess::Statement VersionAccess::latest(const PublishedVersion& version) const {
  const auto statement_of = [](const PublishedVersion& one) {
    return Statement{one.publication.sequence, !one.publication.is_public};
  };
  Statement found = std::max(statement_of(version), marked(version).value_or(Statement()));
  for (const PublishedVersion& one : known_) {
    if (one.is_same_version(version)) found = std::max(found, statement_of(one));
  }
  return found;
}

NameChanges VersionAccess::marks_for(const PublishedVersion& version) const {
  WAGGLE_ASSERT(key_digits_of(version.version).size() ==
                mirror::PublicationName::version_digits_min);
  const Statement now = latest(version);
  const std::optional<Statement> mark = marked(version);
  const std::string public_key = name_ + " public";
  const bool was_public = records_.last_tombstone(RecordKind::access, public_key).has_value();
  NameChanges changes;
  if (!now.is_private && !was_public) changes.push_back({RecordKind::access, public_key});
  // A node that is away may have this version from a time when the name was public.
  const bool may_differ =
      now.is_private
          ? was_public ||
                std::ranges::any_of(
                    known_, [](const PublishedVersion& one) { return one.publication.is_public; })
          : mark || std::ranges::any_of(known_, [&](const PublishedVersion& one) {
              return !one.publication.is_public && one.is_same_version(version);
            });
  if (may_differ && mark != now)
    changes.push_back(
        {RecordKind::access, fmt::format("{}{:016} {}", prefix_of(version), now.sequence,
                                         now.is_private ? "private" : "open")});
  return changes;
}

}  // namespace waggle::node
