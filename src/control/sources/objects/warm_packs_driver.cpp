// Pins and mounts need a blob for each object, so they keep only descriptions in packs.
#include "control/sources/objects/warm_packs_driver.hpp"

#include "control/snapshots/snapshots_driver.hpp"

#include <algorithm>

namespace waggle::node {
namespace {

bool fits_record(const mirror::SelectedObject& object) {
  return object.size <= mirror::ObjectRecords::tail_bytes_max;
}

}  // namespace

void WarmPacks::plan(const cache::ImagePin& pin, const std::vector<mirror::SelectedObject>& objects,
                     bool has_packs) {
  const WarmOptions& options = job_.options;
  is_pinning_ = options.pin || job_.deps.snapshots.newest([&](const Snapshot& other) {
    return other.pin == pin && job_.deps.snapshots.state_of(other).is_pinned;
  });
  on_descriptions_ = listener(&WarmPacks::add_descriptions);
  if (is_pinning_ || options.mount || !has_packs ||
      std::ranges::count_if(objects, fits_record) <= small_files_max)
    return;
  on_objects_ = listener(&WarmPacks::add_objects);
  for (const mirror::SelectedObject& object : objects)
    small_bytes_ += fits_record(object) ? object.size : 0;
}

bool WarmPacks::takes(const mirror::SelectedObject& object) const {
  return on_objects_ && fits_record(object);
}

boost::asio::awaitable<bool> WarmPacks::keep_object(const mirror::SourcedVersion& object) {
  return records_.keep_for_job(object, Contents::whole_object, on_objects_);
}

boost::asio::awaitable<bool> WarmPacks::keep_description(const mirror::SourcedVersion& object) {
  const Contents contents = is_pinning_ ? Contents::pinned_description : Contents::anything;
  return records_.keep_for_job(object, contents, on_descriptions_);
}

content::PackListener WarmPacks::listener(void (WarmPacks::*add)(const Result<content::Piece>&)) {
  return std::make_shared<content::PackListener::element_type>(
      [weak = weak_from_this(), add](const Result<content::Piece>& pack) {
        if (const auto self = weak.lock()) ((*self).*add)(pack);
      });
}

void WarmPacks::add_objects(const Result<content::Piece>& pack) {
  if (!pack && job_.core.keeps_blobs())
    job_.core.fail({job_.deps.why_not_kept(small_bytes_), FailureCause::no_room});
  if (!pack) return;
  job_.core.hold(pack->digest);
  packs_[pack->digest] = pack->size;
}

// Without its description an object costs a HEAD, which is no reason to fail.
void WarmPacks::add_descriptions(const Result<content::Piece>& pack) {
  if (pack) job_.core.hold(pack->digest);
}

}  // namespace waggle::node
