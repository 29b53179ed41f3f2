// How a model appears in the pin table, which knows a pin by a root digest and a name.
#pragma once

#include "cache/pin_table.hpp"
#include "mirror/huggingface/model_reference.hpp"
#include "trees/file_filter.hpp"

#include <string>

namespace waggle::node {

/// The name is the reference. The root is the commit's first 40 hex digits and 24 of a hash of the
/// filter, so pins of different files of one commit stand side by side.
[[nodiscard]] cache::ImagePin model_pin(const mirror::ModelReference& model,
                                        const std::string& commit,
                                        const mirror::FileFilter& filter);

/// True if `pin` has the name of `newer` and another commit.
[[nodiscard]] bool is_outdated_by(const cache::ImagePin& pin, const cache::ImagePin& newer);

[[nodiscard]] std::string pinned_commit(const cache::ImagePin& pin);

}  // namespace waggle::node
