// A refusal is read whole, to see whether new credentials, another region, the store's clock or
// virtual-hosted style would cure it. The caller then reads a copy that is safe to show.
#include "objects/stores/store_client_driver.hpp"

#include "base/backoff.hpp"
#include "base/digest.hpp"
#include "base/io/async_driver.hpp"
#include "base/limits.hpp"
#include "base/text.hpp"
#include "content/segments/object_version.hpp"
#include "http/auth/ca_file_driver.hpp"
#include "http/callback_gate_driver.hpp"
#include "http/client/bounded_body_driver.hpp"
#include "objects/s3/conditions.hpp"
#include "objects/s3/xml.hpp"
#include "objects/stores/azure_messages.hpp"
#include "objects/stores/azure_request_driver.hpp"

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <cstring>
#include <ctime>
#include <utility>

namespace waggle::mirror::s3 {
namespace {

namespace asio = boost::asio;

constexpr unsigned store_attempts_max = 5;  ///< one more for each cure
constexpr Duration style_probe_period = std::chrono::seconds(10);
constexpr std::uint64_t store_refusal_bytes_max = 256 * limits::KiB;
constexpr std::int64_t store_skew_seconds_max = 240;  ///< below what any store tolerates
constexpr Duration store_warning_period = std::chrono::minutes(10);
constexpr std::size_t store_warnings_max = 64;
constexpr const char* withheld_message =
    "the backing store's message is withheld, because it quotes the credentials";

/// Google Cloud Storage may send a gzip object without Content-Length.
UpstreamHead with_stored_size(UpstreamHead head) {
  unsigned long long size = 0;
  if (head.status == 200 && !head.content_length &&
      parse_decimal(head.header("x-goog-stored-content-length"), size))
    head.content_length = size;
  return head;
}

}  // namespace

/// One request, sent until the response is final. Its coroutines keep it alive.
class StoreClient::Attempts {
 public:
  Attempts(std::shared_ptr<StoreClient> client, StoreRequest request)
      : client_(std::move(client)), request_(std::move(request)) {}

  static asio::awaitable<Result<UpstreamHead>> start(std::shared_ptr<Attempts> self) {
    if (self->request_.wants_stored_bytes) return ask_for_stored_bytes(std::move(self));
    return ask_with_retries(std::move(self));
  }

  static asio::awaitable<Result<UpstreamHead>> ask_with_retries(std::shared_ptr<Attempts> self) {
    Backoff backoff(
        {.delay_min = std::chrono::milliseconds(100), .retries_max = self->request_.retries_max});
    for (;;) {
      auto head = co_await ask(self);
      if (!head || !is_transient_failure(head->status) || backoff.is_exhausted()) co_return head;
      const Duration delay = backoff.next_delay();
      co_await sleep_for(delay);
    }
  }

  static asio::awaitable<Result<UpstreamHead>> ask_for_stored_bytes(
      std::shared_ptr<Attempts> self) {
    bool was_decompressed = false;
    if (!self->client_->is_transcoding_) {
      auto plain = co_await ask(self);
      if (!plain) co_return plain;
      was_decompressed = may_be_transcoded(plain->status, plain->headers);
      // If-Match fails against the weak ETag of decompressed bytes.
      if (!was_decompressed && plain->status != 412) co_return with_stored_size(*std::move(plain));
    }
    self->request_.unsigned_headers.emplace_back("accept-encoding", "gzip");
    auto head = co_await ask(self);
    if (!head || head->status / 100 != 2 || head->content_encoding != "gzip") co_return head;
    const bool is_declared = declares_transcoding(head->headers);
    if (is_declared) self->client_->is_transcoding_ = true;
    if (is_declared || was_decompressed)
      head->headers.emplace_back(ObjectVersion::transcoded_mark, "gzip");
    co_return with_stored_size(*std::move(head));
  }

