// A JSON answer of the Hub's API as the cluster stores it.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

namespace waggle::mirror {

/// With this, a request for a revision is treated as that of `waggle mount`: the Hub is asked, and
/// gets more time.
inline constexpr const char* command_header = "x-waggle-command";
/// Marks a document that stands in for the Hub's answer.
inline constexpr const char* last_known_header = "x-waggle-last-known";

/// Larger answers of the API are proxied.
inline constexpr std::uint64_t hub_document_bytes_max = 32 * 1024 * 1024;

struct HubDocument {
  std::string json;
  std::string next_page;  ///< path and query below the endpoint; empty on the last page

  /// The next page, a line feed, and the JSON.
  [[nodiscard]] std::string to_blob() const { return next_page + "\n" + json; }
  [[nodiscard]] static HubDocument from_blob(std::string_view blob);
  /// Makes one page of this and the next. False, and no change, unless both are JSON arrays.
  [[nodiscard]] bool append(const HubDocument& page);
};

/// Replaces the key "xetHash" of LFS files. A client that sees that key insists on xet, and nodes
/// of release 0.4.0 serve stored documents as they are.
inline constexpr const char* hidden_xet_key = "waggleXetId";

struct HubJson {
  std::string text;               ///< with hidden_xet_key
  std::string commit;             ///< the top-level "sha", if it is one
  std::optional<bool> is_public;  ///< set if the text says whether it is private and gated
};
/// nullopt for text that is not JSON, or is nested deeper than 128 levels.
[[nodiscard]] std::optional<HubJson> clean_hub_json(std::string_view text);

/// The text for a client: each hidden id gets its key back, or is removed.
/// @param shows  is given the file's sha256 as listed, and its size; empty: no id is shown
[[nodiscard]] std::string show_xet_ids(
    std::string json, const std::function<bool(const std::string&, std::uint64_t)>& shows);

/// The URL that a Link header names as rel="next"; empty if there is none.
[[nodiscard]] std::string next_link(std::string_view header);

}  // namespace waggle::mirror
