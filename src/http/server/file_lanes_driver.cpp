// Each lane: one thread, one epoll, edge-triggered. A client costs a recv, a send and a sendfile a
// request.
#include "http/server/file_lanes_driver.hpp"

#include "base/assert.hpp"
#include "base/io/congestion_driver.hpp"
#include "base/io/descriptor_driver.hpp"
#include "base/limits.hpp"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/sendfile.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <bit>
#include <cerrno>
#include <chrono>
#include <iterator>
#include <map>
#include <mutex>
#include <span>
#include <string_view>
#include <system_error>
#include <thread>
#include <utility>

namespace waggle::mirror {
namespace {

using LaneClock = std::chrono::steady_clock;

constexpr std::uint64_t turn_bytes = 512 * limits::KiB;   ///< then the others have theirs
constexpr std::uint64_t piece_bytes = 128 * limits::KiB;  ///< then the client has the socket's lock
constexpr auto look_period = std::chrono::milliseconds(50);

/// Sums by status and by the power of two of the microseconds taken.
class Account {
 public:
  void add(unsigned status, std::uint64_t bytes, Duration took) {
    const auto us = static_cast<std::uint64_t>(std::max<Duration::rep>(
        std::chrono::duration_cast<std::chrono::microseconds>(took).count(), 0));
    auto& rows = status == 206 ? ranges_ : wholes_;
    RepeatedAnswers& row = rows[std::min<std::size_t>(std::bit_width(us), rows.size() - 1)];
    row.status = status;
    ++row.count;
    row.bytes += bytes;
    row.duration += took;
  }
  [[nodiscard]] std::vector<RepeatedAnswers> rows() const {
    std::vector<RepeatedAnswers> out;
    for (const auto& rows : {wholes_, ranges_})
      std::copy_if(rows.begin(), rows.end(), std::back_inserter(out),
                   [](const RepeatedAnswers& row) { return row.count > 0; });
    return out;
  }

 private:
  std::array<RepeatedAnswers, 32> wholes_{}, ranges_{};
};

enum class Step : std::uint8_t { waits, has_more, ends };

/// One connection on loan.
class Client {
 public:
  Client(LaneLoan loan, std::function<void(LaneReturn)> done)
      : loan_(std::move(loan)),
        done_(std::move(done)),
        input_(loan_.target.empty() ? 0 : limits::http_target_bytes_max, '\0') {
    if (!loan_.first) return;
    head_ = std::move(loan_.first->head);
    const LaneAnswer& first = *loan_.first;
    start(first.offset, first.frame_bytes > 0 ? first.frame_bytes : first.size);
    unframed_bytes_ = first.size - left_;
  }

  [[nodiscard]] int descriptor() const { return loan_.descriptor; }
  void woken(std::uint32_t events) {
    drained_ = false;
    if ((events & (EPOLLRDHUP | EPOLLHUP | EPOLLERR)) != 0) other_side_closed_ = true;
  }

  /// Answers what is there, a turn's worth at most.
  Step go_on(bool recalled) {
    turn_left_ = turn_bytes;
    for (;;) {
      const Step step = answering_ ? send_on() : read_on(recalled);
      if (step != Step::has_more || turn_left_ == 0) return step;
    }
  }

  /// True when it has to return although it waits.
  [[nodiscard]] bool is_over(LaneClock::time_point now, bool recalled) {
    if (!answering_) return recalled || now - moved_at_ > FileLanes::quiet_max;
    result_.broken = now - moved_at_ > loan_.write_timeout;
    return result_.broken;
  }

  void give_back() {
    if (answering_) result_.broken = true;
    result_.input.assign(input_.data(), filled_);
    result_.answers = account_.rows();
    loan_.file = {};
    done_(std::move(result_));
  }

 private:
  Step broken() {
    result_.broken = true;
    return Step::ends;
  }

  Step leave_unsent() {
    const auto first = static_cast<std::uint64_t>(position_);
    result_.unsent = ByteRange{first, first + left_ + unframed_bytes_ - 1};
    answering_ = false;
    return Step::ends;
  }

  Step read_on(bool recalled) {
    const auto now = LaneClock::now();
    if (recalled || loan_.target.empty() || now - began_ > FileLanes::loan_time_max)
      return Step::ends;
    if (filled_ > 0) {
      const RepeatRequest request =
          read_repeat(std::string_view(input_.data(), filled_), loan_.target);
      if (request.kind == RepeatRequest::Kind::other) return Step::ends;
      if (request.kind == RepeatRequest::Kind::repeat) return begin(request, now);
      if (filled_ == input_.size()) return Step::ends;
    }
    if (drained_ && !other_side_closed_) return Step::waits;
    const std::size_t room = input_.size() - filled_;
    const auto size = ::recv(loan_.descriptor, input_.data() + filled_, room, MSG_DONTWAIT);
    if (size > 0) {
      filled_ += static_cast<std::size_t>(size);
      drained_ = static_cast<std::size_t>(size) < room;  // epoll tells when more comes
      moved_at_ = now;
      return Step::has_more;
    }
    if (size == 0) return Step::ends;
    if (errno == EINTR) return Step::has_more;
    if (errno != EAGAIN) return broken();
    drained_ = true;
    return Step::waits;
  }

