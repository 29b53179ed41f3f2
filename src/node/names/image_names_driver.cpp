// One blocking call every half minute, with a deadline, on a thread.
#include "node/names/image_names_driver.hpp"

#include "node/images.grpc.pb.h"

#include <grpcpp/create_channel.h>
#include <grpcpp/security/credentials.h>
#include <boost/asio/post.hpp>

#include <chrono>
#include <condition_variable>
#include <mutex>
#include <thread>
#include <utility>

namespace waggle::node {
namespace {

namespace images_v1 = containerd::services::images::v1;

constexpr auto names_period = std::chrono::seconds(30);
constexpr auto names_time_max = std::chrono::seconds(5);
constexpr int names_bytes_max = 16 * 1024 * 1024;

class GrpcImageNames final : public ImageNamesDriver {
 public:
  GrpcImageNames(boost::asio::any_io_executor strand, const std::string& socket,
                 const std::string& containerd_namespace, Callbacks callbacks);
  ~GrpcImageNames() override;

 private:
  struct State;
  std::shared_ptr<State> state_;
};

/// Shared with the thread and with what it has posted; `gone` guards the callbacks.
struct GrpcImageNames::State : std::enable_shared_from_this<State> {
  boost::asio::any_io_executor strand;
  std::string socket, containerd_namespace;
  Callbacks callbacks;
  bool gone = false;  ///< the strand's: the owner lives no more

  std::mutex mutex;
  std::condition_variable changed;
  bool stopping = false;                     ///< under the mutex, and so is what follows
  grpc::ClientContext* under_way = nullptr;  ///< a call that need not end any more
  std::thread thread;

  void run() {
    grpc::ChannelArguments arguments;
    arguments.SetMaxReceiveMessageSize(names_bytes_max);
    const auto stub = images_v1::Images::NewStub(grpc::CreateCustomChannel(
        "unix://" + socket, grpc::InsecureChannelCredentials(), arguments));
    std::string problem = "not asked";
    std::unique_lock lock(mutex);
    while (!stopping) {
      grpc::ClientContext context;
      under_way = &context;
      lock.unlock();
      context.set_deadline(std::chrono::system_clock::now() + names_time_max);
      context.AddMetadata("containerd-namespace", containerd_namespace);
      images_v1::ListImagesResponse response;
      const grpc::Status status = stub->List(&context, {}, &response);
      const std::string now = status.ok() ? "" : status.error_message();
      if (std::exchange(problem, now) != now) tell([now](const Callbacks& to) { to.state(now); });
      if (status.ok()) tell([found = read(response)](const Callbacks& to) { to.images(found); });
      lock.lock();
      under_way = nullptr;
      changed.wait_for(lock, names_period, [this] { return stopping; });
    }
  }

  static std::vector<NamedImage> read(const images_v1::ListImagesResponse& response) {
    std::vector<NamedImage> found;
    for (const auto& image : response.images()) {
      const auto digest = Digest::parse(image.target().digest());
      if (!digest || image.target().size() < 0) continue;
      found.push_back({image.name(), *digest, static_cast<std::uint64_t>(image.target().size()),
                       image.target().media_type()});
    }
    return found;
  }

  void tell(std::function<void(const Callbacks&)> news) {
    boost::asio::post(strand, [self = shared_from_this(), news = std::move(news)] {
      if (!self->gone) news(self->callbacks);
    });
  }
};

GrpcImageNames::GrpcImageNames(boost::asio::any_io_executor strand, const std::string& socket,
                               const std::string& containerd_namespace, Callbacks callbacks)
    : state_(std::make_shared<State>()) {
  state_->strand = std::move(strand);
  state_->socket = socket;
  state_->containerd_namespace = containerd_namespace;
  state_->callbacks = std::move(callbacks);
  state_->thread = std::thread([state = state_.get()] { state->run(); });
}

GrpcImageNames::~GrpcImageNames() {
  state_->gone = true;
  {
    const std::scoped_lock lock(state_->mutex);
    state_->stopping = true;
    if (state_->under_way != nullptr) state_->under_way->TryCancel();
  }
  state_->changed.notify_all();
  state_->thread.join();
}

}  // namespace

std::unique_ptr<ImageNamesDriver> make_image_names_driver(boost::asio::any_io_executor strand,
                                                          const std::string& socket,
                                                          const std::string& containerd_namespace,
                                                          ImageNamesDriver::Callbacks callbacks) {
  return std::make_unique<GrpcImageNames>(std::move(strand), socket, containerd_namespace,
                                          std::move(callbacks));
}

}  // namespace waggle::node
