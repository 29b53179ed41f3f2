// Remembers which bytes xet clients have got before their file's proof, and revokes their plans if
// those were wrong. A core. Design: docs/internals/xet.md.
#pragma once

#include "base/bytes.hpp"

#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <string>
#include <vector>

namespace waggle::mirror {

/// Element i is a checksum of the terms 0 to i of one read of a file.
using TermChain = std::span<const std::uint64_t>;

/// A key names a file. A plan is known by its stamp. Times are Unix milliseconds.
class EarlyTerms {
 public:
  /// Beyond these limits, terms wait for the proof.
  static constexpr std::size_t files_max = 4096;
  static constexpr std::size_t marks_max = 8;
  /// Since a file's last plan.
  static constexpr std::uint64_t remembered_ms = 7ULL * 24 * 3'600'000;

  /// The stamp of a new plan. It is above all earlier ones of the file, even if the clock goes
  /// back.
  /// @param is_early  the plan's terms should leave before the proof
  [[nodiscard]] std::uint64_t stamp(std::uint64_t now, const std::string& key, bool is_early);
  /// False once a last term may have left, because nothing could stop that download any more.
  [[nodiscard]] bool may_be_early(const std::string& key, std::uint64_t stamp) const;
  [[nodiscard]] bool is_revoked(const std::string& key, std::uint64_t stamp) const;
  /// A download asks for several plans with one token, which is known by its time. After a
  /// mismatch, an older token gets further plans only when it has asked for the file's start again.
  [[nodiscard]] bool may_continue(const std::string& key, std::uint64_t token) const;
  void begin_again(const std::string& key, std::uint64_t token);

  /// These terms may leave. False at marks_max. @pre may_be_early(), and the chain is not empty
  [[nodiscard]] bool mark(const std::string& key, TermChain chain);
  [[nodiscard]] bool is_marked(const std::string& key, TermChain chain, std::uint64_t term) const;
  /// If true, the last term needs settle() with a whole chain.
  [[nodiscard]] bool has_marks(const std::string& key) const;
  /// Revokes all plans of the file unless the marks agree with its proven bytes.
  /// @param proven  empty if no marked byte is known to be right
  /// @return true if it has revoked them
  bool settle(std::uint64_t now, const std::string& key, TermChain proven);

  [[nodiscard]] Bytes encode() const;
  /// Empty for damaged input.
  [[nodiscard]] static EarlyTerms decode(ByteView bytes);

 private:
  struct Mark {
    std::uint64_t term = 0;
    std::uint64_t checksum = 0;
    [[nodiscard]] bool is_in(TermChain chain) const {
      return term < chain.size() && chain[term] == checksum;
    }
  };
  struct File {
    std::uint64_t last_stamp = 0;
    std::uint64_t early_from = 0;     ///< a stamp; 0: no plan is early
    std::uint64_t revoked_until = 0;  ///< a stamp
    std::vector<Mark> marks;
    std::set<std::uint64_t> restarted_tokens;
  };

  /// An empty one if the key is unknown.
  [[nodiscard]] const File& find(const std::string& key) const;

  std::map<std::string, File> files_;
  std::uint64_t last_stamp_ = 0;
};

}  // namespace waggle::mirror
