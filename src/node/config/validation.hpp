// Checks of the values that count after the file and the environment are read. They need nothing
// from the machine; machine_check_driver.hpp has the others.
#pragma once

#include "node/config/config.hpp"

namespace waggle::node {

/// Brings addresses and registry names into their plain form, and adds errors and warnings. What
/// the daemon can start with is at most a warning; a value that would fail every pull is replaced.
void validate_config(ConfigResult& result);

// The parts of validate_config().
/// The bind keys, cluster.advertise, cluster.join, transfer.multicast and mirror.allow.
void validate_addresses(ConfigResult& result);
/// upstream.registries, the allowed hosts and mirror.default_registry.
void validate_registries(ConfigResult& result);

}  // namespace waggle::node
