// A reader that outlives the failure of its source.
#pragma once

#include "content/blob_reader_driver.hpp"

#include <functional>
#include <memory>
#include <vector>

namespace waggle::node {

/// Reads through one reader after the other: where one fails, the next goes on at the same byte.
class MendingReader final : public content::WrappingReader {
 public:
  /// Another way to the same content after that error; nullptr: there is none.
  using Reopen = std::function<std::unique_ptr<content::BlobReader>(boost::system::error_code)>;

  MendingReader(std::unique_ptr<content::BlobReader> first, Reopen reopen);
  content::Async<content::BlobInfo> open(content::Deadline deadline) override;
  content::Async<content::BodyPart> next(mirror::ByteRange rest,
                                         content::Deadline deadline) override;
  [[nodiscard]] std::optional<mirror::LastingFile> lasting_file() const override {
    return inner_->lasting_file();
  }

 private:
  /// True when there is a next reader.
  [[nodiscard]] bool replace(boost::system::error_code error);

  Reopen reopen_;
  std::vector<std::unique_ptr<content::BlobReader>> failed_;  ///< keep what they gave out open
  bool is_open_ = false;
};

}  // namespace waggle::node
