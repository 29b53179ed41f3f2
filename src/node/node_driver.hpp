// The daemon: one strand runs the distributor and every socket, a worker pool the hashing and the
// disk.
#pragma once

#include "base/crypto/identity.hpp"
#include "base/crypto/random_source.hpp"
#include "base/rate_limit.hpp"
#include "cache/io/content_store_driver.hpp"
#include "cache/io/store_driver.hpp"
#include "gossip/io/udp_driver.hpp"
#include "http/client/upstream_driver.hpp"
#include "http/server/http_server_driver.hpp"
#include "mirror/access_driver.hpp"
#include "mirror/oci/oci_driver.hpp"
#include "mirror/overlaybd/blobs_driver.hpp"
#include "node/admin/doctor_driver.hpp"
#include "node/blobs/content_driver.hpp"
#include "node/blobs/fetch_driver.hpp"
#include "node/blobs/local_blobs_driver.hpp"
#include "node/blobs/payload_driver.hpp"
#include "node/config/config.hpp"
#include "node/distributor.hpp"
#include "node/jobs/pins_driver.hpp"
#include "node/jobs/verify_driver.hpp"
#include "node/jobs/warm_driver.hpp"
#include "node/join/address_watch_driver.hpp"
#include "node/join/hints_driver.hpp"
#include "node/join/join_hint.hpp"
#include "node/join/kubernetes_driver.hpp"
#include "node/system/activation_driver.hpp"
#include "node/system/log_limiter.hpp"
#include "node/system/told_log_driver.hpp"
#include "ops/http_api.hpp"
#include "ops/metrics.hpp"
#include "transfer/io/multicast_driver.hpp"
#include "transfer/io/tcp_driver.hpp"
#include "transfer/multicast/early_frames.hpp"

