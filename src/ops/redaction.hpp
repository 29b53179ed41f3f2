// What the ops port leaves out while a protocol is set to `challenge`: the digests, names and
// events of that protocol's content. It never shows publications. Design:
// docs/internals/security.md.
#pragma once

#include "base/digest.hpp"
#include "content/place.hpp"

#include <cstdint>
#include <functional>
#include <string_view>
#include <utility>
#include <vector>

namespace waggle::ops {

struct BlobInfo;
struct DoctorReport;
struct DownloadInfo;
struct DrainInfo;
struct Event;
struct ObjectsInfo;
struct StatusInfo;
struct SwarmInfo;
struct VerifyInfo;
struct WarmInfo;

class Redaction {
 public:
  /// What a blob's provenance says. `unknown`: it has none, and no node holds it.
  /// `personal`: it is part of a private publication.
  enum class Secrecy : std::uint8_t { open, unknown, secret, personal };

  /// Hides nothing.
  Redaction() = default;
  Redaction(content::AccessPolicy policy, std::function<Secrecy(const Digest&)> secrecy_of)
      : policy_(policy), secrecy_of_(std::move(secrecy_of)) {}

  /// Only publications stay hidden.
  void show_all_protocols() { policy_ = {}; }

  [[nodiscard]] bool is_active() const { return policy_.challenges_any(); }
  /// @param name  as users write it, or a digest; an empty one is shown
  [[nodiscard]] bool hides_name(std::string_view name) const;
  [[nodiscard]] bool is_secret(std::string_view digest) const;
  [[nodiscard]] bool hides(const BlobInfo& blob) const;
  [[nodiscard]] bool hides(const DownloadInfo& download) const;
  [[nodiscard]] bool hides(const Event& event) const;
  [[nodiscard]] bool hides(const SwarmInfo& swarm) const;
  [[nodiscard]] bool hides(const WarmInfo& warm) const;

  // Each returns its argument without what is hidden.
  template <typename Item>
  [[nodiscard]] std::vector<Item> operator()(std::vector<Item> items) const {
    std::erase_if(items, [this](const Item& item) { return hides(item); });
    return items;
  }
  [[nodiscard]] std::vector<BlobInfo> operator()(std::vector<BlobInfo> blobs) const;
  [[nodiscard]] DoctorReport operator()(DoctorReport report) const;
  [[nodiscard]] DrainInfo operator()(DrainInfo drain) const;
  [[nodiscard]] ObjectsInfo operator()(ObjectsInfo objects) const;
  [[nodiscard]] StatusInfo operator()(StatusInfo status) const;
  [[nodiscard]] VerifyInfo operator()(VerifyInfo pass) const;

 private:
  content::AccessPolicy policy_;
  std::function<Secrecy(const Digest&)> secrecy_of_;
};

}  // namespace waggle::ops
