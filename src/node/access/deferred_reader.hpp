// A reader that is chosen later, when the access decision has been made.
#pragma once

#include "content/blob_reader_driver.hpp"

namespace waggle::node {

class DeferredReader final : public content::WrappingReader {
 public:
  using Open = std::function<std::unique_ptr<content::BlobReader>()>;
  using Choice = std::function<void(const Open&)>;

  /// @param choose  is called by open(), and calls its argument once. That call does nothing after
  ///                this reader's end.
  explicit DeferredReader(std::function<void(Choice)> choose) : choose_(std::move(choose)) {}

  content::Async<content::BlobInfo> open(content::Deadline deadline) override {
    if (const auto choose = std::exchange(choose_, nullptr)) {
      choose(unless_canceled([this](const Open& open_chosen) {
        inner_ = open_chosen();
        wake();
      }));
    }
    while (!inner_) {
      if (const auto error = co_await wait(deadline)) co_return error;
    }
    co_return co_await inner_->open(deadline);
  }

 private:
  std::function<void(Choice)> choose_;
};

}  // namespace waggle::node
