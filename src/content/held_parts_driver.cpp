// A reader may reuse a descriptor's number, so files are compared by inode.
#include "content/held_parts_driver.hpp"

#include <fcntl.h>
#include <sys/stat.h>

namespace waggle::content {

bool HeldParts::add(BodyPart part) {
  if (part.descriptor < 0) {
    part.memory = copies_.emplace_back(to_bytes(part.memory));
    memory_bytes_ += part.size;
  } else {
    struct stat status {};
    if (::fstat(part.descriptor, &status) != 0) return false;
    File file{{status.st_dev, status.st_ino}, nullptr};
    if (files_.empty() || files_.back().id != file.id) {
      file.descriptor =
          std::make_shared<const Descriptor>(::fcntl(part.descriptor, F_DUPFD_CLOEXEC, 0));
      if (!file.descriptor->is_open()) return false;
      files_.push_back(std::move(file));
    }
    part.descriptor = files_.back().descriptor->get();
  }
  size_ += part.size;
  if (!parts_.empty() && part.descriptor >= 0 && parts_.back().descriptor == part.descriptor &&
      parts_.back().file_offset + parts_.back().size == part.file_offset) {
    parts_.back().size += part.size;
  } else {
    parts_.push_back(part);
  }
  return true;
}

HeldParts HeldParts::successor() const {
  HeldParts next;
  if (!files_.empty()) next.files_.push_back(files_.back());
  return next;
}

}  // namespace waggle::content
