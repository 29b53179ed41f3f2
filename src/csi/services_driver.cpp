// Checks the arguments that the specification requires, and maps outcomes to its status codes.
#include "csi/services_driver.hpp"

#include "base/build_version.hpp"
#include "base/user_text.hpp"
#include "csi.grpc.pb.h"
#include "csi/publisher_driver.hpp"
#include "registration.grpc.pb.h"

#include <fmt/format.h>
#include <grpcpp/security/server_credentials.h>
#include <grpcpp/server_builder.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <filesystem>

namespace waggle::csi {
namespace {

namespace v1 = ::csi::v1;
using grpc::ServerContext;
using grpc::Status;

constexpr const char* driver_name = "csi.waggle.dev";

void log_line(const std::string& text) { fmt::print(stderr, "{}\n", printable_text(text)); }

/// kubelet takes UNAVAILABLE and ABORTED to mean that the operation may still be under way.
Status status_of(const char* call, const std::string& target, const Outcome& outcome) {
  constexpr std::array codes = {grpc::OK,          grpc::INVALID_ARGUMENT,    grpc::ABORTED,
                                grpc::UNAVAILABLE, grpc::FAILED_PRECONDITION, grpc::ALREADY_EXISTS,
                                grpc::NOT_FOUND};
  log_line(
      fmt::format("{} {}: {}", call, target, outcome.message.empty() ? "done" : outcome.message));
  if (outcome.kind == Outcome::Kind::done) return Status::OK;
  return {codes.at(static_cast<std::size_t>(outcome.kind)), printable_text(outcome.message)};
}

template <typename Request>
bool names_volume(const Request& request) {
  return !request.volume_id().empty() && request.target_path().starts_with('/');
}

/// Not advertised. csi-sanity asks it nevertheless, and needs one entry, here of type UNKNOWN.
class Controller final : public v1::Controller::Service {
 public:
  Status ControllerGetCapabilities(ServerContext* /*context*/, const v1::Empty* /*request*/,
                                   v1::Capabilities* capabilities) override {
    capabilities->add_capabilities()->mutable_rpc();
    return Status::OK;
  }
};

class Identity final : public v1::Identity::Service {
 public:
  explicit Identity(const Publisher& publisher) : publisher_(publisher) {}

  Status GetPluginInfo(ServerContext* /*context*/, const v1::Empty* /*request*/,
                       v1::PluginInfo* info) override {
    info->set_name(driver_name);
    info->set_vendor_version(WAGGLE_VERSION);
    return Status::OK;
  }
  Status GetPluginCapabilities(ServerContext* /*context*/, const v1::Empty* /*request*/,
                               v1::Empty* /*none*/) override {
    return Status::OK;
  }
  Status Probe(ServerContext* /*context*/, const v1::Empty* /*request*/,
               v1::Readiness* readiness) override {
    readiness->mutable_ready()->set_value(publisher_.is_daemon_up());
    return Status::OK;
  }

 private:
  const Publisher& publisher_;
};

class Node final : public v1::Node::Service {
 public:
  Node(Publisher& publisher, std::string id) : publisher_(publisher), id_(std::move(id)) {}

  Status NodePublishVolume(ServerContext* context, const v1::PublishRequest* request,
                           v1::Empty* /*response*/) override {
    if (!names_volume(*request) || !request->has_volume_capability())
      return {grpc::INVALID_ARGUMENT,
              "volume_id, an absolute target_path and volume_capability are required"};
    if (request->volume_capability().has_block())
      return {grpc::INVALID_ARGUMENT, "block volumes are not supported"};
    const Publication publication{
        request->target_path(),
        request->readonly(),
        {request->volume_context().begin(), request->volume_context().end()},
        {request->secrets().begin(), request->secrets().end()},
        context->deadline(),
        [context] { return context->IsCancelled(); }};
    return status_of("publish", publication.target, publisher_.publish(publication));
  }
  Status NodeUnpublishVolume(ServerContext* /*context*/, const v1::UnpublishRequest* request,
                             v1::Empty* /*response*/) override {
    if (!names_volume(*request))
      return {grpc::INVALID_ARGUMENT, "volume_id and an absolute target_path are required"};
    return status_of("unpublish", request->target_path(),
                     publisher_.unpublish(request->target_path()));
  }
  Status NodeGetCapabilities(ServerContext* /*context*/, const v1::Empty* /*request*/,
                             v1::Empty* /*none*/) override {
    return Status::OK;
  }
  Status NodeGetInfo(ServerContext* /*context*/, const v1::Empty* /*request*/,
                     v1::NodeInfo* info) override {
    info->set_node_id(id_);
    return Status::OK;
  }

 private:
  Publisher& publisher_;
  std::string id_;
};

class Registration final : public pluginregistration::Registration::Service {
 public:
  explicit Registration(std::string socket) : socket_(std::move(socket)) {}

  Status GetInfo(ServerContext* /*context*/, const pluginregistration::Empty* /*request*/,
                 pluginregistration::PluginInfo* info) override {
    info->set_type("CSIPlugin");
    info->set_name(driver_name);
    info->set_endpoint(socket_);
    info->add_supported_versions("1.0.0");
    return Status::OK;
  }
  Status NotifyRegistrationStatus(ServerContext* /*context*/,
                                  const pluginregistration::RegistrationStatus* status,
                                  pluginregistration::Empty* /*response*/) override {
    log_line(status->plugin_registered() ? "kubelet has registered the driver"
                                         : "kubelet has refused the driver: " + status->error());
    return Status::OK;
  }

 private:
  std::string socket_;
};

}  // namespace

int serve(const ServiceOptions& options) {
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGTERM);
  sigaddset(&signals, SIGINT);
  ::pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  ::umask(0077);  // whoever reaches the socket chooses where the driver mounts
  Publisher publisher(options.api);
  Identity identity(publisher);
  Node node(publisher, options.node_id);
  Controller controller;
  Registration registration(options.socket);
  grpc::ServerBuilder builder;
  builder.RegisterService(&identity).RegisterService(&node).RegisterService(&controller);
  builder.RegisterService(&registration);
  for (const std::filesystem::path path : {options.socket, options.registration}) {
    if (path.empty()) continue;
    std::error_code error;
    std::filesystem::create_directories(path.parent_path(), error);
    builder.AddListeningPort("unix:" + path.string(), grpc::InsecureServerCredentials());
  }
  const auto server = builder.BuildAndStart();
  if (!server) {
    log_line("cannot listen on " + options.socket + "; check that its directory is writable");
    return 1;
  }
  log_line(fmt::format("{} {} is listening on {}", driver_name, build_version(), options.socket));
  constexpr timespec catch_up_period{2, 0};
  while (::sigtimedwait(&signals, nullptr, &catch_up_period) < 0) publisher.catch_up();
  server->Shutdown(std::chrono::system_clock::now() + std::chrono::seconds(1));
  return 0;
}

}  // namespace waggle::csi
