// Authenticates a request, and passes it to ObjectReads, a BackingStore or the local buckets.
#include "objects/api/s3_handler_driver.hpp"

#include "base/io/async_driver.hpp"
#include "objects/api/granted_deletes_driver.hpp"
#include "objects/api/local_buckets_driver.hpp"
#include "objects/s3/authentication.hpp"
#include "objects/s3/grant.hpp"
#include "objects/s3/list_pages.hpp"
#include "objects/s3/object_headers.hpp"
#include "objects/s3/virtual_hosts.hpp"
#include "objects/s3/xml.hpp"
#include "objects/stores/backing_store_driver.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <utility>

namespace waggle::mirror::s3 {
namespace {

namespace asio = boost::asio;

/// Requests wait for the table until this long after the first did, and later only for a moment.
constexpr Duration table_sync_timeout = std::chrono::seconds(8);
constexpr Duration table_sync_timeout_min = std::chrono::milliseconds(500);

bool is_object_read(Operation operation) {
  return operation == Operation::get_object || operation == Operation::head_object;
}

/// Reads and deletes are missing, so that a local bucket whose name is taken can be moved away.
bool adds_to_bucket(std::string_view method, Operation operation) {
  return method == "PUT" || (method == "POST" && operation != Operation::delete_objects);
}

/// A store may know a subresource that S3 does not have.
bool has_unknown_subresource(std::string_view method, const Request& request) {
  return std::ranges::any_of(request.query, [&](const auto& field) {
    return selects_other_operation(method, field.first, field.second);
  });
}

/// @param grant  null if the caller has no limits
std::optional<Error> check_grant(const Call& call, const Grant* grant, BucketKind kind) {
  if (grant == nullptr) return std::nullopt;
  const HttpRequest& http = call.exchange->request();
  return grant->check(http.method, call.request, http.headers, kind);
}

/// Signatures for any region are accepted, so every bucket is in the default one.
asio::awaitable<void> answer_location(Call* call) {
  return call->respond(200, {}, flat_xml("LocationConstraint", {}));
}

/// An object of a local bucket cannot have tags. The AWS CLI asks for them before a large copy.
asio::awaitable<void> answer_no_tags(Call* call) {
  return call->respond(200, {}, flat_xml("Tagging", {{"TagSet", ""}}));
}

}  // namespace

/// A function that returns an error has not answered.
struct Handler::Parts {
  Deps deps;
  HandlerConfig config;
  ObjectWrites writes;
  std::optional<TimePoint> first_wait{};

  asio::awaitable<std::optional<Error>> answer(Call* call) {
    const HttpRequest& http = call->exchange->request();
    if (auto error = check_proxy_request(http)) co_return error;
    const HostMeaning host = read_host(http.header("Host"), config.domains);
    std::string access_key;
    auto payload = admit(http, host, access_key);
    if (const auto* error = std::get_if<Error>(&payload)) co_return *error;
    auto parsed = parse(http, host);
    if (const auto* error = std::get_if<Error>(&parsed)) co_return *error;
    call->request = std::get<Request>(std::move(parsed));
    const auto body = open_request_body(*call->exchange, std::get<Payload>(std::move(payload)));
    call->body = body.get();
    const std::shared_ptr<const Grant> grant = config.grant_of(access_key);
    if (call->request.operation == Operation::list_buckets)
      co_return co_await list_buckets(call, grant.get());
    const auto store = deps.stores.find(call->request.name.bucket);
    if (store == deps.stores.end()) co_return co_await answer_local(call, grant.get());
    if (has_unknown_subresource(http.method, call->request))
      call->request.operation = Operation::other;
    co_return co_await answer_backed(call, store->second.get(), grant.get());
  }

  [[nodiscard]] std::optional<Error> check_proxy_request(const HttpRequest& http) const {
    if (http.target.starts_with('/')) return std::nullopt;
    const auto store_of = [this](std::string_view bucket) {
      const auto store = deps.stores.find(bucket);
      const bool has_name = store != deps.stores.end() && store->second->config().bucket == bucket;
      return has_name ? store->second->config().endpoint : std::string();
    };
    const std::vector<Endpoint> listeners = config.listeners();
    return refuse_other_host(http.target, http.header("Host"),
                             {listeners, config.domains, store_of});
  }

  /// @param access_key  receives the caller's key
  [[nodiscard]] std::variant<Payload, Error> admit(const HttpRequest& http, const HostMeaning& host,
                                                   std::string& access_key) const {
    const ReceivedRequest request{http.method, http.target, http.headers, host.bucket};
    if (config.is_open_on_loopback && http.client && http.client->is_loopback()) {
      access_key = claimed_access_key(request);
      return describe_payload(http.headers);
    }
    // A request may name several keys; the one whose secret is used counts.
    const SecretLookup secret_of = [&](std::string_view key) {
      access_key = key;
      return config.secret_of(key);
    };
    return authenticate(request, secret_of, static_cast<std::int64_t>(unix_now_ms() / 1000));
  }

