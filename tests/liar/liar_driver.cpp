// The lies.
#include "liar/liar_driver.hpp"

#include "base/crypto/sha256.hpp"
#include "base/io/async_driver.hpp"
#include "node/blobs/payload_driver.hpp"
#include "node/content_path_driver.hpp"
#include "node/core/core_loop_driver.hpp"
#include "node/peer_network_driver.hpp"
#include "node/system/log_driver.hpp"

#include <boost/asio/post.hpp>

#include <algorithm>
#include <memory>
#include <utility>

namespace waggle::liar {
namespace {

using namespace std::chrono_literals;
using transfer::ChunkVerdict;

constexpr std::uint32_t forged_from = 3;  ///< chunk
constexpr std::size_t flood_blobs = 5000;
constexpr std::size_t flood_swarms = 500;
constexpr std::uint64_t flood_size = 3 * limits::MiB;

boost::asio::awaitable<void> throw_fault() {
  throw std::runtime_error("planted fault");
  co_return;
}

void spoil(MutableByteView bytes) {
  for (std::byte& byte : bytes) byte = ~byte;
}

}  // namespace

LiarDriver::LiarDriver(node::ConfigResult config, node::ConfigLoader loader, const LiarConfig& liar)
    : Daemon(std::move(config), std::move(loader)), liar_(liar), timer_(context()) {
  timer_.expires_after(2s);  // by then the cluster knows this node
  timer_.async_wait([this](const boost::system::error_code& error) {
    if (!error) start_up();
  });
}

bool LiarDriver::is_forged(ChunkIndex chunk) const {
  return liar_.lie == Lie::bytes ||
         (liar_.lie == Lie::forged_list && to_value(chunk) >= forged_from);
}

void LiarDriver::execute(node::Command command) {
  if (const auto* block = std::get_if<transfer::SendBlock>(&command)) {
    const bool is_empty = liar_.lie == Lie::holdings && block->digest == liar_.target;
    if (is_empty) return;
    if (is_forged(block->chunk)) return send(*block);
  } else if (const auto* load = std::get_if<transfer::LoadMidstates>(&command)) {
    if (liar_.lie == Lie::midstate || liar_.lie == Lie::forged_list) return tell_list(load->digest);
  } else if (const auto* start = std::get_if<transfer::StartFetch>(&command)) {
    if (liar_.lie == Lie::command_throws) throw std::runtime_error("planted fault");
    if (liar_.lie == Lie::coroutine_throws) spawn(context().get_executor(), throw_fault());
    if (liar_.lie == Lie::worker_throws) spawn(content().payload().workers(), throw_fault());
    if (liar_.lie == Lie::claims) return;
    if (liar_.lie == Lie::crec && start->key.digest == liar_.target) return make_up(*start);
  }
  Daemon::execute(std::move(command));
}

void LiarDriver::send(const transfer::SendBlock& block) {
  const auto source = content().payload().block_source(block);
  network().links().tcp().send_payload(
      block.session, {block.tag, block.chunk, block.offset, block.length, block.relayed},
      [source](std::size_t offset, MutableByteView out) -> Result<ByteView> {
        const auto data = source(offset, out);
        if (!data) return data.error();
        if (data->data() != out.data()) std::ranges::copy(*data, out.begin());
        spoil(out);
        return ByteView(out);
      });
}

// Entry by entry, as an honest node would compute it, but over bytes of its own from `forged_from`.
void LiarDriver::tell_list(const Digest& digest) {
  content().payload().load_midstates(digest, [this,
                                              digest](std::optional<std::vector<Midstate>> list) {
    const auto blob = content().payload().open_anywhere(digest);
    if (list && list->size() > forged_from && blob) {
      const BlobLayout layout((*blob)->size());
      if (liar_.lie == Lie::midstate) (*list)[forged_from].bytes[0] ^= std::byte{1};
      for (std::uint32_t i = forged_from; liar_.lie == Lie::forged_list && i < list->size(); ++i) {
        Bytes bytes(layout.chunk_size(ChunkIndex{i}));
        (void)(*blob)->read(layout.chunk_offset(ChunkIndex{i}), bytes);
        spoil(bytes);
        Sha256 hash((*list)[i - 1], layout.chunk_offset(ChunkIndex{i}));
        hash.update(bytes);
        (*list)[i] = hash.midstate();
      }
    }
    core().input([&](TimePoint at, transfer::Exchange& exchange) {
      exchange.midstates_loaded(at, digest, std::move(list));
    });
  });
}

// An extent that upstream never sent.
void LiarDriver::make_up(const transfer::StartFetch& start) {
  boost::asio::post(context(), [this, start] {
    core().input([&](TimePoint at, transfer::Exchange& exchange) {
      exchange.fetch_head(at, start.fetch, {206, liar_.size, false});
    });
    make_up_chunk(start, BlobLayout(liar_.size).chunk_at(start.offset));
  });
}

void LiarDriver::make_up_chunk(const transfer::StartFetch& start, ChunkIndex chunk) {
  const BlobLayout layout(liar_.size);
  const std::uint64_t length = start.length == 0 ? limits::extent_bytes : start.length;
  const std::uint64_t stop = std::min(liar_.size, start.offset + length);
  if (layout.chunk_offset(chunk) >= stop || to_value(chunk) >= layout.chunk_count()) {
    return core().input([&](TimePoint at, transfer::Exchange& exchange) {
      exchange.fetch_ended(at, start.fetch, {transfer::FetchEnd::Kind::complete, {}});
    });
  }
  if (!content().payload().partial(start.swarm)) {  // its file is not open yet, or not any more
    timer_.expires_after(20ms);
    timer_.async_wait([this, start, chunk](const boost::system::error_code& error) {
      if (!error) make_up_chunk(start, chunk);
    });
    return;
  }
  auto bytes = std::make_shared<const Bytes>(layout.chunk_size(chunk), std::byte{0x42});
  std::optional<transfer::CrecSigner> signer;
  core().input(
      [&](TimePoint, transfer::Exchange& exchange) { signer = exchange.crec_signer(start.swarm); });
  content().payload().store_fetched(
      {content().payload().partial(start.swarm), chunk, {bytes, *bytes}, std::nullopt, signer},
      [this, start, chunk](const std::vector<node::FetchedChunk>& chunks) {
        const node::FetchedChunk& stored = chunks.front();
        core().input([&](TimePoint at, transfer::Exchange& exchange) {
          exchange.fetch_chunk(at, start.fetch, chunk, stored.blocks, stored.verdict);
        });
        const ChunkIndex next{to_value(chunk) + 1};
        timer_.expires_after(50ms);  // as if it came from somewhere
        timer_.async_wait([this, start, next](const auto& error) {
          if (!error) make_up_chunk(start, next);
        });
      });
}

void LiarDriver::start_up() {
  if (liar_.lie == Lie::holdings && liar_.target) {
    core().inventory().content_found(core().now(), *liar_.target, liar_.size, core().now());
    core().input([](TimePoint, transfer::Exchange&) {});
  }
  if (liar_.lie != Lie::flood) return;
  for (std::size_t i = 0; i < flood_blobs; ++i) {
    core().inventory().content_found(core().now(), sha256_of(as_bytes("fake" + std::to_string(i))),
                                     flood_size, core().now());
  }
  core().input([&](TimePoint at, transfer::Exchange& exchange) {
    for (std::size_t i = 0; i < flood_swarms; ++i) {
      const Digest digest = sha256_of(as_bytes("wanted" + std::to_string(i)));
      const auto swarm = exchange.open(at, {digest, "http://127.0.0.1:1"});
      if (swarm) exchange.add_reader(at, *swarm, ReaderId{1'000'000 + i}, 0);
    }
  });
  node::logger(node::LogModule::node).info("flooded");
}

}  // namespace waggle::liar
