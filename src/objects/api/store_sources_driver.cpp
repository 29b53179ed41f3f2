// Targets that differ only in headers share their segments, but not the store's answer.
#include "objects/api/store_sources_driver.hpp"

#include "base/text.hpp"
#include "content/segments/shared_objects_driver.hpp"
#include "http/url.hpp"
#include "objects/api/object_reads_driver.hpp"
#include "objects/s3/object_headers.hpp"
#include "objects/stores/backing_store_driver.hpp"

#include <utility>

namespace waggle::mirror::s3 {
namespace {

constexpr const char* payer_header = "x-amz-request-payer";
constexpr const char* owner_header = "x-amz-expected-bucket-owner";

// No key has a NUL byte, so what follows one cannot be part of another key.
std::string object_identity(const StoreConfig& store, const StoreTarget& target) {
  std::string identity = store.endpoint + " " + store.bucket + "/" + target.key;
  if (!target.version_id.empty()) identity.append(1, '\0').append("v" + target.version_id);
  return identity;
}

// Two names for one bucket may differ in their credentials and in `revalidate`.
std::string object_question(const StoreConfig& store, const StoreTarget& target) {
  std::string question = store.name + " " + object_identity(store, target);
  if (target.is_requester_paying) question.append(1, '\0').append("p");
  if (!target.expected_owner.empty()) question.append(1, '\0').append("o" + target.expected_owner);
  return question;
}

std::unique_ptr<UpstreamRequest> object_request(BackingStore& store, const StoreTarget& target,
                                                const std::optional<RangeSpec>& range,
                                                const WantedVersion& wanted) {
  Fields headers;
  if (range && *range != RangeSpec()) headers.emplace_back("Range", range->to_string());
  if (!wanted.etag.empty()) headers.emplace_back("If-Match", wanted.etag);
  // Without an ETag the response is going to describe the object.
  if (wanted.etag.empty()) headers.emplace_back("x-amz-checksum-mode", "ENABLED");
  if (target.is_requester_paying) headers.emplace_back(payer_header, "requester");
  if (!target.expected_owner.empty()) headers.emplace_back(owner_header, target.expected_owner);
  Fields query;
  const std::string& id = target.version_id.empty() ? wanted.id : target.version_id;
  if (!id.empty()) query.emplace_back("versionId", id);
  return store.request(range ? "GET" : "HEAD", target.key, std::move(query), std::move(headers),
                       wanted.demand);
}

}  // namespace

StoreTarget StoreTarget::of(const Request& request, const Fields& headers) {
  const Fields all = with_query_headers(headers, request.query);
  std::string owner(header_of(all, owner_header));
  std::erase_if(owner, [](char c) { return !is_token_char(c); });
  return {request.name.key, std::string(request.parameter("versionId").value_or("")),
          iequals(header_of(all, payer_header), "requester"), std::move(owner)};
}

Digest source_name(const StoreConfig& store, const StoreTarget& target) {
  return sha256_of(as_bytes(object_question(store, target)));
}

content::Place store_place(const StoreConfig& store) {
  return content::Place::of(content::Protocol::object, store.endpoint, "s3://" + store.bucket);
}

std::shared_ptr<const ObjectSource> store_source(const SharedObjects& shared, BackingStore& store,
                                                 const StoreTarget& target, ReadPurpose purpose) {
  const StoreConfig& config = store.config();
  ObjectSource source;
  source.identity = object_identity(config, target);
  source.question = object_question(config, target);
  // A lifecycle rule may remove an old version, and only the store knows the owner.
  const bool is_always_asked = !target.version_id.empty() || !target.expected_owner.empty();
  source.revalidate = is_always_asked ? Duration::zero() : config.revalidate;
  source.stale_if_error = config.stale_if_error;
  source.label.name = display_name({config.name, target.key});
  source.supply = {store_place(config), content::Credential::node};
  if (const auto url = Url::parse(config.endpoint)) source.server = url->origin.to_string();
  source.subject = content::Subject::of_object(config.bucket, target.key);
  source.is_s3 = true;
  source.is_dataset = purpose != ReadPurpose::keep;
  source.is_unread = purpose == ReadPurpose::upload;
  source.changed_subjects = [&config, key = target.key] {
    return content::Subject::changed_by(config.bucket, key);
  };
  source.request = [&store, target](const std::optional<RangeSpec>& range,
                                    const WantedVersion& wanted) {
    return object_request(store, target, range, wanted);
  };
  return shared.counted(std::move(source));
}

}  // namespace waggle::mirror::s3
