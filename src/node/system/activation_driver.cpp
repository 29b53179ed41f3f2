// getsockname tells what each descriptor is.
#include "node/system/activation_driver.hpp"

#include "base/io/socket_address_driver.hpp"

#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <charconv>
#include <cstdlib>
#include <string_view>

namespace waggle::node {
namespace {

constexpr int first_descriptor = 3;  ///< SD_LISTEN_FDS_START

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

}  // namespace

InheritedSockets InheritedSockets::from_environment() {
  InheritedSockets inherited;
  const int count = number_in("LISTEN_PID") == ::getpid() ? number_in("LISTEN_FDS") : 0;
  for (const char* name : {"LISTEN_PID", "LISTEN_FDS", "LISTEN_FDNAMES"}) ::unsetenv(name);
  for (int i = 0; i < count; ++i) {
    Descriptor descriptor(first_descriptor + i);
    ::fcntl(descriptor.get(), F_SETFD, FD_CLOEXEC);
    std::string address = address_of(descriptor.get());
    inherited.sockets_.push_back({std::move(descriptor), std::move(address)});
  }
  return inherited;
}

std::optional<int> InheritedSockets::take(const Endpoint& endpoint) {
  const std::string address = endpoint.to_string();
  const auto found = std::find_if(sockets_.begin(), sockets_.end(),
                                  [&](const Socket& socket) { return socket.address == address; });
  if (found == sockets_.end()) return std::nullopt;
  const int descriptor = found->descriptor.release();
  sockets_.erase(found);
  return descriptor;
}

std::vector<std::string> InheritedSockets::unused() const {
  std::vector<std::string> addresses;
  for (const auto& socket : sockets_)
    addresses.push_back(socket.address.empty() ? "not a listening TCP socket" : socket.address);
  return addresses;
}

}  // namespace waggle::node
