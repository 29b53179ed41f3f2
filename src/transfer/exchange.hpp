// The transfer spoke's one core: every swarm of this node, the protocol on its sessions, its claims
// and its upstream fetches. It sees descriptors, never payload: drivers move, hash and store bytes
// and report back. Formats: docs/internals/wire-transfer.md, docs/internals/wire-claims.md.
#pragma once

#include "base/bitfield.hpp"
#include "base/blob_layout.hpp"
#include "base/bytes.hpp"
#include "base/crypto/identity.hpp"
#include "base/crypto/sha256.hpp"
#include "base/crypto/siphash.hpp"
#include "base/digest.hpp"
#include "base/holdings.hpp"
#include "base/ids.hpp"
#include "base/time.hpp"
#include "content/origin_pace.hpp"
#include "transfer/chunk.hpp"
#include "transfer/claims/claims.hpp"
#include "transfer/io/send_sample.hpp"
#include "transfer/tuning.hpp"

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <variant>
#include <vector>

namespace waggle::transfer {

struct CrecSigner;

/// What the core asks about the cluster; the distributor answers from gossip's memory.
class ClusterView {
 public:
  virtual ~ClusterView() = default;
  /// Live non-draining members, self included, sorted.
  [[nodiscard]] virtual std::span<const NodeId> registrar_candidates() const = 0;
  [[nodiscard]] virtual bool is_live(const NodeId& node) const = 0;
  /// Fills `out` with live nodes other than self that announced the complete blob, in the order to
  /// try them: random, less loaded ones earlier. How many there are in all.
  /// @pre out.size() <= limits::lookup_holders_max
  virtual std::size_t holders(const Digest& digest, std::span<NodeId> out) = 0;
  /// Size as announced; a hint until proven.
  [[nodiscard]] virtual std::optional<std::uint64_t> announced_size(const Digest& digest) const = 0;
  /// Equal for nodes of one zone (node.zone), self included.
  [[nodiscard]] virtual std::uint64_t zone(const NodeId&) const { return 0; }
  /// False before the index is ready: then this node WANTs before it believes that nobody holds a
  /// blob.
  [[nodiscard]] virtual bool index_ready() const = 0;
  /// False for a member of release 0.4.0 or earlier, to which every wanter wants the whole blob.
  [[nodiscard]] virtual bool knows_ranges(const NodeId&) const { return true; }
  /// True while a member runs release 0.5.0 or earlier, which pushes blobs and makes no offers.
  [[nodiscard]] virtual bool has_relay_members() const { return false; }
  /// True while an operator has paused this node.
  [[nodiscard]] virtual bool is_paused(TimePoint) const { return false; }
  /// False if swarms of this origin are told that the complete blob is not here.
  [[nodiscard]] virtual bool offers(TimePoint, const Digest&, std::string_view /*origin*/) const {
    return true;
  }
};

struct ExchangeConfig {
  std::string cluster_name = "waggle";
  std::uint64_t incarnation = 1;
  std::uint64_t seed = 1;
  std::size_t claim_payload_bytes_max = 1200;
  /// Chunks that the driver hashes at once at the cost of a few (base/sha256_lanes.hpp): with more
  /// than one, nodes tell each other how far their proofs are.
  std::size_t hash_lanes = 1;
  std::uint32_t in_flight_per_host = 64;  ///< requests for claimed extents in the whole cluster
  /// The extents of one blob that a node fetches at once if a reader of it is lazy.
  std::uint32_t extents_ahead_max = 3;
  Duration request_timeout_min = std::chrono::seconds(1);
  bool upstream_allowed = true;  ///< false: peers or nothing, no claims
  bool relays = true;  ///< offers bytes as they come; false: only those of verified chunks
  bool zones_use_origin = false;  ///< `transfer.cross_zone: origin`
  bool sends_status = false;      ///< false: no link tests
  std::uint64_t link_rate = 0;    ///< [bytes/s]; 0: measured by a LinkTest
  /// In a cluster of up to so many members all keep a session with each other (decision D-183).
  std::size_t mesh_members = 0;
  bool reports_sent_blocks = false;  ///< the driver calls block_sent: then a peer with
                                     ///< limits::requests_per_peer_max unsent blocks gets BUSY
  Tuning tuning{};
};

/// How a chunk proves itself.
struct CrecProof {  ///< hash of the chunk's block hashes, signed by its fetcher
  ChunkHash hash{};
  std::optional<LinkProof> link{};  ///< signed, too
  bool follows = false;             ///< the link begins where what is known here ends
  bool operator==(const CrecProof&) const = default;
};
using ChunkProof = std::variant<CrecProof, LinkProof>;

/// A payload frame as it arrived.
struct BlockFrame {
  SwarmTag tag;
  ChunkIndex chunk{};
  std::uint32_t offset = 0;  ///< within the chunk
  std::uint32_t length = 0;
  bool relayed = false;  ///< a piece, and not the answer to a request
};
/// Names no swarm. The driver fills a SendBlock with this tag with zeros.
inline constexpr SwarmTag link_test_tag{};
/// Where a chunk's bytes are gathered: sources are sessions, piece_source and fetch_source.
struct BlockBuffer {
  SwarmId swarm{};
  SessionId source{};
  bool operator==(const BlockBuffer&) const = default;
};

// ---- Commands: the driver carries them out and answers with the input named. ----

/// Dial `node` unless a session is up or being dialled. Answer: session_opened or dial_failed.
struct EnsureSession {
  NodeId node;
};
struct SendControl {
  SessionId session{};
  Bytes message;
};
/// Read block from the store (the complete blob, or the swarm's verified chunks) or from the buffer
/// it arrives in, and send it as a payload frame. Answer: block_sent, or piece_sent.
struct SendBlock {
  SessionId session{};
  SwarmTag tag;
  Digest digest;
  std::optional<SwarmId> swarm;  ///< set: from the partial file of this swarm
  ChunkIndex chunk{};
  std::uint32_t offset = 0;  ///< within the chunk
  std::uint32_t length = 0;
  bool relayed = false;
  /// Set: from the buffer of (swarm, chunk, source), where these bytes are by now; the driver keeps
  /// it for them, whatever becomes of the chunk.
  std::optional<SessionId> source{};
  Duration link_time{};  ///< of a piece on a session: how long the uplink should take for it
};
/// The peer needs no more of the chunk: blocks it asked for and that have not left are taken back,
/// pieces not. Answer: block_sent for each.
struct RecallBlocks {
  SessionId session{};
  SwarmTag tag;
  ChunkIndex chunk{};
};
struct CloseSession {
  SessionId session{};
  std::string reason;
};
struct SendClaim {
  NodeId to;
  Bytes payload;
};
/// Open or resume the partial file. Answer: blob_opened.
struct CreateBlob {
  SwarmId swarm{};
  SwarmKey key;
  std::uint64_t size = 0;
  bool is_temporary = false;   ///< it needs no journal, because it is never resumed
  bool is_first_copy = false;  ///< a provisional swarm, which this node is going to fetch
};
/// Hash the buffered bytes of (swarm, chunk, source) against the proof and, if they match, store
/// them with `record` (the serialized CREC; empty for a link). Answer: chunk_verified. A buffer of
/// piece_source stays when its bytes are wrong, until DropBuffer.
struct VerifyChunk {
  SwarmId swarm{};
  ChunkIndex chunk{};
  SessionId source{};
  ChunkProof proof;
  Bytes record;
  bool want_hashes = false;  ///< also when a link has proven the chunk
};
/// Forget the buffered bytes of (swarm, chunk, source).
struct DropBuffer {
  SwarmId swarm{};
  ChunkIndex chunk{};
  SessionId source{};
};
/// GET the bytes [offset, offset + length) of the blob from its origin; while the size is unknown
/// the range may end beyond the blob. Chunk by chunk: hash (over the TLS buffer), store,
/// then fetch_chunk. Answers: fetch_head, fetch_chunk..., fetch_progress..., fetch_ended.
struct StartFetch {
  FetchId fetch{};
  SwarmId swarm{};
  SwarmKey key;
  std::uint64_t offset = 0;
  std::uint64_t length = 0;
  /// Not 0: later fetches may go on up to this offset, which may lie beyond the blob. The driver
  /// asks for all of it, and keeps the response open after a complete fetch.
  std::uint64_t stream_end = 0;
  /// Not 0: a reader waits at this offset, so the bytes from there on are requested first.
  std::uint64_t focus = 0;
  /// The fetch whose response this one goes on with, in place of a request.
  std::optional<FetchId> continues{};
  /// So many bytes between two such fetches are read and dropped, which saves a request.
  static constexpr std::uint64_t stream_gap_max = 4 * limits::MiB;
};
struct CancelFetch {
  FetchId fetch{};
  /// The fetch has read its bytes, and still stores them or has ended. Only the response that it
  /// left open is closed, and that has no answer.
  bool is_read = false;
};
/// Sign-free hashing of `count` stored chunks from `chunk` on, for the running proof. Answer:
/// link_hashed for each, in order.
struct HashLink {
  SwarmId swarm{};
  ChunkIndex chunk{};
  Midstate begin;
  std::uint32_t count = 1;
  /// The states after the first chunks as a peer told them, fewer than `count`: they let chunks be
  /// hashed at once (link_hashes.hpp). True or not, the answers are the same.
  std::vector<Midstate> told{};
};
/// The digest is proven: fsync, keep the midstates, rename. Answer: blob_committed.
struct CommitBlob {
  SwarmId swarm{};
  std::vector<Midstate> midstates;
  std::optional<Digest> digest{};  ///< of a provisional swarm: what replaces its stand-in
};
/// The swarm ended, or begins anew; `discard`: its chunks are worthless (digest mismatch), delete
/// them; else keep them for a resume. What was commanded for it and is not answered yet is void:
/// VerifyChunk and HashLink get no answer any more, and nothing of it or of a canceled fetch may
/// reach the file that the next CreateBlob makes.
struct CloseBlob {
  SwarmId swarm{};
  bool discard = false;
};
/// Load the midstate list of a complete blob, computing it when there is none. Answer:
/// midstates_loaded.
struct LoadMidstates {
  Digest digest;
};

// ---- Events: for readers and the catalog. ----

enum class ChunkSource : std::uint8_t { local, peer, upstream };
enum class SwarmError : std::uint8_t {
  not_found,     ///< upstream says 404
  unauthorized,  ///< upstream says 401 or 403 to everybody asked
  unreachable,   ///< no holder and upstream cannot be reached
  bad_upstream,  ///< upstream's bytes do not match the digest, twice
  too_large,     ///< beyond limits::blob_bytes_max
  unsupported,   ///< no length, or a digest algorithm without proofs
  store_failed,  ///< the disk refused
};
struct SwarmSize {
  SwarmId swarm{};
  std::uint64_t size = 0;
};
struct ChunkReady {
  SwarmId swarm{};
  ChunkIndex chunk{};
  ChunkSource source{};
};
/// So many of a blob's first bytes readers have before its first chunk is whole.
inline constexpr std::uint64_t head_bytes = limits::cell_bytes;
/// The head of a blob with more chunks than one lies in the buffer (swarm, chunk 0, piece_source).
/// When it has this hash it may be given out.
struct HeadReady {
  SwarmId swarm{};
  ChunkHash hash{};
};
struct SwarmProven {
  SwarmId swarm{};
};  ///< every byte may be given out, the held tail too
struct SwarmCommitted {
  SwarmId swarm{};
  Digest digest;
  std::uint64_t size = 0;
};  ///< announce it
struct SwarmFailed {
  SwarmId swarm{};
  SwarmError error{};
};
/// All chunks were here and the digest is another, or whose list they rested on was convicted: the
/// swarm begins anew, nothing of it may be given out before SwarmProven, and the digest is marked
/// for limits::tainted_for.
struct SwarmTainted {
  SwarmId swarm{};
  Digest digest;
  std::string origin;
};

using ExchangeOutput =
    std::variant<EnsureSession, SendControl, SendBlock, RecallBlocks, CloseSession, SendClaim,
                 CreateBlob, VerifyChunk, DropBuffer, StartFetch, CancelFetch, HashLink, CommitBlob,
                 CloseBlob, LoadMidstates, SwarmSize, ChunkReady, SwarmProven, SwarmCommitted,
                 SwarmFailed, SwarmTainted, HostPaused, HeadReady>;

struct StoredChunk {
  ChunkIndex chunk{};
  Bytes record;
};  ///< record: the serialized CREC, or empty when linked
enum class ChunkVerdict : std::uint8_t {
  ok,
  mismatch,
  store_failed,
  contradiction,  ///< the CREC's hash and its link cannot both be of these bytes: its signer lies
};
/// What upstream's response head said.
struct FetchHead {
  unsigned status = 0;
  std::optional<std::uint64_t>
      total_size;             ///< of the blob: Content-Range total, or Content-Length of a 200
  bool whole = false;         ///< a 200 to a range request: the body is the whole blob from byte 0
  bool logged_in = false;     ///< each other node's first request costs two more: a 401 and a token
  bool is_continued = false;  ///< the response was open before, so it shows no latency
};
struct FetchEnd {
  enum class Kind : std::uint8_t {
    complete,
    canceled,
    not_found,
    unauthorized,
    throttled,
    failed,
    gave_up,  ///< a failure that this node does not retry; the swarm treats it like a denial
  } kind{};
  std::optional<Duration> retry_after;
  bool was_sent = true;          ///< false: throttled by a pause that the host had asked for before
  bool is_quota = false;         ///< throttled by a 429, so the origin is up
  bool is_origin_alive = false;  ///< it has at least accepted the connection
};

struct ExchangeStats {
  std::size_t swarms = 0;
  std::uint64_t peer_bytes = 0, upstream_chunk_bytes = 0, upload_bytes = 0;
  std::uint64_t verify_failures_peer = 0, bans = 0, duplicate_blocks = 0, request_timeouts = 0;
  std::uint64_t bypasses = 0;        ///< chunks fetched outside claims for a starving reader
  std::uint64_t relayed_bytes = 0;   ///< of peer_bytes: chunks put together from pieces
  std::uint64_t relay_repairs = 0;   ///< blocks of pieces that timed out
  std::uint64_t relay_failures = 0;  ///< such chunks that were wrong
  std::uint64_t hedges_peer = 0, hedges_upstream = 0;  ///< second requests for overdue data
  std::uint64_t cross_zone_bytes = 0;  ///< payload from other zones, with duplicates
  std::uint64_t link_rate = 0;         ///< see NodeStatus
  bool is_slow = false;
  Claims::Stats claims;
};
struct SwarmStatus {
  SwarmKey key;
  std::optional<std::uint64_t> size;
  std::uint64_t have_bytes = 0;
  std::size_t peers = 0, readers = 0;
  bool proven = false;
  bool is_under_way = false;  ///< chunks are arriving, or the proof or the commit is running
};

/// What a swarm fetches beyond the ranges of its sparse readers.
enum class ReadAhead : std::uint8_t {
  eager,   ///< a container is likely to read on, and waits for each miss
  frugal,  ///< a rank reads only its slice: see ReadRuns
  none,    ///< the blob is a segment, and the reader of its object decides
};

/// Contract: after any input drain poll_output, then re-read poll_timeout, before the next input.
/// Deterministic.
/// @source BEP 3; Cohen 2003 (rarest first, endgame); docs/internals/scheduler.md
class Exchange {
 public:
  /// @param identity, view  must outlive the object
  Exchange(const ExchangeConfig& config, const Identity& identity, ClusterView& view,
           TimePoint now);
  ~Exchange();
  Exchange(const Exchange&) = delete;
  Exchange& operator=(const Exchange&) = delete;