  /// Repeats the request as long as a refusal can be cured.
  static asio::awaitable<Result<UpstreamHead>> ask(std::shared_ptr<Attempts> self) {
    StoreClient& client = *self->client_;
    for (unsigned attempt = 1;; ++attempt) {
      const auto credentials = co_await self->credentials();
      if (!credentials) co_return credentials.error();
      const Signing signing{*credentials, client.region_,
                            std::time(nullptr) + client.clock_offset_seconds_, client.is_virtual_};
      auto head = co_await self->send(&self->sent_, &self->request_, signing);
      if (!head) co_return head;
      self->substitute_.reset();
      std::string body;
      if (head->status < 300 || head->status == 304) {
        client.credentials_->note_accepted(signing.credentials);
      } else {
        static_cast<void>(co_await append_body(self->sent_.get(), &body, store_refusal_bytes_max));
        self->keep_error_page(*head, body, signing.credentials);
      }
      const bool is_refusal = is_store_refusal(head->status);
      if (!is_refusal && head->status != 404) {
        if (!signing.is_virtual && head->status < 300) client.path_style_ = PathStyle::accepted;
        co_return head;
      }
      if (!is_refusal) body.clear();
      StoreRefusal refusal = read_store_refusal(head->status, head->headers, body);
      if (quotes_credentials(refusal.error.message, signing.credentials))
        refusal.error.message = withheld_message;
      if (!signing.is_virtual) {
        if (refusal.is_about_addressing) client.note_path_style_refused();
        const bool names_region = !refusal.region.empty() && refusal.region != signing.region;
        if (!names_region && client.doubts_path_style()) co_await self->probe_styles(signing);
        if (client.is_virtual_ && self->may_repeat(attempt)) continue;
        if (client.path_style_ == PathStyle::refused) {
          self->explain_path_style(*head, refusal);
          co_return head;
        }
      }
      if (!is_refusal) co_return head;
      bool is_cured = client.learn(refusal, *head, signing);
      if (!is_cured && self->request_.caller) {
        self->substitute(*head, refusal.error);
        co_return head;
      }
      // The response to HEAD has no body that would tell an expired token from other faults.
      if (!is_cured && (refusal.is_about_credentials || body.empty())) {
        client.credentials_->note_refused(
            signing.credentials, head->status == 401 || refusal.error.code == "ExpiredToken");
        const auto newer = co_await self->credentials();
        is_cured = newer && *newer != signing.credentials;
        // The refusal is not final if newer credentials are merely late.
        const CredentialSource& source = *client.credentials_;
        if (!is_cured && source.is_unavailable() &&
            (source.has_expired() || refusal.error.code != "AccessDenied")) {
          head->status = 503;  // a running download then waits, as for a store that is overloaded
          self->substitute(*head, client.failure(MirrorError::unavailable));
          co_return head;
        }
      }
      if (is_cured && self->may_repeat(attempt)) continue;
      const bool is_signed = signing.credentials != Credentials();
      client.warn_refused(self->request_, refusal, is_signed);
      if (refusal.is_about_credentials && !is_signed) {
        refusal.error.message = "the backing store refuses this request: " +
                                unsigned_advice(client.config_.name, client.config_.is_anonymous);
      }
      self->substitute(*head, refusal.error);
      co_return head;
    }
  }

  static asio::awaitable<Result<std::size_t>> read_substitute(std::shared_ptr<Attempts> self,
                                                              MutableByteView buffer) {
    std::string& text = *self->substitute_;
    const std::size_t count = std::min(buffer.size(), text.size());
    if (count > 0) std::memcpy(buffer.data(), text.data(), count);
    text.erase(0, count);
    co_return count;
  }

  void cancel() {
    is_canceled_ = true;
    if (sent_) sent_->cancel();
    if (probe_) probe_->cancel();
    if (const auto stop_waiting = std::exchange(cancel_wait_, nullptr)) stop_waiting();
  }
  [[nodiscard]] bool has_substitute() const { return substitute_.has_value(); }
  /// The latest attempt; null before the first.
  [[nodiscard]] UpstreamRequest* sent() const { return sent_.get(); }

