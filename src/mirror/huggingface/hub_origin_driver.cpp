// A request goes to the signed URL if one is known, and otherwise or afterwards to the Hub.
#include "mirror/huggingface/hub_origin_driver.hpp"

#include "http/client/upstream_size_driver.hpp"

#include <utility>

namespace waggle::mirror {
namespace {

struct HubFileSource {
  HubEndpoint& endpoint;
  std::string url;
  HubCaller caller;
  std::string signed_url;  ///< never logged or shared; empty until the Hub has redirected
};

class HubFileRequest final : public UpstreamRequest {
 public:
  HubFileRequest(std::shared_ptr<HubFileSource> source, const std::optional<RangeSpec>& range,
                 std::optional<std::uint64_t> size)
      : source_(std::move(source)), range_(range), size_(size) {}

  boost::asio::awaitable<Result<UpstreamHead>> start() override {
    if (!source_->signed_url.empty()) {
      open(source_->signed_url, "");
      auto head = co_await request_->start();
      if (head) head->etag = hub_origin_etag;
      if (is_canceled_ || !error_of(head)) co_return head;
      source_->signed_url.clear();
    }
    const std::string scope = source_->caller.scope();
    if (const Duration left = source_->endpoint.hold_left(scope); left > Duration::zero()) {
      UpstreamHead paused;
      paused.status = 429;
      paused.retry_after = left;
      paused.paused = true;
      co_return paused;
    }
    open(source_->url, source_->caller.authorization);
    auto head = co_await request_->start();
    if (!head) co_return head;
    head->etag = hub_origin_etag;
    if (head->status == 429 && !head->redirected) source_->endpoint.pause(scope, head->retry_after);
    if (!error_of(head)) source_->endpoint.end_long_pause(scope);
    if (!error_of(head) && head->redirected && head->authorization.empty())
      source_->signed_url = head->url;
    co_return head;
  }
  boost::asio::awaitable<Result<std::size_t>> read_some(MutableByteView buffer) override {
    return request_->read_some(buffer);
  }
  boost::asio::awaitable<Result<std::size_t>> read_batch(MutableByteView buffer,
                                                         std::size_t bytes_min) override {
    return request_->read_batch(buffer, bytes_min);
  }
  void cancel() override {
    is_canceled_ = true;
    if (request_) request_->cancel();
  }
  [[nodiscard]] std::uint64_t unread() const override { return request_ ? request_->unread() : 0; }
  [[nodiscard]] std::string refused() const override { return request_ ? request_->refused() : ""; }

 private:
  void open(std::string url, std::string authorization) {
    UpstreamTarget target;
    target.url = std::move(url);
    target.authorization = std::move(authorization);
    target.range = range_;
    target.is_patient = true;
    request_ = get_sized(source_->endpoint.upstream(), std::move(target), size_);
    if (is_canceled_) request_->cancel();
  }

  std::shared_ptr<HubFileSource> source_;
  std::optional<RangeSpec> range_;
  std::optional<std::uint64_t> size_;
  std::unique_ptr<UpstreamRequest> request_;
  bool is_canceled_ = false;
};

class HubOrigin final : public content::Origin {
 public:
  HubOrigin(HubFileSource source, HubRoute file, content::Supply supply)
      : source_(std::make_shared<HubFileSource>(std::move(source))),
        file_(std::move(file)),
        supply_(std::move(supply)) {}

  [[nodiscard]] Result<std::string> id() const override {
    return source_->endpoint.upstream().origin_of_url(source_->url);
  }
  [[nodiscard]] std::string host() const override {
    const auto url = Url::parse(source_->url);
    return url ? url->origin.host_header() : std::string();
  }
  [[nodiscard]] std::string_view collection() const override { return file_.repository; }
  [[nodiscard]] std::string name() const override { return file_.display_name(); }
  [[nodiscard]] content::Supply supply() const override { return supply_; }
  [[nodiscard]] bool is_same(const content::Origin& other) const override {
    const auto* hub = dynamic_cast<const HubOrigin*>(&other);
    return hub != nullptr && hub->source_->url == source_->url &&
           hub->source_->caller.authorization == source_->caller.authorization;
  }
  [[nodiscard]] boost::asio::awaitable<Result<UpstreamHead>> head() const override {
    UpstreamTarget target;
    target.url = source_->url;
    target.authorization = source_->caller.authorization;
    target.is_patient = true;
    return probe(source_->endpoint.upstream(), target);
  }
  [[nodiscard]] std::unique_ptr<UpstreamRequest> get(
      const std::optional<RangeSpec>& range, std::optional<std::uint64_t> size) const override {
    return std::make_unique<HubFileRequest>(source_, range, size);
  }

 private:
  std::shared_ptr<HubFileSource> source_;
  HubRoute file_;
  content::Supply supply_;
};

}  // namespace

std::shared_ptr<const content::Origin> make_hub_origin(HubEndpoint& endpoint, const HubRoute& file,
                                                       HubCaller caller, content::Supply supply) {
  HubFileSource source{endpoint, endpoint.url() + file.target(), std::move(caller), {}};
  return std::make_shared<HubOrigin>(std::move(source), file, std::move(supply));
}

}  // namespace waggle::mirror