  /// Sends head_, then these bytes.
  void start(std::uint64_t offset, std::uint64_t size) {
    head_sent_ = 0;
    position_ = static_cast<off_t>(offset);
    left_ = body_bytes_ = size;
    answering_ = true;
    asked_bytes_ += size;
    if (asked_bytes_ >= unpaced_bytes_min && !std::exchange(is_unpaced_, true))
      send_unpaced_on_loopback(loan_.descriptor);
  }

  Step begin(const RepeatRequest& request, LaneClock::time_point now) {
    const std::uint64_t size = loan_.file.size;
    ByteRange body{0, size - 1};
    if (request.range) {
      const auto range = resolve_range(*request.range, size);
      if (!range) return Step::ends;
      body = *range;
    }
    if (!loan_.file.is_sound(body)) return Step::ends;
    status_ = request.range ? 206 : 200;
    head_ = request.range ? "HTTP/1.1 206 Partial Content\r\n" : "HTTP/1.1 200 OK\r\n";
    head_ += loan_.headers;
    if (request.range)
      head_.append("Content-Range: ").append(content_range_text(body, size)) += "\r\n";
    head_.append("X-Request-Id: ").append(loan_.request_id) += '-';
    head_.append(std::to_string(++answers_)).append("\r\nContent-Length: ");
    head_.append(std::to_string(body.size())) += "\r\n\r\n";
    start(body.first, body.size());
    request_bytes_ = request.bytes;
    asked_at_ = moved_at_ = now;
    return Step::has_more;
  }

  Step send_on() {
    // Little goes in one packet with its head; of much, the head wakes the client meanwhile.
    const int flags = MSG_DONTWAIT | MSG_NOSIGNAL | (body_bytes_ <= piece_bytes ? MSG_MORE : 0);
    while (head_sent_ < head_.size()) {
      const auto sent =
          ::send(loan_.descriptor, head_.data() + head_sent_, head_.size() - head_sent_, flags);
      if (sent < 0 && errno == EAGAIN) return Step::waits;
      if (sent < 0 && errno != EINTR) return broken();
      head_sent_ += static_cast<std::size_t>(std::max<ssize_t>(sent, 0));
    }
    while (left_ > 0) {
      if (turn_left_ == 0) return Step::has_more;
      const auto sent = ::sendfile(loan_.descriptor, loan_.file.descriptor, &position_,
                                   std::min({left_, turn_left_, piece_bytes}));
      if (sent < 0 && errno == EAGAIN) return Step::waits;
      if (sent < 0 && errno == EINTR) continue;
      if (sent <= 0) return is_file_failure(sent) ? leave_unsent() : broken();
      left_ -= static_cast<std::uint64_t>(sent);
      turn_left_ -= static_cast<std::uint64_t>(sent);
      moved_at_ = LaneClock::now();
    }
    if (unframed_bytes_ > 0 && loan_.first) {
      head_ = loan_.first->frame_head;
      start(static_cast<std::uint64_t>(position_), loan_.first->frame_bytes);
      unframed_bytes_ -= left_;
      return Step::has_more;
    }
    answering_ = false;
    if (answers_ == 0) return Step::has_more;
    account_.add(status_, body_bytes_, moved_at_ - asked_at_);
    filled_ -= request_bytes_;
    std::copy_n(input_.begin() + static_cast<std::ptrdiff_t>(request_bytes_), filled_,
                input_.begin());
    return Step::has_more;
  }

  LaneLoan loan_;
  std::function<void(LaneReturn)> done_;
  std::uint64_t unframed_bytes_ = 0;  ///< of the first answer, after the current frame
  LaneReturn result_;
  Account account_;
  const LaneClock::time_point began_ = LaneClock::now();
  LaneClock::time_point moved_at_ = began_;

  std::string input_;  ///< its first `filled_` bytes
  std::size_t filled_ = 0;
  bool drained_ = false;  ///< nothing more to read until epoll says so
  bool other_side_closed_ = false;
  bool is_unpaced_ = false;  ///< or need not be

