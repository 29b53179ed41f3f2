// How work on files and on the names of content fails: with a message for the user.
#pragma once

#include <boost/system/result.hpp>

#include <string>

namespace waggle::mirror {

struct FileError {
  std::string message;      ///< for the user: what is wrong, where, and what to do
  bool is_corrupt = false;  ///< bytes did not match their hash; fetching them again may help
  bool is_full = false;     ///< the disk or the user's quota
};
/// Read it with `*` and `->`, not with value().
template <typename T>
using FileResult = boost::system::result<T, FileError>;

}  // namespace waggle::mirror
