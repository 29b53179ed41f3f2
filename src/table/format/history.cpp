// Every figure only rises. Forgetting one is safe: a deleted record may then return.
#include "table/format/history.hpp"

#include "base/msg.hpp"

#include <algorithm>

namespace waggle::objects {

void History::note_received(const Version& version) {
  if (version.clock <= received_from(version.writer)) return;
  received_[version.writer] = version.clock;
  ++change_count_;
  if (received_.size() <= writers_max) return;
  received_.erase(
      std::ranges::min_element(received_, {}, [](const auto& entry) { return entry.second; }));
}

void History::note_dropped_tombstone(std::uint64_t clock) {
  if (clock <= newest_dropped_) return;
  newest_dropped_ = clock;
  ++change_count_;
}

void History::adopt(const History& other) {
  note_dropped_tombstone(other.newest_dropped_);
  for (const auto& [writer, clock] : other.received_) note_received({clock, writer});
}

std::uint64_t History::received_from(std::uint64_t writer) const {
  const auto found = received_.find(writer);
  return found == received_.end() ? 0 : found->second;
}

bool History::proves_deleted(const Record& record) const {
  return record.object && record.version.clock < newest_dropped_ &&
         record.version.clock <= received_from(record.version.writer);
}

std::vector<std::uint64_t> History::to_numbers() const {
  std::vector<std::uint64_t> numbers{newest_dropped_};
  for (const auto& [writer, clock] : received_) numbers.insert(numbers.end(), {writer, clock});
  return numbers;
}

History History::from_numbers(std::span<const std::uint64_t> numbers) {
  History history;
  if (numbers.size() % 2 == 0 || numbers.size() > 1 + 2 * writers_max) return history;
  history.newest_dropped_ = numbers.front();
  for (std::size_t i = 1; i < numbers.size(); i += 2)
    history.note_received({numbers[i + 1], numbers[i]});
  return history;
}

Bytes TableState::encode() const {
  const std::vector<std::uint64_t> numbers = history.to_numbers();
  MsgWriter out;
  out.array(2 + numbers.size()).boolean(is_partial).uint(writer);
  for (const std::uint64_t number : numbers) out.uint(number);
  return out.take();
}

Result<TableState> TableState::decode(ByteView bytes) {
  MsgReader in = MsgReader::parse(bytes, {.depth = 1, .elements = 3 + 2 * History::writers_max});
  TableState state;
  state.is_partial = in.boolean();
  state.writer = in.uint();
  std::vector<std::uint64_t> numbers;
  while (in.ok() && in.remaining() > 0) numbers.push_back(in.uint());
  if (!in.done()) return in.error();
  state.history = History::from_numbers(numbers);
  return state;
}

}  // namespace waggle::objects
