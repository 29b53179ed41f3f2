// Which API a backing store speaks.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

namespace waggle::mirror::s3 {

enum class Provider : std::uint8_t { s3, gcs, azure };

/// @param name  the value of objects.buckets.NAME.provider
[[nodiscard]] inline Provider provider_named(std::string_view name) {
  if (name == "gcs") return Provider::gcs;
  return name == "azure" ? Provider::azure : Provider::s3;
}

/// True if clients see the store's ETags as objects/s3/opaque_etags.hpp describes.
[[nodiscard]] inline bool has_opaque_etags(Provider provider) {
  return provider == Provider::azure;
}

/// A request whose success shows that a bucket exists and may be used.
enum class BucketCheck : std::uint8_t { head, listing };

/// What HeadBucket tries in turn while the store denies access. At GCS, HEAD needs
/// storage.buckets.get, which the roles for reading lack; a bucket of the provider s3 may be there
/// too. At Azure, HEAD is a listing already.
[[nodiscard]] inline std::vector<BucketCheck> bucket_checks(Provider provider) {
  if (provider == Provider::azure) return {BucketCheck::head};
  if (provider == Provider::gcs) return {BucketCheck::listing, BucketCheck::head};
  return {BucketCheck::head, BucketCheck::listing};
}

}  // namespace waggle::mirror::s3
