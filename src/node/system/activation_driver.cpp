// getsockname tells what each descriptor is.
#include "node/system/activation_driver.hpp"

#include "base/io/socket_address_driver.hpp"
#include "node/system/notify_driver.hpp"

#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <charconv>
#include <cstdlib>
#include <sstream>
#include <string_view>

namespace waggle::node {
namespace {

constexpr int first_descriptor = 3;  ///< SD_LISTEN_FDS_START
constexpr std::string_view stored_prefix = "listener-";

int number_in(const char* variable) {
  const char* text = std::getenv(variable);
  if (text == nullptr) return 0;
  const std::string_view digits(text);
  int number = 0;
  std::from_chars(digits.data(), digits.data() + digits.size(), number);
  return number;
}

bool is_listening(int descriptor) {
  int listening = 0;
  socklen_t size = sizeof(listening);
  return ::getsockopt(descriptor, SOL_SOCKET, SO_ACCEPTCONN, &listening, &size) == 0 &&
         listening == 1;
}

std::string address_of(int descriptor) {
  if (!is_listening(descriptor)) return {};
  SocketAddress name;
  if (::getsockname(descriptor, name.get(), &name.size) != 0) return {};
  const auto endpoint = endpoint_of(*name.get());
  return endpoint ? endpoint->to_string() : std::string();
}

/// Colons separate the names in LISTEN_FDNAMES, so a name must have none.
std::string stored_name(const Endpoint& endpoint) {
  std::string name = std::string(stored_prefix) + endpoint.to_string();
  std::ranges::replace(name, ':', '_');
  return name;
}

}  // namespace

bool store_listener(const Endpoint& endpoint, int descriptor) {
  return number_in("FDSTORE") > 0 &&
         notify_service_manager("FDSTORE=1\nFDNAME=" + stored_name(endpoint), descriptor);
}

InheritedSockets InheritedSockets::from_environment() {
  InheritedSockets inherited;
  const int count = number_in("LISTEN_PID") == ::getpid() ? number_in("LISTEN_FDS") : 0;
  const char* listed = std::getenv("LISTEN_FDNAMES");
  std::istringstream names(listed == nullptr ? "" : listed);
  for (const char* name : {"LISTEN_PID", "LISTEN_FDS", "LISTEN_FDNAMES"}) ::unsetenv(name);
  for (int i = 0; i < count; ++i) {
    Descriptor descriptor(first_descriptor + i);
    ::fcntl(descriptor.get(), F_SETFD, FD_CLOEXEC);
    std::string address = address_of(descriptor.get());
    std::string name;
    std::getline(names, name, ':');
    inherited.sockets_.push_back({std::move(descriptor), std::move(address), std::move(name)});
  }
  return inherited;
}

std::optional<int> InheritedSockets::take(const Endpoint& endpoint) {
  const std::string address = endpoint.to_string();
  // Without IPv6, the socket that was stored for "[::]" has the address "0.0.0.0".
  const auto found = std::ranges::find_if(sockets_, [&](const Socket& socket) {
    return socket.address == address || socket.name == stored_name(endpoint);
  });
  if (found == sockets_.end()) return std::nullopt;
  const int descriptor = found->descriptor.release();
  sockets_.erase(found);
  return descriptor;
}

std::vector<std::string> InheritedSockets::discard_stored(const std::vector<Endpoint>& wanted) {
  std::vector<std::string> addresses;
  for (Socket& socket : sockets_) {
    const auto is_for = [&](const Endpoint& each) { return socket.name == stored_name(each); };
    if (!socket.name.starts_with(stored_prefix)) continue;
    if (!socket.address.empty() && std::ranges::any_of(wanted, is_for)) continue;
    notify_service_manager("FDSTOREREMOVE=1\nFDNAME=" + socket.name);
    // The service manager closes its copy later. This ends the listening for all copies now.
    ::shutdown(socket.descriptor.get(), SHUT_RDWR);
    socket.descriptor.reset();
    addresses.push_back(socket.address);
  }
  std::erase_if(sockets_, [](const Socket& socket) { return !socket.descriptor.is_open(); });
  return addresses;
}

std::vector<std::string> InheritedSockets::unused() const {
  std::vector<std::string> addresses;
  for (const auto& socket : sockets_)
    addresses.push_back(socket.address.empty() ? "not a listening TCP socket" : socket.address);
  return addresses;
}

}  // namespace waggle::node
