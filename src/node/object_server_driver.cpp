// Builds the S3 API from its configuration, and records its requests.
#include "node/object_server_driver.hpp"

#include "base/io/async_driver.hpp"
#include "content/segments/shared_objects_driver.hpp"
#include "mirror/overlaybd/url_origin_driver.hpp"
#include "node/activity/request_recorder_driver.hpp"
#include "node/blobs/fetch_driver.hpp"
#include "node/core/core_loop_driver.hpp"
#include "node/settings/secret_files_driver.hpp"
#include "node/settings/settings_driver.hpp"
#include "node/system/log_driver.hpp"
#include "objects/api/bucket_janitor_driver.hpp"
#include "objects/api/s3_handler_driver.hpp"
#include "objects/s3/access_keys.hpp"
#include "objects/s3/grant.hpp"
#include "objects/stores/backing_store_driver.hpp"
#include "ops/metrics.hpp"

#include <algorithm>
#include <utility>

namespace waggle::node {

/// `objects.access_keys_file`. A change counts within a second. Only keys that can be read
/// from the file are valid, so no mistake in it keeps a removed key alive.
class AccessKeyFile {
 public:
  explicit AccessKeyFile(std::string path) : path_(std::move(path)) { refresh(); }

  [[nodiscard]] std::optional<std::string> secret_of(std::string_view access_key) {
    if (steady_now() - read_at_ >= std::chrono::seconds(1)) refresh();
    const auto found = keys_.find(std::string(access_key));
    return found == keys_.end() ? std::nullopt : std::optional(found->second);
  }

  void refresh() {
    read_at_ = steady_now();
    if (path_.empty()) return;
    mirror::s3::ParsedAccessKeys parsed = read_access_keys(path_, keys_);
    keys_ = std::move(parsed.keys);
    if (std::exchange(problems_, parsed.problems) == parsed.problems) return;
    for (const std::string& problem : problems_) {
      logger(LogModule::objects)
          .warn("objects.access_keys_file: {}; keys in use: {}", problem, keys_.size());
    }
  }