 private:
  asio::awaitable<Result<Credentials>> credentials() {
    if (is_canceled_) co_return MirrorError::canceled;
    if (request_.caller) co_return *request_.caller;
    if (auto ready = client_->credentials_->current()) co_return *std::move(ready);
    CallbackGate<Credentials> gate(client_->services_.executor);
    cancel_wait_ = gate.canceler();
    client_->credentials_->await_refresh(gate.callback());
    // Each request of the refresh has its own timeout.
    co_return co_await gate.wait(std::chrono::steady_clock::time_point::max());
  }

  [[nodiscard]] bool may_repeat(unsigned attempt) const {
    return attempt < store_attempts_max &&
           (request_.source == nullptr || request_.source->rewind());
  }

  /// @param sent  gets the request, from which the body can be read
  asio::awaitable<Result<UpstreamHead>> send(std::unique_ptr<UpstreamRequest>* sent,
                                             const StoreRequest* request, Signing signing) {
    const StoreServices& services = client_->services_;
    if (is_canceled_ || services.upstream == nullptr) co_return MirrorError::canceled;
    *sent = services.upstream->request(request->method, client_->signed_target(*request, signing));
    auto head = co_await (*sent)->start();
    if (services.on_response) services.on_response(head);
    if (head && client_->config_.provider == Provider::gcs)
      rename_metadata(head->headers, "x-goog-meta-");
    co_return head;
  }

  /// The response to a listing of one key; its status is 0 if there is none.
  asio::awaitable<StoreReply> probe(Signing signing) {
    StoreRequest listing;
    listing.method = "GET";
    listing.query = {{"list-type", "2"}, {"max-keys", "1"}};
    StoreReply reply;
    auto head = co_await send(&probe_, &listing, std::move(signing));
    if (!head) co_return reply;
    reply.head = *std::move(head);
    static_cast<void>(co_await append_body(probe_.get(), &reply.body, store_refusal_bytes_max));
    co_return reply;
  }

  /// The request itself is not tried in the other style, because a store without that style would
  /// take its key for a bucket. A listing is harmless, and its response tells the two apart.
  asio::awaitable<void> probe_styles(Signing signing) {
    StoreClient& client = *client_;
    StoreReply reply = co_await probe(signing);
    if (reply.head.status == 200) {
      client.path_style_ = PathStyle::accepted;
    } else if (read_store_refusal(reply.head.status, {}, reply.body).is_about_addressing) {
      client.note_path_style_refused();
    } else if (client.config_.addressing == Addressing::detect && reply.head.status / 100 != 5) {
      signing.is_virtual = true;
      reply = co_await probe(signing);
      if (reply.head.status == 200 && root_text(reply.body, "Name") == client.config_.bucket)
        client.note_path_style_refused();
    }
    if (!is_canceled_) client.next_probe_ = steady_now() + style_probe_period;
  }

  /// The status is not the store's 403, which everybody takes for a problem of the credentials.
  void explain_path_style(UpstreamHead& head, const StoreRefusal& refusal) {
    Error error{400, "PathStyleRequestNotAllowed",
                "the backing store takes only virtual-hosted requests; set objects.buckets." +
                    client_->config_.name + ".addressing to virtual, with a host name as endpoint"};
    if (refusal.is_about_addressing) error.code = refusal.error.code;
    if (!client_->is_virtual_) client_->warn("path style", error.message);
    head.status = error.status;
    substitute(head, error);
  }

  void keep_error_page(UpstreamHead& head, const std::string& page,
                       const Credentials& credentials) {
    if (quotes_credentials(page, credentials))
      return substitute(head, {head.status, root_text(page, "Code"), withheld_message});
    substitute_ = page;
    if (request_.method != "HEAD") head.content_length = page.size();
  }

