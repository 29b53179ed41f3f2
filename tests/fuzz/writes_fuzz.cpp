// The input is a journal of writes, and a sequence of datagrams from a member. Each frame or
// datagram follows a byte with its length.
#include "base/prng.hpp"
#include "node/objects/writes/write_sync.hpp"
#include "node/system/journal_frame.hpp"
#include "target.hpp"

#include <algorithm>
#include <array>

namespace waggle::fuzz {
namespace {

constexpr std::uint64_t unix_ms = 1'800'000'000'000;
constexpr NodeId member{{std::byte{1}}};

node::WriteSync::Config config() {
  const auto members = [] {
    return node::WriteMembers{{member},
                              [](const NodeId&) { return false; },
                              [](const NodeId&) { return Endpoint::v4(10, 0, 0, 1, 1); }};
  };
  return {NodeId(), 1, 128, members, 16};
}

std::vector<ByteView> parts_of(ByteView bytes) {
  std::vector<ByteView> parts;
  while (!bytes.empty()) {
    const std::size_t size = std::min(std::to_integer<std::size_t>(bytes[0]), bytes.size() - 1);
    parts.push_back(bytes.subspan(1, size));
    bytes = bytes.subspan(1 + size);
  }
  return parts;
}

void run(ByteView bytes) {
  Bytes journal = bytes_of(node::WriteJournal::header);
  for (const ByteView part : parts_of(bytes)) append(journal, node::journal_frame(part));
  TimePoint now{};
  node::WriteSync sync(config(), now, unix_ms, journal);
  sync.activate(now);
  for (const ByteView part : parts_of(bytes)) {
    if (const auto message = node::decode_write_message(part))
      sync.handle_message(now, member, *message);
    sync.write(now, std::array{content::Subject::everything});
    sync.handle_timeout(now += std::chrono::milliseconds(300));
    while (const auto send = sync.poll_send()) {
      expect(node::encode_write_message(send->message).size() <= config().payload_bytes_max,
             "a message fits a datagram");
    }
  }
  const node::WriteSync restarted(config(), now, unix_ms, sync.snapshot());
}

std::vector<Bytes> seeds() {
  const node::RequestToken token{1, {}};
  const node::WritePage page{{2, 5}, true, {8, 12, 8}};
  const auto add = [](Bytes& input, ByteView part) {
    input.push_back(static_cast<std::byte>(part.size()));
    append(input, part);
  };
  Bytes messages;
  node::WriteSync sync(config(), {}, unix_ms, std::nullopt);
  sync.activate({});
  for (const node::WriteMessage& message : std::vector<node::WriteMessage>{
           node::LeaseRequest{token},
           node::LeaseGrant{
               token, std::chrono::seconds(2), {2, 9}, 3, mix_seed(0) ^ mix_seed(member.prefix())},
           node::CatchUpReply{token, page}, node::WritePush{page}, node::WriteAck{{1, 2}},
           node::CatchUpRequest{token, 0, 9, {{2, 6}}}}) {
    add(messages, node::encode_write_message(message));
    sync.handle_message({}, member, message);
  }
  Bytes frames;
  const Bytes journal = sync.snapshot();
  ByteView rest = ByteView(journal).subspan(node::WriteJournal::header.size());
  while (const auto frame = node::take_journal_frame(rest)) add(frames, *frame);
  return {messages, frames};
}

const Target target("writes", &run, &seeds);

}  // namespace
}  // namespace waggle::fuzz
