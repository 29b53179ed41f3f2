// The cache makes room under the stand-in, and lists the blob under its digest.
#include "node/blobs/provisional_reader_driver.hpp"

#include "content/origin_driver.hpp"

namespace waggle::node {

ProvisionalReader::ProvisionalReader(const Deps& deps, SwarmId swarm, const content::BlobRef& blob)
    : deps_(deps), swarm_(swarm), blob_(blob), reader_(deps.swarm, swarm, blob, std::nullopt) {
  deps_.readers[swarm_] = this;
}

ProvisionalReader::~ProvisionalReader() {
  deps_.readers.erase(swarm_);
  Inventory& inventory = deps_.distributor.inventory();
  inventory.expect_kind(blob_.digest, cache::CopyKind::ordinary);
  deps_.swarm.input([&](TimePoint now, transfer::Exchange&) {
    if (digest_) inventory.release_hold(now, *digest_, cache::Hold::writer);
  });
}

content::Async<content::BodyPart> ProvisionalReader::next(mirror::ByteRange rest,
                                                          content::Deadline deadline) {
  auto part = co_await reader_.next(rest, deadline);
  if (part) part->source = is_fed_ ? content::Source::upstream : content::Source::peer;
  co_return part;
}

void ProvisionalReader::feed() {
  is_fed_ = true;
  deps_.distributor.inventory().expect_kind(blob_.digest, kind());
  deps_.swarm.input([this](TimePoint now, transfer::Exchange& exchange) {
    exchange.feed(now, swarm_, blob_.size.value_or(0));
  });
}

content::Async<Digest> ProvisionalReader::stored() {
  // The commit on a hung disk has no end.
  while (!is_stored_ && deps_.distributor.inventory().disk_state() != DiskState::hung) {
    const auto error = co_await wait(std::chrono::steady_clock::now() + std::chrono::seconds(1));
    if (error == mirror::MirrorError::canceled) co_return error;
  }
  if (is_stored_ != true || !digest_) co_return mirror::MirrorError::not_stored;
  co_return *digest_;
}

void ProvisionalReader::named(const Digest& digest) {
  digest_ = digest;
  deps_.gate.delivered(digest, blob_.origin->supply());
  deps_.distributor.inventory().hold(digest, cache::Hold::writer);
  deps_.distributor.inventory().expect_kind(digest, kind());
}

void ProvisionalReader::ended(bool is_stored) {
  is_stored_ = is_stored;
  wake();
}

transfer::SwarmStatus ProvisionalReader::status() const {
  return deps_.distributor.exchange().status(swarm_).value_or(transfer::SwarmStatus());
}

cache::CopyKind ProvisionalReader::kind() const {
  if (!blob_.origin->is_dataset()) return cache::CopyKind::ordinary;
  return is_fed_ ? cache::CopyKind::segment : cache::CopyKind::duplicate_segment;
}

}  // namespace waggle::node