  void substitute(UpstreamHead& head, const Error& error) {
    substitute_.emplace();
    if (request_.method == "HEAD") return;
    substitute_ = error_xml(error, encode_target({client_->config_.name, request_.key}, {}), {});
    head.content_length = substitute_->size();
    head.content_type = "application/xml";
    std::erase_if(head.headers,
                  [](const auto& field) { return !to_lower(field.first).starts_with("x-amz-"); });
    head.headers.emplace_back("Content-Type", head.content_type);
  }

  std::shared_ptr<StoreClient> client_;
  StoreRequest request_;
  std::unique_ptr<UpstreamRequest> sent_;
  std::unique_ptr<UpstreamRequest> probe_;
  std::optional<std::string> substitute_;  ///< the unread rest of the body of an error
  std::function<void()> cancel_wait_;
  bool is_canceled_ = false;
};

class StoreClient::Handle final : public UpstreamRequest {
 public:
  explicit Handle(std::shared_ptr<Attempts> attempts) : attempts_(std::move(attempts)) {}
  ~Handle() override { attempts_->cancel(); }
  asio::awaitable<Result<UpstreamHead>> start() override { return Attempts::start(attempts_); }
  asio::awaitable<Result<std::size_t>> read_some(MutableByteView buffer) override {
    if (attempts_->has_substitute()) return Attempts::read_substitute(attempts_, buffer);
    return attempts_->sent()->read_some(buffer);
  }
  asio::awaitable<Result<std::size_t>> read_batch(MutableByteView buffer,
                                                  std::size_t bytes_min) override {
    if (attempts_->has_substitute()) return read_some(buffer);
    return attempts_->sent()->read_batch(buffer, bytes_min);
  }
  void cancel() override { attempts_->cancel(); }
  [[nodiscard]] std::uint64_t unread() const override {
    return attempts_->sent() != nullptr ? attempts_->sent()->unread() : 0;
  }
  [[nodiscard]] std::string refused() const override {
    return attempts_->sent() != nullptr ? attempts_->sent()->refused() : std::string();
  }

