// Words for logs.
#include "k8s/error.hpp"

#include <string>

namespace waggle::k8s {
namespace {

class K8sCategory final : public boost::system::error_category {
 public:
  const char* name() const noexcept override { return "waggle.k8s"; }
  std::string message(int value) const override {
    switch (static_cast<K8sError>(value)) {
      case K8sError::malformed:
        return "the Kubernetes API sent an unexpected response";
      case K8sError::unauthorized:
        return "the Kubernetes API rejected the service account's token";
      case K8sError::forbidden:
        return "the service account lacks permission; check its Role and RoleBinding";
      case K8sError::not_found:
        return "no such namespace or service";
      case K8sError::exists:
        return "an object with that name already exists";
      case K8sError::failed:
        return "the Kubernetes API returned an error";
    }
    return "unknown error";
  }
};

}  // namespace

const boost::system::error_category& k8s_category() noexcept {
  static const K8sCategory category;
  return category;
}

}  // namespace waggle::k8s
