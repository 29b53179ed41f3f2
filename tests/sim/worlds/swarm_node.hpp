// One node of a large virtual swarm: its Exchange, and what answers its commands. For
// swarm_world.cpp only.
#pragma once

#include "content/tail_guard.hpp"
#include "sim/worlds/swarm_world.hpp"

#include <boost/container/flat_map.hpp>

#include <set>
#include <span>
#include <tuple>

namespace waggle::sim {

class SwarmNode final : public transfer::ClusterView {
 public:
  SwarmNode(SwarmWorld& world, NodeIndex index);
  ~SwarmNode() override;

  struct Session {
    NodeIndex peer = 0;
    SessionId peer_session{};
    bool outgoing = false;
    PipeIndex pipe = 0;  ///< to the peer
  };

  using Sessions = boost::container::flat_map<SessionId, Session>;

  // Inputs. Each ends in a pump.
  void open(const Blob& blob, std::optional<BlobRange> range,
            std::function<void(const SwarmRead&)> on_over);
  void hang_up(bool closes);    ///< see SwarmWorld::hang_up
  void take(const Blob& blob);  ///< it is complete here
  void heard(const NodeId& sender, const Bytes& message);
  void heard(const NodeId& sender, const transfer::BlockFrame& frame, std::uint32_t wrong_blocks);
  void session_opened(SessionId id, const Session& session);
  void session_closed(SessionId id);
  void dial_failed(NodeIndex peer);
  void members_changed(const NodeId& gone);

  [[nodiscard]] const Sessions& sessions() const { return sessions_; }
  [[nodiscard]] std::optional<SessionId> session_with(NodeIndex peer) const;
  [[nodiscard]] transfer::Exchange& exchange() { return exchange_; }
  [[nodiscard]] const transfer::Exchange& exchange() const { return exchange_; }
  [[nodiscard]] const std::vector<SwarmRead>& reads() const { return reads_; }
  [[nodiscard]] const SwarmWorld::Traffic& traffic() const { return traffic_; }
  void reset_traffic() { traffic_ = {}; }

  // ClusterView.
  [[nodiscard]] std::span<const NodeId> registrar_candidates() const override;
  [[nodiscard]] bool is_live(const NodeId& node) const override;
  std::size_t holders(const Digest& digest, std::span<NodeId> out) override;
  [[nodiscard]] std::optional<std::uint64_t> announced_size(const Digest& digest) const override;
  [[nodiscard]] std::uint64_t zone(const NodeId& node) const override;
  [[nodiscard]] bool index_ready() const override { return true; }
  [[nodiscard]] bool has_relay_members() const override {
    return !world_.config_.old_nodes.empty();
  }

 private:
  struct Fetch {
    SwarmId swarm{};
    Blob blob;
    std::uint64_t at = 0;  ///< next byte that the origin sends
    std::uint64_t stop = 0;
    std::uint64_t received = 0;  ///< handed to the core
    std::uint64_t read_at = 0;   ///< next byte that this node reads
    std::uint64_t unread = 0;    ///< arrived
    std::uint32_t hashing = 0;   ///< chunks
    std::uint64_t look = 0;      ///< number of the timer that counts
    std::optional<PipeIndex> pipe;
    bool is_paced = false;  ///< the origin's limit for a request holds back the next bytes
  };
  using Later = std::function<void(SwarmNode&)>;
  using BufferKey = std::tuple<SwarmId, ChunkIndex, SessionId>;
  /// By offset in the chunk, in relay frames.
  using WrongFrames = std::set<std::uint32_t>;

