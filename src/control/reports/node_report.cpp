// Both are msgpack arrays.
#include "control/reports/node_report.hpp"

#include "base/limits.hpp"
#include "base/msg.hpp"

#include <algorithm>

namespace waggle::node {
namespace {

void write_pin_report(MsgWriter& out, const PinReport& report) {
  out.array(2).str(report.node).array(report.rows.size());
  for (const auto& [stamp, row] : report.rows) {
    out.array(row.problem ? 4 : 2).uint(stamp).boolean(row.is_ready);
    if (row.problem) out.uint(to_value(row.problem->cause)).str(row.problem->message);
  }
}

PinReport read_pin_report(MsgReader& in) {
  MsgReader fields = in.array();
  PinReport report{std::string(fields.str())};
  MsgReader list = fields.array();
  while (list.ok() && list.remaining() > 0) {
    MsgReader one = list.array();
    PinReport::Row& row = report.rows[one.uint()];
    row.is_ready = one.boolean();
    if (one.remaining() > 0) {
      const std::uint64_t cause = one.uint();
      const bool is_known = cause <= to_value(FailureCause::corrupt);
      row.problem = {is_known ? static_cast<FailureCause>(cause) : FailureCause::other,
                     std::string(one.str())};
    }
    list.merge(one);
  }
  fields.merge(list);
  in.merge(fields);
  return report;
}

}  // namespace

Bytes NodeReport::encode() const {
  MsgWriter out;
  const bool has_more = is_draining || pins;
  out.array(12U + (has_more ? 1U : 0U) + (pins ? 1U : 0U))
      .boolean(is_selected)
      .str(version)
      .boolean(is_paused);
  out.uint(cache_bytes).uint(cache_max_bytes).uint(disk_free_bytes);
  out.uint(traffic.received.local).uint(traffic.received.peer).uint(traffic.received.upstream);
  out.uint(traffic.uploaded).uint(traffic.unsaved);
  out.array(rows.size());
  for (const NameRow& row : rows) {
    out.array(10)
        .str(row.name)
        .str(row.version)
        .str(row.selection)
        .uint(row.bytes)
        .uint(row.have_bytes);
    out.boolean(row.is_complete).boolean(row.is_pinned).boolean(row.is_mounted);
    out.boolean(row.is_loose).boolean(row.is_secret);
  }
  if (has_more) out.boolean(is_draining);
  if (pins) write_pin_report(out, *pins);
  return out.take();
}

std::optional<NodeReport> NodeReport::decode(ByteView bytes) {
  MsgLimits bounds;
  bounds.elements = rows_max;
  bounds.str_bytes = bytes.size();
  MsgReader in = MsgReader::parse(bytes, bounds);
  NodeReport report;
  report.is_selected = in.boolean();
  report.version = in.str();
  report.is_paused = in.boolean();
  report.cache_bytes = in.uint();
  report.cache_max_bytes = in.uint();
  report.disk_free_bytes = in.uint();
  report.traffic.received = {in.uint(), in.uint(), in.uint()};
  report.traffic.uploaded = in.uint();
  report.traffic.unsaved = in.uint(report.traffic.received.local + report.traffic.received.peer);
  MsgReader list = in.array();
  while (list.ok() && list.remaining() > 0) {
    MsgReader fields = list.array();
    report.rows.push_back({std::string(fields.str()), std::string(fields.str()),
                           std::string(fields.str()), fields.uint(), fields.uint(),
                           fields.boolean(), fields.boolean(), fields.boolean(), fields.boolean(),
                           fields.boolean()});
    list.merge(fields);
  }
  in.merge(list);
  if (in.remaining() > 0) report.is_draining = in.boolean();
  if (in.remaining() > 0) report.pins = read_pin_report(in);
  return in.ok() ? std::optional(std::move(report)) : std::nullopt;
}

Bytes ReportMessage::encode() const {
  MsgWriter out;
  out.array(5).uint(to_value(kind)).uint(id).uint(offset);
  if (kind == Kind::query) {
    out.boolean(wants_rows).str(labels);
  } else {
    out.uint(size).bin(data);
  }
  return out.take();
}

std::optional<ReportMessage> ReportMessage::decode(ByteView bytes) {
  MsgLimits bounds;
  bounds.str_bytes = bounds.bin_bytes = limits::datagram_bytes_max;
  MsgReader in = MsgReader::parse(bytes, bounds);
  ReportMessage message;
  message.kind = static_cast<Kind>(in.uint(to_value(Kind::page)));
  message.id = in.uint();
  message.offset = in.uint(report_bytes_max);
  if (message.kind == Kind::query) {
    message.wants_rows = in.boolean();
    message.labels = in.str();
  } else {
    message.size = in.uint(report_bytes_max);
    const ByteView data = in.bin();
    message.data.assign(data.begin(), data.end());
  }
  return in.done() && message.kind >= Kind::query ? std::optional(std::move(message))
                                                  : std::nullopt;
}

}  // namespace waggle::node
