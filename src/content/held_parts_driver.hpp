// Parts of a body that stay valid while their reader goes on.
#pragma once

#include "base/io/descriptor_driver.hpp"
#include "content/blob_reader_driver.hpp"

#include <memory>
#include <utility>
#include <vector>

namespace waggle::content {

class HeldParts {
 public:
  HeldParts() = default;
  HeldParts(HeldParts&&) = default;
  HeldParts& operator=(HeldParts&&) = default;

  /// Copies a part in memory, and keeps the file of any other open. Neighbours in one file become
  /// one part. @return false if the process has no descriptor left
  [[nodiscard]] bool add(BodyPart part);
  /// An empty object that shares the last file, so that a long read needs only one descriptor.
  [[nodiscard]] HeldParts successor() const;

  [[nodiscard]] const std::vector<BodyPart>& parts() const { return parts_; }
  [[nodiscard]] std::uint64_t size() const { return size_; }
  [[nodiscard]] std::uint64_t memory_bytes() const { return memory_bytes_; }

 private:
  struct File {
    std::pair<std::uint64_t, std::uint64_t> id;  ///< device and inode
    std::shared_ptr<const Descriptor> descriptor;
  };

  std::vector<BodyPart> parts_;
  std::vector<Bytes> copies_;
  std::vector<File> files_;
  std::uint64_t size_ = 0;
  std::uint64_t memory_bytes_ = 0;
};

}  // namespace waggle::content
