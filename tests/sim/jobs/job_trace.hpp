// The outputs of a transfer core as lines of a trace.
#pragma once

#include "transfer/exchange.hpp"

#include <string>

namespace waggle::sim {

/// The name and main fields of the output, or of the message that it sends. Empty for routine work
/// inside the node.
[[nodiscard]] std::string describe_output(const transfer::ExchangeOutput& output);

}  // namespace waggle::sim