 private:
  std::string path_;
  mirror::s3::AccessKeys keys_;
  TimePoint read_at_{};
  std::vector<std::string> problems_;
};

namespace {

constexpr Duration backed_names_period = std::chrono::seconds(2);

mirror::HttpServerConfig object_http_config(const Config::Objects& config, std::size_t workers) {
  mirror::HttpServerConfig server;
  server.port = mirror::Port::objects;
  server.on_handler_error = log_handler_error;
  server.allow_all = true;  // off loopback the signature decides
  if (!config.bind.empty()) add_sendfile_workers(server, workers);
  server.lanes_answer_repeats = false;  // each request needs its signature and its version checked
  server.error_content_type = "application/xml";
  server.error_body = [](unsigned status, std::string_view message) {
    const char* code = status >= 500 ? "ServiceUnavailable" : "InvalidRequest";
    if (status == 403) code = "AccessDenied";
    return mirror::s3::error_xml({status, code, std::string(message)}, "", "");
  };
  return server;
}

}  // namespace

ObjectServer::ObjectServer(const boost::asio::any_io_executor& executor, const Deps& deps)
    : deps_(deps),
      table_(executor, deps.table),
      backed_names_(deps.names, deps.table.core.distributor().self()),
      names_timer_(executor),
      reads_(deps.shared, table_, stores_,
             [&upstream = deps.upstream,
              parameters = deps.config.config.mirror.signature_parameters](const std::string& url) {
               return mirror::url_source(upstream, url, {}, content::Protocol::object, parameters);
             }),
      janitor_(std::make_unique<mirror::s3::BucketJanitor>(
          executor, table_, deps.config.config.objects.upload_expiry,
          [](const std::string& line) { logger(LogModule::objects).info("{}", line); })),
      keys_(std::make_unique<AccessKeyFile>(deps.config.config.objects.access_keys_file)) {
  const Config::Objects& config = deps.config.config.objects;
  reconfigure(deps.config.config);
  handler_ = std::make_unique<mirror::s3::Handler>(
      mirror::s3::Handler::Deps{table_, table_.upload_writers(), stores_, reads_},
      mirror::s3::HandlerConfig{
          config.access == "open", [this](std::string_view key) { return keys_->secret_of(key); },
          request_recorder(ops::Protocol::object, deps.metrics, deps.activity), config.domains,
          [this](std::string_view key) { return grant_of(key); },
          [this](std::string_view bucket) { return backer_of(bucket); },
          [&core = deps.table.core] { return core.distributor().ready(core.now()); },
          [this] { return server_->endpoints(); }});
  mirror::HttpServerConfig http = object_http_config(config, deps.workers);
  may_listen_ = add_certificate(http, config, LogModule::objects);
  server_ = std::make_unique<mirror::HttpServer>(
      executor, std::move(http),
      [this](mirror::HttpExchange& exchange) { return handler_->handle(&exchange); });
}

ObjectServer::~ObjectServer() = default;

bool ObjectServer::is_access_key(const mirror::s3::Credentials& keys) {
  const auto secret = keys_->secret_of(keys.access_key);
  // Hashes, so that the time of the comparison tells nothing about the secret.
  return secret && sha256_of(as_bytes(*secret)) == sha256_of(as_bytes(keys.secret_key));
}

void ObjectServer::reread_files() {
  keys_->refresh();
  server_->reread_certificate();
  for (const auto& [name, store] : stores_) store->reread_credentials();
}

void ObjectServer::reconfigure(const Config& config) {
  set_stores(config);
  grants_.clear();
  for (const auto& [key, grant] : config.objects.grants)
    grants_[key] = std::make_shared<mirror::s3::Grant>(grant.read, grant.write);
  watch_names_after(Duration::zero());
}

void ObjectServer::set_stores(const Config& config) {
  const mirror::s3::StoreServices services{
      names_timer_.get_executor(), &deps_.upstream, cloud_environment(),
      [&metrics = deps_.metrics](const auto& head) { count_answer(metrics, head); },
      [](const std::string& line) { logger(LogModule::objects).warn("{}", line); }};
  const std::map<std::string, BucketConfig>& wanted = config.objects.buckets;
  for (const auto& [name, bucket] : buckets_) {
    if (!wanted.contains(name) || wanted.at(name) != bucket)
      retired_stores_.emplace_back(bucket, stores_.extract(name));
  }
  buckets_ = wanted;
  if (!wanted.empty()) deps_.shared.writes().activate();
  for (const mirror::s3::StoreConfig& store : store_settings(config)) {
    if (stores_.contains(store.name)) continue;
    const auto earlier = std::ranges::find_if(retired_stores_, [&](const auto& retired) {
      return retired.second.key() == store.name && retired.first == wanted.at(store.name);
    });
    if (earlier == retired_stores_.end()) {
      stores_[store.name] = mirror::s3::open_backing_store(store, services);
    } else {
      earlier->second.mapped()->reread_credentials();
      stores_.insert(std::move(earlier->second));
      retired_stores_.erase(earlier);
    }
  }
}

std::shared_ptr<const mirror::s3::Grant> ObjectServer::grant_of(std::string_view access_key) const {
  const auto found = grants_.find(access_key);
  return found == grants_.end() ? nullptr : found->second;
}

std::optional<std::string> ObjectServer::backer_of(std::string_view bucket) const {
  if (stores_.contains(bucket)) return deps_.config.config.node.name;
  const gossip::Gossip& gossip = deps_.table.core.distributor().gossip();
  for (const NodeId& id : gossip.live()) {
    const gossip::Member& member = *gossip.find(id);
    if (!member.is_self && backed_names_.backs(id, member.incarnation, bucket)) return member.name;
  }
  return std::nullopt;
}

std::vector<std::string> ObjectServer::hidden_buckets() const {
  std::vector<std::string> hidden;
  for (const auto& [name, store] : stores_) {
    if (table_.find(mirror::s3::bucket_space, name)) hidden.push_back(name);
  }
  return hidden;
}

void ObjectServer::watch_names_after(Duration delay) {
  names_timer_.expires_after(delay);
  on_timer(names_timer_, [this](boost::system::error_code canceled) {
    if (canceled) return;
    std::vector<std::string> backed;
    for (const auto& [name, store] : stores_) backed.push_back(name);
    const Distributor& node = deps_.table.core.distributor();
    backed_names_.publish(std::move(backed), node.gossip().find(node.self())->incarnation);
    const std::vector<std::string> before = std::exchange(logged_hidden_, hidden_buckets());
    for (const std::string& name : logged_hidden_) {
      if (std::ranges::count(before, name) > 0) continue;
      logger(LogModule::objects)
          .warn(
              "objects.buckets.{0} hides the local bucket {0}; its objects are kept, and "
              "`waggle doctor` tells how to recover them",
              name);
    }
    watch_names_after(backed_names_period);
  });
}

}  // namespace waggle::node
