// The datagrams with which nodes tell each other of writes to backed buckets. Format:
// docs/internals/wire-writes.md.
#pragma once

#include "base/bytes.hpp"
#include "base/error.hpp"
#include "base/ids.hpp"
#include "base/msg.hpp"
#include "node/objects/writes/write_log.hpp"

#include <cstdint>
#include <deque>
#include <optional>
#include <variant>
#include <vector>

namespace waggle::node {

/// A reply repeats it.
struct RequestToken {
  WriterId asker = 0;
  TimePoint sent{};  ///< on the asker's clock
  bool operator==(const RequestToken&) const = default;
};

struct LeaseRequest {
  RequestToken token;
};
/// For `time`, the sender acknowledges no write beyond `head` that the asker has not.
struct LeaseGrant {
  RequestToken token;
  Duration time{};
  WritePosition head{};
  std::uint64_t root = 0;       ///< WriteLog::root()
  std::uint64_t view = 0;       ///< a hash of the members that the sender takes for live
  bool is_active = false;       ///< it has backed buckets
  bool is_witness = false;      ///< it has missed no write, also of members that are gone
  bool misses_members = false;  ///< some have gone without leaving
};
struct WritePush {
  WritePage page;
};
struct WriteAck {
  WritePosition position;
};
/// Asks for entries of the writers from `first` to `last`, beyond `known`.
struct CatchUpRequest {
  RequestToken token;
  WriterId first = 0;
  WriterId last = 0;
  std::vector<WritePosition> known{};
};
struct CatchUpReply {
  RequestToken token;
  WritePage page{};       ///< the asker has all of the writers before this page's
  bool has_more = false;  ///< of the page's writer
};

/// The index is the message's kind on the wire.
using WriteMessage =
    std::variant<LeaseRequest, LeaseGrant, WritePush, WriteAck, CatchUpRequest, CatchUpReply>;

struct WriteSend {
  NodeId to;
  WriteMessage message;
};
using WriteOutbox = std::deque<WriteSend>;

/// The ids that fit into a message of that size. Half as many positions do.
[[nodiscard]] constexpr std::size_t write_ids_within(std::size_t payload_bytes) {
  return (payload_bytes - 48) / 8;
}
[[nodiscard]] Bytes encode_write_message(const WriteMessage& message);
[[nodiscard]] Result<WriteMessage> decode_write_message(ByteView bytes);

/// A page as four elements of an array.
void put_write_page(MsgWriter& out, const WritePage& page);
[[nodiscard]] WritePage take_write_page(MsgReader& in);

}  // namespace waggle::node
