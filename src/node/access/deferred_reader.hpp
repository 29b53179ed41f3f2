// A reader that is chosen later, when the access decision has been made.
#pragma once

#include "content/blob_reader.hpp"

#include <functional>
#include <memory>
#include <utility>

namespace waggle::node {

class DeferredReader final : public content::BlobReader {
 public:
  using Open = std::function<std::unique_ptr<content::BlobReader>()>;
  using Choice = std::function<void(const Open&)>;

  /// @param choose  is called by async_open, and calls its argument once. That call does nothing
  ///                after this reader's end.
  explicit DeferredReader(std::function<void(Choice)> choose) : choose_(std::move(choose)) {}

  void async_open(content::Callback<content::BlobInfo> done) override {
    choose_([weak = std::weak_ptr(chosen_), done = std::move(done)](const Open& open) {
      const auto chosen = weak.lock();
      if (!chosen) return;
      *chosen = open();
      (*chosen)->async_open(done);
    });
  }
  void async_read(std::uint64_t offset, MutableByteView buffer,
                  content::Callback<std::size_t> done) override {
    (*chosen_)->async_read(offset, buffer, std::move(done));
  }
  [[nodiscard]] bool is_in_file() const override { return *chosen_ && (*chosen_)->is_in_file(); }
  void async_locate(std::uint64_t offset, std::uint64_t size_max,
                    content::Callback<content::FileSpan> done) override {
    (*chosen_)->async_locate(offset, size_max, std::move(done));
  }
  [[nodiscard]] std::optional<int> complete_file_descriptor() const override {
    return (*chosen_)->complete_file_descriptor();
  }
  void file_bytes_sent(std::uint64_t bytes) override { (*chosen_)->file_bytes_sent(bytes); }
  [[nodiscard]] std::string refused() const override {
    return *chosen_ ? (*chosen_)->refused() : std::string();
  }
  [[nodiscard]] boost::system::error_code upstream_error() const override {
    return *chosen_ ? (*chosen_)->upstream_error() : boost::system::error_code();
  }

 private:
  using Slot = std::unique_ptr<content::BlobReader>;

  std::function<void(Choice)> choose_;
  std::shared_ptr<Slot> chosen_ = std::make_shared<Slot>();
};

}  // namespace waggle::node
