// What a simulated node checks, stores and reads for its swarms.
#include "sim/node.hpp"
#include "sim/simulator.hpp"

#include <algorithm>
#include <utility>

namespace waggle::sim {
namespace {

using namespace std::chrono_literals;
using transfer::ChunkVerdict;

constexpr Duration commit_time = 5ms;

}  // namespace

void Node::run(const transfer::VerifyChunk& verify) {
  const auto buffer = buffers_.find({verify.swarm, verify.chunk, verify.source});
  const bool found = buffer != buffers_.end();
  const BlockVariants variants = found ? buffer->second : BlockVariants();
  if (found) buffers_.erase(buffer);
  const BufferKey key{verify.swarm, verify.chunk, verify.source};
  later_for(verify.swarm, hash_time, [this, verify, variants, found, key](TimePoint now) {
    transfer::CheckedChunk checked{ChunkVerdict::store_failed, {}};
    DiskPartial* stored = partial(verify.swarm);
    if (!found) {
      checked.verdict = ChunkVerdict::mismatch;  // it went with its session
    } else if (stored != nullptr && !disk_.full) {
      const BlobLayout layout(stored->size);
      checked = check_chunk(verify, swarms_.at(verify.swarm).digest, layout, variants);
      if (checked.verdict == ChunkVerdict::ok) {
        stored->chunks[verify.chunk] = {variants.at(0), verify.record};
      }
    }
    const bool is_kept =
        checked.verdict == ChunkVerdict::mismatch && verify.source == transfer::piece_source;
    if (is_kept && found) buffers_.try_emplace(key, variants);
    core_->exchange().chunk_verified(now, verify.swarm, verify.chunk, verify.source,
                                     checked.verdict, checked.blocks);
  });
}

void Node::run(const transfer::HashLink& hash) {
  later_for(hash.swarm, hash_time, [this, hash](TimePoint now) {
    DiskPartial* stored = partial(hash.swarm);
    const bool is_empty = stored != nullptr && stored->size == 0;
    transfer::LinkHash end;  // none of what cannot be read
    if (is_empty || (stored != nullptr && stored->chunks.contains(hash.chunk))) {
      end = hash_link(swarms_.at(hash.swarm).digest, BlobLayout(stored->size), hash.chunk,
                      is_empty ? true_bytes : stored->chunks.at(hash.chunk).variant, hash.begin);
    }
    core_->exchange().link_hashed(now, hash.swarm, hash.chunk, end.end, end.digest);
    if (end.end && hash.count > 1)
      run({hash.swarm, ChunkIndex{to_value(hash.chunk) + 1}, *end.end, hash.count - 1});
  });
}

void Node::run(const transfer::CommitBlob& commit) {
  expect(sim_, committing_.insert(commit.swarm).second, "a blob is committed once");
  const CommitCrash crash = std::exchange(disk_.commit_crash, CommitCrash::none);
  if (crash == CommitCrash::before_rename) return sim_.faults().crash_soon(index_);
  later(disk_time(commit_time), [this, commit, crash](TimePoint now) {
    committing_.erase(commit.swarm);
    DiskPartial* stored = partial(commit.swarm);
    const transfer::SwarmKey key = swarms_.at(commit.swarm);
    if (stored == nullptr || disk_.full)
      return core_->exchange().blob_committed(now, commit.swarm, false);
    check_commit(*this, *stored, key.digest);
    disk_.blobs[key.digest] = stored->size;
    disk_.partials.erase(key);
    if (crash == CommitCrash::after_rename) return sim_.faults().crash_soon(index_);
    committed_.insert(key.digest);
    core_->exchange().blob_committed(now, commit.swarm, true);
  });
}

void Node::run(const transfer::CloseBlob& close) {
  const auto key = swarms_.find(close.swarm);
  if (key == swarms_.end()) return;
  ++closed_[close.swarm];
  if (close.discard) disk_.partials.erase(key->second);
  std::erase_if(buffers_,
                [&](const auto& entry) { return std::get<0>(entry.first) == close.swarm; });
  ready_.erase(close.swarm);
}

void Node::run(const transfer::LoadMidstates& load) {
  later(disk_time(write_time), [this, load](TimePoint now) {
    const auto found = disk_.blobs.find(load.digest);
    std::optional<std::vector<Midstate>> list;
    if (found != disk_.blobs.end()) list = told_midstates(lie_, {load.digest, found->second});
    core_->exchange().midstates_loaded(now, load.digest, std::move(list));
  });
}

}  // namespace waggle::sim