  // Readers.
  /// Opens (or finds) the swarm of `key`. nullopt when limits::swarms_max swarms are busy.
  /// @param size_hint  of an earlier partial download: its file is opened at once. Upstream or a
  /// prover corrects it. A provisional swarm needs it, and opens its file only when bytes are due.
  /// @pre the blob is not complete here
  [[nodiscard]] std::optional<SwarmId> open(TimePoint now, const SwarmKey& key,
                                            std::optional<std::uint64_t> size_hint = std::nullopt);
  /// @param lazy  it reads a piece at any place and goes (overlaybd): a chunk that nobody near has
  /// is fetched for it under a lease, and its leaving does not close the swarm at once
  /// @param end  not 0: a *sparse* lazy reader, for which nothing beyond this offset is fetched
  /// @param is_ahead  see set_ahead()
  void add_reader(TimePoint now, SwarmId swarm, ReaderId reader, std::uint64_t offset,
                  bool lazy = false, std::uint64_t end = 0, bool is_ahead = false);
  /// Before add_reader(). The default is ReadAhead::eager.
  void set_read_ahead(SwarmId swarm, ReadAhead mode);
  /// The blob is a segment, and its client has read the preceding one in order.
  void mark_continued(SwarmId swarm);
  /// The reader's client is still in an earlier segment. It takes what other nodes fetch, but a
  /// provisional swarm turns to the origin for it only when the concurrency limit has room.
  void set_ahead(TimePoint now, SwarmId swarm, ReaderId reader, bool is_ahead);
  /// The origin in the key of this node's provisional swarms.
  [[nodiscard]] std::string provisional_origin(const std::string& server) const;
  /// The swarm's lazy readers are a container's. The rest of the blob is downloaded whenever that
  /// does not delay them.
  void mark_container(SwarmId swarm);
  /// See content::OriginControl::container_misses. Swarms report their own misses.
  void container_misses(TimePoint now, bool uses_origin, std::optional<Duration> took);
  /// Closes the swarm if it is committed and has no reader.
  void close_committed(TimePoint now, const SwarmTag& tag);
  /// A client reads the whole blob in ranges, so a response of the origin goes on between them.
  void expect_ranges(SwarmId swarm);
  /// The origin may refuse later requests, so this node asks for all the rest at once. Before
  /// add_reader().
  void use_one_request(SwarmId swarm);
  /// The client has bytes and may be unable to resume, so the swarm outlasts the errors of an
  /// origin that is alive.
  void set_patient(SwarmId swarm, ReaderId reader);
  /// Nobody waits for this reader, so its swarm gives way to those with other readers.
  void set_prefetch(SwarmId swarm, ReaderId reader, bool is_prefetch);
  /// A request of ask_segment_request() is bringing the bytes [begin, end) of a provisional swarm,
  /// so the swarm's next StartFetch is for these. @pre they are whole chunks
  void feed(TimePoint now, SwarmId swarm, std::uint64_t begin, std::uint64_t end);
  void move_reader(TimePoint now, SwarmId swarm, ReaderId reader, std::uint64_t offset);
  /// The last reader's leaving lets begun requests finish, releases the rest, and closes the swarm
  /// after 30 s (or at once when nothing is under way).
  void remove_reader(TimePoint now, SwarmId swarm, ReaderId reader);
  /// A client brought a new way to upstream (URL, credential): what was denied before may work now.
  void retry_upstream(TimePoint now, SwarmId swarm);

