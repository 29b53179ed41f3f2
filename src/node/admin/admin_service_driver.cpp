// Completes the views of the core with what the other parts know.
#include "node/admin/admin_service_driver.hpp"

#include "mirror/buckets/object_reads_driver.hpp"
#include "node/admin/doctor_driver.hpp"
#include "node/admin/key_views.hpp"
#include "node/admin/status_views.hpp"
#include "node/commands/cluster_commands_driver.hpp"
#include "node/config/machine_check_driver.hpp"
#include "node/content_path_driver.hpp"
#include "node/core_loop_driver.hpp"
#include "node/hub_server_driver.hpp"
#include "node/jobs/cache_jobs_driver.hpp"
#include "node/jobs/content_jobs_driver.hpp"
#include "node/network/peer_network_driver.hpp"
#include "node/objects/object_server_driver.hpp"
#include "node/objects/object_table_driver.hpp"
#include "node/store/data_store_driver.hpp"

#include <boost/asio/use_awaitable.hpp>

#include <algorithm>
#include <utility>

namespace waggle::node {

AdminService::AdminService(const Deps& deps, const NodeId& self, ConfigLoader loader,
                           std::function<void()> drain)
    : config_(deps.config),
      core_(deps.core),
      store_(deps.store),
      content_(deps.content),
      network_(deps.network),
      jobs_(deps.jobs),
      content_jobs_(deps.content_jobs),
      commands_(deps.commands),
      metrics_(deps.metrics),
      self_(self),
      reloader_(std::move(loader), config_, core_.distributor().gossip(), network_,
                content_.upstream()),
      drain_(std::move(drain)) {}

bool AdminService::ready() const { return core_.is_ready(); }

ops::StatusInfo AdminService::status() {
  ops::StatusInfo status = status_view(core_.now(), core_.distributor(), self_);
  status.version = WAGGLE_VERSION;
  status.name = config_.config.node.name;
  status.zone = config_.config.node.zone;
  status.cluster = valid_utf8(config_.config.cluster.name);
  status.data_dir = config_.config.node.data_dir;
  status.listeners = {{"mirror", {}}, {"huggingface", {}}, {"objects", {}}};
  for (const Endpoint& endpoint : content_.server().endpoints())
    status.listeners["mirror"].push_back(endpoint.to_string());
  for (const Endpoint& endpoint : content_.hub().server().endpoints())
    status.listeners["huggingface"].push_back(endpoint.to_string());
  for (const Endpoint& endpoint : content_.objects().server().endpoints())
    status.listeners["objects"].push_back(endpoint.to_string());
  status.ready = ready();
  status.draining = core_.is_draining();
  status.disk_free_bytes = store_.free_bytes();
  status.keys = key_views(network_.key_names(), core_.distributor().gossip().members(),
                          network_.links().tcp().sessions_by_key());
  return status;
}

std::vector<ops::MemberInfo> AdminService::members() {
  std::vector<ops::MemberInfo> infos;
  for (const auto& member : core_.distributor().gossip().members())
    infos.push_back(member_view(member));
  return infos;
}

ops::BlobInfo AdminService::describe_blob(const Digest& digest) {
  Distributor& distributor = core_.distributor();
  const TimePoint began = core_.now();
  const IndexEntry indexed{distributor.gossip().content_size(digest),
                           distributor.holders_of(digest)};
  metrics_.count_lookup(!indexed.holders.empty(), core_.now() - began);
  ops::BlobInfo info = blob_view(began, distributor, digest, indexed, config_.config.node.name);
  for (const cache::ImagePin& image : jobs_.pins().images_of(digest))
    info.pinned_by.push_back(image.name.empty() ? "@" + image.root.to_string() : image.name);
  info.source = content_.place_of(digest);
  return info;
}

std::vector<ops::BlobInfo> AdminService::blobs() {
  std::vector<ops::BlobInfo> infos;
  const auto names = content_.names();
  for (const Digest& digest : local_digests(core_.distributor())) {
    infos.push_back(describe_blob(digest));
    if (const auto known = names.find(digest); known != names.end())
      infos.back().names = known->second;
  }
  return infos;
}

std::optional<ops::BlobInfo> AdminService::blob(std::string_view digest) {
  const auto parsed = Digest::parse(digest);
  if (!parsed) return std::nullopt;
  ops::BlobInfo info = describe_blob(*parsed);
  info.names = content_.names()[*parsed];
  const auto swarms = core_.distributor().exchange().swarms();
  const bool in_progress = std::any_of(
      swarms.begin(), swarms.end(), [&](const auto& swarm) { return swarm.key.digest == *parsed; });
  if (info.holders.empty() && info.have_bytes == 0 && !in_progress) return std::nullopt;
  return info;
}

std::vector<ops::SwarmInfo> AdminService::swarms() {
  return swarm_views(core_.distributor().exchange());
}

ops::ObjectsInfo AdminService::objects() {
  const ObjectTableDriver& table = content_.objects().table();
  std::vector<std::string> local_buckets;
  table.scan(mirror::s3::bucket_space, "", [&](std::string_view name, const auto&) {
    local_buckets.emplace_back(name);
    return true;
  });
  ops::ObjectsInfo info =
      objects_view(config_.config.objects.buckets, local_buckets, table.status());
  for (const Endpoint& endpoint : content_.objects().server().endpoints())
    info.listeners.push_back(endpoint.to_string());
  return info;
}

std::string AdminService::metrics() {
  metrics_.set_levels(core_levels(core_.now(), core_.distributor()));
  return metrics_.expose();
}

DoctorQuestions AdminService::prepare_doctor() {
  const Distributor& distributor = core_.distributor();
  const TimePoint now = core_.now();
  const std::vector<gossip::Member> members = distributor.gossip().members();
  DoctorQuestions questions = doctor_questions(config_, members);
  const ConfigResult& last = reloader_.last();
  questions.key_files = last.config.cluster.key_files;
  ops::DoctorFacts& facts = questions.facts;
  for (const auto& notes : {last.warnings, named_file_problems(last)}) {
    for (const ConfigNote& note : notes) facts.config_warnings.push_back(note.to_string());
  }
  facts.rotation = rotation_view(network_.key_names(), members, now - network_.keys_changed_at());
  for (const auto& clone : clone_views(now, distributor.gossip(), self_)) {
    facts.clones.push_back(
        {clone.name, clone.address, clone.other_address, clone.other_name, clone.is_self});
  }
  facts.ready = ready();
  if (const auto disk = store_.files().disk_stats()) {
    facts.disk_free_bytes = disk->free_bytes;
    facts.min_free_bytes = config_.config.cache.min_free.resolve(disk->total_bytes);
  }
  facts.cache_bytes = distributor.catalog().bytes();
  facts.cache_max_bytes = distributor.catalog().quota_bytes();
  return questions;
}

boost::asio::awaitable<void> AdminService::run_doctor(boost::asio::any_io_executor executor,
                                                      std::vector<Endpoint> ops_endpoints) {
  DoctorQuestions questions = prepare_doctor();
  const ops::DoctorFacts facts =
      co_await examine(executor, content_.upstream(), std::move(questions));
  ops::DoctorReport report;
  report.findings = ops::diagnose(facts);
  for (const Endpoint& endpoint : ops_endpoints) report.listeners.push_back(endpoint.to_string());
  for (const Endpoint& endpoint : content_.server().endpoints()) {
    report.mirrors.push_back(endpoint.to_string());
    report.listeners.push_back(endpoint.to_string());
  }
  doctor_report_ = std::move(report);
}

ops::CacheChange AdminService::remove_blob(std::string_view digest) {
  return jobs_.remove_blob(*Digest::parse(digest));
}

ops::CacheChange AdminService::collect_garbage() { return jobs_.collect_garbage(); }

std::string AdminService::start_verify(std::string_view digest) {
  return jobs_.start_verify(digest);
}

ops::VerifyInfo AdminService::verify() { return jobs_.verify_info(); }

std::string AdminService::start_warm(std::string_view image, bool pin) {
  return content_jobs_.start({"warm", std::string(image), pin}, {}).refusal;
}

std::string AdminService::unpin(std::string_view image) {
  return content_jobs_.start({"unpin", std::string(image)}, {}).refusal;
}

std::vector<ops::WarmInfo> AdminService::warm() { return content_jobs_.warm_infos(); }

ops::CommandStart AdminService::start_command(const ops::NodeCommand& command,
                                              std::string_view authorization) {
  return commands_.start(command, authorization);
}

std::optional<ops::CommandInfo> AdminService::command(std::uint64_t id) {
  return commands_.find(id);
}

}  // namespace waggle::node
