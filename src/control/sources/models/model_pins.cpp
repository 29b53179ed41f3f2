// Builds and reads the root of a model's pin.
#include "control/sources/models/model_pins.hpp"

#include "base/bytes.hpp"

#include <string_view>

namespace waggle::node {
namespace {

constexpr std::string_view pin_root_prefix = "sha256:";
constexpr std::size_t pin_commit_digits = 40;

}  // namespace

cache::ImagePin model_pin(const mirror::ModelReference& model, const std::string& commit,
                          const mirror::FileFilter& filter) {
  std::string globs;
  for (const std::string& glob : filter.include) globs += "+" + glob + "\n";
  for (const std::string& glob : filter.exclude) globs += "-" + glob + "\n";
  std::string root = sha256_of(as_bytes(globs)).to_string();
  root.replace(pin_root_prefix.size(), pin_commit_digits, commit, 0, pin_commit_digits);
  return {Digest::parse(root).value(), model.to_string()};
}

bool is_outdated_by(const cache::ImagePin& pin, const cache::ImagePin& newer) {
  return pin.name == newer.name && pinned_commit(pin) != pinned_commit(newer);
}

std::string pinned_commit(const cache::ImagePin& pin) {
  return pin.root.to_string().substr(pin_root_prefix.size(), pin_commit_digits);
}

}  // namespace waggle::node
