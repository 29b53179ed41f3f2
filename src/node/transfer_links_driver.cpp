// The callbacks of the TCP and multicast drivers, and the commands that send through them.
#include "node/transfer_links_driver.hpp"

#include "base/io/async_driver.hpp"
#include "config/config.hpp"
#include "node/blobs/local_blobs_driver.hpp"
#include "node/blobs/payload_driver.hpp"
#include "node/content_path_driver.hpp"
#include "node/core/core_loop_driver.hpp"
#include "node/network/crec_checker_driver.hpp"
#include "node/network/member_name.hpp"
#include "node/settings/transfer_resources_driver.hpp"
#include "node/system/address_driver.hpp"
#include "node/system/log_driver.hpp"
#include "ops/metrics.hpp"
#include "transfer/error_text.hpp"
#include "transfer/io/multicast_driver.hpp"

#include <algorithm>
#include <string>
#include <utility>
#include <variant>

namespace waggle::node {
namespace {

/// With at most this many workers, sessions run on the main thread: hashing keeps the CPUs busy, so
/// further threads would only add wake-ups.
constexpr std::size_t workers_for_hashing = 2;
/// Moving and encrypting a byte costs about half as much as hashing and storing it.
constexpr std::size_t workers_per_socket_thread = 2;
/// Each moves 10 Gb/s or more.
constexpr std::size_t socket_threads_max = 16;

/// A metric label from a bounded set: all system errors share one value.
std::string reason_label(const boost::system::error_code& error) {
  return error.category() == transfer::transfer_category() ? error.message() : "connection_lost";
}

/// True for the ways in which a healthy session ends; these are not logged.
bool is_ordinary_end(const boost::system::error_code& error) {
  return error == transfer::TransferError::closed_by_peer ||
         error == transfer::TransferError::closed_locally ||
         error == transfer::TransferError::duplicate_session ||
         error == transfer::TransferError::session_moved;
}

transfer::BlockFrame frame_of(const transfer::PayloadHeader& header) {
  return {header.tag, header.chunk, header.offset, header.length, header.relayed};
}

transfer::PayloadHeader payload_header_of(const transfer::SendBlock& send) {
  return {send.tag, send.chunk, send.offset, send.length, send.relayed};
}

}  // namespace

TransferLinks::TransferLinks(boost::asio::any_io_executor executor, const Deps& deps)
    : executor_(std::move(executor)),
      config_(deps.config),
      identity_(deps.identity),
      random_(deps.random),
      core_(deps.core),
      content_(deps.content),
      metrics_(deps.metrics) {
  set_rates(config_);
}

TransferLinks::~TransferLinks() = default;

Result<void> TransferLinks::listen(const std::vector<Endpoint>& bound, const KeyRing& keys) {
  transfer::TcpConfig tcp;
  tcp.bind = bound;
  tcp.cluster_name = config_.cluster.name;
  if (const std::size_t workers = content_.worker_count(); workers > workers_for_hashing) {
    tcp.socket_threads = std::min(workers / workers_per_socket_thread, socket_threads_max);
    crec_checker_ = std::make_shared<CrecChecker>(config_.cluster.name);
    tcp.check_control = [checker = crec_checker_](ByteView frame) { return checker->check(frame); };
  }
  tcp.connections_per_peer = config_.transfer.connections_per_peer;
  tcp.has_offers = config_.transfer.relay;
  transfer::MemoryScale(transfer_memory_bytes(config_.transfer))
      .apply(tcp.send_queue_bytes_max, tcp.tuning.inbox.bytes_max, tcp.tuning.early_bytes_max,
             tcp.tuning.spare_bytes_max);
  tcp.upload = upload_;
  tcp.download = session_download_;
  tcp.dscp = static_cast<std::uint8_t>(config_.transfer.dscp);
  transfer::TcpCallbacks callbacks = session_callbacks();
  add_payload_callbacks(callbacks);
  tcp_ = std::make_unique<transfer::TcpDriver>(executor_, tcp, keys, identity_, random_,
                                               std::move(callbacks));
  return tcp_->start();
}

void TransferLinks::join_multicast(const std::vector<Endpoint>& bound, const KeyRing& keys) {
  const std::string& text = config_.transfer.multicast;
  if (text.empty() || bound.empty() || multicast_) return;
  transfer::MulticastConfig group;
  group.group = std::get<JoinHint>(parse_join_hint("multicast:" + text)).endpoint;
  group.cluster_name = config_.cluster.name;
  group.upload = upload_;
  const auto interface = multicast_interface_for(group.group, bound);
  if (!interface) {
    return logger(LogModule::transfer)
        .warn(
            "transfer.multicast: no network interface supports group {}; using unicast sessions. "
            "Check cluster.bind and the multicast route",
            text);
  }
  group.interface = *interface;
  transfer::MulticastCallbacks callbacks;
  callbacks.on_control = [this](const NodeId& sender, ByteView message) {
    core_.distributor().handle_group(core_.now(), sender, message);
    core_.pump();
  };
  callbacks.on_payload = [this](const NodeId& sender, const transfer::PayloadHeader& header,
                                ByteView data) { receive_multicast(sender, header, data); };
  callbacks.on_payload_sent = [this](const transfer::PayloadHeader& header) {
    payload_left(transfer::group_session, header);
    core_.pump();  // the queue has room for the next frame
  };
  auto driver = std::make_unique<transfer::MulticastDriver>(
      executor_, group, keys, identity_.node_id(), random_, std::move(callbacks));
  if (const auto opened = driver->start(); !opened) {
    return logger(LogModule::transfer)
        .warn("transfer.multicast: cannot join group {}: {}; using unicast sessions", text,
              opened.error().message());
  }
  multicast_ = std::move(driver);
  core_.distributor().exchange().group_opened(core_.now());
}

void TransferLinks::execute(Dial& dial) { tcp_->dial(dial.node, std::move(dial.endpoints)); }

void TransferLinks::execute(transfer::SendControl& send) {
  if (send.session == transfer::group_session)
    return multicast_->send_control(std::move(send.message));
  tcp_->send_control(send.session, std::move(send.message));
}

void TransferLinks::execute(const transfer::SendBlock& send) {
  if (send.tag == transfer::link_test_tag) {
    const auto zeros = [](std::size_t, MutableByteView out) -> Result<ByteView> {
      std::ranges::fill(out, std::byte{0});
      return ByteView(out);
    };
    return tcp_->send_payload(send.session, payload_header_of(send), zeros);
  }
  if (send.swarm || send.source) return send_block(send);
  // A block of a complete blob is sent only after its chunk has been checked on disk.
  if (last_check_ && last_check_->digest == send.digest && last_check_->chunk == send.chunk) {
    if (last_check_->is_sound) return send_checked_block(send, *last_check_->is_sound);
    return last_check_->waiting.push_back(send);
  }
  const auto check =
      std::make_shared<ChunkCheck>(ChunkCheck{send.digest, send.chunk, std::nullopt, {send}});
  if (is_in_batch_) last_check_ = check;
  content_.local_blobs().check_chunk(send.digest, send.chunk, [this, check](bool is_sound) {
    check->is_sound = is_sound;
    for (const transfer::SendBlock& waiting : check->waiting) send_checked_block(waiting, is_sound);
  });
}

void TransferLinks::send_checked_block(const transfer::SendBlock& send, bool is_sound) {
  if (is_sound) return send_block(send);
  payload_left(send.session, payload_header_of(send));
  core_.distributor().reject_requests(send.session, send.tag);
  core_.pump();
}

void TransferLinks::execute(const transfer::RecallBlocks& recall) {
  std::size_t recalled = tcp_->recall_payload(recall.session, recall.tag, recall.chunk);
  for (; recalled > 0; --recalled)
    core_.distributor().exchange().block_sent(core_.now(), recall.session);
}

void TransferLinks::execute(const transfer::CloseSession& close) {
  logger(LogModule::transfer)
      .debug("closing session {}: {}", to_value(close.session), close.reason);
  tcp_->close(close.session);
}

void TransferLinks::set_keys(const KeyRing& keys) {
  tcp_->set_keys(keys);
  if (multicast_) multicast_->set_keys(keys);
}

void TransferLinks::set_rates(const Config& config) {
  upload_->set(config.transfer.max_upload);
  download_->set(config.transfer.max_download);
  session_download_->set(config.transfer.max_download);
  core_.distributor().exchange().set_rate_limits(config.transfer.max_upload,
                                                 config.transfer.max_download);
}

void TransferLinks::expire_early_frames() { early_frames_.expire(core_.now()); }

transfer::TcpCallbacks TransferLinks::session_callbacks() {
  transfer::TcpCallbacks callbacks;
  callbacks.on_session_open = [this](SessionId session, const NodeId& peer, bool,
                                     const Endpoint& remote) {
    metrics_.count_handshake("ok");
    core_.distributor().session_opened(core_.now(), session, peer, remote, tcp_->is_wide(session),
                                       tcp_->has_offers(session));
    core_.pump();
  };
  callbacks.on_dial_failed = [this](const NodeId& peer, boost::system::error_code error) {
    logger(LogModule::transfer)
        .debug("cannot connect to member {}: {}", member_name(core_.distributor().gossip(), peer),
               transfer::error_text(error));
    core_.distributor().dial_failed(core_.now(), peer);
    core_.pump();
  };
  callbacks.on_session_closed = [this](SessionId session, const NodeId& peer,
                                       boost::system::error_code error) {
    metrics_.count_session_closed(reason_label(error));
    if (!is_ordinary_end(error)) {
      if (const auto more = log_limiter_.admit(core_.now(), LogSite::session)) {
        logger(LogModule::transfer)
            .info("session with member {} ended: {}{}",
                  member_name(core_.distributor().gossip(), peer),
                  error == boost::system::errc::timed_out
                      ? "its network path went silent; `waggle doctor` shows the paths in use"
                      : transfer::error_text(error),
                  suppressed_note(*more));
      }
    }
    core_.distributor().session_closed(core_.now(), session);
    core_.pump();
  };
  callbacks.addresses_of = [this](const NodeId& peer) {
    const gossip::Member* member = core_.distributor().gossip().find(peer);
    return member == nullptr ? std::vector<Endpoint>() : member->endpoints;
  };
  callbacks.on_control = [this](SessionId session, const Bytes& message, bool is_checked) {
    core_.distributor().handle_control(core_.now(), session, message, is_checked);
    core_.pump();
  };
  callbacks.on_handshake_failed = [this](boost::system::error_code error, bool outgoing) {
    metrics_.count_handshake(reason_label(error));
    if (error == transfer::TransferError::duplicate_session) return;  // the peer's dial won
    if (const auto more = log_limiter_.admit(core_.now(), LogSite::handshake)) {
      logger(LogModule::transfer)
          .info("{} transfer handshake failed: {}{}", outgoing ? "outgoing" : "incoming",
                transfer::error_text(error), suppressed_note(*more));
    }
  };
  return callbacks;
}

void TransferLinks::add_payload_callbacks(transfer::TcpCallbacks& callbacks) {
  callbacks.on_batch = [this](const std::function<void()>& deliver) { run_batch(deliver); };
  callbacks.on_payload = [this](SessionId session, const transfer::PayloadHeader& header,
                                std::span<transfer::SharedBytes> data) {
    if (!header.relayed && std::ranges::find(answering_, session) == answering_.end())
      answering_.push_back(session);
    receive_payload(session, header, data);
  };
  callbacks.on_payload_sent = [this](SessionId session, const transfer::PayloadHeader& header) {
    payload_left(session, header);
  };
  callbacks.on_payload_unavailable = [this](SessionId session,
                                            const transfer::PayloadHeader& header,
                                            boost::system::error_code error) {
    if (const auto more = log_limiter_.admit(core_.now(), LogSite::unreadable_block)) {
      logger(LogModule::transfer)
          .warn(
              "cannot read chunk {} of a blob that a peer requested: {}; check the disk of "
              "node.data_dir{}",
              to_value(header.chunk), error.message(), suppressed_note(*more));
    }
    payload_left(session, header);
  };
}

void TransferLinks::run_batch(const std::function<void()>& deliver) {
  is_in_batch_ = true;
  core_.batch(deliver);
  is_in_batch_ = false;
  last_check_.reset();
  for (const SessionId session : answering_)
    tcp_->expect_payload(session, core_.distributor().exchange().awaited_frames(session));
  answering_.clear();
  const std::uint64_t received = tcp_->received_bytes();
  const std::uint64_t bytes = received - std::exchange(charged_bytes_, received);
  // The sessions have waited for these bytes already, as they arrived.
  const TimePoint now = steady_now();
  session_download_->defer(download_->spend(now, 0));
  static_cast<void>(download_->spend(now, bytes));
}

void TransferLinks::send_block(const transfer::SendBlock& send) {
  const transfer::PayloadHeader header = payload_header_of(send);
  transfer::PayloadSource source = content_.payload().block_source(send);
  if (send.session == transfer::group_session)
    return multicast_->send_payload(header, std::move(source));
  tcp_->send_payload(send.session, header, std::move(source), send.link_time);
}

bool TransferLinks::receive_payload(SessionId session, const transfer::PayloadHeader& header,
                                    std::span<transfer::SharedBytes> data) {
  const transfer::BlockFrame frame = frame_of(header);
  bool is_wanted = false;
  core_.input([&](TimePoint at, transfer::Exchange& exchange) {
    if (frame.tag == transfer::link_test_tag)
      exchange.packets_counted(session, tcp_->packet_counts(session));
    const auto buffer = exchange.block_received(at, session, frame);
    is_wanted = buffer.has_value();
    if (!is_wanted) return;
    if (crec_checker_ && !crec_checker_->knows(header.tag)) {
      if (const auto status = exchange.status(buffer->swarm)) crec_checker_->learn(status->key);
    }
    for (std::uint32_t i = 0; i < data.size(); ++i) {
      content_.payload().receive_block(buffer->swarm, header.chunk, buffer->source,
                                       header.offset + i * transfer::block_bytes,
                                       std::move(data[i]));
    }
  });
  return is_wanted;
}

bool TransferLinks::receive_group_frame(const transfer::PayloadHeader& header, ByteView data) {
  transfer::SharedBytes copy = transfer::SharedBytes::copy_of(data);
  return receive_payload(transfer::group_session, header, {&copy, 1});
}

void TransferLinks::receive_multicast(const NodeId& sender, const transfer::PayloadHeader& header,
                                      ByteView data) {
  if (!core_.distributor().exchange().hears(core_.now(), sender)) return;
  if (!receive_group_frame(header, data)) return early_frames_.keep(core_.now(), header, data);
  for (const auto& early : early_frames_.begin(core_.now(), header.tag))
    receive_group_frame(early.header, early.data);
}

void TransferLinks::payload_left(SessionId session, const transfer::PayloadHeader& header) {
  // A requested block is only counted, so no pump follows.
  if (!header.relayed)
    return core_.distributor().exchange().block_sent(core_.now(), session, header.length);
  core_.input([&](TimePoint at, transfer::Exchange& exchange) {
    if (exchange.suspects_uplink() && tcp_ && !tcp_->is_link_busy(session))
      exchange.uplink_was_idle();
    exchange.piece_sent(at, session, header.length);
  });
}

}  // namespace waggle::node
