// The bundled libsodium was built without getrandom(2), and aborts in a chroot without
// /dev/urandom.
#include "base/io/sodium_driver.hpp"

#include "base/assert.hpp"

#include <sodium.h>

#include <cerrno>
#include <cstdint>

#include <sys/random.h>

namespace waggle {
namespace {

void fill_from_kernel(void* buffer, std::size_t size) {
  for (std::size_t filled = 0; filled < size;) {
    const ssize_t count = ::getrandom(static_cast<char*>(buffer) + filled, size - filled, 0);
    WAGGLE_ASSERT(count > 0 || errno == EINTR);
    if (count > 0) filled += static_cast<std::size_t>(count);
  }
}

std::uint32_t number_from_kernel() {
  std::uint32_t number = 0;
  fill_from_kernel(&number, sizeof(number));
  return number;
}

}  // namespace

bool init_sodium() {
  static randombytes_implementation kernel{.implementation_name = [] { return "getrandom"; },
                                           .random = number_from_kernel,
                                           .buf = fill_from_kernel};
  if (char probe = 0; ::getrandom(&probe, 1, 0) == 1) randombytes_set_implementation(&kernel);
  return sodium_init() >= 0;
}

}  // namespace waggle
