// Reads files and kernel state. The only write is a probe file in the data directory.
#include "control/doctor/machine_facts_driver.hpp"

#include "base/io/descriptor_driver.hpp"
#include "base/io/socket_address_driver.hpp"
#include "cache/io/content_store_driver.hpp"
#include "http/callback_gate_driver.hpp"
#include "node/system/state_files_driver.hpp"
#include "trees/mount_point_driver.hpp"

#include <array>
#include <cerrno>
#include <filesystem>
#include <string>
#include <system_error>
#include <utility>

#include <mntent.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/timex.h>
#include <unistd.h>

namespace waggle::node {
namespace {

using ContentStoreFact = ops::DoctorFacts::ContentStore;

/// containerd's root in a plain installation, k3s, RKE2, k0s and MicroK8s.
constexpr std::array<const char*, 5> usual_containerd_roots = {
    "/var/lib/containerd", "/var/lib/rancher/k3s/agent/containerd",
    "/var/lib/rancher/rke2/agent/containerd", "/var/lib/k0s/containerd",
    "/var/snap/microk8s/common/var/lib/containerd"};

ops::DoctorFacts::KeyFile inspect_key_file(const std::string& file) {
  ops::DoctorFacts::KeyFile key{file, {}, 0};
  struct stat status {};
  const bool exists = ::stat(file.c_str(), &status) == 0;
  if (exists) key.mode = status.st_mode & 07777U;
  if (exists && S_ISFIFO(status.st_mode)) return key;  // a second read would block the daemon
  if (const auto read = read_key_file(file); !read) key.problem = read.error().reason;
  key.is_denied = ::access(file.c_str(), R_OK) != 0 && errno == EACCES;
  return key;
}

constexpr Duration disk_inspection_max = std::chrono::seconds(2);

std::optional<bool> is_clock_synchronized() {
  timex clock{};
  const int state = ::adjtimex(&clock);
  if (state < 0) return std::nullopt;
  return state != TIME_ERROR && (clock.status & STA_UNSYNC) == 0;
}

ContentStoreFact inspect_content_store(const std::string& path) {
  using State = ContentStoreFact::State;
  ContentStoreFact store;
  store.path = path;
  const std::string reachable = cache::ContentStoreDriver::reachable_path(path);
  // containerd creates ingest/ when it starts, and blobs/ with the first blob.
  for (const auto& [directory, state] :
       {std::pair("/blobs/sha256", State::usable), std::pair("/ingest", State::usable),
        std::pair("", State::empty)}) {
    std::error_code error;
    const std::filesystem::directory_iterator listing(reachable + directory, error);
    if (error == std::errc::no_such_file_or_directory || error == std::errc::not_a_directory)
      continue;
    store.state = error ? State::unreadable : state;
    if (error) store.problem = error.message();
    return store;
  }
  store.state = State::missing;
  return store;
}

ContentStoreFact find_content_store(const std::string& path) {
  if (path.empty()) return {};
  ContentStoreFact store = inspect_content_store(path);
  store.is_default = path == Config::Cache().containerd_content_store;
  if (store.state == ContentStoreFact::State::usable) return store;
  for (const char* root : usual_containerd_roots) {
    const std::string other = std::string(root) + "/io.containerd.content.v1.content";
    const auto state = inspect_content_store(other).state;
    if (state == ContentStoreFact::State::usable ||
        (state == ContentStoreFact::State::unreadable && store.found_at.empty()))
      store.found_at = other;
  }
  return store;
}

/// Looks only at local file systems, because a remote one may hang.
ops::DoctorFacts::FileSystem find_unused_file_system(const std::set<std::uint64_t>& used_devices) {
  const std::set<std::string_view> local_types{"btrfs", "ext4", "f2fs", "xfs", "zfs"};
  ops::DoctorFacts::FileSystem best;
  const std::unique_ptr<FILE, int (*)(FILE*)> table(::setmntent("/proc/self/mounts", "re"),
                                                    ::endmntent);
  std::set<std::uint64_t> seen = used_devices;
  mntent entry{};
  std::array<char, 4096> line{};
  while (table && ::getmntent_r(table.get(), &entry, line.data(), line.size()) != nullptr) {
    struct stat status {};
    if (!local_types.contains(entry.mnt_type) || ::stat(entry.mnt_dir, &status) != 0 ||
        !seen.insert(status.st_dev).second)
      continue;
    const auto disk = cache::posix_file_ops().disk_stats(entry.mnt_dir);
    if (disk && disk->free_bytes > best.free_bytes)
      best = {entry.mnt_fsname, entry.mnt_dir, disk->free_bytes};
  }
  return best;
}

}  // namespace

void add_machine_facts(const Config& running, const Config& latest, ops::DoctorFacts& facts) {
  for (const std::string& file : latest.cluster.key_files)
    facts.keys.push_back(inspect_key_file(file));
  facts.clock_synchronised = is_clock_synchronized();
  facts.user_id = ::geteuid();
  facts.data_dir = running.node.data_dir;
  facts.content_store = find_content_store(running.cache.containerd_content_store);
}

boost::asio::awaitable<void> add_disk_facts(DataStore* store, DiskStatus status,
                                            ops::DoctorFacts* facts) {
  struct Found {
    std::optional<std::uint64_t> free_bytes;
    std::optional<std::string> missing_mount;
    bool is_noexec = false;
    ops::DoctorFacts::FileSystem unused;
  };
  const auto found = std::make_shared<Found>();
  std::set<std::uint64_t> devices;
  for (cache::DiskId disk = 0; disk < store->disks().count(); ++disk) {
    if (store->disks().is_listed(disk)) devices.insert(store->watch(disk).size().device);
  }
  const auto inspect = [found, devices, &files = store->files()] {
    found->unused = find_unused_file_system(devices);
    const std::string probe = files.data_dir() + "/doctor-probe";
    const auto written = write_file_atomically(probe, "x", 0600);
    ::unlink(probe.c_str());
    if (const auto disk = files.disk_stats()) found->free_bytes = disk->free_bytes;
    found->missing_mount = missing_mount_of(files.data_dir());
    found->is_noexec = mirror::is_noexec(files.data_dir());
    return written;
  };
  facts->data_dir_problem = status.problem;
  facts->is_disk_full = status.state == DiskState::full;
  facts->disk_free_bytes = store->free_bytes();
  if (status.state == DiskState::hung) co_return;
  mirror::CallbackGate<void> gate(store->writer().executor());
  store->writer().run(inspect, gate.callback());
  const auto written = co_await gate.wait(std::chrono::steady_clock::now() + disk_inspection_max);
  if (written.error() == mirror::MirrorError::timeout) co_return;
  if (status.state != DiskState::full || !is_disk_full(written.error()))
    facts->data_dir_problem = written ? "" : written.error().message();
  facts->is_disk_full = is_disk_full(written.error());
  if (store->disks().count() == 1)
    facts->disk_free_bytes = found->free_bytes.value_or(facts->disk_free_bytes);
  facts->unused_file_system = found->unused;
  facts->is_data_dir_noexec = found->is_noexec;
  facts->missing_mount = found->missing_mount.value_or("");
}

std::uint64_t path_mtu_towards(const Endpoint& to) {
  const bool v4 = to.is_v4();
  const Descriptor socket(::socket(v4 ? AF_INET : AF_INET6, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  if (!socket.is_open()) return 0;
  SocketAddress address = to_socket_address(to);
  if (::connect(socket.get(), address.get(), address.size) != 0) return 0;
  int mtu = 0;
  socklen_t size = sizeof(mtu);
  const bool is_known = ::getsockopt(socket.get(), v4 ? IPPROTO_IP : IPPROTO_IPV6,
                                     v4 ? IP_MTU : IPV6_MTU, &mtu, &size) == 0;
  return is_known && mtu > 0 ? static_cast<std::uint64_t>(mtu) : 0;
}

}  // namespace waggle::node