  [[nodiscard]] std::variant<Request, Error> parse(const HttpRequest& http,
                                                   const HostMeaning& host) const {
    auto parsed = parse_request(http.method, http.target, http.headers, host.bucket);
    if (host.unknown_name.empty()) return parsed;
    if (auto* error = std::get_if<Error>(&parsed)) {
      if (split_target(http.target).path != "/") return parsed;
      error->message += " If the host name begins with a bucket, add the rest to objects.domains.";
      return parsed;
    }
    auto refusal = refuse_unlisted_domain(
        host.unknown_name, http.target, http.headers, std::get<Request>(parsed),
        [this](const std::string& name) {
          return deps.stores.contains(name) || deps.table.find(bucket_space, name) != nullptr;
        });
    if (refusal) return *std::move(refusal);
    return parsed;
  }

  asio::awaitable<std::optional<Error>> await_table(Call* call) {
    std::function<bool()> is_synced = [this] { return deps.table.is_synced(); };
    if (!first_wait) first_wait = steady_now();
    const Duration timeout =
        std::max(table_sync_timeout_min, *first_wait + table_sync_timeout - steady_now());
    const bool is_ready = co_await poll_until(call->exchange, std::move(is_synced), timeout);
    if (is_ready) co_return std::nullopt;
    co_return table_unsynced();
  }

  asio::awaitable<std::optional<Error>> list_buckets(Call* call, const Grant* grant) {
    auto unready = co_await await_table(call);
    if (unready && deps.stores.empty()) co_return unready;  // backed buckets need no other node
    std::map<std::string, std::uint64_t> buckets;
    for (const auto& store : deps.stores) buckets.emplace(store.first, 0);
    deps.table.scan(bucket_space, "", [&](std::string_view name, const auto& bucket) {
      buckets.emplace(name, bucket->modified_ms);
      return true;
    });
    if (grant != nullptr)
      std::erase_if(buckets, [&](const auto& bucket) { return !grant->shows(bucket.first); });
    auto page = list_buckets_xml(buckets, call->request);
    if (const auto* error = std::get_if<Error>(&page)) co_return *error;
    const HeaderList no_headers;
    co_await call->respond(200, no_headers, std::get<std::string>(std::move(page)));
    co_return std::nullopt;
  }

  /// While a backed bucket is rolled out, what is written to a local one of its name would vanish.
  asio::awaitable<std::optional<Error>> check_name_is_free(Call* call) const {
    if (call->request.operation == Operation::create_bucket) {
      std::function<bool()> is_ready = config.knows_backers;
      co_await poll_until(call->exchange, std::move(is_ready), table_sync_timeout);
    }
    const std::string& bucket = call->request.name.bucket;
    const auto backer = config.backer_of(bucket);
    if (!backer) co_return std::nullopt;
    co_return Error{403, "AccessDenied",
                    "The bucket " + bucket + " is a backed bucket on the node " + *backer +
                        ". Add it to objects.buckets on this node too, and run `waggle reload`."};
  }

  /// Waits for the table, and checks what the caller may do.
  asio::awaitable<std::optional<Error>> admit_local(Call* call, const Grant* grant) {
    const Request& request = call->request;
    if (!deps.table.is_synced()) {
      auto unready = co_await await_table(call);
      if (unready) co_return unready;
    }
    const bool exists = deps.table.find(bucket_space, request.name.bucket) != nullptr;
    if (auto error = check_grant(*call, grant, exists ? BucketKind::local : BucketKind::absent))
      co_return error;
    if (!adds_to_bucket(call->exchange->request().method, request.operation))
      co_return std::nullopt;
    co_return co_await check_name_is_free(call);
  }

  asio::awaitable<std::optional<Error>> answer_local(Call* call, const Grant* grant) {
    const Request& request = call->request;
    const bool asks_for_tags = call->exchange->request().method == "GET" &&
                               !request.name.key.empty() && request.query.size() == 1 &&
                               request.parameter("tagging");
    if (!request.unsupported.empty() && !asks_for_tags)
      co_return check_grant(*call, grant, BucketKind::local)
          .value_or(not_implemented(request.unsupported));
    auto refusal = co_await admit_local(call, grant);
    if (refusal) co_return refusal;
    if (request.operation != Operation::create_bucket &&
        !deps.table.find(bucket_space, request.name.bucket)) {
      const bool is_restored = co_await await_bucket(&deps.table, &writes, call);
      if (!is_restored) co_return no_such_bucket(request.name.bucket);
    }
    if (auto error = check_version_id(request.parameter("versionId").value_or(""))) co_return error;
    if (request.operation == Operation::get_bucket_location) {
      co_await answer_location(call);
    } else if (asks_for_tags) {
      if (!deps.table.find(request.name.bucket, request.name.key)) co_return missing_key_error();
      co_await answer_no_tags(call);
    } else if (is_object_read(request.operation)) {
      if (auto error = refuse_unsupported(request.operation, call->exchange->request().headers))
        co_return error;
      co_await deps.reads.serve(call);
    } else {
      const LocalServices services{deps.table, deps.reads, writes, grant};
      auto outcome = co_await run_local_operation(services, call);
      if (const auto* error = std::get_if<Error>(&outcome)) co_return *error;
      auto& reply = std::get<LocalReply>(outcome);
      co_await call->respond(reply.status, std::move(reply.headers), std::move(reply.xml));
    }
    co_return std::nullopt;
  }

