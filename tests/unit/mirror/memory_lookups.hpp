// The SharedLookups of a node without a cluster.
#pragma once

#include "content/shared_lookups.hpp"

#include <map>

namespace waggle::mirror::test {

class MemoryLookups final : public content::SharedLookups {
 public:
  void begin(std::string_view, Duration, Turn turn) override { turn(std::nullopt); }
  void finish(std::string_view, const std::optional<content::SharedAnswer>&) override {}
  void keep(std::string_view name, const content::NamedBlob& value, Reach) override {
    kept_.insert_or_assign(std::string(name), value);
  }
  [[nodiscard]] std::optional<content::NamedBlob> last(std::string_view name) const override {
    const auto found = kept_.find(name);
    return found == kept_.end() ? std::nullopt : std::optional(found->second);
  }
  [[nodiscard]] std::vector<content::HeldVersion> versions(std::string_view) const override {
    return {};
  }

  [[nodiscard]] std::size_t size() const { return kept_.size(); }

 private:
  std::map<std::string, content::NamedBlob, std::less<>> kept_;
};

}  // namespace waggle::mirror::test
