// A reader that outlives this node's trouble with its disk: whoever reads has the right bytes.
#pragma once

#include "content/blob_reader.hpp"

#include <cstddef>
#include <functional>
#include <memory>
#include <vector>

namespace waggle::node {

/// Reads through one reader after the other: where one ends with MirrorError::rotten or not_stored,
/// the next goes on at the same byte.
class MendingReader final : public content::BlobReader {
 public:
  /// Another way to the same content after that error; nullptr: there is none.
  using Reopen = std::function<std::unique_ptr<content::BlobReader>(boost::system::error_code)>;
  /// The own copy, containerd's, a new download, and streaming if the disk refuses that.
  static constexpr std::size_t readers_max = 4;

  MendingReader(std::unique_ptr<content::BlobReader> first, Reopen reopen);
  void async_open(content::Callback<content::BlobInfo> done) override;
  void async_read(std::uint64_t offset, MutableByteView buffer,
                  content::Callback<std::size_t> done) override;
  [[nodiscard]] bool is_in_file() const override { return now().is_in_file(); }
  /// A span of 0 bytes: from now on async_read has them.
  void async_locate(std::uint64_t offset, std::uint64_t size_max,
                    content::Callback<content::FileSpan> done) override;
  [[nodiscard]] std::optional<int> complete_file_descriptor() const override {
    return now().complete_file_descriptor();
  }
  [[nodiscard]] std::optional<mirror::LastingFile> lasting_file() const override {
    return now().lasting_file();
  }
  void file_bytes_sent(std::uint64_t bytes) override { now().file_bytes_sent(bytes); }
  [[nodiscard]] std::string refused() const override { return now().refused(); }
  [[nodiscard]] boost::system::error_code upstream_error() const override {
    return now().upstream_error();
  }

 private:
  [[nodiscard]] content::BlobReader& now() const { return *readers_.back(); }
  /// True when there is a next reader.
  [[nodiscard]] bool replace(boost::system::error_code error);
  /// Opens the next reader and goes on, or says why not.
  template <typename T>
  void mend(boost::system::error_code error, const content::Callback<T>& done,
            std::function<void()> again);

  Reopen reopen_;
  /// Those before the last are still inside their callbacks, or keep what was given out open.
  std::vector<std::unique_ptr<content::BlobReader>> readers_;
};

}  // namespace waggle::node
