// What can go wrong between waggled and the Kubernetes API; nothing of it stops the node.
#pragma once

#include "base/error.hpp"

namespace waggle::k8s {

enum class K8sError {
  malformed = 1,  ///< not the JSON that the API documents; drop it
  unauthorized,   ///< 401: the token is not taken (expired, or another cluster's); read it again
                  ///< later
  forbidden,      ///< 403: the service account lacks this right; say which, go on without
  not_found,      ///< 404: no such namespace or service
  exists,         ///< 409: an object of that name is there already; it is as good as made
  failed,         ///< any other status; try again later
};

[[nodiscard]] const boost::system::error_category& k8s_category() noexcept;

inline boost::system::error_code make_error_code(K8sError error) noexcept {
  return {static_cast<int>(error), k8s_category()};
}

}  // namespace waggle::k8s

template <>
struct boost::system::is_error_code_enum<waggle::k8s::K8sError> : std::true_type {};
