// The first slice of a test fills the queues. The result is the median of the others, because a
// pause of the process makes one slice slow and the next one fast.
#include "transfer/links/link_test.hpp"
#include "base/assert.hpp"

#include <algorithm>
#include <bit>

namespace waggle::transfer {
namespace {

constexpr std::uint32_t ping_frame = 0, echo_frame = 1;  // in the frame's chunk number
constexpr std::size_t test_frames = 12;                  // under way at once
constexpr Duration test_frame_time = std::chrono::milliseconds(4);
constexpr std::size_t test_slices = 4;
constexpr Duration slice_time = std::chrono::milliseconds(60);
constexpr std::uint64_t slice_bytes_min = 128 * limits::KiB;
constexpr std::uint64_t lossy_one_in = 150;
constexpr Duration test_timeout = std::chrono::milliseconds(1500);

}  // namespace

void LinkTest::start(TimePoint now, std::span<const SessionId> partners, std::uint64_t bytes_max,
                     bool is_gentle) {
  WAGGLE_ASSERT(!partners.empty());
  began_ = now;
  deadline_ = now + test_timeout;
  bytes_max_ = bytes_max;
  echoed_ = 0;
  slice_ = {now};
  rates_.clear();
  is_gentle_ = is_gentle;
  balance_ = 0;
  packets_.clear();
  for (std::size_t i = 0; i < (is_gentle ? partners.size() : test_frames); ++i)
    send(partners[i % partners.size()], ping_frame, cell_bytes);
}

void LinkTest::handle(TimePoint now, SessionId session, const BlockFrame& frame) {
  balance_ -= frame.length;
  if (session == group_session || frame.length == 0) return;
  if (to_value(frame.chunk) == ping_frame) return send(session, echo_frame, frame.length);
  if (!deadline_ || now >= *deadline_) return;
  echoed_ += frame.length;
  slice_.echoed += frame.length;
  const bool is_full =
      now - slice_.began >= slice_time || slice_.echoed >= bytes_max_ / test_slices;
  if (is_full && std::max(slice_.received, slice_.sent) >= (is_gentle_ ? 2 : 1) * slice_bytes_min &&
      now > slice_.began)
    end_slice(now);
  if (rates_.size() == test_slices) {
    deadline_ = now;
    return;
  }
  if (is_gentle_) return send(session, ping_frame, cell_bytes);
  // Frames grow with the rate, but the first burst says little about that.
  const auto frames = std::max<std::uint64_t>(
      test_frames, static_cast<std::uint64_t>((now - began_) / test_frame_time));
  const std::uint64_t length =
      std::bit_floor(std::min(echoed_ / frames, bytes_max_ / test_frames / test_slices));
  send(session, ping_frame,
       static_cast<std::uint32_t>(
           std::clamp<std::uint64_t>(length, cell_bytes, limits::wide_frame_bytes_max / 2)));
}

void LinkTest::packets_counted(SessionId session, const PacketCounts& counts) {
  if (deadline_) packets_.try_emplace(session, counts, counts).first->second.second = counts;
}

bool LinkTest::has_lost_packets() const {
  PacketCounts total;
  std::size_t lossy = 0;
  for (const auto& [session, counts] : packets_) {
    const auto& [first, last] = counts;
    total.sent += last.sent - std::min(first.sent, last.sent);
    total.resent += last.resent - std::min(first.resent, last.resent);
    if (last.resent > first.resent) ++lossy;
  }
  return balance_ < block_bytes && lossy > 1 && 2 * lossy > packets_.size() &&
         total.resent * lossy_one_in >= total.sent;
}

void LinkTest::send(SessionId session, std::uint32_t kind, std::uint32_t length) {
  const std::uint32_t most =
      out_.sessions().find(session)->is_wide ? limits::wide_frame_bytes_max : block_bytes;
  out_.emit(SendBlock{.session = session,
                      .tag = link_test_tag,
                      .chunk = ChunkIndex{kind},
                      .length = std::min(length, most)});
}

// The echoes fill one direction. Under load it is unknown which, so the higher rate counts.
void LinkTest::end_slice(TimePoint now) {
  const auto bytes = static_cast<double>(std::max(slice_.received, slice_.sent));
  rates_.push_back(static_cast<std::uint64_t>(bytes / to_seconds(now - slice_.began)));
  slice_ = {now};
}

std::optional<std::uint64_t> LinkTest::take_result(TimePoint now) {
  if (!deadline_ || now < *deadline_) return std::nullopt;
  deadline_.reset();
  if (echoed_ == 0) return 0;
  if (rates_.size() < 2 && now > slice_.began) end_slice(now);
  if (rates_.size() > 1) rates_.erase(rates_.begin());
  std::ranges::sort(rates_);
  return rates_[rates_.size() / 2];
}

}  // namespace waggle::transfer
