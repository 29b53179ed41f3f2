// Data goes to its files as it arrives; only the other frames are buffered.
#include "cli/publish/tree_receiver_driver.hpp"

#include "trees/tree_manifest.hpp"

#include <algorithm>

namespace waggle::cli {

namespace {

mirror::FileError malformed_stream() {
  return {"waggled's answer is malformed; use a `waggle` of waggled's version"};
}

}  // namespace

void TreeReceiver::restart(bool has_data) {
  has_data_ = has_data;
  frame_.reset();
  buffer_.clear();
  result_.clear();
  writer_.set_guard({});
  std::erase_if(blobs_, [](const auto& blob) { return !blob.second.files.is_complete(); });
}

bool TreeReceiver::has(std::uint32_t number) const {
  const auto blob = blobs_.find(number);
  return blob != blobs_.end() && blob->second.files.is_complete();
}

bool TreeReceiver::is_complete() const {
  return blobs_.size() == files_.size() && std::ranges::all_of(blobs_, [](const auto& blob) {
           return blob.second.files.is_complete();
         });
}

std::string TreeReceiver::skipped() const {
  std::string skip = prefix_;
  for (std::uint32_t i = 0; i < std::min(files_.size(), mirror::SkippedBlobs::count_max); ++i)
    skip += has(i) ? '1' : '0';
  return skip;
}

mirror::FileResult<void> TreeReceiver::take(ByteView bytes) {
  using mirror::TreeFrame;
  while (!bytes.empty()) {
    const std::size_t wanted = frame_ ? frame_->size : TreeFrame::head_bytes - buffer_.size();
    const ByteView piece = bytes.first(std::min(wanted, bytes.size()));
    bytes = bytes.subspan(piece.size());
    if (frame_ && frame_->kind == TreeFrame::Kind::data) {
      if (auto written = write(frame_->number, piece); !written) return written;
    } else {
      append(buffer_, piece);
    }
    if (frame_) {
      frame_->size -= static_cast<std::uint32_t>(piece.size());
    } else if (piece.size() == wanted) {
      frame_ = TreeFrame::decode(std::exchange(buffer_, {}));
    }
    if (!frame_ || frame_->size > 0) continue;
    if (auto ended = end_frame(*frame_); !ended) return ended;
    frame_.reset();
    buffer_.clear();
  }
  return {};
}

mirror::FileResult<void> TreeReceiver::write(std::uint32_t number, ByteView bytes) {
  const auto blob = blobs_.find(number);
  if (blob == blobs_.end()) return malformed_stream();
  blob->second.received_bytes += bytes.size();
  progress_.add_fetched(bytes.size());
  if (blob->second.failure) return {};
  auto written = blob->second.files.write(bytes);
  if (written || !written.error().is_corrupt) return written;
  // waggled begins the blob again if a peer has sent wrong bytes. Otherwise publish() fails.
  blob->second.failure = written.error();
  return {};
}

mirror::FileResult<void> TreeReceiver::end_frame(const mirror::TreeFrame& frame) {
  using Kind = mirror::TreeFrame::Kind;
  if (frame.kind == Kind::manifest) return read_manifest(frame.number == 1);
  if (frame.kind == Kind::guard) {
    auto guard = mirror::TreeGuard::decode(buffer_);
    if (!guard) return malformed_stream();
    writer_.set_guard(*std::move(guard));
  }
  if (frame.kind == Kind::end) result_ = as_text(buffer_);
  if (frame.kind != Kind::begin) return {};
  if (frame.number >= files_.size()) return malformed_stream();
  if (has(frame.number)) return {};
  if (const auto earlier = blobs_.extract(frame.number))
    progress_.drop(earlier.mapped().received_bytes);
  auto files = mirror::BlobFiles::open(writer_, files_[frame.number]);
  if (!files) return files.error();
  // An incomplete one has a file open.
  if (has_data_ || files->is_complete()) blobs_.emplace(frame.number, Blob{std::move(*files)});
  return {};
}

mirror::FileResult<void> TreeReceiver::read_manifest(bool is_public) {
  const auto manifest = mirror::TreeManifest::decode(as_text(buffer_));
  if (!manifest) return malformed_stream();
  const std::string prefix = mirror::SkippedBlobs::prefix_of(buffer_, is_public);
  const bool is_same = std::exchange(prefix_, prefix) == prefix;
  if (!is_same) blobs_.clear();
  std::uint64_t total_bytes = 0;
  for (std::uint32_t i = 0; i < manifest->blobs.size(); ++i)
    total_bytes += has(i) ? 0 : manifest->blobs[i].whole.size;
  progress_.set_totals(total_bytes, 0);
  progress_.set_done(0, 0);
  if (is_same) return {};
  entries_ = manifest->entries_without_bytes();
  files_ = manifest->files_by_blob();
  writer_.set_rights({is_public ? 0777U : 0700U});
  if (const auto added = writer_.add_entries(entries_); !added) return added.error();
  return {};
}

mirror::FileResult<void> TreeReceiver::publish() {
  if (blobs_.size() != files_.size()) return malformed_stream();
  for (const auto& [number, blob] : blobs_) {
    if (!blob.files.is_complete()) return blob.failure.value_or(malformed_stream());
    for (mirror::PlacedFile& placed : files_[number]) entries_.push_back(std::move(placed.file));
  }
  return writer_.publish(entries_);
}

}  // namespace waggle::cli