  // Requests for objects that no swarm makes. A StartFetch with the returned id and no swarm allows
  // the request. Answers: fetch_head with the body's length as the size, fetch_progress, and always
  // fetch_ended.
  [[nodiscard]] FetchId ask_segment_request(TimePoint now, const content::SegmentRequest& request);
  /// @param bytes  what the reader has still to fetch
  [[nodiscard]] content::OriginAdvice advise(TimePoint now, const std::string& origin,
                                             std::uint64_t bytes);

  // Cluster.
  /// transfer.max_upload and max_download [bytes/s]; 0: none. The drivers enforce them.
  void set_rate_limits(std::uint64_t upload, std::uint64_t download);
  void members_changed(TimePoint now);  ///< re-reads the view; claims of the dead are freed
  void member_gone(TimePoint now, const NodeId& node);
  void handle_claim(TimePoint now, const NodeId& from, ByteView payload);
  /// As Claims::host_paused. The driver keeps to the pause itself, and to those of HostPaused.
  void host_paused(TimePoint now, const std::string& origin, std::uint64_t credential,
                   Duration remaining);
  void handle_timeout(TimePoint now);

  // Sessions.
  /// @param is_wide  both ends take frames of up to limits::wide_frame_bytes_max
  /// @param has_offers  see capability::offers
  void session_opened(TimePoint now, SessionId session, const NodeId& peer, bool is_wide = false,
                      bool has_offers = true);
  void dial_failed(TimePoint now, const NodeId& peer);
  void session_closed(TimePoint now, SessionId session);
  /// @param is_checked  it is a CREC whose signature the driver has found valid
  void handle_control(TimePoint now, SessionId session, ByteView message, bool is_checked = false);
  /// Between these two calls, inputs about messages, frames and chunks leave the choice of new
  /// requests, dials and claims to end_batch, which makes it once for all. Outputs are still
  /// drained after each input; poll_timeout is read only after end_batch.
  void begin_batch();
  void end_batch(TimePoint now);
  /// The frames that were requested on the session and have not come.
  [[nodiscard]] std::size_t awaited_frames(SessionId session) const;
  /// The cluster's multicast group can be used: fetched cells leave on group_session.
  void group_opened(TimePoint now);
  /// What this member sends to the group is of use. Whoever has the cluster key may send in its
  /// name.
  [[nodiscard]] bool hears(TimePoint now, const NodeId& sender) const;
  /// A control message to the group. Payload frames come as on a session, from group_session.
  void handle_group(TimePoint now, const NodeId& sender, ByteView message);
  /// A payload frame arrived. Answers the buffer it belongs to, where it must lie before the next
  /// output is taken; nullopt: nobody asked for it, drop the bytes.
  [[nodiscard]] std::optional<BlockBuffer> block_received(TimePoint now, SessionId session,
                                                          const BlockFrame& frame);
  /// A SendBlock of this session has left for the socket (or was dropped). Only with
  /// config.reports_sent_blocks. It only counts, so there are no outputs.
  void block_sent(TimePoint now, SessionId session, std::uint32_t length = 0);
  /// Due before a frame with link_test_tag, if the driver knows the counts.
  void packets_counted(SessionId session, const PacketCounts& counts);
  /// True while pieces leave late. Before piece_sent(), the driver then looks whether the session's
  /// bytes wait for the network, and calls uplink_was_idle() if they do not.
  [[nodiscard]] bool suspects_uplink() const;
  void uplink_was_idle();
  /// A piece has left for the socket, or was dropped.
  void piece_sent(TimePoint now, SessionId session, std::uint32_t length);
  /// True if the response should not be read at present: it is a paused prefetch, or a lead that is
  /// about to be closed goes first (FetchTable::is_draining). The driver asks again a little later.
  [[nodiscard]] bool is_fetch_paused(TimePoint now, FetchId fetch) const;
  /// For the read that follows such a wait.
  [[nodiscard]] std::size_t read_bytes_max(TimePoint now, FetchId fetch) const;
  /// Ends the blob's unfinished swarms that have no reader, which would otherwise keep their room.
  void close_unread(TimePoint now, const Digest& digest);
  /// The swarm a tag belongs to.
  [[nodiscard]] std::optional<SwarmId> find(const SwarmTag& tag) const;

