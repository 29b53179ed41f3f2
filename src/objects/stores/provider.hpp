// Which API a backing store speaks.
#pragma once

#include <cstdint>
#include <string_view>

namespace waggle::mirror::s3 {

enum class Provider : std::uint8_t { s3, gcs, azure };

/// @param name  the value of objects.buckets.NAME.provider
[[nodiscard]] inline Provider provider_named(std::string_view name) {
  if (name == "gcs") return Provider::gcs;
  return name == "azure" ? Provider::azure : Provider::s3;
}

}  // namespace waggle::mirror::s3