  /// The method decides, so that no operation can be overlooked.
  [[nodiscard]] std::optional<Error> check_read_only(const Call& call,
                                                     BackingStore& backing) const {
    const HttpRequest& http = call.exchange->request();
    if (http.method == "GET" || http.is_head()) return std::nullopt;
    const StoreConfig& target = backing.config();
    if (!backing.takes_writes())
      return Error{403, "AccessDenied",
                   target.provider == Provider::gcs
                       ? "The bucket is read-only: waggle writes to GCS only with an HMAC key."
                       : "The bucket is read-only: waggle does not write to Azure. Upload to the "
                         "container directly."};
    // A store that resolves ".." in a key would write to another of its buckets.
    const bool may_leave = ("/" + call.request.name.key + "/").find("/../") != std::string::npos;
    for (const auto& [name, store] : deps.stores) {
      const StoreConfig& other = store->config();
      if (!other.is_read_only) continue;
      if (name == target.name) {
        return Error{
            403, "AccessDenied",
            "The bucket is read-only on this node (objects.buckets." + name + ".read_only)."};
      }
      if (may_leave && other.endpoint == target.endpoint)
        return Error{403, "AccessDenied",
                     "A key with a .. segment could reach a read-only bucket."};
    }
    return std::nullopt;
  }

  asio::awaitable<std::optional<Error>> answer_backed(Call* call, BackingStore* store,
                                                      const Grant* grant) {
    if (auto error = check_grant(*call, grant, BucketKind::backed)) co_return error;
    if (auto error = check_read_only(*call, *store)) co_return error;
    call->has_opaque_etags = has_opaque_etags(store->config().provider);
    const Operation operation = call->request.operation;
    if (operation == Operation::create_bucket)
      co_return Error{409, "BucketAlreadyOwnedByYou", "The bucket is listed in objects.buckets."};
    if (operation == Operation::delete_bucket) {
      co_return Error{403, "AccessDenied",
                      "A backed bucket cannot be deleted here; remove it from objects.buckets."};
    }
    if (operation == Operation::get_bucket_location) {
      co_await answer_location(call);
    } else if (is_object_read(operation)) {
      co_await deps.reads.serve(call);
    } else if (operation == Operation::delete_objects && grant != nullptr) {
      std::function<asio::awaitable<std::optional<Error>>()> forward = [this, call, store] {
        return pass_to_store(call, store);
      };
      co_return co_await delete_granted(call, grant, std::move(forward));
    } else {
      co_return co_await pass_to_store(call, store);
    }
    co_return std::nullopt;
  }

  asio::awaitable<std::optional<Error>> pass_to_store(Call* call, BackingStore* store) {
    if (auto& source = call->request.copy_source) {
      const auto other = deps.stores.find(source->bucket);
      if (other == deps.stores.end() && !deps.table.find(bucket_space, source->bucket))
        co_return no_such_bucket(source->bucket);
      if (other == deps.stores.end() ||
          other->second->config().endpoint != store->config().endpoint) {
        co_return Error{501, "NotImplemented",
                        "A backed bucket takes copies only from buckets at the same endpoint. "
                        "Download the object and upload it instead."};
      }
      source->bucket = other->second->config().bucket;
    }
    co_await deps.reads.forward(call, store);
    co_return std::nullopt;
  }

  void report(const Call& call, std::chrono::steady_clock::time_point start) const {
    if (!config.on_served) return;
    const HttpRequest& http = call.exchange->request();
    ServedRequest served;
    served.method = http.method;
    served.target = split_target(http.target).path;
    served.request_id = http.request_id;
    served.status = call.status;
    if (call.request.operation == Operation::get_object && call.status / 100 == 2)
      served.source = call.answer_source;
    served.body_bytes = call.body_bytes;
    served.cut = call.is_cut;
    served.failure = call.failure;
    if (served.failure) served.failure->name = display_name(call.request.name);
    if (call.begun_at) served.first_byte = *call.begun_at - start;
    served.duration = std::chrono::steady_clock::now() - start;
    config.on_served(served);
  }
};

Handler::Handler(const Deps& deps, HandlerConfig config)
    : parts_(std::make_unique<Parts>(
          Parts{deps, std::move(config), ObjectWrites(deps.table, deps.writers)})) {}

Handler::~Handler() = default;

asio::awaitable<void> Handler::handle(HttpExchange* exchange) {
  const auto start = std::chrono::steady_clock::now();
  Call call;
  call.exchange = exchange;
  std::optional<Error> error = co_await parts_->answer(&call);
  const HeaderList no_headers;
  if (error) co_await call.fail(*std::move(error), no_headers);
  parts_->report(call, start);
}

}  // namespace waggle::mirror::s3
