// All that clients ask the Hub about one commit, as one blob, and the answers that follow from it.
// Format: docs/internals/cache-format.md.
#pragma once

#include "base/digest.hpp"
#include "mirror/huggingface/hub_record.hpp"
#include "mirror/huggingface/hub_route.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace waggle::mirror {

struct StoredListing {
  /// About 250,000 files. A larger listing is not stored.
  static constexpr std::size_t bytes_max = std::size_t{32} << 20U;

  struct Entry {
    bool is_directory = false;
    std::uint64_t size = 0;
    std::string oid;      ///< in git; empty if git has only a pointer to a xet file
    std::string lfs_oid;  ///< empty for a file in git; the Hub may have masked it
    std::uint64_t pointer_size = 0;
    /// The file's sha256, if the Hub has given the file to the listing's maker.
    std::optional<Digest> stored;
    std::string xet_id{};  ///< empty if the Hub names none, or has masked it
  };
  struct Answer {
    HubRecord record;
    std::string json{};                  ///< of a 200 that is not about a file
    std::optional<Digest> git_digest{};  ///< the sha256 of a file in git, if it is known
  };

  std::string commit;
  bool is_public = false;                ///< neither private nor gated
  std::string info;                      ///< the Hub's JSON
  std::string refs;                      ///< the same; may be empty
  std::map<std::string, Entry> entries;  ///< by path
  /// Set: the entries cover only this path, and not the whole tree. It is a part of the name, and
  /// not of the blob.
  std::string folder;

  /// Takes the entries of one page of the recursive tree.
  void add_page(std::string_view tree_json);

  [[nodiscard]] std::string encode() const;
  /// nullopt for another version of the format, too.
  [[nodiscard]] static std::optional<StoredListing> decode(std::string_view blob);

  /// What the Hub would answer if the route's revision were this commit; nullopt if that does not
  /// follow from the listing. @param body  of the request
  [[nodiscard]] std::optional<Answer> answer(const HubRoute& route, std::string_view body) const;
};

}  // namespace waggle::mirror