  // The answer under way.
  bool answering_ = false;
  std::size_t request_bytes_ = 0;  ///< its request stays at the front of `input_` until the end
  unsigned status_ = 0;
  std::string head_;
  std::size_t head_sent_ = 0;
  off_t position_ = 0;
  std::uint64_t left_ = 0, body_bytes_ = 0, turn_left_ = 0, answers_ = 0;
  std::uint64_t asked_bytes_ = 0;  ///< by all answers
  LaneClock::time_point asked_at_;
};

}  // namespace

bool is_file_failure(std::int64_t result) {
  constexpr std::array file_errors{EIO,       EBADMSG, EUCLEAN, ENODATA,
                                   EREMOTEIO, ESTALE,  ENXIO,   ENODEV};
  return result == 0 || (result < 0 && std::ranges::contains(file_errors, errno));
}

// Only loopback has packets larger than any network's.
void send_unpaced_on_loopback(int socket) {
  constexpr std::uint32_t network_packet_bytes_max = 65'000;
  tcp_info info{};
  socklen_t size = sizeof(info);
  if (::getsockopt(socket, IPPROTO_TCP, TCP_INFO, &info, &size) != 0) return;
  if (info.tcpi_pmtu >= network_packet_bytes_max) avoid_bbr(socket);
}

class FileLanes::Lane {
 public:
  Lane() : epoll_(::epoll_create1(EPOLL_CLOEXEC)), wake_(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {
    epoll_event event{};
    event.events = EPOLLIN;
    event.data.fd = wake_.get();
    if (!epoll_.is_open() || !wake_.is_open() ||
        ::epoll_ctl(epoll_.get(), EPOLL_CTL_ADD, wake_.get(), &event) != 0)
      throw std::system_error(errno, std::system_category(), "file lane");
    thread_ = std::thread([this] { run(); });
  }
  ~Lane() {
    stopping_ = true;
    wake();
    thread_.join();
  }
  Lane(const Lane&) = delete;
  Lane& operator=(const Lane&) = delete;

  void add(std::unique_ptr<Client> client) {
    {
      const std::scoped_lock lock(mutex_);
      arrived_.push_back(std::move(client));
    }
    wake();
  }
  void recall() {
    recalled_ = true;
    wake();
  }

 private:
  void wake() const {
    const std::uint64_t one = 1;
    (void)!::write(wake_.get(), &one, sizeof(one));  // when it is full the lane is awake anyway
  }

  void run() {
    std::array<epoll_event, 64> events{};
    auto look_at = LaneClock::now();
    while (!stopping_) {
      const int rest = clients_.empty() ? -1 : static_cast<int>(look_period.count());
      const int count = ::epoll_wait(epoll_.get(), events.data(), static_cast<int>(events.size()),
                                     unfinished_.empty() ? rest : 0);
      std::vector<int> turns = std::exchange(unfinished_, {});
      for (const epoll_event& event :
           std::span(events).first(static_cast<std::size_t>(std::max(count, 0)))) {
        const auto found = clients_.find(event.data.fd);
        if (found != clients_.end()) {
          found->second->woken(event.events);
          turns.push_back(event.data.fd);
        } else if (event.data.fd == wake_.get()) {
          take_arrived(turns);
        }
      }
      for (const int descriptor : turns) go_on(descriptor);
      const auto now = LaneClock::now();
      if (now < look_at) continue;
      look_at = now + look_period;
      look_after_all(now);
    }
  }

  void take_arrived(std::vector<int>& turns) {
    std::uint64_t count = 0;
    (void)!::read(wake_.get(), &count, sizeof(count));
    std::vector<std::unique_ptr<Client>> arrived;
    {
      const std::scoped_lock lock(mutex_);
      arrived.swap(arrived_);
    }
    for (auto& client : arrived) {
      epoll_event event{};
      event.events = EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLET;
      event.data.fd = client->descriptor();
      if (::epoll_ctl(epoll_.get(), EPOLL_CTL_ADD, client->descriptor(), &event) != 0) {
        client->give_back();
        continue;
      }
      turns.push_back(client->descriptor());
      clients_[client->descriptor()] = std::move(client);
    }
  }

  void go_on(int descriptor) {
    const auto found = clients_.find(descriptor);
    if (found == clients_.end()) return;
    const Step step = found->second->go_on(recalled_);
    if (step == Step::has_more) unfinished_.push_back(descriptor);
    if (step == Step::ends) give_back(found);
  }

  void look_after_all(LaneClock::time_point now) {
    for (auto at = clients_.begin(); at != clients_.end();) {
      at = at->second->is_over(now, recalled_) ? give_back(at) : std::next(at);
    }
  }

  using Clients = std::map<int, std::unique_ptr<Client>>;
  /// @return the next
  Clients::iterator give_back(Clients::iterator at) {
    const auto client = std::move(at->second);
    ::epoll_ctl(epoll_.get(), EPOLL_CTL_DEL, client->descriptor(), nullptr);
    at = clients_.erase(at);
    client->give_back();  // from here on the descriptor may come again
    return at;
  }

  Descriptor epoll_, wake_;
  std::atomic<bool> stopping_ = false, recalled_ = false;
  std::mutex mutex_;
  std::vector<std::unique_ptr<Client>> arrived_;  ///< under the mutex

  // The lane's own.
  Clients clients_;              ///< by descriptor
  std::vector<int> unfinished_;  ///< whose turn ended before their bytes did
  std::thread thread_;           ///< last: it uses the rest
};

FileLanes::FileLanes(std::size_t threads) {
  WAGGLE_ASSERT(threads > 0);
  while (lanes_.size() < threads) lanes_.push_back(std::make_unique<Lane>());
}

FileLanes::~FileLanes() = default;

void FileLanes::lend(LaneLoan loan, std::function<void(LaneReturn)> done) {
  WAGGLE_ASSERT(loan.target.empty() || loan.file.size > 0);
  lanes_[next_++ % lanes_.size()]->add(std::make_unique<Client>(std::move(loan), std::move(done)));
}

void FileLanes::recall() {
  for (const auto& lane : lanes_) lane->recall();
}

}  // namespace waggle::mirror