 private:
  std::shared_ptr<Attempts> attempts_;
};

StoreClient::StoreClient(StoreConfig config, StoreServices services)
    : config_(std::move(config)),
      services_(std::move(services)),
      region_(config_.region),
      is_virtual_(config_.addressing == Addressing::virtual_hosted) {
  if (auto url = Url::parse(config_.endpoint)) endpoint_ = *std::move(url);
  while (endpoint_.target.ends_with('/')) endpoint_.target.pop_back();
  if (config_.provider != Provider::s3) path_style_ = PathStyle::accepted;
  credentials_ = std::make_shared<CredentialSource>(
      services_.executor,
      plan_store_credentials({config_.provider, config_.endpoint, config_.credentials_file,
                              config_.uses_instance_role, config_.region, config_.is_anonymous},
                             services_.environment),
      [this](const std::string& message) { warn(message, message); },
      [this](const std::string& url) { return credential_authorities(url); });
  const auto bundle = services_.environment.find("AWS_CA_BUNDLE");
  if (bundle == services_.environment.end() || trim_pasted(bundle->second).empty()) return;
  const std::string problem = ca_file_problem(ca_bundle_.emplace_back(trim_pasted(bundle->second)));
  if (!problem.empty()) warn("bundle", "AWS_CA_BUNDLE: " + problem);
}

std::vector<std::string> StoreClient::credential_authorities(const std::string& url) const {
  std::vector<std::string> files = ca_bundle_;
  for (const std::string& server : {url, config_.endpoint}) {
    for (std::string& file : services_.upstream->ca_files_of(server))
      files.push_back(std::move(file));
  }
  return files;
}

bool StoreClient::takes_writes() {
  if (config_.provider != Provider::gcs) return config_.provider == Provider::s3;
  const auto held = credentials_->current();
  return held && *held && !(*held)->access_key.empty();
}

std::string StoreClient::credentials_doubt() {
  static_cast<void>(credentials_->current());  // reads the file
  return credentials_->doubt();
}

void StoreClient::reread_credentials() { credentials_->reread_file(); }

void StoreClient::stop() {
  credentials_->stop();
  services_.upstream = nullptr;
  services_.on_response = nullptr;
  services_.warn = nullptr;
}

std::unique_ptr<UpstreamRequest> StoreClient::request(StoreRequest request) {
  const auto send = [self = shared_from_this()](StoreRequest sent) {
    return std::make_unique<Handle>(std::make_shared<Attempts>(self, std::move(sent)));
  };
  if (config_.provider == Provider::azure)
    return make_azure_request(send, config_.bucket, std::move(request));
  return send(std::move(request));
}

Origin StoreClient::origin_for(bool is_virtual) const {
  Origin origin = endpoint_.origin;
  if (is_virtual) origin.host.insert(0, config_.bucket + ".");
  return origin;
}

bool StoreClient::doubts_path_style() const {
  return path_style_ == PathStyle::unknown && steady_now() >= next_probe_ &&
         has_virtual_host(endpoint_.origin.host, config_.bucket);
}

void StoreClient::note_path_style_refused() {
  path_style_ = PathStyle::refused;
  if (config_.addressing != Addressing::detect ||
      !has_virtual_host(endpoint_.origin.host, config_.bucket))
    return;
  is_virtual_ = true;
  warn("addressing",
       "the store refuses path style, so requests are virtual-hosted; set "
       "objects.buckets." +
           config_.name + ".addressing to virtual");
}

UpstreamTarget StoreClient::signed_target(const StoreRequest& request,
                                          const Signing& signing) const {
  static const std::string empty_hash = sha256_of({}).hex();
  const Origin origin = origin_for(signing.is_virtual);
  const Credentials& credentials = signing.credentials;
  UpstreamTarget target;
  target.headers = request.headers;
  Fields query = request.query;
  if (config_.provider == Provider::gcs && credentials.access_key.empty())
    use_google_names(target.headers, query);
  std::string path = encode_target({signing.is_virtual ? "" : config_.bucket, request.key}, query);
  if (signing.is_virtual && !request.key.empty()) path.erase(0, 1);
  path.insert(0, endpoint_.target);
  target.url = origin.to_string() + path;
  target.is_raw = target.ignores_pauses = true;
  target.silence_max = request.silence_max;
  target.is_patient = request.is_patient;
  target.demand = request.demand;
  target.body = request.body;
  if (UploadSource* const source = request.source) {
    target.body_size = source->size();
    target.body_source = [source](MutableByteView buffer) { return source->read(buffer); };
  }
  std::string_view hash = request.payload_hash;
  if (hash.empty())
    hash = request.body.empty() && request.source == nullptr ? empty_hash : unsigned_payload;
  const std::string host = origin.host_header();
  const RequestToSign to_sign{request.method, host,           path,
                              hash,           signing.region, signing.unix_seconds};
  if (!credentials.sas.empty()) target.url += (query.empty() ? "?" : "&") + credentials.sas;
  if (!credentials.bearer_token.empty())
    target.authorization = "Bearer " + credentials.bearer_token;
  if (config_.provider == Provider::azure) {
    sign_azure_request(to_sign, credentials, target.headers);
  } else if (!credentials.access_key.empty()) {
    sign_request(to_sign, credentials, target.headers);
  } else if (!request.payload_hash.empty()) {
    target.headers.emplace_back("x-amz-content-sha256", request.payload_hash);
  }
  target.headers.insert(target.headers.end(), request.unsigned_headers.begin(),
                        request.unsigned_headers.end());
  target.ca_files = ca_bundle_;
  return target;
}

bool StoreClient::learn(const StoreRefusal& refusal, const UpstreamHead& head,
                        const Signing& signing) {
  if (!refusal.region.empty() && refusal.region != signing.region) {
    region_ = refusal.region;
    endpoint_.origin.host = regional_host(endpoint_.origin.host, region_);
    warn("region", "the store says that its region is " + region_ + "; set that as its region");
    return true;
  }
  if (head.status < 400) {
    endpoint_.origin.host = regional_host(endpoint_.origin.host, region_);
    const auto asked = Url::parse(head.url);
    return asked && asked->origin.host != origin_for(signing.is_virtual).host;
  }
  const auto store_time = parse_http_date(head.date);
  if (!store_time || std::abs(*store_time - signing.unix_seconds) <= store_skew_seconds_max)
    return false;
  // After a long upload the time of signing is far back although the clocks agree.
  const std::int64_t offset = *store_time - std::time(nullptr);
  if (std::abs(offset) > store_skew_seconds_max) {
    warn("clock", "the store's clock differs from this node's by " + std::to_string(offset) +
                      " s; requests are signed with the store's time");
  }
  clock_offset_seconds_ = offset;
  return true;
}

void StoreClient::warn(const std::string& subject, const std::string& message) {
  const TimePoint now = steady_now();
  std::erase_if(warned_, [&](const auto& entry) { return now >= entry.second; });
  if (!services_.warn || warned_.size() >= store_warnings_max) return;
  if (!warned_.emplace(subject, now + store_warning_period).second) return;
  std::string line = "bucket " + config_.name + ": " + message;
  std::ranges::replace_if(line, [](unsigned char c) { return c < ' '; }, ' ');
  services_.warn(line);
}

void StoreClient::warn_refused(const StoreRequest& request, const StoreRefusal& refusal,
                               bool is_signed) {
  if (!refusal.is_about_credentials) return;
  const std::string code = refusal.error.code.substr(0, 64);
  const std::string what = config_.endpoint + " refuses a " + request.method + " (" + code + ")";
  const std::string key = "objects.buckets." + config_.name;
  if (!is_signed)
    return warn("unsigned", what + ": " + unsigned_advice(config_.name, config_.is_anonymous));
  if (const std::string doubt = credentials_doubt(); !doubt.empty())
    return warn(code, what + ": " + doubt);
  warn(code, what + " with the credentials from " + credentials_->description() +
                 "; check that they are valid and have access to bucket " + config_.bucket +
                 ", or set " + key + ".anonymous if it is public");
}

Error StoreClient::failure(boost::system::error_code error) const {
  if (error == MirrorError::no_credential ||
      (error == MirrorError::unavailable && credentials_->is_unavailable())) {
    return {503,
            "ServiceUnavailable",
            "this node cannot get credentials for the backing store from " +
                credentials_->description() + "; its log has the cause",
            {},
            credentials_->is_unavailable()};
  }
  std::string cause = error.message();
  if (services_.upstream != nullptr && (is_connect_error(error) || is_permanent(error))) {
    for (const UpstreamFailure& recent : services_.upstream->recent_failures()) {
      if (recent.registry == origin_for(is_virtual_).host_header()) cause = recent.cause;
    }
  }
  return {503,
          "ServiceUnavailable",
          "the request to the backing store " + config_.endpoint + " failed: " + cause,
          {},
          is_passing(error)};
}

asio::awaitable<Result<StoreReply>> read_store_reply(UpstreamRequest* request) {
  auto head = co_await request->start();
  if (!head) co_return head.error();
  StoreReply reply{*std::move(head), {}};
  if (const auto error = co_await append_body(request, &reply.body, xml_bytes_max)) co_return error;
  co_return reply;
}

std::optional<Error> error_in(const StoreReply& reply) {
  const unsigned status = reply.head.status;
  const bool is_success = status / 100 == 2;
  if (is_success && reply.body.find("<Error") == std::string::npos) return std::nullopt;
  Error error{status, root_text(reply.body, "Code"), root_text(reply.body, "Message")};
  if (status < 400) error.status = is_success ? 500 : 502;
  if (!error.code.empty()) return error;
  if (is_success) return std::nullopt;
  error.code = "InternalError";
  error.message = "the backing store answers " + std::to_string(status);
  return error;
}

}  // namespace waggle::mirror::s3
