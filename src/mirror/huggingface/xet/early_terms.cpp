// A mark stands for all terms up to its own. Format: docs/internals/cache-format.md.
#include "mirror/huggingface/xet/early_terms.hpp"

#include "base/assert.hpp"
#include "base/msg.hpp"

#include <algorithm>

namespace waggle::mirror {

const EarlyTerms::File& EarlyTerms::find(const std::string& key) const {
  static const File unknown;
  const auto found = files_.find(key);
  return found == files_.end() ? unknown : found->second;
}

std::uint64_t EarlyTerms::stamp(std::uint64_t now, const std::string& key, bool is_early) {
  last_stamp_ = std::max(now, last_stamp_ + 1);
  if (is_early && !files_.contains(key)) {
    std::erase_if(
        files_, [now](const auto& entry) { return entry.second.last_stamp + remembered_ms < now; });
    if (files_.size() < files_max) files_.try_emplace(key);
  }
  if (const auto found = files_.find(key); found != files_.end()) {
    found->second.last_stamp = last_stamp_;
    if (is_early && found->second.early_from == 0) found->second.early_from = last_stamp_;
  }
  return last_stamp_;
}

bool EarlyTerms::may_be_early(const std::string& key, std::uint64_t stamp) const {
  const File& file = find(key);
  return file.early_from != 0 && stamp >= file.early_from;
}

bool EarlyTerms::is_revoked(const std::string& key, std::uint64_t stamp) const {
  return stamp <= find(key).revoked_until;
}

bool EarlyTerms::may_continue(const std::string& key, std::uint64_t token) const {
  return !is_revoked(key, token) || find(key).restarted_tokens.contains(token);
}

void EarlyTerms::begin_again(const std::string& key, std::uint64_t token) {
  const auto found = files_.find(key);
  if (found != files_.end() && is_revoked(key, token)) found->second.restarted_tokens.insert(token);
}

bool EarlyTerms::mark(const std::string& key, TermChain chain) {
  WAGGLE_ASSERT(find(key).early_from != 0 && !chain.empty());
  std::vector<Mark>& marks = files_.at(key).marks;
  std::erase_if(marks, [chain](const Mark& mark) { return mark.is_in(chain); });
  if (marks.size() >= marks_max) return false;
  marks.push_back({chain.size() - 1, chain.back()});
  return true;
}

bool EarlyTerms::is_marked(const std::string& key, TermChain chain, std::uint64_t term) const {
  return std::ranges::any_of(
      find(key).marks, [&](const Mark& mark) { return mark.term >= term && mark.is_in(chain); });
}

bool EarlyTerms::has_marks(const std::string& key) const { return !find(key).marks.empty(); }

bool EarlyTerms::settle(std::uint64_t now, const std::string& key, TermChain proven) {
  const auto found = files_.find(key);
  if (found == files_.end()) return false;
  File& file = found->second;
  const bool is_right =
      std::ranges::all_of(file.marks, [proven](const Mark& mark) { return mark.is_in(proven); });
  file.marks.clear();
  file.early_from = 0;
  if (!is_right) {
    file.revoked_until = stamp(now, key, false);
    file.restarted_tokens.clear();
  }
  if (file.revoked_until == 0) files_.erase(found);
  return !is_right;
}

Bytes EarlyTerms::encode() const {
  MsgWriter out;
  out.array(3).uint(1).uint(last_stamp_).array(files_.size());
  for (const auto& [key, file] : files_) {
    out.array(4 + 2 * file.marks.size()).str(key).uint(file.last_stamp);
    out.uint(file.early_from).uint(file.revoked_until);
    for (const Mark& mark : file.marks) out.uint(mark.term).uint(mark.checksum);
  }
  return out.take();
}

EarlyTerms EarlyTerms::decode(ByteView bytes) {
  MsgLimits bounds;
  bounds.elements = files_max;
  MsgReader in = MsgReader::parse(bytes, bounds);
  if (in.uint() != 1) return {};
  EarlyTerms early;
  early.last_stamp_ = in.uint(INT64_MAX);
  for (MsgReader list = in.array(); list.ok() && list.remaining() > 0;) {
    MsgReader fields = list.array();
    File& file = early.files_[std::string(fields.str())];
    file.last_stamp = fields.uint(early.last_stamp_);
    file.early_from = fields.uint(file.last_stamp);
    file.revoked_until = fields.uint(file.last_stamp);
    while (fields.ok() && fields.remaining() > 0 && file.marks.size() < marks_max)
      file.marks.push_back({fields.uint(), fields.uint()});
    if (!fields.done() || !list.ok()) return {};
  }
  return early;
}

}  // namespace waggle::mirror
