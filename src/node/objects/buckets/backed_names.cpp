// Each node writes only its own records, so members never compete for one.
#include "node/objects/buckets/backed_names.hpp"

#include "base/text.hpp"

#include <algorithm>
#include <utility>

namespace waggle::node {
namespace {

std::string backed_record_name(const NodeId& member, std::string_view bucket) {
  return "backed:" + member.to_string() + "/" + std::string(bucket);
}

}  // namespace

void BackedNames::publish(std::vector<std::string> buckets, std::uint64_t incarnation) {
  const auto write = [this](const std::string& bucket, std::uint64_t end) {
    names_.publish(backed_record_name(self_, bucket), {sha256_of({}), 0, std::to_string(end)});
  };
  for (const std::string& bucket : published_) {
    if (std::ranges::count(buckets, bucket) == 0) write(bucket, 0);
  }
  for (const std::string& bucket : buckets) {
    if (!backs(self_, incarnation + incarnation_span / 2, bucket))
      write(bucket, incarnation + incarnation_span);
  }
  published_ = std::move(buckets);
}

bool BackedNames::backs(const NodeId& member, std::uint64_t incarnation,
                        std::string_view bucket) const {
  const auto record = names_.resolve(backed_record_name(member, bucket));
  unsigned long long end = 0;
  return record && mirror::parse_decimal(record->media_type, end) && incarnation < end;
}

}  // namespace waggle::node