#include <boost/asio/awaitable.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/signal_set.hpp>
#include <boost/asio/steady_timer.hpp>

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace waggle::node {

/// Reads the configuration again, for SIGHUP and `waggle reload`.
using ConfigLoader = std::function<ConfigResult()>;

class NodeDriver : public ops::ApiSource {
 public:
  /// Opens the store, the keys and every socket. Throws StartError.
  NodeDriver(ConfigResult config, ConfigLoader loader);
  ~NodeDriver() override;

  /// Runs until a signal or `waggle drain` ended the node. A second signal, or an exception out of
  /// the loop, ends the process instead. @return the exit code
  int run();

  // ops::ApiSource
  [[nodiscard]] bool ready() const override;
  [[nodiscard]] ops::StatusInfo status() override;
  [[nodiscard]] std::vector<ops::MemberInfo> members() override;
  [[nodiscard]] std::vector<ops::BlobInfo> blobs() override;
  [[nodiscard]] std::optional<ops::BlobInfo> blob(std::string_view digest) override;
  [[nodiscard]] std::vector<ops::SwarmInfo> swarms() override;
  [[nodiscard]] std::string metrics() override;
  [[nodiscard]] ops::DoctorReport doctor() override { return doctor_report_; }
  void drain() override;
  [[nodiscard]] ops::ReloadResult reload(bool force) override;
  [[nodiscard]] ops::CacheChange remove_blob(std::string_view digest) override;
  [[nodiscard]] ops::CacheChange collect_garbage() override;
  [[nodiscard]] std::string start_verify(std::string_view digest) override;
  [[nodiscard]] ops::VerifyInfo verify() override { return verify_->info(); }
  [[nodiscard]] std::string start_warm(std::string_view image, bool pin) override;
  [[nodiscard]] std::string unpin(std::string_view image) override;
  [[nodiscard]] std::vector<ops::WarmInfo> warm() override { return warm_->jobs(); }

 protected:
  /// Carries out one command of the core; the hostile member of the tests puts itself here.
  virtual void execute(Command command);
  /// An input of the exchange, with all that follows from it.
  void input(const std::function<void(TimePoint, transfer::Exchange&)>& apply);
  [[nodiscard]] TimePoint now() const;
  [[nodiscard]] Distributor& distributor() { return *distributor_; }
  [[nodiscard]] PayloadDriver& payload() { return *payload_; }
  [[nodiscard]] transfer::TcpDriver& tcp() { return *tcp_; }
  [[nodiscard]] boost::asio::io_context& context() { return context_; }

 private:
  // Start-up, in this order.
  void open_store();
  [[nodiscard]] std::size_t pool_threads() const;
  void open_cluster();
  /// Both replace the sockets that are open. @return the system's error when one cannot be bound
  [[nodiscard]] Result<void> open_gossip_sockets();
  [[nodiscard]] Result<void> open_transfer_sockets();
  void open_sockets();
  void open_hints();
  void open_content();
  void open_mirror();
  void open_ops();
  /// Takes the listening socket of the service manager, where it has one.
  void listen(mirror::HttpServer& server, const char* key, const std::vector<std::string>& entries);
  boost::asio::awaitable<void> open_held_listeners();
  void recover_content();
  void watch_other_store();
  void ask_for_image_names();
  void open_cache_jobs();
  void drop_pins(const Digest& digest);
  std::string start_image(std::string_view image, WarmDriver::Mode mode);
  boost::asio::awaitable<void> scrub();

  // The pump: the only place that drains the core.
  void pump();
  void run_command(Dial& command);
  void run_command(RemoveBlob& command);
  void run_command(RemovePartial& command);
  void run_command(PersistIncarnation& command);
  void run_command(PersistTold& command);
  void run_command(ReportClone& command);
  void run_command(transfer::SendControl& command);
  void run_command(transfer::SendBlock& command);
  void send_block(const transfer::SendBlock& send);
  void run_command(transfer::RecallBlocks& command);
  void run_command(transfer::CloseSession& command);
  void run_command(transfer::CreateBlob& command);
  void run_command(transfer::VerifyChunk& command);
  void run_command(transfer::DropBuffer& command);
  void run_command(transfer::StartFetch& command);
  void run_command(transfer::CancelFetch& command);
  void run_command(transfer::HashLink& command);
  void run_command(transfer::CommitBlob& command);
  void run_command(transfer::CloseBlob& command);
  void run_command(transfer::LoadMidstates& command);
  void run_command(transfer::SwarmSize& command);
  void run_command(transfer::ChunkReady& command);
  void run_command(transfer::SwarmProven& command);
  void run_command(transfer::SwarmCommitted& command);
  void run_command(transfer::SwarmFailed& command);
  void run_command(transfer::SwarmTainted& command);
  void run_command(transfer::HeadReady& command);
  void run_command(transfer::HostPaused& command);

  boost::asio::awaitable<void> wait_timer();
  boost::asio::awaitable<void> upkeep();
  boost::asio::awaitable<void> tell_kubernetes();
  boost::asio::awaitable<void> follow_addresses();
  [[nodiscard]] Result<void> change_addresses(const AddressWatch::Change& change);
  void log_versions();
  boost::asio::awaitable<void> pet_watchdog(Duration interval);
  boost::asio::awaitable<void> wait_signals();
  boost::asio::awaitable<void> shut_down();
  boost::asio::awaitable<void> readers_done(TimePoint latest);
  boost::asio::awaitable<void> serve_ops(mirror::HttpExchange& exchange);
  boost::asio::awaitable<void> serve_livez(mirror::HttpExchange& exchange);
  [[nodiscard]] DoctorQuestions doctor_questions();
  boost::asio::awaitable<void> see_doctor();

  [[nodiscard]] transfer::TcpCallbacks tcp_callbacks();
  /// A frame was handed to the kernel, or was dropped.
  void payload_left(SessionId session, const transfer::PayloadHeader& header);
  void open_multicast(const KeyRing& keys);
  /// @return whether it has a place here
  bool receive_payload(SessionId session, const transfer::PayloadHeader& header, ByteView data);
  void served(ops::Protocol protocol, const mirror::ServedRequest& request);
  void set_keys(const KeyRing& keys);
  void set_rates(const Config& config);
  [[nodiscard]] std::vector<ops::KeyInfo> key_infos() const;
  [[nodiscard]] ops::DoctorFacts::Rotation rotation_facts() const;
  [[nodiscard]] std::vector<ops::CloneInfo> clone_infos() const;
  [[nodiscard]] std::string member_name(const NodeId& id) const;
  [[nodiscard]] ops::BlobInfo blob_info(const Digest& digest);

  ConfigResult config_;
  ConfigLoader loader_;
  SystemRandomSource random_;
  std::chrono::steady_clock::time_point started_ = std::chrono::steady_clock::now();
  boost::asio::io_context context_{1};
  std::unique_ptr<cache::StoreDriver> store_;
  std::optional<Identity> identity_;
  ops::Metrics metrics_;
  LogLimiter log_limiter_;
  std::optional<ToldLogFile> told_;
  std::uint64_t persisted_incarnation_ = 0;  // at least this is on disk
  std::unique_ptr<Distributor> distributor_;
  std::unique_ptr<PayloadDriver> payload_;
  std::unique_ptr<LocalBlobs> local_;
  std::unique_ptr<PinsDriver> pins_;
  std::unique_ptr<mirror::UpstreamDriver> upstream_;
  /// With sessions and fetches that may outlive the drivers for a moment.
  std::shared_ptr<RateLimit> upload_ = std::make_shared<RateLimit>();
  std::shared_ptr<RateLimit> download_ = std::make_shared<RateLimit>();
  std::unique_ptr<FetchDriver> fetches_;
  std::unique_ptr<ContentDriver> content_;
  std::unique_ptr<gossip::UdpDriver> udp_;
  std::unique_ptr<transfer::TcpDriver> tcp_;
  std::unique_ptr<transfer::MulticastDriver> multicast_;  ///< with transfer.multicast
  transfer::EarlyFrames early_frames_;
  std::unique_ptr<KubernetesDriver> kubernetes_;
  std::unique_ptr<HintsDriver> hints_driver_;
  std::unique_ptr<cache::ContentStoreDriver> other_store_;
  std::unique_ptr<ImageNamesDriver> image_names_;
  std::unique_ptr<VerifyDriver> verify_;
  std::unique_ptr<WarmDriver> warm_;
  std::unique_ptr<mirror::AccessDriver> access_;  ///< with mirror.access: challenge
  std::unique_ptr<mirror::OciHandler> oci_;
  std::unique_ptr<mirror::BlobsHandler> blobs_;
  std::unique_ptr<mirror::HttpServer> mirror_server_;
  std::unique_ptr<mirror::HttpServer> ops_server_;
  KeyRing keys_;
  KeyNames key_names_;
  TimePoint keys_since_{};  ///< when they became what they are, at the earliest the start
  std::vector<JoinHint> hints_;
  std::vector<Endpoint> groups_;  ///< multicast
  std::vector<Endpoint> bound_;
  std::optional<AddressWatch> addresses_;
  std::vector<transfer::SwarmKey>
      unfinished_;  ///< full downloads that a crash kept from being committed
  std::vector<VerifyDriver::Blob> unproven_;  ///< found at the start without a sidecar
  std::uint64_t cache_quota_bytes_ = 0;
  std::uint64_t disk_free_bytes_ = 0;
  boost::asio::steady_timer timer_{context_};
  boost::asio::steady_timer upkeep_timer_{context_};
  boost::asio::signal_set signals_{context_};
  ops::DoctorReport doctor_report_;
  InheritedSockets inherited_ = InheritedSockets::from_environment();
  struct HeldListener {
    mirror::HttpServer* server;
    Descriptor socket;
  };
  bool is_activated_ = false;                 ///< clients can wait for the next waggled
  std::vector<HeldListener> held_listeners_;  ///< of the service manager, not served yet
  bool pumping_ = false;
  bool draining_ = false;
  std::uint8_t logged_version_ = 0;
  std::size_t logged_incompatible_ = 0;
};

}  // namespace waggle::node
