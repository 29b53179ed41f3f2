// Each frame is a msgpack array that begins with its kind.
#include "node/objects/writes/write_journal.hpp"

#include "node/objects/writes/write_message.hpp"
#include "node/system/journal_frame.hpp"

#include <algorithm>
#include <functional>

namespace waggle::node {
namespace {

enum class WriteFrame : std::uint8_t { clock, page, floor, member, end };

constexpr std::uint64_t node_ms_max = std::uint64_t{1} << 42U;  // the year 2109

MsgWriter begin_write_frame(WriteFrame kind, std::size_t field_count) {
  MsgWriter out;
  out.array(1 + field_count).uint(static_cast<std::uint64_t>(kind));
  return out;
}

/// Returns false at the first frame that is damaged, or that `read` has failed.
bool read_write_frames(ByteView file, const std::function<void(WriteFrame, MsgReader&)>& read) {
  if (!as_text(file).starts_with(WriteJournal::header)) return false;
  file = file.subspan(WriteJournal::header.size());
  while (const auto body = take_journal_frame(file)) {
    MsgReader in = MsgReader::parse(*body, {});
    read(static_cast<WriteFrame>(in.uint(static_cast<std::uint64_t>(WriteFrame::end))), in);
    if (!in.ok()) return false;
  }
  return file.empty();
}

std::chrono::milliseconds whole_ms(TimePoint time) {
  return std::chrono::floor<std::chrono::milliseconds>(time.time_since_epoch());
}

}  // namespace

WriteJournal::WriteJournal(TimePoint now, std::uint64_t unix_ms, ByteView file) {
  std::uint64_t start_ms = unix_ms;
  std::uint64_t downtime_ms = 0;
  read_write_frames(file, [&](WriteFrame kind, MsgReader& in) {
    is_closed_ = kind == WriteFrame::end;
    if (kind == WriteFrame::member || is_closed_) return;
    const std::uint64_t node_ms = in.uint(node_ms_max);
    start_ms = std::max(start_ms, node_ms + 1);
    if (kind != WriteFrame::clock) return;
    reserved_ms_ = node_ms;
    downtime_ms = unix_ms - std::min(unix_ms, in.uint());
  });
  reserved_ms_ = std::min(std::max(start_ms, reserved_ms_ + downtime_ms), node_ms_max);
  reserved_unix_ms_ = unix_ms;
  offset_ = std::chrono::milliseconds(reserved_ms_) - whole_ms(now);
}

bool WriteJournal::replay(ByteView file, WriteLog& log, content::Freshness& freshness,
                          Members& members) const {
  return read_write_frames(file, [&](WriteFrame kind, MsgReader& in) {
    if (kind == WriteFrame::end) return;
    if (kind == WriteFrame::member) {
      const NodeId member{in.bin_array<sizeof(NodeId::bytes)>()};
      members.erase(member);
      if (const auto address = Endpoint::from_wire(in.bin())) members[member] = *address;
      return;
    }
    const TimePoint at = from_disk(in.uint(node_ms_max));
    if (kind == WriteFrame::page) {
      WritePage page = take_write_page(in);
      if (in.ok()) log.apply(std::move(page), at);
    } else if (kind == WriteFrame::floor) {
      std::optional<std::uint16_t> scope;
      if (!in.next_is_nil()) scope = static_cast<std::uint16_t>(in.uint(UINT16_MAX));
      freshness.raise_floor(scope, at);
    }
  });
}

std::uint64_t WriteJournal::to_disk(TimePoint time) const {
  if (time == TimePoint::min()) return 0;
  return static_cast<std::uint64_t>(std::max<std::int64_t>((whole_ms(time) + offset_).count(), 0));
}

TimePoint WriteJournal::from_disk(std::uint64_t node_ms) const {
  if (node_ms == 0 || node_ms > node_ms_max) return TimePoint::min();
  return TimePoint(std::chrono::milliseconds(node_ms) - offset_);
}

void WriteJournal::add_page(const WritePage& page, TimePoint learned) {
  MsgWriter out = begin_write_frame(WriteFrame::page, 5);
  put_write_page(out.uint(to_disk(learned)), page);
  append(frames_, journal_frame(out.bytes()));
}

void WriteJournal::add_member(const NodeId& member, const std::optional<Endpoint>& address) {
  MsgWriter out = begin_write_frame(WriteFrame::member, 2);
  append(frames_,
         journal_frame(out.bin(member.bytes).bin(address ? address->to_wire() : Bytes()).bytes()));
}

void WriteJournal::reserve(TimePoint time, std::uint64_t unix_ms) {
  if (to_disk(time) <= reserved_ms_) return;
  reserved_ms_ = to_disk(time + reserved_time);
  reserved_unix_ms_ = unix_ms + reserved_time / std::chrono::milliseconds(1);
  add_clock();
}

void WriteJournal::add_end() {
  append(frames_, journal_frame(begin_write_frame(WriteFrame::end, 0).bytes()));
}

void WriteJournal::add_clock() {
  MsgWriter out = begin_write_frame(WriteFrame::clock, 2);
  append(frames_, journal_frame(out.uint(reserved_ms_).uint(reserved_unix_ms_).bytes()));
}

Bytes WriteJournal::snapshot(const WriteLog& log, const content::Freshness& freshness,
                             const Members& members) {
  frames_ = to_bytes(as_bytes(header));
  add_clock();
  for (const auto& [member, address] : members) add_member(member, address);
  for (const auto& [scope, at] : freshness.floors()) {
    MsgWriter out = begin_write_frame(WriteFrame::floor, 2);
    out.uint(to_disk(at));
    append(frames_, journal_frame((scope ? out.uint(*scope) : out.nil()).bytes()));
  }
  log.visit([this](const WritePage& page, TimePoint learned) { add_page(page, learned); });
  return take_frames();
}

}  // namespace waggle::node
