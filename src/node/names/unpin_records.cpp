// A record that cannot be read is skipped.
#include "node/names/unpin_records.hpp"

#include "base/text.hpp"

#include <algorithm>

namespace waggle::node {

namespace {

std::string unpin_key(const Unpin& unpin) {
  return (unpin.user ? std::to_string(*unpin.user) : "all") + " " + unpin.what;
}

}  // namespace

NameChanges UnpinRecords::record(const Unpin& unpin) const {
  constexpr std::size_t what_bytes_max = 900;
  if (unpin.what.size() > what_bytes_max) return {};
  MsgWriter out;
  out.array(1).uint(unpin.time_ms);
  NameChanges changes{{RecordKind::unpin, unpin_key(unpin), to_bytes(out.bytes())}};
  if (records_.count(RecordKind::unpin) < NameRecords::unpins_max ||
      records_.contains(RecordKind::unpin, unpin_key(unpin)))
    return changes;
  if (const std::vector<Unpin> others = all(); !others.empty())
    changes.push_back(
        {RecordKind::unpin, unpin_key(std::ranges::min(others, {}, &Unpin::time_ms))});
  return changes;
}

std::vector<Unpin> UnpinRecords::all() const {
  std::vector<Unpin> unpins;
  records_.scan(RecordKind::unpin, "", [&unpins](std::string_view key, ByteView value) {
    const std::string_view who = mirror::take_until(key, ' ');
    MsgReader in = NameRecords::fields_of(value);
    Unpin unpin{std::string(key), std::nullopt, in.uint(INT64_MAX)};
    if (unsigned long long uid = 0; mirror::parse_decimal(who, uid))
      unpin.user = static_cast<std::uint32_t>(uid);
    if (in.ok() && (unpin.user || who == "all")) unpins.push_back(std::move(unpin));
  });
  return unpins;
}

std::uint64_t UnpinRecords::time_for_pin(std::uint64_t now_ms) const {
  for (const Unpin& unpin : all()) now_ms = std::max(now_ms, unpin.time_ms + 1);
  return now_ms;
}

}  // namespace waggle::node