  [[nodiscard]] TimePoint now() const;
  /// Runs `apply` here after `delay`, unless this node has died, and pumps.
  void after(Duration delay, Later apply);
  /// As after(), once a worker has hashed one chunk of the swarm.
  void after_hashing(SwarmId swarm, Later apply);
  /// Runs an input from the network when the core thread has got to it, and pumps.
  template <typename Input>
  void on_core(Input input);
  void pump();
  void set_timer();
  void ended(FetchId id, transfer::FetchEnd::Kind kind);
  /// Of one request to the origin.
  [[nodiscard]] std::uint64_t clamped_window_bytes() const;
  void fill_pipe(FetchId id, Fetch& fetch);
  void arrived(FetchId id, std::uint64_t bytes);
  void read_on(FetchId id);
  void chunk_read(FetchId id, Fetch& fetch, ChunkIndex chunk);
  /// Decides whether a range is sparse and needs the proof, as node::SwarmReader::plan_range does
  /// for a closed range on the Hub port.
  void plan_range(SwarmRead& read, bool is_lazy);
  void reader_moves(SwarmId swarm);
  void finish(SwarmRead& read);
  void report_over(const SwarmRead& read);
  void note_arrived(const Blob& blob, BlobRange range);
  [[nodiscard]] std::optional<NodeIndex> addressee(const transfer::ExchangeOutput& output) const;
  void count_payload(NodeIndex sender, std::uint32_t bytes);
  void first_bytes(SwarmId swarm);
  void close_fetch(Fetch& fetch);
  void send_to_group(std::uint32_t bytes, std::function<void(SwarmNode&)> arrived,
                     std::function<void()> taken = nullptr);
  /// Bit i: the i-th block of the frame.
  [[nodiscard]] std::uint32_t wrong_blocks_of(const transfer::SendBlock& send) const;
  void received(SessionId session, const transfer::BlockFrame& frame, std::uint32_t wrong_blocks);

  void run(const transfer::EnsureSession& dial);
  void run(const transfer::SendControl& send);
  void run(const transfer::SendBlock& send);
  void run(const transfer::CloseSession& close);
  void run(const transfer::SendClaim& send);
  void run(const transfer::CreateBlob& create);
  void run(const transfer::VerifyChunk& verify);
  void run(const transfer::DropBuffer& drop) {
    wrong_.erase({drop.swarm, drop.chunk, drop.source});
  }
  void run(const transfer::RecallBlocks& recall);
  void run(const transfer::StartFetch& start);
  void run(const transfer::CancelFetch& cancel);
  void run(const transfer::HashLink& hash);
  void run(const transfer::CommitBlob& commit);
  void run(const transfer::CloseBlob& close);
  void run(const transfer::LoadMidstates& load);
  void run(const transfer::SwarmSize&) {}
  void run(const transfer::ChunkReady& ready);
  void run(const transfer::SwarmProven& proven);
  void run(const transfer::SwarmCommitted& committed);
  void run(const transfer::SwarmFailed& failed);
  void run(const transfer::SwarmTainted&) {}
  void run(const transfer::HostPaused&) {}  // its origin asks for none
  void run(const transfer::HeadReady& head) { first_bytes(head.swarm); }

  SwarmWorld& world_;
  const NodeIndex index_;
  Prng prng_;
  transfer::Exchange exchange_;
  Sessions sessions_;
  std::map<NodeIndex, SessionId> by_peer_;
  std::set<NodeIndex> dialling_;
  std::map<SwarmId, Blob> swarms_;
  std::map<SwarmId, std::vector<bool>> ready_;
  std::map<SwarmId, content::TailGuard> tail_guards_;
  std::map<Digest, std::vector<bool>> arrived_;  ///< by offset in the blob, in relay frames
  std::set<Digest> proven_;
  std::map<BufferKey, WrongFrames> wrong_;  ///< buffers with wrong bytes
  std::map<FetchId, Fetch> fetches_;
  std::vector<SwarmRead> reads_;
  std::uint64_t next_reader_ = 1;
  std::optional<TimePoint> timer_;  ///< the earliest wake-up on its way
  std::uint64_t timer_number_ = 0;
  std::optional<PipeIndex> group_pipe_;
  TimePoint group_free_{};  ///< its next datagram leaves then
  TimePoint core_free_{};
  std::multiset<TimePoint> hashing_until_;  ///< of the busy workers
  bool has_token_ = false;
  bool pumping_ = false;
  SwarmWorld::Traffic traffic_;
};

}  // namespace waggle::sim
