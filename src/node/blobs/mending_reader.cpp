// One reader after the other.
#include "node/blobs/mending_reader.hpp"

#include <utility>

namespace waggle::node {

MendingReader::MendingReader(std::unique_ptr<content::BlobReader> first, Reopen reopen)
    : reopen_(std::move(reopen)) {
  inner_ = std::move(first);
}

bool MendingReader::replace(boost::system::error_code error) {
  if (is_canceled()) return false;
  auto other = reopen_(error);
  if (!other) return false;
  failed_.push_back(std::exchange(inner_, std::move(other)));
  is_open_ = false;
  return true;
}

content::Async<content::BlobInfo> MendingReader::open(content::Deadline deadline) {
  for (;;) {
    const auto info = co_await inner_->open(deadline);
    if (info) is_open_ = true;
    if (info || content::is_interruption(info.error()) || !replace(info.error())) co_return info;
  }
}

content::Async<content::BodyPart> MendingReader::next(mirror::ByteRange rest,
                                                      content::Deadline deadline) {
  for (;;) {
    if (!is_open_) {
      const auto info = co_await open(deadline);
      if (!info) co_return info.error();
    }
    const auto part = co_await inner_->next(rest, deadline);
    if (part || content::is_interruption(part.error()) || !replace(part.error())) co_return part;
  }
}

}  // namespace waggle::node
