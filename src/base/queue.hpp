// Draining a queue one element at a time, as the poll functions of the cores do.
#pragma once

#include <deque>
#include <optional>
#include <utility>

namespace waggle {

/// Removes and returns the first element, if there is one.
template <typename T>
[[nodiscard]] std::optional<T> take_front(std::deque<T>& queue) {
  if (queue.empty()) return std::nullopt;
  T first = std::move(queue.front());
  queue.pop_front();
  return first;
}

}  // namespace waggle
