// One job outstanding at a time: the states depend on each other.
#include "transfer/verify/running_proof.hpp"

#include <algorithm>

namespace waggle::transfer {

RunningProof::RunningProof(const std::optional<Digest>& digest, const BlobLayout& layout,
                           std::size_t lanes, std::uint64_t job_bytes)
    : digest_(digest),
      layout_(layout),
      running_(sha256_initial_midstate()),
      lanes_(static_cast<std::uint32_t>(lanes)),
      job_bytes_(job_bytes) {}

void RunningProof::add_link(ChunkIndex chunk, const LinkProof& link) {
  if (to_value(chunk) >= prefix_ && (digest_ || !link.is_last)) links_[chunk] = link;
}

void RunningProof::tell(ChunkIndex first, std::span<const Midstate> states) {
  std::uint32_t chunk = to_value(first);
  for (const Midstate& state : states) {
    if (was_misled_ || chunk + 1 >= layout_.chunk_count()) return;
    if (chunk >= prefix_) told_[ChunkIndex{chunk}] = state;
    ++chunk;
  }
}

/// Chunks from the prefix on that are here and want hashing, as many as `most`.
std::uint32_t RunningProof::present(const Bitfield& have, std::uint32_t most) const {
  const std::uint32_t limit = std::min(layout_.chunk_count(), prefix_ + most);
  std::uint32_t end = prefix_ + 1;
  while (end < limit && have.test(end) && !links_.contains(ChunkIndex{end})) ++end;
  return end - prefix_;
}

std::optional<RunningProof::Job> RunningProof::advance(const Bitfield& have, bool patient) {
  untold_ = 0;
  while (verdict_ == Verdict::open && hashing_ == 0 && prefix_ < layout_.chunk_count() &&
         have.test(prefix_)) {
    const auto link = links_.find(ChunkIndex{prefix_});
    if (link != links_.end() && link->second.begin == running_) {
      pass(link->second.is_last ? std::nullopt : std::optional(link->second.end));
      continue;
    }
    const auto most =
        static_cast<std::uint32_t>(std::max<std::uint64_t>(1, job_bytes_ / layout_.chunk_bytes()));
    Job job{.chunk = ChunkIndex{prefix_}, .begin = running_, .told = {}};
    job.count = present(have, std::max(most, lanes_));
    // The first begins where the prefix ends, each other one where a peer says.
    auto next = told_.find(job.chunk);
    while (next != told_.end() && job.told.size() + 1 < std::min(job.count, lanes_) &&
           to_value(next->first) == prefix_ + job.told.size()) {
      job.told.push_back(next->second);
      ++next;
    }
    const auto known = static_cast<std::uint32_t>(job.told.size() + 1);
    // After them comes nothing more to hash.
    const bool is_last =
        prefix_ + known == layout_.chunk_count() || links_.contains(ChunkIndex{prefix_ + known});
    if (patient && known < lanes_ && !is_last) {
      untold_ = job.count - known;
      return std::nullopt;
    }
    const bool is_full = known > 1 && known == lanes_;
    job.count = is_full ? known : std::max(known, std::min(job.count, most));
    hashing_ = job.count;
    return job;
  }
  return std::nullopt;
}

void RunningProof::hashed(ChunkIndex chunk, std::optional<Midstate> end,
                          std::optional<Digest> digest) {
  if (hashing_ == 0 || chunk != ChunkIndex{prefix_}) return;
  --hashing_;
  const auto told = told_.find(chunk);
  if (told != told_.end() && end && told->second != *end) {
    told_.clear();
    was_misled_ = true;
  }
  const bool is_last = prefix_ + 1 == layout_.chunk_count();
  if (!is_last && end) {
    pass(end);
  } else if (is_last && digest && (!digest_ || digest == digest_)) {
    digest_ = digest;
    pass(std::nullopt);
  } else {
    verdict_ = Verdict::refuted;
  }
}

void RunningProof::pass(std::optional<Midstate> end) {
  links_.erase(ChunkIndex{prefix_});
  told_.erase(ChunkIndex{prefix_});
  ++prefix_;
  if (end) {
    running_ = *end;
    midstates_.push_back(*end);
  } else {
    verdict_ = Verdict::proven;
  }
}

}  // namespace waggle::transfer
