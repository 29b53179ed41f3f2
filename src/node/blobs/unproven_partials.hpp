// Short ranges never complete a blob, so a wrong byte from the origin could stay in its partial
// file for ever. Once another node has the proven blob, such a file is replaced from there. A core.
#pragma once

#include "base/digest.hpp"
#include "base/limits.hpp"
#include "content/read_policy.hpp"

#include <set>

namespace waggle::node {

class UnprovenPartials {
 public:
  /// A download begins on this node, without a partial file.
  void note_begun(const Digest& blob, bool has_holder) {
    if (from_holders_.size() >= limits::partials_max) from_holders_.clear();
    if (has_holder) {
      from_holders_.insert(blob);
    } else {
      from_holders_.erase(blob);
    }
  }
  /// For a read that would open a partial file again. Other kinds of read go on to the proof.
  [[nodiscard]] bool should_replace(const Digest& blob, content::ReadKind kind,
                                    bool has_holder) const {
    return has_holder && content::is_lazy(kind) && !content::is_for_container(kind) &&
           !from_holders_.contains(blob);
  }

 private:
  std::set<Digest> from_holders_;
};

}  // namespace waggle::node
