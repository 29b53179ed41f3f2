// An object of a backed bucket as an ObjectSource.
#pragma once

#include "content/segments/object_source_driver.hpp"
#include "objects/s3/s3_request.hpp"

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>

namespace waggle::mirror {
class SharedObjects;
}

namespace waggle::mirror::s3 {

class BackingStore;
struct StoreConfig;

using BackingStores = std::map<std::string, std::unique_ptr<BackingStore>, std::less<>>;

/// What a client has asked of the store. Each field may change the store's answer.
struct StoreTarget {
  std::string key;
  std::string version_id{};
  bool is_requester_paying = false;
  std::string expected_owner{};

  [[nodiscard]] static StoreTarget of(const Request& request, const Fields& headers);
};

enum class ReadPurpose : std::uint8_t {
  client,  ///< see ObjectSource::is_dataset
  keep,    ///< an operator wants the object on this node, as blobs
  pack,    ///< the same, but a small object stays a record
  upload,  ///< see ObjectSource::is_unread
};

/// ObjectSource::name() of the source for that target.
[[nodiscard]] Digest source_name(const StoreConfig& store, const StoreTarget& target);
/// @param shared, store  must outlive the source
[[nodiscard]] std::shared_ptr<const ObjectSource> store_source(
    const SharedObjects& shared, BackingStore& store, const StoreTarget& target,
    ReadPurpose purpose = ReadPurpose::client);
[[nodiscard]] content::Place store_place(const StoreConfig& store);

}  // namespace waggle::mirror::s3
