// Loading and saving pin files.
#include "control/engine/pins_driver.hpp"

#include "base/io/async_driver.hpp"
#include "base/limits.hpp"
#include "mirror/oci/image.hpp"

#include <map>
#include <optional>
#include <string>
#include <utility>

namespace waggle::node {
namespace {

/// What a stored blob refers to, if it is a manifest or an index.
std::vector<Digest> references_of(const cache::DiskSet& store, const Digest& digest) {
  const auto blob = store.open_blob(digest);
  if (!blob || (*blob)->size() > limits::manifest_bytes_max) return {};
  Bytes bytes(1);
  if (!(*blob)->read(0, bytes) || as_text(bytes).find_first_of("{ \t\r\n") != 0) return {};
  bytes.resize((*blob)->size());
  if (!(*blob)->read(0, bytes)) return {};
  const auto document = mirror::read_image_document(as_text(bytes), mirror::own_architecture);
  if (!document) return {};
  std::vector<Digest> references;
  for (const auto* list : {&document->blobs, &document->manifests, &document->other_manifests}) {
    for (const mirror::ImageBlob& entry : *list) {
      if (const auto child = Digest::parse(entry.digest)) references.push_back(*child);
    }
  }
  return references;
}

/// Makes a pin file hold `text`; deletes it for nullopt.
Result<void> write_pin_file(cache::StoreDriver& store, const Digest& blob,
                            const std::optional<std::string>& text) {
  if (!text) return store.set_pinned(blob, false);
  const auto stored = store.read_pin(blob);
  if (stored && *stored == *text) return {};
  return store.set_pinned(blob, true, *text);
}

}  // namespace

PinsDriver::PinsDriver(boost::asio::any_io_executor executor,
                       const boost::asio::any_io_executor& disk, const cache::DiskSet& disks,
                       SetPinned set_pinned)
    : executor_(std::move(executor)),
      disk_(strand_of(disk)),
      disks_(disks),
      store_(disks.home()),
      set_pinned_(std::move(set_pinned)) {}

void PinsDriver::load(const std::vector<Digest>& pinned) {
  for (const Digest& blob : pinned) {
    const auto text = store_.read_pin(blob);
    table_.load(blob, text ? *text : std::string());
    set_pinned_(blob, true);
  }
  change([this](cache::PinTable& table) {
    table.group_bare_pins([this](const Digest& blob) { return references_of(disks_, blob); });
  });
  save();
}

void PinsDriver::change(const std::function<void(cache::PinTable&)>& edit) {
  edit(table_);
  for (const Digest& blob : table_.take_changed()) {
    set_pinned_(blob, table_.is_pinned(blob));
    unsaved_.insert(blob);
  }
}

void PinsDriver::save(Saved done) {
  std::map<Digest, std::optional<std::string>> files;
  for (const Digest& blob : std::exchange(unsaved_, {})) {
    files[blob] = table_.is_pinned(blob) ? std::optional(table_.text_of(blob)) : std::nullopt;
  }
  post_task(disk_, [this, alive = alive_, executor = executor_, &store = store_,
                    files = std::move(files), done = std::move(done)]() mutable {
    Result<void> result;
    std::vector<Digest> failed;
    for (const auto& [blob, text] : files) {
      const auto written = write_pin_file(store, blob, text);
      if (written) continue;
      result = written;
      failed.push_back(blob);
    }
    post_task(executor, [this, alive, result, failed = std::move(failed), done = std::move(done)] {
      if (!*alive) return;
      unsaved_.insert(failed.begin(), failed.end());
      if (done) done(result);
    });
  });
}

void PinsDriver::restore() {
  if (is_restoring_) return;
  for (const Digest& blob : table_.blobs()) unsaved_.insert(blob);
  if (unsaved_.empty()) return;
  is_restoring_ = true;
  save([this](const Result<void>&) { is_restoring_ = false; });
}

}  // namespace waggle::node