  // Results of commands.
  /// `held`: chunks a resume found. nullopt: the disk refused.
  void blob_opened(TimePoint now, SwarmId swarm, std::optional<std::vector<StoredChunk>> held);
  /// @param blocks  the hashes of its blocks; when the command does not want them, and a link is
  ///                right, or that of a CREC that follows, none
  void chunk_verified(TimePoint now, SwarmId swarm, ChunkIndex chunk, SessionId source,
                      ChunkVerdict verdict, std::span<const ChunkHash> blocks = {});
  void fetch_head(TimePoint now, FetchId fetch, const FetchHead& head);
  /// `bytes`: body bytes that this fetch has received so far.
  /// @param is_behind  more are waiting in the socket; needed with StartFetch::stream_end, and on a
  /// fast link
  void fetch_progress(TimePoint now, FetchId fetch, std::uint64_t bytes, bool is_behind = false);
  /// The first `filled` bytes of `chunk` have come and lie in the buffer (swarm, chunk,
  /// fetch_source) until the chunk is stored: they may be offered.
  void fetch_bytes(TimePoint now, FetchId fetch, ChunkIndex chunk, std::uint32_t filled);
  /// Plain hash of the blob's first head_bytes, which have come: readers on other nodes need not
  /// wait for the rest of the chunk.
  void head_hashed(TimePoint now, FetchId fetch, const ChunkHash& hash);
  /// What sha256 has reached where the chunk begins, for the link of one that came from upstream.
  /// nullopt: not known, or not worth the time on this processor.
  [[nodiscard]] std::optional<Midstate> state_before(SwarmId swarm, ChunkIndex chunk) const;
  /// True if that state is unknown only because a few stored chunks still wait to be hashed.
  [[nodiscard]] bool is_hash_catching_up(SwarmId swarm, ChunkIndex chunk) const;
  /// Makes the CRECs that are journalled with chunks from upstream. nullopt: the swarm has ended,
  /// its size is unknown, or the blob is too small to have a journal.
  [[nodiscard]] std::optional<CrecSigner> crec_signer(SwarmId swarm) const;
  /// The chunk is stored. @param signature  of its CREC, if the driver has made one
  void fetch_chunk(TimePoint now, FetchId fetch, ChunkIndex chunk,
                   std::span<const ChunkHash> blocks, ChunkVerdict verdict,
                   const std::optional<LinkProof>& link = std::nullopt,
                   const std::optional<Signature>& signature = std::nullopt);
  void fetch_ended(TimePoint now, FetchId fetch, const FetchEnd& end);
  /// `end` of the chunk from `begin`; for the last chunk `digest` of the whole. nullopt: the chunk
  /// could not be read.
  void link_hashed(TimePoint now, SwarmId swarm, ChunkIndex chunk, std::optional<Midstate> end,
                   std::optional<Digest> digest);
  void blob_committed(TimePoint now, SwarmId swarm, bool ok);
  /// A disk has stopped working. Each swarm that still needs it fails with store_failed.
  void store_hung(TimePoint now, const std::function<bool(SwarmId)>& is_on_disk);
  void midstates_loaded(TimePoint now, const Digest& digest,
                        std::optional<std::vector<Midstate>> midstates);

