// Session errors in words, for the log. error_code::message() gives their metric labels.
#pragma once

#include <boost/system/error_code.hpp>

#include <string>

namespace waggle::transfer {

/// What happened and what to do about it, followed by the metric label in brackets. For an error of
/// another category, its message.
[[nodiscard]] std::string error_text(const boost::system::error_code& error);

}  // namespace waggle::transfer
