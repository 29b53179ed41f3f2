// Entries are dropped in the order in which this node learned of them.
#include "node/objects/writes/write_log.hpp"

#include "base/assert.hpp"
#include "base/prng.hpp"

#include <algorithm>

namespace waggle::node {
namespace {

std::uint64_t position_hash(WriterId writer, std::uint64_t count) {
  return count == 0 ? 0 : mix_seed(mix_seed(writer) ^ count);
}

}  // namespace

std::optional<WritePage> WriteLog::apply(WritePage page, TimePoint learned) {
  const WriterId id = page.after.writer;
  const std::uint64_t known = position(id).count;
  const bool has_gap = page.after.count > known;
  const bool is_forgotten = known == 0 && page.ids.empty() && id <= forgotten_max_;
  if (page.after.count + page.ids.size() <= known || (has_gap && !page.is_oldest) || is_forgotten)
    return std::nullopt;
  Writer& writer = writers_[id];
  if (has_gap) {
    drop_through({id, known});
    writer.dropped = page.after.count;
    freshness_.raise_floor(std::nullopt, learned);
  } else {
    page.ids.erase(page.ids.begin(),
                   page.ids.begin() + static_cast<std::ptrdiff_t>(known - page.after.count));
    page.after.count = known;
  }
  WAGGLE_ASSERT(writer.count() == page.after.count);
  for (const content::SubjectId subject : page.ids) {
    writer.ids.push_back(subject);
    const std::uint64_t before = std::exchange(latest_[{id, subject}], writer.count());
    freshness_.add_write(subject, position_hash(id, before) ^ position_hash(id, writer.count()),
                         learned);
  }
  root_ ^= position_hash(id, known) ^ position_hash(id, writer.count());
  if (!page.ids.empty()) arrivals_.push_back({page.after, page.ids.size(), learned});
  entry_count_ += page.ids.size();
  enforce_limits();
  return page;
}

void WriteLog::drop_through(WritePosition position) {
  const auto found = writers_.find(position.writer);
  if (found == writers_.end()) return;
  for (Writer& writer = found->second; writer.dropped < position.count && !writer.ids.empty();
       writer.ids.pop_front()) {
    const auto latest = latest_.find({position.writer, writer.ids.front()});
    WAGGLE_ASSERT(latest != latest_.end());
    if (latest->second != ++writer.dropped) continue;
    freshness_.drop_write(writer.ids.front(), position_hash(position.writer, writer.dropped));
    latest_.erase(latest);
  }
}

void WriteLog::enforce_limits() {
  for (; entry_count_ > entries_max_; arrivals_.pop_front()) {
    const Arrival& oldest = arrivals_.front();
    drop_through({oldest.after.writer, oldest.after.count + oldest.size});
    entry_count_ -= oldest.size;
  }
  if (writers_.size() <= writers_max) return;
  const auto idle =
      std::ranges::find_if(writers_, [](const auto& entry) { return entry.second.ids.empty(); });
  if (idle == writers_.end()) return;
  forgotten_max_ = std::max(forgotten_max_, idle->first);
  root_ ^= position_hash(idle->first, idle->second.count());
  writers_.erase(idle);
}

WritePosition WriteLog::position(WriterId writer) const {
  const auto found = writers_.find(writer);
  return {writer, found == writers_.end() ? 0 : found->second.count()};
}

std::vector<WritePosition> WriteLog::positions(WriterId first, WriterId last,
                                               std::size_t count_max) const {
  std::vector<WritePosition> found;
  for (auto next = writers_.lower_bound(first);
       next != writers_.end() && next->first <= last && found.size() < count_max; ++next)
    found.push_back({next->first, next->second.count()});
  return found;
}

std::optional<WritePosition> WriteLog::first_ahead(WriterId first, WriterId last,
                                                   std::span<const WritePosition> known) const {
  for (const WritePosition& own : positions(first, last, known.size() + 1)) {
    const auto other = std::ranges::find(known, own.writer, &WritePosition::writer);
    const std::uint64_t count = other == known.end() ? 0 : other->count;
    if (own.count > count) return WritePosition{own.writer, count};
  }
  return std::nullopt;
}

WritePage WriteLog::page_after(WritePosition after, std::size_t ids_max) const {
  const auto found = writers_.find(after.writer);
  if (found == writers_.end()) return {after};
  const Writer& writer = found->second;
  after.count = std::clamp(after.count, writer.dropped, writer.count());
  const auto first = writer.ids.begin() + static_cast<std::ptrdiff_t>(after.count - writer.dropped);
  const auto size = static_cast<std::ptrdiff_t>(std::min(ids_max, writer.count() - after.count));
  return {after, after.count == writer.dropped, {first, first + size}};
}

void WriteLog::visit(const PageVisitor& visitor) const {
  for (const auto& [id, writer] : writers_) {
    if (writer.dropped > 0) visitor({{id, writer.dropped}, true}, TimePoint::min());
  }
  for (const Arrival& arrival : arrivals_) {
    const WritePage page = page_after(arrival.after, arrival.size);
    if (page.after == arrival.after) visitor(page, arrival.learned);
  }
}

}  // namespace waggle::node
