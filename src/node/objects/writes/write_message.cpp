// A msgpack array that begins with the kind. Lists of numbers are packed into one binary.
#include "node/objects/writes/write_message.hpp"

#include <chrono>

namespace waggle::node {
namespace {

constexpr std::uint64_t write_count_max = std::uint64_t{1} << 62U;
constexpr std::uint64_t lease_ms_max = 3'600'000;

void put_numbers(MsgWriter& out, const std::vector<std::uint64_t>& numbers) {
  Bytes packed;
  for (const std::uint64_t number : numbers) append_le(packed, number);
  out.bin(packed);
}

/// @param group  their count must be a multiple of it
std::vector<std::uint64_t> take_numbers(MsgReader& in, std::size_t group) {
  std::vector<std::uint64_t> numbers;
  ByteView packed = in.bin();
  if (packed.size() % (8 * group) != 0) in.fail(BaseError::malformed);
  for (; in.ok() && !packed.empty(); packed = packed.subspan(8))
    numbers.push_back(load_le<std::uint64_t>(packed));
  return numbers;
}

RequestToken take_token(MsgReader& in) {
  return {in.uint(), TimePoint(Duration(static_cast<Duration::rep>(in.uint())))};
}

WritePosition take_position(MsgReader& in) { return {in.uint(), in.uint(write_count_max)}; }

struct WriteMessageEncoder {
  std::size_t kind;
  MsgWriter out{};

  MsgWriter& begin(std::size_t field_count) { return out.array(1 + field_count).uint(kind); }
  MsgWriter& begin(const RequestToken& token, std::size_t field_count) {
    const auto sent = static_cast<std::uint64_t>(token.sent.time_since_epoch().count());
    return begin(2 + field_count).uint(token.asker).uint(sent);
  }
  void operator()(const LeaseRequest& request) { begin(request.token, 0); }
  void operator()(const LeaseGrant& grant) {
    begin(grant.token, 8)
        .uint(static_cast<std::uint64_t>(grant.time / std::chrono::milliseconds(1)));
    out.uint(grant.head.writer).uint(grant.head.count).uint(grant.root).uint(grant.view);
    out.boolean(grant.is_active).boolean(grant.is_witness).boolean(grant.misses_members);
  }
  void operator()(const WritePush& push) { put_write_page(begin(4), push.page); }
  void operator()(const WriteAck& ack) {
    begin(2).uint(ack.position.writer).uint(ack.position.count);
  }
  void operator()(const CatchUpRequest& request) {
    std::vector<std::uint64_t> numbers;
    for (const WritePosition& known : request.known)
      numbers.insert(numbers.end(), {known.writer, known.count});
    put_numbers(begin(request.token, 3).uint(request.first).uint(request.last), numbers);
  }
  void operator()(const CatchUpReply& reply) {
    put_write_page(begin(reply.token, 5), reply.page);
    out.boolean(reply.has_more);
  }
};

// The elements of a braced list are evaluated in order.
WriteMessage take_write_message(MsgReader& in) {
  switch (in.uint(std::variant_size_v<WriteMessage> - 1)) {
    case 0:
      return LeaseRequest{take_token(in)};
    case 1:
      return LeaseGrant{take_token(in),    std::chrono::milliseconds(in.uint(lease_ms_max)),
                        take_position(in), in.uint(),
                        in.uint(),         in.boolean(),
                        in.boolean(),      in.boolean()};
    case 2:
      return WritePush{take_write_page(in)};
    case 3:
      return WriteAck{take_position(in)};
    case 4: {
      CatchUpRequest request{take_token(in), in.uint(), in.uint()};
      const auto numbers = take_numbers(in, 2);
      for (std::size_t i = 0; i < numbers.size(); i += 2)
        request.known.push_back({numbers[i], numbers[i + 1]});
      return request;
    }
    default:
      return CatchUpReply{take_token(in), take_write_page(in), in.boolean()};
  }
}

}  // namespace

void put_write_page(MsgWriter& out, const WritePage& page) {
  put_numbers(out.uint(page.after.writer).uint(page.after.count).boolean(page.is_oldest), page.ids);
}

WritePage take_write_page(MsgReader& in) {
  return {take_position(in), in.boolean(), take_numbers(in, 1)};
}

Bytes encode_write_message(const WriteMessage& message) {
  WriteMessageEncoder encoder{message.index()};
  std::visit(encoder, message);
  return encoder.out.take();
}

Result<WriteMessage> decode_write_message(ByteView bytes) {
  MsgReader in = MsgReader::parse(bytes, {});
  WriteMessage message = take_write_message(in);
  if (!in.done()) return in.error();
  return message;
}

}  // namespace waggle::node
