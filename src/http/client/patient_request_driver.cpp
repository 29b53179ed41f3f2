// The first attempt runs in the caller's coroutine. A rival that answers first cancels it.
#include "http/client/patient_request_driver.hpp"

#include "base/io/async_driver.hpp"
#include "http/error.hpp"

#include <utility>
#include <vector>

namespace waggle::mirror {
namespace {

namespace asio = boost::asio;

/// A further one takes the place of the oldest.
constexpr std::size_t rivals_max = 2;

class RequestRace : public std::enable_shared_from_this<RequestRace> {
 public:
  explicit RequestRace(PatientRequestPlan plan)
      : plan_(std::move(plan)), leader_(plan_.make()), timer_(plan_.executor) {}

  static asio::awaitable<Result<UpstreamHead>> start(std::shared_ptr<RequestRace> self) {
    const TimePoint began = steady_now();
    const std::shared_ptr<UpstreamRequest> first = self->leader_;
    self->schedule_rival();
    auto head = co_await first->start();
    self->end_race();
    if (self->rival_head_) co_return *std::move(self->rival_head_);
    if (self->is_unwanted_) co_return MirrorError::timeout;
    const PatientRequestPlan& plan = self->plan_;
    const TimePoint now = steady_now();
    if (head && now - began > plan.race_after)
      plan.servers->note_late_answer(now, plan.server, now - began);
    co_return head;
  }
  void cancel() {
    end_race();
    leader_->cancel();
  }
  [[nodiscard]] UpstreamRequest& leader() const { return *leader_; }

 private:
  void schedule_rival() {
    if (has_ended_) return;
    timer_.expires_after(plan_.servers->race_after(steady_now(), plan_.server, plan_.race_after));
    on_timer(timer_, [weak = weak_from_this()](boost::system::error_code canceled) {
      const auto self = weak.lock();
      if (!self || canceled || self->has_ended_) return;
      self->is_unwanted_ = steady_now() >= self->plan_.waits_until && has_ended(self->plan_.demand);
      if (self->is_unwanted_) return self->cancel();
      if (self->rivals_.size() == rivals_max) {
        self->rivals_.front()->cancel();
        self->rivals_.erase(self->rivals_.begin());
      }
      spawn(self->plan_.executor, run_rival(self, self->rivals_.emplace_back(self->plan_.make())));
      self->schedule_rival();
    });
  }

  static asio::awaitable<void> run_rival(std::shared_ptr<RequestRace> self,
                                         std::shared_ptr<UpstreamRequest> rival) {
    auto head = co_await rival->start();
    // The first attempt may still succeed where a rival has failed.
    if (self->has_ended_ || !head || head->status >= 400) co_return;
    std::erase(self->rivals_, rival);
    self->rival_head_ = *std::move(head);
    self->cancel();
    self->leader_ = std::move(rival);
  }

  void end_race() {
    has_ended_ = true;
    timer_.cancel();
    for (const auto& rival : std::exchange(rivals_, {})) rival->cancel();
  }

  PatientRequestPlan plan_;
  std::shared_ptr<UpstreamRequest> leader_;
  std::vector<std::shared_ptr<UpstreamRequest>> rivals_;
  std::optional<UpstreamHead> rival_head_;
  asio::steady_timer timer_;
  bool has_ended_ = false;
  bool is_unwanted_ = false;
};

class PatientRequest final : public UpstreamRequest {
 public:
  explicit PatientRequest(PatientRequestPlan plan)
      : race_(std::make_shared<RequestRace>(std::move(plan))) {}
  ~PatientRequest() override { race_->cancel(); }
  asio::awaitable<Result<UpstreamHead>> start() override { return RequestRace::start(race_); }
  asio::awaitable<Result<std::size_t>> read_some(MutableByteView buffer) override {
    return race_->leader().read_some(buffer);
  }
  asio::awaitable<Result<std::size_t>> read_batch(MutableByteView buffer,
                                                  std::size_t bytes_min) override {
    return race_->leader().read_batch(buffer, bytes_min);
  }
  void cancel() override { race_->cancel(); }
  [[nodiscard]] std::uint64_t unread() const override { return race_->leader().unread(); }
  [[nodiscard]] std::string refused() const override { return race_->leader().refused(); }

 private:
  std::shared_ptr<RequestRace> race_;
};

}  // namespace

std::unique_ptr<UpstreamRequest> make_patient_request(PatientRequestPlan plan) {
  return std::make_unique<PatientRequest>(std::move(plan));
}

}  // namespace waggle::mirror
