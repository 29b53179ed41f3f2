// Whatever cannot be attributed to an open protocol is hidden.
#include "ops/redaction.hpp"

#include "base/text.hpp"
#include "ops/http_api.hpp"

#include <algorithm>

namespace waggle::ops {
namespace {

constexpr const char* details_hidden = "the details name content, which this port does not show";

}  // namespace

bool Redaction::hides_name(std::string_view name) const {
  if (secrecy_of_ && mirror::iequals(mirror::trim_pasted(name).substr(0, 9), "waggle://"))
    return true;
  if (!is_active() || name.empty()) return is_secret(name);
  if (const auto digest = Digest::parse(name)) return secrecy_of_(*digest) != Secrecy::open;
  if (is_secret(name.substr(name.rfind('@') + 1))) return true;
  const std::string text = mirror::to_lower(mirror::trim_pasted(name));
  if (text.starts_with("s3:/")) return policy_.objects;
  if (!text.starts_with("hf:")) return policy_.mirror;
  const bool may_be_port = text.find_first_not_of("0123456789", 3) > 3;  // of a registry named hf
  return policy_.huggingface || (may_be_port && policy_.mirror);
}

bool Redaction::is_secret(std::string_view digest) const {
  if (!secrecy_of_) return false;
  const auto parsed = Digest::parse(digest);
  return parsed && secrecy_of_(*parsed) >= (is_active() ? Secrecy::secret : Secrecy::personal);
}

bool Redaction::hides(const BlobInfo& blob) const {
  const auto is_hidden = [this](const std::string& name) { return hides_name(name); };
  return hides_name(blob.digest) || hides_name(blob.name) ||
         std::ranges::any_of(blob.pinned_by, is_hidden);
}

bool Redaction::hides(const DownloadInfo& download) const {
  if (!download.protocol) return is_active();
  return policy_.challenges(*download.protocol) || hides_name(download.name);
}

bool Redaction::hides(const Event& event) const {
  if (event.type == EventType::member || event.type == EventType::pause) return false;
  if (!event.protocol) return is_active();  // a line of the log can name anything
  return policy_.challenges(*event.protocol) || hides_name(event.name) || is_secret(event.digest);
}

bool Redaction::hides(const SwarmInfo& swarm) const {
  return hides(swarm.download) || is_secret(swarm.digest);
}

bool Redaction::hides(const WarmInfo& warm) const { return hides_name(warm.image); }

std::vector<BlobInfo> Redaction::operator()(std::vector<BlobInfo> blobs) const {
  std::erase_if(blobs, [this](const BlobInfo& blob) { return hides(blob); });
  // Any registry can give any digest a tag, which must not hide another protocol's blob.
  for (BlobInfo& blob : blobs)
    std::erase_if(blob.names, [this](const std::string& name) { return hides_name(name); });
  return blobs;
}

DoctorReport Redaction::operator()(DoctorReport report) const {
  for (Finding& finding : report.findings) {
    const bool is_problem = finding.level != Finding::Level::ok;
    const bool names_bucket =
        finding.check == "buckets" || (finding.check == "config" && is_problem);
    const bool names_image = finding.check == "upstream" && is_problem;
    if ((names_bucket && policy_.objects) || (names_image && policy_.mirror)) {
      finding.what = details_hidden;
      finding.to_do = is_problem ? "run `waggle doctor` on the node" : "";
    }
  }
  return report;
}

DrainInfo Redaction::operator()(DrainInfo drain) const {
  if ((policy_.objects || (secrecy_of_ && drain.publications_left > 0)) && !drain.problem.empty())
    drain.problem = details_hidden;
  return drain;
}

ObjectsInfo Redaction::operator()(ObjectsInfo objects) const {
  if (!policy_.objects) return objects;
  objects.backed.clear();
  objects.local.clear();
  objects.lost_objects.clear();
  return objects;
}

StatusInfo Redaction::operator()(StatusInfo status) const {
  status.hides_names = is_active();
  std::erase_if(status.tainted, [this](const std::string& digest) { return hides_name(digest); });
  return status;
}

VerifyInfo Redaction::operator()(VerifyInfo pass) const {
  std::erase_if(pass.rotten, [this](const std::string& digest) { return hides_name(digest); });
  return pass;
}

}  // namespace waggle::ops