  // The catalog: what this node can serve.
  void blob_available(TimePoint now, const Digest& digest, std::uint64_t size);
  void blob_gone(TimePoint now, const Digest& digest);

  // Outputs.
  [[nodiscard]] std::optional<ExchangeOutput> poll_output();
  [[nodiscard]] std::optional<TimePoint> poll_timeout() const;

  // Memory reads.
  [[nodiscard]] std::optional<SwarmStatus> status(SwarmId swarm) const;
  [[nodiscard]] std::vector<SwarmStatus> swarms() const;
  [[nodiscard]] bool has_chunk(SwarmId swarm, ChunkIndex chunk) const;
  /// True if a reader of the chunk would cause no request to the origin.
  [[nodiscard]] bool is_chunk_near(TimePoint now, SwarmId swarm, ChunkIndex chunk) const;
  [[nodiscard]] bool is_proven(SwarmId swarm) const;
  [[nodiscard]] ExchangeStats stats() const;
  /// The link's rate while this node sends payload to peers, and otherwise 0 [bytes/s].
  [[nodiscard]] std::uint64_t shared_link_rate(TimePoint now) const;
  /// The payload that has come from peers and origins so far.
  [[nodiscard]] std::uint64_t received_bytes() const;
  /// The swarms, and what they and the segment requests have taken. O(sessions + origins).
  [[nodiscard]] Holdings holdings() const;
  /// How busy the node is with uploads, for its probes to tell: 0 = idle, 255 = at least
  /// limits::upload_blocks_busy requested blocks and offers are open.
  [[nodiscard]] std::uint8_t upload_load() const;
  /// Digests refuted here within limits::tainted_for, ascending: nothing of them streams before
  /// proof.
  [[nodiscard]] std::vector<Digest> tainted(TimePoint now) const;
  /// For a swarm of this origin; see isolation_of().
  [[nodiscard]] bool is_tainted(TimePoint now, const Digest& digest,
                                std::string_view origin = {}) const;
  /// Nodes that this one asks nothing and answers nothing now, ascending. Nobody else is told.
  [[nodiscard]] std::vector<NodeId> banned(TimePoint now) const;
  /// True if bytes of the origin have reached this node lately, directly or from peers.
  [[nodiscard]] bool is_origin_delivering(TimePoint now, const std::string& origin);
  /// Who keeps the permits of this host, in rank order.
  [[nodiscard]] std::vector<NodeId> host_registrars(const std::string& origin) const;
  void check_invariants() const;

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace waggle::transfer
