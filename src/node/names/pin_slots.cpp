// A slot's media type names its holder and the time of its value.
#include "node/names/pin_slots.hpp"

#include "base/assert.hpp"
#include "base/text.hpp"

#include <algorithm>
#include <string>
#include <string_view>

namespace waggle::node {

PinSlots::PinSlots(const Records& records) {
  for (std::size_t index = 0; index < count; ++index) {
    const auto& record = records.at(index);
    if (!record || record->size == 0) continue;
    const std::string_view text = record->media_type;
    const std::size_t space = text.find(' ');
    const auto holder = NodeId::parse(text.substr(0, space));
    unsigned long long created_ms = 0;
    if (holder && mirror::parse_decimal(text.substr(space + 1), created_ms))
      slots_.at(index) = Slot{{{record->digest, record->size, ""}, created_ms}, *holder};
  }
}

std::vector<PinnedValue> PinSlots::values(const std::optional<PinnedValue>& own) const {
  std::vector<PinnedValue> all;
  for (const auto& slot : slots_) {
    if (slot) all.push_back(slot->value);
  }
  if (own) all.push_back(*own);
  std::ranges::stable_sort(all, std::greater(), &PinnedValue::created_ms);
  std::vector<PinnedValue> distinct;
  for (const PinnedValue& value : all) {
    if (std::ranges::count(distinct, value.blob, &PinnedValue::blob) == 0)
      distinct.push_back(value);
  }
  return distinct;
}

std::optional<PinSlots::Write> PinSlots::update(
    const NodeId& self, const std::optional<PinnedValue>& own,
    const std::function<bool(const NodeId&)>& is_live) const {
  const auto first = [this](const auto& matches) {
    return static_cast<std::size_t>(std::ranges::find_if(slots_, matches) - slots_.begin());
  };
  std::size_t index = first([&](const auto& slot) { return slot && slot->holder == self; });
  if (!own) return index < count ? std::optional(Write{index, {}}) : std::nullopt;
  const PinnedValue& value = *own;
  WAGGLE_ASSERT(value.blob.media_type.empty());
  const auto is_same = [&](const auto& slot) { return slot && slot->value.blob == value.blob; };
  const auto is_held = [&](const auto& slot) { return slot && is_live(slot->holder); };
  if (index == count) {
    if (first([&](const auto& slot) { return is_same(slot) && is_held(slot); }) < count)
      return std::nullopt;
    index = first(is_same);
  }
  if (index == count) index = first([](const auto& slot) { return !slot; });
  if (index == count) index = first(std::not_fn(is_held));
  if (index == count) return std::nullopt;
  return Write{index,
               {value.blob.digest, value.blob.size,
                self.to_string() + " " + std::to_string(value.created_ms)}};
}

}  // namespace waggle::node
