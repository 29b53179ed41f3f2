// Bounds and hashes the names of places.
#include "content/place.hpp"

#include "base/digest.hpp"

namespace waggle::content {
namespace {

constexpr std::size_t place_hash_digits = 32;

std::string place_hash(std::string_view text) {
  return sha256_of(as_bytes(text)).hex().substr(0, place_hash_digits);
}

/// Only a text that was cut has the full length.
std::string bounded_place_text(std::string_view text) {
  if (text.size() < Place::text_bytes_max) return std::string(text);
  return std::string(text.substr(0, Place::text_bytes_max - place_hash_digits - 1)) + " " +
         place_hash(text);
}

}  // namespace

Place Place::of(Protocol protocol, std::string_view server, std::string_view name) {
  return {protocol, bounded_place_text(server), bounded_place_text(name)};
}

std::string Place::key() const {
  return place_hash(std::to_string(static_cast<unsigned>(protocol)) + "\n" + server + "\n" + name);
}

}  // namespace waggle::content
