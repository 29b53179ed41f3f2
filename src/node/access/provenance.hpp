// A blob's provenance, and the rule that it implies for readers. Design:
// docs/internals/security.md.
#pragma once

#include "content/place.hpp"

#include <cstdint>
#include <string_view>
#include <vector>

namespace waggle::node {

/// Who may read the bytes on account of one supplier. The numbers are stored and sent.
enum class Audience : std::uint8_t {
  everybody,
  protocol,  ///< callers whom any place of the same protocol approves
  place,     ///< callers whom this place approves
};

/// A place that has delivered all bytes of a blob.
struct Supplier {
  content::Place place;
  content::Credential credential = content::Credential::none;
  Audience audience = Audience::everybody;  ///< by the settings under which the bytes came in
  bool operator==(const Supplier&) const = default;

  [[nodiscard]] static Supplier of(content::Supply supply, const content::AccessPolicy& policy);
  /// Of a blob that a public version shows, or else of one that no port gives to any caller.
  [[nodiscard]] static Supplier of_publication(content::Place place, bool is_open) {
    return {std::move(place), is_open ? content::Credential::none : content::Credential::caller,
            is_open ? Audience::everybody : Audience::place};
  }
  [[nodiscard]] bool is_publication() const {
    return place.server == content::Place::publication_server;
  }
  [[nodiscard]] bool is_private_publication() const {
    return is_publication() && credential == content::Credential::caller;
  }
  /// A setting of `challenge` also covers what came in earlier.
  [[nodiscard]] Audience audience_under(const content::AccessPolicy& policy) const {
    return policy.challenges(place.protocol) ? Audience::place : audience;
  }
};

/// The suppliers of one blob. Each of them opens the blob to its audience.
class Provenance {
 public:
  Provenance() = default;
  explicit Provenance(const Supplier& supplier) : suppliers_{supplier} {}

  /// A place that is listed keeps the wider audience and the lesser credential. Beyond
  /// limits::suppliers_per_blob_max the oldest supplier goes. @return true if anything changed
  bool add(const Supplier& supplier);
  /// Gives a listed place this audience and credential, also narrower ones. @return the same
  bool replace(const Supplier& supplier);

  [[nodiscard]] const std::vector<Supplier>& suppliers() const { return suppliers_; }
  [[nodiscard]] bool empty() const { return suppliers_.empty(); }
  [[nodiscard]] bool has(const content::Place& place) const;
  /// @param key  content::Place::key()
  [[nodiscard]] bool has_key(std::string_view key) const;

  /// True if everybody may read the blob. Without a supplier it may have come by any protocol.
  [[nodiscard]] bool is_open(const content::AccessPolicy& policy) const;
  /// True if the approval of any place at this server is enough.
  [[nodiscard]] bool is_open_at(std::string_view server, const content::AccessPolicy& policy) const;
  /// True if a caller whom `place` has approved may read the blob.
  [[nodiscard]] bool admits(const content::Place& place, const content::AccessPolicy& policy) const;

 private:
  std::vector<Supplier> suppliers_;
};

}  // namespace waggle::node
